"""Closing a month from the events of other services, in whatever order they arrive."""

from collections.abc import AsyncIterator, Mapping
from datetime import UTC, date, datetime
from typing import Any

import pytest
from sqlalchemy import insert

from services.competency.features.months import FEATURE
from services.competency.reporting.board.history import load_history
from services.competency.reporting.board.pack import build_pack
from services.competency.reporting.compliance import reports
from services.competency.reporting.compliance.store.month_ends import load_month_ends
from services.competency.reporting.compliance.trend import compute_trend
from services.competency.reporting.month_closing import decisions
from services.competency.reporting.month_closing.closer import MonthCloser
from services.competency.reporting.month_closing.store.reports import load_verification
from services.competency.reporting.month_closing.views import list_months
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.reporting.statistics.verification import describe_verification
from services.competency.schema import METADATA, MONTH_ENDS
from services.competency.versioning.store import REQUIREMENTS
from services.console.web.pages.compliance.pack_layout import render_file
from shared import events
from shared.config.compliance import RequirementSet
from shared.contracts.reporting.month_ends import Verification
from shared.contracts.reporting.months import RestateRequest
from shared.events.month_ends import MonthHoldsListed, MonthOrganisation, MonthPerson, SourceMark
from shared.events.terms import NO_CAUSE
from shared.platform.scheduler.runner import Scheduler
from tests.service.competency.compliance_rig import FIRE, VPD, ComplianceRig, achieved, person, running_rig
from tests.support.board_pack import read_text
from tests.support.migrations import run_migration
from tests.support.trust_settings import build_bridge_config

MONTH_END = date(2026, 3, 31)
RULES = {"rules": [{"subject": "fire_safety"}], "target_percent": 90}
CONFIG = build_bridge_config({"trusts": [{"vpd": VPD, "compliance": RULES}]})


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[ComplianceRig]:
    """One of six people has their training. The bridge has been running since 3 March."""
    async with running_rig(database, passwords, RULES) as running:
        await running.deliver_organisations({"medicine": "", "W1": "medicine", "surgery": ""})
        await running.deliver_people(*(person(str(number), email="p@trust.example") for number in range(1, 7)))
        await running.deliver_records(achieved("1", FIRE, "2026-01-01", "2028-01-01"))
        await complete_file(running)
        await run_closer(running, "2026-03-03T06:00")
        yield running


async def complete_file(rig: ComplianceRig) -> None:
    cause = events.Cause("feed", "F", next(rig.numbers))
    await rig.deliver_events(events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=1))


async def run_closer(rig, at="2026-04-01T06:00"):
    rig.work.clock.set(datetime.fromisoformat(at))
    closer = MonthCloser(rig.work, CONFIG)
    while await closer.run():
        await report_no_holds(rig)
    assert closer.get_waiting() == {}


async def report_no_holds(rig):
    for day, report in await rig.rows("open_months", "day, snapshot -> 'holds'"):
        if report and report["state"] == "asked":
            await rig.deliver_events(MonthHoldsListed(vpd=VPD, cause=NO_CAUSE, day=str(day), request=report["request"]))


async def report_marks(rig, *others, revision=1, **fields):
    marks = (SourceMark(source="esr", up_to="2026-04-01T00:00+01:00"), *others)
    event = {"at": "2026-04-01T05:00+01:00", "first_file_on": "2026-03-03", "revision": revision, "marks": marks}
    await rig.deliver_events(events.SourcesApplied(vpd=VPD, cause=NO_CAUSE, **event, **fields))


async def list_pages(rig):
    """Return the response to the open request, one employee to a page."""
    [(request,)] = [row for row in await rig.rows("open_months", "snapshot ->> 'request'") if row[0]]
    fields = {"vpd": VPD, "cause": NO_CAUSE, "day": str(MONTH_END), "request": request}
    people = [
        MonthPerson(person_id=key, working=item, is_estimated=key == "1") for key, item in rig.known_people.items()
    ]
    async with rig.reader.trust(VPD) as connection:
        rows = await connection.exec_driver_sql("SELECT organisation_id, name, parent_id FROM competency.organisations")
    units = tuple(MonthOrganisation(*row) for row in rows)
    pages = [events.MonthStaffListed(**fields, people=(item,)) for item in people]
    return [*pages, events.MonthStaffListed(**fields, total=len(people), organisations=units)]


async def close_month(rig):
    await report_marks(rig)
    await run_closer(rig)
    await rig.deliver_events(*await list_pages(rig))
    await run_closer(rig)


async def read_month(rig):
    async with rig.reader.trust(VPD) as connection:
        return (await list_months(connection, VPD, MONTH_END, MONTH_END, date(2026, 4, 1)))[0]


async def statistics(rig: ComplianceRig, by: str = "trust", day: date = MONTH_END, **filters: Any) -> dict[str, Any]:
    return await rig.report(reports.compute_statistics, by, day=day, **filters)


async def test_past_figure_stays_when_someone_leaves(rig: ComplianceRig) -> None:
    views = [("division", {}), ("staff-group", {"within": {"medicine"}}), ("subject", {"within": {"surgery"}})]
    before = [(await statistics(rig, by, **filters))["rows"] for by, filters in views]
    await close_month(rig)
    await rig.deliver_people(person("6", revision=2, state="leaver"))
    await run_closer(rig, "2026-04-02T06:00")
    scheduler = Scheduler(
        rig.work,
        CONFIG.trusts,
        {FEATURE.steps[0].schedule: MonthCloser(rig.work, CONFIG).scheduled_task},
        METADATA,
    )
    for day in (date(2026, 3, 30), MONTH_END):
        assert (await scheduler.run_manually(VPD, "month-end", day, "sam", "again")).result == {"stored": 0}
    assert len(await rig.rows("open_months", "day")) == 1
    rig.settings = rig.settings.model_copy(update={"target_percent": 50})

    stored, other_day = await statistics(rig), await statistics(rig, day=date(2026, 3, 30))
    assert (stored["total"]["percent"], stored["basis"], stored["rules"]["target_percent"]) == (16.7, "stored", 90)
    assert stored["notes"][0] == "Month-end figures, stored on 1 April 2026. Only an approver can change them."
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


