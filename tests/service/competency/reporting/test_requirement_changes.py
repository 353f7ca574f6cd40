"""Rules follow renames, and a change to the requirements that nobody decided needs attention."""

from datetime import date, timedelta
from importlib import import_module
from pkgutil import iter_modules

import pytest

from services.competency.migrations import versions
from services.competency.reporting.compliance.loading import build_requirements
from services.competency.reporting.requirement_changes import store
from services.competency.reporting.requirement_changes.watcher import RequirementWatcher
from services.competency.reporting.requirement_editing.commands import RequirementCommands
from shared import events
from shared.config.requirements import requirements_from_yaml
from shared.contracts.attention.issues import IssueKind
from shared.errors import DecisionError
from tests.service.competency.compliance_rig import (
    DAY,
    FIRE,
    LIFTING,
    NAMES,
    VPD,
    definition,
    person,
    required,
    running_rig,
)
from tests.support.features import find_issues
from tests.support.trust_settings import build_bridge_config

FIRE_RULE = {"subject": "fire_safety"}


class WatchedTrust:
    def __init__(self, rig):
        self.rig = rig

    def configure(self, *rules, **settings):
        compliance = {"rules": rules, "esr_requirements": "added"}
        self.config = build_bridge_config({"trusts": [{"vpd": VPD, "compliance": compliance} | settings]})
        self.rig.settings = self.config.trusts[0].compliance
        self.commands = RequirementCommands(self.rig.work, self.config)
        self.watcher = RequirementWatcher(self.rig.work, self.config)

    async def employ(self, numbers, **details):
        revision = next(self.rig.numbers)
        await self.rig.deliver_people(*(person(str(number), revision, **details) for number in numbers))

    async def name(self, key, name, kind="organisation", parent=""):
        fields = {"kind": kind, "key": key, "name": name, "parent": parent, "revision": next(self.rig.numbers)}
        await self.rig.deliver_events(events.HierarchyChanged(vpd=VPD, cause=events.Cause("feed", "F", 1), **fields))

    async def complete_file(self):
        cause = events.Cause("feed", "F", next(self.rig.numbers))
        await self.rig.deliver_events(
            events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=1, shows=f"{DAY}T00:00")
        )

    async def run_night(self):
        """Complete a file, and return the issues."""
        await self.complete_file()
        assert [await self.watcher.run(), await self.watcher.run()] == [1, 0]
        async with self.rig.work.reading() as connection:
            issues = await find_issues("competency", connection, self.config.trusts, self.rig.work.clock.now())
        return [issue.what.value for issue in issues]

    async def list_doubts(self, day=DAY):
        async with self.rig.reader.trust(VPD) as connection:
            return await store.list_doubts(connection, VPD, day)

    async def list_warnings(self):
        return [warning.message for warning in (await self.commands.check(VPD)).warnings]


@pytest.fixture
async def trust(database, passwords):
    async with running_rig(database, passwords) as rig:
        yield WatchedTrust(rig)


async def test_a_rule_follows_a_division_and_reports_another_that_takes_its_name(trust):
    trust.configure(FIRE_RULE | {"organisations": ["Surgery"]})
    await trust.name("D1", "Surgery")
    await trust.name("W1", "Ward 1", parent="D1")
    await trust.name("W2", "Day Unit")
    await trust.employ([1])
    await trust.employ([2], organisation_id="W2")
    await trust.run_night()
    await trust.name("D1", "Planned Care")
    assert await trust.run_night() == []
    assert await trust.rig.statuses() == ["1 Fire safety: never"]
    assert await trust.list_warnings() == [
        "Rule 1 names the organisation 'Surgery', which ESR has renamed to 'Planned Care'. It follows the new name."
    ]
    await trust.name("W2", "Surgery")
    assert await trust.run_night() == ["rule-name-reused"]
    trust.configure(FIRE_RULE | {"organisations": ["D1"]})
    assert await trust.run_night() == []


