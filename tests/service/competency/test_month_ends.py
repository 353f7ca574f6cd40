"""Month-end figures are stored once, from a fully loaded trust, and never change."""

from collections.abc import AsyncIterator, Mapping
from datetime import date, datetime
from typing import Any

import pytest

from services.competency.compliance import reports
from services.competency.compliance.month_ends import create_month_end_task
from services.competency.compliance.trend import compute_trend
from services.competency.schema import METADATA
from shared import events
from shared.config import BridgeConfig
from shared.platform.scheduler.runner import Scheduler
from tests.service.competency.compliance_rig import FIRE, VPD, ComplianceRig, achieved, person, running_rig

MONTH_END = date(2026, 3, 31)
RULES = {"rules": [{"subject": "fire_safety"}], "target_percent": 90}
CONFIG = BridgeConfig.model_validate({"trusts": [{"vpd": VPD, "compliance": RULES}]})


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[ComplianceRig]:
    """One of six people has their training. The bridge has been running since 3 March."""
    async with running_rig(database, passwords, RULES) as running:
        await running.deliver_organisations({"medicine": "", "W1": "medicine", "surgery": ""})
        await running.deliver_people(*(person(str(number), email="p@trust.example") for number in range(1, 7)))
        await running.deliver_records(achieved("1", FIRE, "2026-01-01", "2028-01-01"))
        await complete_file(running)
        await run_scheduler(running, "2026-03-03T06:00")
        yield running


async def complete_file(rig: ComplianceRig) -> None:
    cause = events.Cause("feed", "F", next(rig.numbers))
    await rig.deliver_events(events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=1))


def create_scheduler(rig: ComplianceRig) -> Scheduler:
    return Scheduler(rig.work, CONFIG.trusts, [create_month_end_task(rig.work, CONFIG)], METADATA)


async def run_scheduler(rig: ComplianceRig, at: str) -> int:
    rig.work.clock.set(datetime.fromisoformat(at))  # type: ignore[attr-defined]
    return await create_scheduler(rig).run()


async def statistics(rig: ComplianceRig, by: str = "trust", day: date = MONTH_END, **filters: Any) -> dict[str, Any]:
    return await rig.report(reports.compute_statistics, by, day=day, **filters)


async def test_past_figure_stays_when_someone_leaves(rig: ComplianceRig) -> None:
    assert await run_scheduler(rig, "2026-03-31T22:59") == 0
    views = [("division", {}), ("staff-group", {"within": {"medicine"}}), ("subject", {"within": {"surgery"}})]
    before = [(await statistics(rig, by, **filters))["rows"] for by, filters in views]
    assert await run_scheduler(rig, "2026-03-31T23:00") == 1
    await rig.deliver_people(person("6", revision=2, state="leaver"))
    await run_scheduler(rig, "2026-04-02T06:00")
    assert (await create_scheduler(rig).run_manually(VPD, "month-end", MONTH_END, "sam", "again")).result == {
        "stored": 0
    }
    rig.settings = rig.settings.model_copy(update={"target_percent": 50})

    stored, other_day = await statistics(rig), await statistics(rig, day=date(2026, 3, 30))
    assert (stored["total"]["percent"], stored["basis"], stored["rules"]["target_percent"]) == (16.7, "stored", 90)
    assert stored["notes"][0] == "Month-end figures, stored on 31 March 2026. They do not change."
    assert (other_day["total"]["percent"], other_day["basis"]) == (20.0, "recalculated")
    assert [(await statistics(rig, by, **filters))["rows"] for by, filters in views] == before
    months = (await rig.report(compute_trend, 2, day=date(2026, 4, 2)))["months"]
    assert [(month["day"], month["percent"], month["basis"]) for month in months[:4]] == [
        ("2026-02-02", 20.0, "recalculated"), ("2026-03-31", 16.7, "stored"), ("2026-04-02", 20.0, "current"),
        ("2026-05-02", 20.0, "forecast"),
    ]  # fmt: skip
    assert (await rig.report(reports.list_people, "all", day=MONTH_END))["basis"] == "recalculated"
    content = str(await rig.rows("month_ends", "CAST(figures AS text), CAST(settings AS text)"))
    assert ("fire_safety" in content, any(value in content for value in ("Mockford", "20001", "@"))) == (True, False)


async def test_missed_month_end_says_when_it_was_stored_and_omits_later_starters(rig: ComplianceRig) -> None:
    await rig.deliver_people(person("7", hire_date="2026-04-01"))
    await run_scheduler(rig, "2026-04-02T06:00")
    report = await statistics(rig)
    assert (report["stored_on"], report["total"]["people"]) == ("2026-04-02", 6)
    assert "stored 2 days late, on 2 April 2026" in report["notes"][0]


async def test_nothing_is_stored_more_than_a_week_late_or_for_another_day(rig: ComplianceRig) -> None:
    assert await run_scheduler(rig, "2026-04-08T06:00") == 1
    await create_scheduler(rig).run_manually(VPD, "month-end", date(2026, 4, 7), "sam", "to see")
    assert (await rig.rows("month_ends", "day"), (await statistics(rig))["basis"]) == ([], "recalculated")


async def test_step_waits_for_a_file_that_is_partly_applied(rig: ComplianceRig) -> None:
    await rig.deliver_records(achieved("2", FIRE, "2026-03-30", "2028-01-01"))
    assert await run_scheduler(rig, "2026-03-31T23:00") == 0
    assert (await create_scheduler(rig).run_manually(VPD, "month-end", MONTH_END, "sam", "now")).code == "DECISION"
    assert await rig.rows("month_ends", "day") == []
    await complete_file(rig)
    assert await run_scheduler(rig, "2026-03-31T23:10") == 1
    report = await statistics(rig)
    assert (report["stored_on"], report["total"]["valid"]) == ("2026-03-31", 2)
