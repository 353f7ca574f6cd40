"""Month-end figures are stored once, from a fully loaded trust, and never change."""

from collections.abc import AsyncIterator, Mapping
from datetime import UTC, date, datetime
from typing import Any

import httpx2
import msgspec
import pytest
from sqlalchemy import insert

from services.competency.board.history import load_history
from services.competency.board.month_end_step import create_month_end_task
from services.competency.board.pack import build_pack
from services.competency.compliance import reports
from services.competency.compliance.month_ends import load_month_ends
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.compliance.trend import compute_trend
from services.competency.schema import METADATA, MONTH_ENDS
from services.competency.versioning.store import REQUIREMENTS
from services.console.web.pages.compliance.pack_layout import render_file
from shared import events
from shared.config import BridgeConfig
from shared.config.compliance import RequirementSet
from shared.network.service_client import ServiceClient
from shared.platform.scheduler.runner import Scheduler
from tests.service.competency.compliance_rig import FIRE, VPD, ComplianceRig, achieved, person, running_rig
from tests.support.board_pack import read_text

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


def create_scheduler(rig: ComplianceRig, status: int = 200) -> Scheduler:
    """``people`` responds with the rig's employees, one to a page."""

    def respond(request):
        if request.url.path.endswith("/staff"):
            staff = [item for item in rig.known_people.values() if item.state == "employee"]
            index = int(request.url.params["after"] or 0)
            after = str(index + 1) if index + 1 < len(staff) else ""
            body = {"people": [msgspec.to_builtins(staff[index])], "estimated": int(index == 0), "next": after}
        elif request.url.path.endswith("/feed-progress"):
            body = {"is_waiting": False, "first_file_on": "2026-03-03", "last_file_on": "2026-03-31"}
        else:
            body = [] if request.url.path.endswith("/starters") else {"last_check": None, "last_agreement": None}
        return httpx2.Response(status, json=body)

    client = ServiceClient(
        lambda _: httpx2.AsyncClient(transport=httpx2.MockTransport(respond), base_url="http://peer")
    )
    return Scheduler(rig.work, CONFIG.trusts, [create_month_end_task(rig.work, CONFIG, client)], METADATA)


async def run_scheduler(rig: ComplianceRig, at: str, status: int = 200) -> int:
    rig.work.clock.set(datetime.fromisoformat(at))  # type: ignore[attr-defined]
    return await create_scheduler(rig, status).run()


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


async def test_step_is_retried_until_people_responds_and_stores_no_other_day(rig: ComplianceRig) -> None:
    await run_scheduler(rig, "2026-03-31T23:00", status=404)  # an earlier release
    await create_scheduler(rig).run_manually(VPD, "month-end", date(2026, 3, 30), "sam", "to see")
    assert await rig.rows("month_ends", "day") == []
    await run_scheduler(rig, "2026-04-20T06:00")
    report = await statistics(rig)
    assert (report["stored_on"], report["total"]["people"]) == ("2026-04-20", 6)
    assert "For 1 person in the trust, ESR's records begin after this day" in report["notes"][-1]


async def test_a_month_that_an_earlier_release_stored_opens_without_levels(rig: ComplianceRig) -> None:
    counts = [1, 0, 0, 0, 0, 1, 2, 1, 0, 0, 0]
    group = {"organisation_id": "", "organisation_ids": [], "staff_group": "", "total": counts}
    rules = {"exclude_absent": False, "starter_grace_days": 0, "target_percent": 85, "esr_requirements": "first"}
    content = {
        "rules": rules | {"higher_levels": False},
        "groups": [group | {"subjects": {"resuscitation": counts}}],
        "organisations": [],
        "subject_titles": {"resuscitation": "Resuscitation"},
    }
    async with rig.work.engine.begin() as connection:
        row = {"vpd": VPD, "day": MONTH_END, "figures": content, "settings": {"rules": [], "unknown": 1}}
        await connection.execute(insert(MONTH_ENDS).values(row | {"stored_at": datetime(2026, 4, 2, tzinfo=UTC)}))
        history = await load_history(connection, VPD, ComplianceScope(MONTH_END), date(2026, 4, 2))
        [stored] = await load_month_ends(connection, VPD, MONTH_END, MONTH_END)
    charts = {"months": history.months, "starters": history.starters, "chart_notes": history.notes}
    pack = build_pack("A trust", stored.decode(), ComplianceScope(MONTH_END), "stored", stored.stored_on, **charts)
    assert ([row.key for row in pack.levels], pack.overall.points[0].percent) == (["resuscitation"], 50)
    words = read_text(render_file(pack).decode())
    for caveat in ("shows whole subjects", "staff of the day on which it was stored", "are not in the headcount"):
        assert caveat in words
    assert "starters' figures for this month are not available" in words


@pytest.mark.parametrize(
    ("steps", "version"),
    [
        ([("03-10", "apply")], 1),
        ([("04-01", "apply")], 0),
        ([("03-10", "2026-04-01"), ("04-02", "begin")], 0),
        ([("03-10", "2026-03-31"), ("04-02", "begin")], 1),
        ([("03-10", "2026-03-31")], 1),
        ([("03-10", "apply"), ("04-01", "undo"), ("04-02", "apply")], 1),
        ([("03-10", "apply"), ("03-11", "2026-05-01"), ("04-01", "undo")], 1),
    ],
)
async def test_the_requirements_are_those_of_the_day(rig: ComplianceRig, steps, version) -> None:
    commands = rig.competency.requirement_commands
    for number, (day, step) in enumerate(steps):
        rig.work.clock.set(datetime.fromisoformat(f"2026-{day}T00:30"))
        if step == "begin":
            await commands.activate_scheduled(VPD)
        elif step == "undo":
            await commands.undo(VPD, "sam", "a test")
        else:
            content = RequirementSet(rules=[{"subject": "resuscitation", "level": str(number)}])
            await commands.store_draft(VPD, content, "sam", "a test")
            await commands.apply(VPD, "sam", "a test", None if step == "apply" else date.fromisoformat(step))
    async with rig.reader.trust(VPD) as connection:
        assert await REQUIREMENTS.find_past_version(connection, VPD, MONTH_END) == version


async def test_step_waits_for_a_file_that_is_partly_applied(rig: ComplianceRig) -> None:
    await rig.deliver_records(achieved("2", FIRE, "2026-03-30", "2028-01-01"))
    assert await run_scheduler(rig, "2026-03-31T23:00") == 0
    assert (await create_scheduler(rig).run_manually(VPD, "month-end", MONTH_END, "sam", "now")).code == "DECISION"
    assert await rig.rows("month_ends", "day") == []
    await complete_file(rig)
    assert await run_scheduler(rig, "2026-03-31T23:10") == 1
    report = await statistics(rig)
    assert (report["stored_on"], report["total"]["valid"]) == ("2026-03-31", 2)
