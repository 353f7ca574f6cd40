"""Divisions, managers' limits, matrices, and the people that a trust's rules leave out."""

import csv
import io
from collections.abc import AsyncIterator, Mapping
from datetime import date
from typing import Any

import pytest
from openpyxl import load_workbook
from rich.console import Console

from esrbridge.commands.compliance_tables import print_report
from services.competency.reporting.compliance import loading, reports
from services.competency.reporting.compliance.export import as_csv, as_xlsx
from services.competency.reporting.compliance.figure_cache import FigureCache
from services.competency.reporting.compliance.trend import compute_trend
from shared.events import Job
from tests.service.competency.compliance_rig import (
    FIRE,
    SAFE1,
    ComplianceRig,
    achieved,
    person,
    required,
    running_rig,
)
from tests.service.competency.compliance_rig import (
    required as require_in_esr,
)
from tests.support.competency.hospital import placed, seed_hospital

RULES = [
    {"subject": "fire_safety"},
    {"subject": "safeguarding_adults", "level": "1", "staff_groups": ["Nursing"]},
    {"subject": "safeguarding_adults", "level": "2", "organisations": ["oak"]},
]


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[ComplianceRig]:
    async with running_rig(database, passwords, {"rules": RULES}) as running:
        await seed_hospital(running)
        yield running


async def count_people(rig: ComplianceRig, by: Any = "division", **filters: Any) -> dict[str, int]:
    report = await rig.statistics(by, **filters)
    assert sum(row["people"] for row in report["rows"]) == report["total"]["people"]
    marks = {(True, False): "+", (False, True): " itself", (False, False): ""}
    return {row["name"] + marks[row["rolls_up"], row["direct"]]: row["people"] for row in report["rows"]}


def as_text(report: dict[str, Any]) -> str:
    output = io.StringIO()
    print_report(report, Console(file=output, soft_wrap=True, width=40))
    return " ".join(output.getvalue().split())


async def test_divisions_roll_up_and_count_nobody_twice(rig: ComplianceRig) -> None:
    assert await count_people(rig) == {"Medicine+": 4, "Surgery+": 1, "Stray": 1}
    assert await count_people(rig, organisation="medicine") == {"Ash": 2, "Elm": 1, "Medicine itself": 1}
    assert await count_people(rig, "organisation", organisation="medicine", direct=True) == {"Medicine itself": 1}
    assert await count_people(rig, organisation="ash") == {"Ash": 2}
    assert await count_people(rig, organisation="trust") == {"Medicine+": 4, "Surgery+": 1}
    assert await count_people(rig, organisation="unknown") == {}
    assert {row["person_id"] for row in await rig.people(organisation="medicine")} == {"1", "2", "3", "5"}


async def test_every_report_keeps_to_a_managers_organisations(rig: ComplianceRig) -> None:
    assert await count_people(rig, within={"medicine", "ash"}) == {"Ash": 2, "Elm": 1, "Medicine itself": 1}
    assert await count_people(rig, within={"ash", "elm"}) == {"Ash": 2, "Elm": 1}
    assert await count_people(rig, within={"ash"}, organisation="surgery") == {}
    for within, people, expected in (({"surgery"}, ["3", "4"], 5), (set(), [], 0)):
        matrix = await rig.report(reports.compute_people_matrix, within=within)
        assert [row["person_id"] for row in matrix["rows"]] == people
        assert len(await rig.people(within=within)) == expected
        wards = await rig.report(reports.compute_matrix, "organisation", within=within)
        assert wards["total"]["required"] == expected
        trend = await rig.report(compute_trend, 1, within=within)
        assert max((month["required"] for month in trend["months"]), default=0) == expected


async def test_ward_matrix_has_a_cell_for_each_required_subject(rig: ComplianceRig) -> None:
    report = await rig.build(reports.compute_matrix, "organisation")
    matrix = report.to_json()
    assert [subject["name"] for subject in matrix["subjects"]] == ["Fire safety", "Safeguarding adults"]
    cells = {
        row["key"]: [cell and (cell["valid"], cell["required"]) for cell in row["cells"]]
        for row in (*matrix["rows"], matrix["total"])
    }
    assert cells == {
        "ash": [(1, 2), (1, 2)], "elm": [(0, 1), (1, 2)], "medicine": [(0, 1), None], "oak": [(0, 1), (0, 1)],
        "stray": [(0, 1), None], "": [(1, 6), (2, 5)],
    }  # fmt: skip
    ash, _, medicine, *_ = csv.DictReader(io.StringIO(as_csv(report).decode("utf-8-sig")))
    assert (ash["absent_people"], ash["Fire safety, %"], medicine["Safeguarding adults, %"]) == ("1", "50.0", "")
    assert "Medicine (itself) 1 0 0.0 0.0 -" in as_text(matrix)


