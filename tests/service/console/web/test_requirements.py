"""Editing requirements in the console, against a real ``competency``, judged by what people then need."""

import html
import json
import re
from datetime import date, datetime

import pytest

from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.compliance.store.individuals import load_individuals
from shared.errors import DecisionError
from tests.service.competency.compliance_rig import DAY, FIRE, LIFTING, NAMES, VPD
from tests.service.console.web.requirements_rig import DRAFT, PAGE, attach_competency, deliver_organisations
from tests.service.console.web.rig import open_console_rig
from tests.support.trust_settings import build_bridge_config

SETTINGS = {"rules": [{"subject": "safeguarding_adults"}]}
CONFIG = build_bridge_config({"trusts": [{"vpd": VPD, "compliance": SETTINGS}]})
ESR_FIRE = "Fire safety, level 1"
LIFTING_RULE = {"training": json.dumps({"competence_id": LIFTING}), "applies_to": "some", "organisations.1": "D"}


@pytest.fixture
async def site(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as console:
        await console.sign_in("learning manager", "approver")
        yield console


@pytest.fixture
async def rig(site, database, passwords):
    async with attach_competency(site, database, passwords, SETTINGS) as competency:
        yield competency


async def submit(site, page, to="", **fields):
    """Submit a form as the page shows it, and return the status and the text of the resulting page."""
    seen = re.search(r'name="seen" value="(\w+)"', (await site.browser.get(page)).text)[1]
    response = await site.form(page, to or page, **{"seen": seen} | fields)
    shown = await site.browser.get(response.headers["location"]) if response.is_redirect else response
    return response.status_code, html.unescape(shown.text)


async def needs(rig, person_id, day=DAY):
    async with rig.reader.trust(VPD) as connection:
        requirements = await load_requirements(connection, VPD, CONFIG, day)
        (individual,) = await load_individuals(connection, VPD, [person_id])
    return [requirement.title for requirement in requirements.for_traits(individual.traits)]


async def test_rule_takes_effect_when_applied_follows_a_reorganisation_and_is_rolled_back(site, rig):
    _, text = await submit(site, f"{DRAFT}/rules/new", **LIFTING_RULE)
    assert "Rule 2 applies to 0 people." in text
    assert "ESR's requirements replace 2 rules for up to 2 people." in text
    _, text = await submit(site, DRAFT, esr_requirements="added", higher_levels="no")
    assert "replace" not in text
    assert "2, of whom 1 lack it" in (await site.browser.get(f"{PAGE}/preview")).text
    assert await needs(rig, "1") == [ESR_FIRE]

    status, text = await submit(site, f"{PAGE}/preview", f"{PAGE}/apply", why="agreed")
    assert (status, "bridge.yaml are not used, because version 1 is active" in text) == (303, True)
    assert await needs(rig, "1") == [NAMES[LIFTING], ESR_FIRE, "Safeguarding adults"]

    await deliver_organisations(rig, ("E", "Estates", "D", 3))
    await deliver_organisations(rig, ("E", "Estates", "", 2))  # overtaken on the way
    assert await needs(rig, "3") == [NAMES[LIFTING], "Safeguarding adults"]

    await submit(site, f"{PAGE}/preview?undo=yes", f"{PAGE}/undo", why="too soon")
    assert await needs(rig, "1") == [ESR_FIRE]
    _, text = await submit(site, f"{PAGE}/versions/1")
    assert "Organisations: Medicine" in text
    _, text = await submit(
        site, f"{DRAFT}/rules/2", **LIFTING_RULE | {"applies_to": "all", "staff_groups.1": "Estates"}
    )
    assert "Rule 2 applies to 1 person." in text


async def test_scheduled_version_counts_from_its_day(site, rig):
    await submit(site, DRAFT, esr_requirements="ignored")
    status, text = await submit(site, f"{PAGE}/preview", f"{PAGE}/apply", why="late", day="1/1/2026")
    assert (status, "must be today or later" in text) == (422, True)
    with pytest.raises(DecisionError, match="in the past"):
        await rig.competency.requirement_commands.apply(VPD, "someone", "late", date(2026, 1, 1))
    await submit(site, f"{PAGE}/preview", f"{PAGE}/apply", why="new year", day="1/4/2026")
    assert (await needs(rig, "1"), await needs(rig, "1", date(2026, 4, 1))) == ([ESR_FIRE], ["Safeguarding adults"])
    rig.work.clock.set(datetime(2026, 4, 1, 6))  # noqa: DTZ001 - local
    await rig.run_until_idle()
    assert "Active rules: version 1" in (await site.browser.get(PAGE)).text


async def test_own_subject_can_be_added_renamed_and_removed_once_no_rule_needs_it(site, rig):
    parts = {"all_of.1": FIRE, "all_of.2": LIFTING}
    await submit(site, f"{DRAFT}/levels/new", title="Évacuation <drill>", level="Tier 1", **parts)
    form = (await site.browser.get(f"{DRAFT}/rules/new")).text
    training = html.unescape(re.search(r'value="([^"]+)">Évacuation &lt;drill&gt;, tier 1<', form)[1])
    await submit(site, f"{DRAFT}/rules/new", training=training, applies_to="everyone")
    _, text = await submit(site, f"{DRAFT}/levels/1", title="Evacuation", level="Tier 1", **parts)
    assert "Evacuation, tier 1" in text
    status, text = await submit(site, f"{DRAFT}/levels/1", action="remove")
    assert (status, "Rule 2 requires this subject" in text) == (422, True)
    await submit(site, f"{DRAFT}/rules/2", action="remove")
    await submit(site, f"{DRAFT}/levels/1", action="remove")
    assert (await rig.competency.requirement_commands.show_versions(VPD)).draft.content == SETTINGS


async def test_bad_forms_are_explained_and_change_nothing(site, rig):
    for page, fields, message in [
        ("rules/new", {"training": "[", "applies_to": "everyone"}, "Choose the training"),
        ("rules/new", LIFTING_RULE | {"applies_to": "everyone"}, "Clear the ticks"),
        ("rules/new", LIFTING_RULE | {"organisations.1": ""}, "tick at least one entry"),
        ("rules/new", LIFTING_RULE | {"training": '{"subject": "cooking"}'}, "unknown subject"),
        ("rules/1", LIFTING_RULE | {"seen": "stale"}, "This form is out of date"),
        ("rules/1", {"action": "remove"}, "Keep one rule"),
        ("levels/new", {"title": "Drill"}, "Tick at least one competence"),
    ]:
        status, text = await submit(site, f"{DRAFT}/{page}", **fields)
        assert (message, status in (409, 422), message in text) == (message, True, True)
    assert (await rig.competency.requirement_commands.show_versions(VPD)).draft is None
    for path in (f"{DRAFT}/rules/9", f"{PAGE}/preview", f"{PAGE}/versions/7", f"{PAGE}/versions/x"):
        assert (path, (await site.browser.get(path)).status_code) == (path, 404)


async def test_draft_that_changed_after_the_preview_is_not_applied(site, rig):
    await submit(site, DRAFT, esr_requirements="added")
    seen = re.search(r'name="seen" value="(\w+)"', (await site.browser.get(f"{PAGE}/preview")).text)[1]
    await submit(site, DRAFT, esr_requirements="ignored")
    status, _ = await submit(site, f"{PAGE}/preview", f"{PAGE}/apply", why="agreed", seen=seen)
    assert (status, await needs(rig, "1")) == (409, [ESR_FIRE])
    await submit(site, DRAFT, f"{PAGE}/discard", why="mistake")
    assert (await rig.competency.requirement_commands.show_versions(VPD)).draft is None
