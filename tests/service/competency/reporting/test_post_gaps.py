"""Reports on a trust that has no source for some or all of the facts about posts."""

import pytest

from services.competency.reporting.board.pack import build_pack
from services.competency.reporting.compliance import loading, reports
from services.competency.reporting.requirement_editing.checks import find_warnings, measure_rules
from services.competency.reporting.requirement_editing.population import Population
from services.console.web.pages.compliance.pack_layout import render_file
from shared.sheets.pack_sheets import build_sheets
from tests.service.competency.compliance_rig import DAY, FIRE, SAFE2, VPD, achieved, person, required, running_rig

RULES = [{"subject": "fire_safety"}, {"subject": "safeguarding_adults", "level": "1", "staff_groups": ["Nursing"]}]
NO_POST = {"organisation_id": "", "organisation_name": "", "staff_group": ""}


@pytest.fixture
async def rig(database, passwords):
    async with running_rig(database, passwords, {"rules": RULES}) as running:
        await running.deliver_people(person("1", **NO_POST), person("2", **NO_POST))
        await running.deliver_records(achieved("1", FIRE, "2025-01-01", "2027-01-01"))
        yield running


async def test_total_stands_alone_and_the_notes_say_why(rig):
    for by in ("division", "organisation", "staff-group"):
        report = await rig.statistics(by)
        assert (report["rows"], report["total"]["valid"], report["total"]["required"]) == ([], 1, 2)
    notes = " ".join(report["notes"])
    assert "No wards or staff groups are known for this trust's staff. A staff list" in notes
    assert "1 requirement rule cannot be applied" in notes
    assert "0 people" not in notes
    assert (await rig.statistics(within={"W1"}))["post_gaps"] == report["post_gaps"]

    await rig.deliver_records(required("R1", SAFE2, position_id="4001"))
    assert (await rig.statistics())["post_gaps"]["rules"] == 2


async def test_only_what_nobody_has_is_missing(rig):
    await rig.deliver_people(person("1", 2, staff_group="", position_name="Porter"))
    report = await rig.statistics("organisation")
    assert ([row["key"] for row in report["rows"]], report["post_gaps"]["missing"]) == (["", "W1"], ["staff_groups"])
    named = await rig.build(reports.list_people, "all", reveal=True, organisation="")
    assert named.gap_note.startswith("No staff groups or managers are known")

    await rig.deliver_people(person("2", 2, manager_person_id="1"))
    assert (await rig.build(reports.list_people, "all", reveal=True)).gap_note == ""


async def test_rule_that_needs_a_missing_fact_is_not_called_a_mistake(rig):
    async with rig.reader.trust(VPD) as connection:
        requirements = await loading.build_requirements(connection, VPD, rig.settings, DAY)
        population = Population(await loading.load_individuals(connection, VPD), requirements.expander)
    (warning,) = find_warnings(requirements, population, measure_rules(requirements, population))
    assert warning.code.value == "QW11"
    assert warning.message.endswith("applies to nobody, because no staff groups are known.")


async def test_pack_explains_the_tables_that_it_lacks(rig):
    scope = reports.ComplianceScope(DAY)
    async with rig.reader.trust(VPD) as connection:
        figures = await loading.count_figures(connection, VPD, rig.settings, scope)
    pack = build_pack("Example", figures, scope, "stored", DAY, months=[], starters=[], chart_notes=[])

    page = render_file(pack).decode()
    assert "<strong>No wards or staff groups were known for this month." in page
    assert [text for text in ("By division", "By staff group", "Wards and teams", "0 of 0") if text in page] == []
    sheets = {sheet.title: sheet.rows for sheet in build_sheets(pack)}
    assert ("Wards and teams", "Not known") in sheets["Summary"]
    for title in ("By division", "By staff group", "Counts by group", "Wards"):
        assert "A staff list can supply them" in sheets[title][0][0]


async def test_people_whom_a_rule_by_post_misses_are_counted(rig):
    await rig.deliver_people(person("1", 2))
    assert (await rig.statistics())["notes"][-1].startswith("No post is known for 1 person")