async def test_a_lost_page_is_requested_again_and_pages_may_come_in_any_order(rig: ComplianceRig) -> None:
    await report_marks(rig)
    await run_closer(rig)
    lost, *pages = await list_pages(rig)
    await rig.deliver_events(*pages, *pages)
    await run_closer(rig, "2026-04-01T06:30")
    first, *pages = await list_pages(rig)
    await rig.deliver_events(*reversed(pages), lost)
    await run_closer(rig, "2026-04-01T06:31")
    assert (await read_month(rig)).state == "provisional"
    await rig.deliver_events(first)
    await run_closer(rig, "2026-04-01T06:32")
    report = await statistics(rig)
    assert (report["stored_on"], report["total"]["people"]) == ("2026-04-01", 6)
    assert "For 1 person in the trust, ESR's records begin after this day" in report["notes"][-1]


async def test_a_month_without_levels_is_migrated_opens_and_can_be_restated(rig: ComplianceRig, database) -> None:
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
        row = {"vpd": VPD, "day": MONTH_END, "figures": content, "settings": {"rules": []}}
        await connection.execute(insert(MONTH_ENDS).values(row | {"stored_at": datetime(2026, 4, 2, tzinfo=UTC)}))
    await run_migration(database, "competency", "0038_month_remarks")
    async with rig.work.engine.begin() as connection:
        history = await load_history(connection, VPD, ComplianceScope(MONTH_END), date(2026, 4, 2))
        [stored] = await load_month_ends(connection, VPD, MONTH_END, MONTH_END)
    charts = {"months": history.months, "starters": history.starters, "chart_notes": history.notes}
    pack = build_pack("A trust", stored.decode(), ComplianceScope(MONTH_END), "stored", stored.stored_on, **charts)
    assert ([row.key for row in pack.levels], pack.overall.points[0].percent) == (["resuscitation"], 50)
    words = read_text(render_file(pack).decode())
    for caveat in ("shows whole subjects", "staff of the day on which it was stored", "are not in the headcount"):
        assert caveat in words
    assert "requirements were assumed in 1 month" in words
    assert "starters' figures for this month are not available" in words

    async with rig.work.unit() as uow:
        request = RestateRequest(month=MONTH_END, who="sam", why="Wrong rules", current_rules=True)
        await decisions.restate(uow, VPD, request, datetime(2026, 4, 1, tzinfo=UTC))
    await close_month(rig)
    entries = (await read_month(rig)).entries
    assert [(entry.action, entry.percent) for entry in entries] == [("closed", 50), ("restated", 16.7)]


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


async def test_it_waits_for_a_file_that_is_partly_applied_and_for_the_lms(rig: ComplianceRig) -> None:
    await rig.deliver_records(achieved("2", FIRE, "2026-03-30", "2028-01-01"))
    await report_marks(rig, SourceMark(source="lms", up_to="2026-03-31T23:59+01:00"), revision=2)
    await run_closer(rig)
    assert (await read_month(rig)).notes == ["Files or changes are still being applied."]
    await complete_file(rig)
    await close_month(rig)  # with an older report
    assert (await read_month(rig)).notes == ["The LMS had not been read since the month ended."]
    await report_marks(rig, SourceMark(source="lms", up_to="2026-04-01T00:00+01:00"), revision=3)
    await run_closer(rig)
    assert (await read_month(rig)).percent == 33.3


async def test_it_waits_for_the_events_of_a_file_whose_mark_overtook_them(rig: ComplianceRig) -> None:
    await report_marks(rig, feed_file_no=10**18)
    await run_closer(rig)
    assert (await read_month(rig)).notes == ["Files or changes are still being applied."]


async def test_agreement_is_claimed_only_by_a_check_that_shows_it(rig: ComplianceRig) -> None:
    async def describe(day="2026-04-01", **counts):
        counts = {"accounts": 6, "training_records": 1, "differences": 0, "undelivered": 0, "unconfirmed": 0} | counts
        check = {"at": f"{day}T07:00+01:00", "number": next(rig.numbers)}
        await rig.deliver_events(events.LmsChecked(vpd=VPD, cause=NO_CAUSE, **check, **counts))
        async with rig.reader.trust(VPD) as connection:
            return describe_verification(Verification(**await load_verification(connection, VPD, date(2026, 4, 30))))

    await report_marks(rig, SourceMark(source="lms-files", up_to="2026-04-01T00:00+01:00", rejected_files=1))
    assert "verified" not in await describe()
    await report_marks(rig, revision=2)
    for counts in ({"training_records": 0}, {"differences": 1}, {"undelivered": 1}):
        assert "verified" not in await describe(**counts)
    assert "apart from 2 completions on the way" in await describe(unconfirmed=2)
    assert "last verified to agree on 1 April" in await describe("2026-04-20")  # ESR has been silent since
    only_counts = {"day": MONTH_END, "accounts": 6, "training_records": 1, "differences": 0}
    assert "verified" not in describe_verification(Verification(last_check=only_counts, last_agreement=only_counts))
