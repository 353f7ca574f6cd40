"""Importing earlier months: all or nothing, and without changing a figure unasked."""

from datetime import date

import pytest

from services.competency.reporting.board import imports
from services.competency.reporting.board.store import list_imports, load_months
from services.competency.reporting.compliance.loading import build_requirements
from shared.contracts.reporting.board import ImportRequest
from shared.errors import DecisionError
from shared.sheets.figure_reader import read_rows
from tests.service.competency.compliance_rig import DAY, LIFTING, NAMES, VPD, running_rig

RULES = {"rules": [{"subject": "safeguarding_adults", "level": "2"}, {"competence": NAMES[LIFTING]}]}


@pytest.fixture
async def rig(database, passwords):
    async with running_rig(database, passwords, RULES) as running:
        yield running


async def import_text(rig, content, **options):
    request = ImportRequest(who="sam", why="a test", rows=read_rows(content.encode()), **options)
    async with rig.work.engine.begin() as connection:
        requirements = await build_requirements(connection, VPD, rig.settings, DAY)
        result = await imports.add_import(connection, VPD, request, requirements, rig.work.clock.now())
    return result.added, result.changed, result.removed


async def list_percents(rig):
    """Return each import's figures, newest first."""
    async with rig.reader.trust(VPD) as connection:
        return [[month.percents for month in item.months] for item in await list_imports(connection, VPD)]


async def test_columns_are_named_as_people_write_them(rig):
    headings = 'Total %,"Health, Safety & Welfare",safeguarding adults (level 2),Resuscitation L3,Bariatric lifting'
    await import_text(rig, f"Month,{headings}\nFeb 26,10,20,30,40,50\n")
    keys = ("", "health_safety_welfare", "safeguarding_adults:2", "resuscitation:3", NAMES[LIFTING])
    assert await list_percents(rig) == [
        [dict(zip(keys, (10, 20, 30, 40, 50), strict=True)) | {"safeguarding_adults": 30}]
    ]
    async with rig.reader.trust(VPD) as connection:
        requirements = await build_requirements(connection, VPD, rig.settings, DAY)
    columns = imports.name_columns(keys, requirements)
    assert imports.resolve_headings(columns.values(), requirements) == (
        {name: key for key, name in columns.items()},
        [],
    )


async def test_any_problem_imports_nothing(rig):
    await import_text(rig, "Month,Overall\nJan 26,80\n")
    async with rig.work.engine.begin() as connection:
        await connection.exec_driver_sql(
            "INSERT INTO competency.month_ends VALUES ('991', '2026-02-28', now(), '{}', '{}')"
        )
    for content, words in {
        "Month,Overall,Fire safty\nDec 25,80,80\n": "the heading 'Fire safty' is not 'Overall' or a subject",
        "Month,Overall,Total\nDec 25,80,81\n": "are the same subject",
        "Month,Overall\nDec 25,80\nMar 26,80\n": "row 3: March 2026 has not ended",
        "Month,Overall\nDec 25,80\nFeb 26,80\n": "row 3: the bridge has stored February 2026 itself",
        "Month,Overall\n1/12/2025,80\n31/12/2025,80\n": "row 3: December 2025 is also in row 2",
        "Month,Overall\nDec 25,80\nJan 26,8\n": "row 3: January 2026 was imported before with other figures",
        "Month,Overall\n": "the file has no figures",
    }.items():
        with pytest.raises(DecisionError, match=f"nothing was imported: .*{words}"):
            await import_text(rig, content)
    assert await list_percents(rig) == [[{"": 80}]]


async def test_an_import_adds_and_only_a_replacement_changes_and_nothing_is_lost(rig):
    assert await import_text(rig, "Month,Overall\nJan 26,80\n", source="papers") == (1, 0, 0)
    assert await import_text(rig, "Month,Overall\nJan 26,80\n") == (0, 0, 0)
    assert await import_text(rig, "Month,Fire safety\nJan 26,70\nDec 25,60\n") == (1, 1, 0)
    async with rig.reader.trust(VPD) as connection:
        assert [(month.day, month.source) for month in await load_months(connection, VPD)] == [
            (date(2025, 12, 31), "the trust's earlier reports"),
            (date(2026, 1, 31), "papers; the trust's earlier reports"),
        ]
    assert await import_text(rig, "Month,Overall\nJan 26,81\n", replace=True) == (0, 1, 1)
    assert await import_text(rig, "Month,Overall\n", replace=True) == (0, 0, 1)
    assert await list_percents(rig) == [[], [{"": 81}], [{"fire_safety": 60}, {"": 80, "fire_safety": 70}], [{"": 80}]]


async def test_all_problems_are_reported_at_once(rig):
    await import_text(rig, "Month,Overall\nJan 26,80\n")
    unreadable = "".join(f"2025-{month},870,870\n" for month in range(1, 13))
    with pytest.raises(DecisionError) as refusal:
        await import_text(rig, f"Month,Overall,Fyre\n{unreadable}Jan 26,81\nFeb 26,0%\nMar 26,good\n")
    assert refusal.value.sentence.count("must be a percentage") == 25
    for words in ("'Fyre' is not", "row 14: January 2026 was imported", "row 15: February 2026 has 0%", "not ended"):
        assert words in refusal.value.sentence


async def test_a_real_zero_is_confirmed_once(rig):
    assert await import_text(rig, "Month,Overall\nJan 26,0\n", keep_zeros=True) == (1, 0, 0)
    assert await import_text(rig, "Month,Overall\nJan 26,0\nFeb 26,9\n", replace=True) == (1, 0, 0)


async def test_a_competence_is_read_as_the_level_that_it_meets(rig):
    names = ("Safeguarding Adults - Level 1 - 3 Years", "NHS|CSTF|Safeguarding Adults (Version 2) - Level 2 - 1 Year|")
    await import_text(rig, f"Competence,Jan-26\n{names[0]},60\n{names[1]},70\n")
    expected = {"safeguarding_adults:1": 60, "safeguarding_adults:2": 70, "safeguarding_adults": 70}
    assert await list_percents(rig) == [[expected]]