async def test_a_position_keeps_its_old_title_and_a_shared_title_is_not_backdated(trust):
    trust.configure(FIRE_RULE | {"positions": ["Porter", "Driver"]})
    for key, title in (("1", "Porter"), ("2", "Porter"), ("3", "Cook"), ("4", "Chauffeur")):
        await trust.name(key, f"40{key}|{title}|X|", "position")
    await trust.run_night()
    for key, title in (("1", "Orderly"), ("3", "Porter"), ("4", "Driver")):
        await trust.name(key, f"40{key}|{title}|X|", "position")
    assert await trust.run_night() == []
    for day, expected in ((DAY, "1234"), (DAY - timedelta(days=1), "124")):
        async with trust.rig.reader.trust(VPD) as connection:
            requirements = await build_requirements(connection, VPD, trust.rig.settings, day)
        assert "".join(key for key in "1234" if requirements.for_traits([f"position:{key}"])) == expected


async def test_names_from_before_the_upgrade_are_followed(trust):
    trust.configure(FIRE_RULE | {"positions": ["Porter"], "organisations": ["Stores"], "match": "all"})
    await trust.name("W1", "Stores")
    await trust.employ([1], position_id="7", position_name="407|Porter|X|")
    [name] = [module.name for module in iter_modules(versions.__path__) if module.name.endswith("requirement_watch")]
    async with trust.rig.work.engine.begin() as connection:
        await connection.exec_driver_sql("DELETE FROM competency.org_unit_names")
        await connection.exec_driver_sql(import_module(f"{versions.__name__}.{name}").COPY_NAMES)
    await trust.name("W1", "Logistics")
    await trust.employ([1], position_id="7", position_name="407|Orderly|X|")
    assert await trust.rig.statuses() == ["1 Fire safety: never"]


async def test_a_renamed_competence_is_no_jump_but_a_reused_name_is_reported(trust):
    trust.configure({"competence": NAMES[LIFTING]})
    await trust.employ(range(20))
    await trust.run_night()
    await trust.rig.deliver_records(definition(LIFTING, "991|LOCAL|Hoists|"))
    assert await trust.run_night() == []
    assert "renamed to '991|LOCAL|Hoists|'" in (await trust.list_warnings())[0]
    await trust.rig.deliver_records(definition("901", NAMES[LIFTING]))
    assert "rule-name-reused" in await trust.run_night()


async def test_a_jump_stays_until_it_is_corrected_or_accepted(trust):
    trust.configure(FIRE_RULE)
    await trust.run_night()
    await trust.employ(range(21))
    assert await trust.run_night() == [], "the first load"
    await trust.employ(range(21, 40))
    assert await trust.run_night() == [], "too few people"
    await trust.employ(range(20), state="leaver")
    assert await trust.run_night() == await trust.run_night() == ["requirements-jump"]
    assert await trust.list_doubts() == ["The number of requirements has gone from 40 to 20."]
    assert await trust.list_doubts(date(2026, 2, 28)) == []
    await trust.employ(range(20))
    assert await trust.run_night() == []

    trust.configure(FIRE_RULE, {"competence_id": LIFTING})
    assert await trust.run_night() == ["requirements-jump"]
    assert not await trust.list_doubts(date(2026, 2, 28)), "an earlier month keeps its own bridge.yaml"
    now = trust.rig.work.clock.now()
    with pytest.raises(DecisionError, match="no such change"):
        await trust.commands.accept(VPD, IssueKind.REQUIREMENTS_JUMP, now - timedelta(hours=1))
    assert await trust.commands.accept(VPD, IssueKind.REQUIREMENTS_JUMP, now) == 1
    assert await trust.run_night() == await trust.list_doubts() == []


async def test_starters_are_no_jump(trust):
    trust.configure(FIRE_RULE)
    await trust.employ(range(20))
    await trust.run_night()
    await trust.employ(range(20, 45))
    assert await trust.run_night() == []


async def test_one_of_eleven_subjects_is_a_jump(trust):
    trust.configure()
    rules = trust.rig.settings.effective_rules
    trust.configure(*rules)
    await trust.employ(range(20))
    await trust.run_night()
    trust.configure(*(rule for rule in rules if rule.subject != "fire_safety"))
    await trust.run_night()
    assert await trust.list_doubts() == ["The number of requirements has gone from 20 to 0 for Fire safety."]