async def test_people_matrix_shows_the_worst_level_and_contacts_only_with_names(rig: ComplianceRig) -> None:
    report = await rig.build(reports.compute_people_matrix, reveal=True)
    matrix = report.to_json()
    assert {row["person_id"]: [cell and cell["status"] for cell in row["cells"]] for row in matrix["rows"]} == {
        "1": ["compliant", "due_30"], "2": ["never", "never"], "3": ["never", "never"], "4": ["never", "never"],
        "5": ["expired", None], "6": ["never", None],
    }  # fmt: skip
    first, second, *_ = csv.DictReader(io.StringIO(as_csv(report).decode("utf-8-sig")))
    assert (first["manager"], first["Fire safety, expires_on"], second["absent"]) == (
        "Fern Mockford5",
        "2027-01-01",
        "yes",
    )
    assert "2 Fern Mockford2 Ash yes NONE NONE" in as_text(matrix)
    listed = await rig.build(reports.list_people, "due", reveal=True)
    assert (
        as_csv(listed)
        .decode("utf-8-sig")
        .rstrip()
        .endswith("2026-03-20,no,one@trust.example,Fern Mockford5,five@trust.example")
    )
    page = await rig.build(reports.compute_people_matrix, offset=2, limit=2)
    assert (page.total, [row.person_id for row in page.rows]) == (6, ["3", "5"])
    for masked in (page, await rig.build(reports.list_people, "all")):
        assert not any(word in f"{masked.to_json()} {as_csv(masked)}" for word in ("Mockford", "email", "manager"))


async def test_absent_people_and_starters_can_be_left_out_and_every_report_says_how_many(rig: ComplianceRig) -> None:
    assert "career break, are counted: 1 person." in as_text(await rig.statistics())
    rig.settings = rig.settings.model_copy(update={"exclude_absent": True, "starter_grace_days": 30})
    for model in (
        await rig.build(reports.compute_statistics, "subject"),
        await rig.build(reports.compute_matrix, "division"),
        await rig.build(reports.list_people, "all"),
        await rig.build(reports.compute_people_matrix),
    ):
        report = model.to_json()
        assert (report["rules"]["left_out_absent"], report["rules"]["left_out_starters"]) == (1, 1)
        assert not {row.get("person_id") or row["key"] for row in report["rows"]} & {"2", "4", "surgery"}
        sheet = load_workbook(io.BytesIO(as_xlsx(model)))["Rules"]
        for shown in (as_text(report), str(list(sheet.values))):
            assert "career break, are left out: 1 person." in shown
            assert "Starters are left out for their first 30 days: 1 person." in shown
    assert [(await rig.statistics(day=date(2026, 3, day)))["total"]["people"] for day in (3, 4)] == [4, 5]
    assert (await rig.statistics(organisation="elm"))["rules"]["left_out_absent"] == 0
    trend = await rig.report(compute_trend, 1)
    assert [month["required"] for month in trend["months"][:3]] == [7, 7, 9]


async def test_report_says_that_an_esr_requirement_for_a_job_was_not_applied(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(required("R1", FIRE, job_id="77"))
        assert "1 requirement from ESR could not be resolved" in " ".join((await rig.statistics())["notes"])


async def test_cached_figures_are_reused_until_anything_changes(
    rig: ComplianceRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    cache = FigureCache()

    async def count(**options: Any) -> dict[str, Any]:
        return await rig.report(reports.compute_matrix, "division", **options)

    async def exclude_absent() -> None:
        rig.settings = rig.settings.model_copy(update={"exclude_absent": True})

    for change in (
        lambda: rig.deliver_records(achieved("2", FIRE, "2026-01-01", "2028-01-01", key="E")),
        lambda: rig.deliver_records(achieved("2", FIRE, "2026-01-01", "2026-02-01", key="E")),
        lambda: rig.deliver_records(("competency_element.delete", {"competency_element_id": "E"})),
        lambda: rig.deliver_people(placed("6", "oak", revision=2)),
        lambda: rig.deliver_organisations({"oak": "medicine"}),
        lambda: rig.deliver_records(require_in_esr("R", SAFE1, person_id="5")),
        lambda: rig.deliver_records(("competence.delete", {"competence_id": FIRE})),
        exclude_absent,
    ):
        before = await count(cache=cache)
        await change()
        assert before != await count(cache=cache) == await count()
    views: list[dict[str, Any]] = [{}, {"within": {"oak"}}, {"organisation": "medicine", "subject": "fire_safety"}]
    counted = [await count(**view) for view in views]
    monkeypatch.delattr(loading, "load_individuals")
    assert [await count(cache=cache, **view) for view in views] == counted


async def test_nobody_counts_on_a_day_before_they_were_hired(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1", hire_date="2020-01-01"), person("2", hire_date="2026-02-01"))
        days = (date(2026, 1, 31), date(2026, 2, 1))
        assert [(await rig.statistics(day=day))["total"]["people"] for day in days] == [1, 2]
        assert {row["person_id"] for row in await rig.people(day=days[0])} == {"1"}


async def test_row_that_covers_only_a_managers_share_of_another_ward_says_so(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1", jobs=(Job("A1", organisation_id="W1"), Job("A2", organisation_id="W2"))))
        [row] = (await rig.statistics("organisation", within={"W2"}))["rows"]
        assert row["name"] == "Ward 1 (only your people)"
