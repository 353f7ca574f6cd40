"""Reports by subject and level, and whose figures a report says it has."""

import pytest

from services.competency.reporting.compliance import reports
from services.competency.reporting.compliance.figure_cache import FigureCache
from tests.service.competency.compliance_rig import SAFE1, SAFE2, achieved, person, running_rig

SUBJECT = "safeguarding_adults"
RULES = [
    {"subject": "fire_safety", "staff_groups": ["Nursing", "Medical", "Estates"]},
    {"subject": SUBJECT, "staff_groups": ["Estates"]},
    {"subject": SUBJECT, "level": "1", "staff_groups": ["Nursing", "Medical"]},
    {"subject": SUBJECT, "level": "2", "staff_groups": ["Medical"]},
]


@pytest.fixture
async def rig(database, passwords):
    async with running_rig(database, passwords, {"rules": RULES}) as running:
        await running.deliver_organisations({"medicine": "", "W1": "medicine", "surgery": ""})
        groups = ("Nursing", "Medical", "Estates", "Students")
        await running.deliver_people(*(person(str(key), staff_group=name) for key, name in enumerate(groups)))
        await running.deliver_records(
            *(achieved(key, SAFE1, "2026-01-01") for key in "01"), achieved("2", SAFE2, "2026-01-01")
        )
        yield running


async def test_every_report_can_be_split_and_filtered_by_level(rig):
    cache = FigureCache()
    report = await rig.report(reports.compute_statistics, "level", cache=cache)
    assert [(row["key"], row["name"], row["valid"], row["people"]) for row in report["rows"]] == [
        ("fire_safety", "Fire safety", 0, 3),
        (f"{SUBJECT}:any", "Safeguarding adults, any level", 1, 1),
        (f"{SUBJECT}:1", "Safeguarding adults, level 1", 2, 2),
        (f"{SUBJECT}:2", "Safeguarding adults, level 2", 0, 1),
    ]
    assert "People who need no training are left out: 1 person." in report["notes"]
    for options in ({}, {"cache": cache}):
        for subject, rows in ((SUBJECT, report["rows"][1:]), (f"{SUBJECT}:2", report["rows"][3:])):
            assert (await rig.report(reports.compute_statistics, "level", subject=subject, **options))["rows"] == rows
    assert await rig.statuses(subject=f"{SUBJECT}:2") == ["1 Safeguarding adults, level 2: never"]
    groups = await rig.report(reports.compute_matrix, "staff-group", levels=True)
    people = await rig.report(reports.compute_people_matrix, levels=True)
    assert [cell and cell["percent"] for cell in groups["rows"][1]["cells"]] == [0, None, 100, 0]
    assert [cell and cell["status"] for cell in people["rows"][1]["cells"]] == ["never", None, "compliant", "never"]
    assert "Nobody needs this subject. Check its key." in (await rig.statistics(subject=f"{SUBJECT}:9"))["notes"]


async def test_a_report_names_whose_figures_it_has(rig):
    for filters, words in (
        ({}, ""),
        ({"within": {"surgery", "medicine"}}, "Medicine, Surgery"),
        ({"within": {"medicine"}, "organisation": "W1", "staff_group": "Nursing"}, "Nursing in W1"),
        ({"within": {"W1"}, "organisation": "medicine"}, "Medicine in W1"),
    ):
        assert (await rig.statistics(**filters))["covers"] == words