async def test_an_applied_version_is_no_jump_and_its_rules_are_watched(trust):
    trust.configure(FIRE_RULE)
    await trust.employ(range(30))
    await trust.employ([30], staff_group="Estates")
    await trust.run_night()
    draft = requirements_from_yaml("rules: [{subject: fire_safety, staff_groups: [Estates, Students]}]")
    await trust.commands.store_draft(VPD, draft, "sam", "a test", None)
    await trust.commands.apply(VPD, "ali", "agreed")
    assert await trust.run_night() == []
    await trust.employ([30], staff_group="Facilities")
    assert await trust.run_night() == ["rule-unmatched"]
    message = (
        "Rule 1 (Fire safety) names 'Estates' in staff groups, which matches nobody. It seems to be called "
        "'facilities' now, and the rule applies to that meanwhile."
    )
    assert await trust.list_doubts() == [message]
    assert message in await trust.list_warnings()


async def test_people_of_a_renamed_group_keep_their_requirement_until_the_rule_is_corrected(trust):
    trust.configure(FIRE_RULE | {"staff_groups": ["Estates"]})
    await trust.employ(range(25), staff_group="Estates")
    await trust.employ([30], staff_group="Admin")
    await trust.run_night()
    required_before = await trust.rig.statuses()
    await trust.employ([30], staff_group="Clerical")
    for name in ("Facilities", "Estates and Facilities"):
        await trust.employ(range(25), staff_group=name)
        assert await trust.run_night() == ["rule-unmatched"]
        assert await trust.rig.statuses() == required_before
    trust.configure(FIRE_RULE | {"staff_groups": [name]})
    assert await trust.run_night() == []


@pytest.mark.parametrize(
    ("audience", "is_asked"),
    [
        ({"staff_groups": ["Nursing", "Medical & Dental"]}, True),
        ({"staff_groups": ["Nursing", "Medical and Dental"]}, False),
        ({"organisations": ["W1", "Ash Wrad"]}, True),
        ({"organisations": ["Ash Ward", "W2"]}, False),
        ({"non_staff": ["volunteer"]}, False),
    ],
)
async def test_a_value_that_esr_has_never_had_is_asked_about_and_a_vacant_one_is_not(trust, audience, is_asked):
    trust.configure(FIRE_RULE | audience)
    await trust.name("W2", "Ash Ward")
    assert await trust.run_night() == []
    await trust.employ([1])
    assert await trust.run_night() == ["rule-unmatched"] * is_asked


async def test_a_whole_rule_can_stop_matching(trust):
    trust.configure(FIRE_RULE | {"staff_groups": ["Nursing"], "organisations": ["W1"], "match": "all"})
    await trust.employ([1])
    await trust.employ([2], staff_group="Estates")
    await trust.run_night()
    await trust.employ([1], organisation_id="W2")
    assert await trust.run_night() == ["rule-unmatched"]
    trust.configure(FIRE_RULE | {"staff_groups": ["Nursing"]})
    assert await trust.run_night() == []
    trust.configure(FIRE_RULE | {"staff_groups": ["Nusring"]})
    assert await trust.run_night() == ["rule-unmatched"]


async def test_a_file_is_checked_only_when_complete_and_an_unusable_requirement_holds_no_month(trust):
    trust.configure(FIRE_RULE)
    await trust.run_night()
    await trust.complete_file()
    await trust.rig.deliver_records(required("R1", FIRE, job_id="77"))
    assert await trust.watcher.run() == 0
    async with trust.rig.reader.trust(VPD) as connection:
        assert not await store.is_checked(connection, VPD)
    assert await trust.run_night() == ["requirement-unusable"]
    assert await trust.list_doubts() == []
    await trust.rig.deliver_records(required("R1", FIRE, job_id="77", date_to="2026-01-01"))
    assert await trust.run_night() == []


@pytest.mark.parametrize("text", ["", "# rules:\n", "{}", "rules:\n"])
def test_an_empty_file_of_rules_is_refused(text):
    with pytest.raises(DecisionError, match="rules"):
        requirements_from_yaml(text)
