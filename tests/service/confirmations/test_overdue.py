"""Overdue confirmations are reported once, by any number of replicas and polls, and late ones still match."""

import asyncio
from collections.abc import Mapping
from datetime import date, datetime
from typing import Any

import pytest

from services.confirmations import store
from services.confirmations.monitor import ConfirmationMonitor
from shared import events
from shared.messaging.message import Message
from tests.service.confirmations.rig import (
    OTHER,
    SENT,
    SENT_AT,
    VPD,
    ConfirmationsRig,
    completion_sent,
    confirmation_line,
    event_message,
    file_header,
    running_rigs,
)
from tests.support.trust_settings import build_trust_config

WEEKDAY_CALENDAR = {"calendar": {"days": ["mon", "tue", "wed", "thu", "fri"], "latest": "09:30"}}


def overdue(rig: ConfirmationsRig) -> list[events.ConfirmationOverdue]:
    return [event for event in rig.published if isinstance(event, events.ConfirmationOverdue)]


async def overdue_count_at(rig: ConfirmationsRig, timestamp: str) -> int:
    """Run the monitor at this time, and return how many items have been reported overdue so far."""
    rig.clock.set(datetime.fromisoformat(timestamp))
    await rig.run_monitor()
    return len(overdue(rig))


async def test_item_is_reported_overdue_once_and_a_late_confirmation_matches(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(completion_sent("R1", change="correction"))
        assert await overdue_count_at(rig, "2026-03-04T09:59") == 0
        assert await overdue_count_at(rig, "2026-03-04T10:00") == 1
        assert await overdue_count_at(rig, "2026-03-09T10:00") == 1
        (event,) = overdue(rig)
        assert (event.reference, event.sent_file, event.position, event.change) == ("R1", SENT, 1, "correction")
        assert (event.person_id, event.key) == ("7", "K-R1")
        assert (event.sent_at, event.due_at) == (SENT_AT, "2026-03-04T10:00:00+00:00")
        await rig.deliver(file_header(), confirmation_line())
        assert await rig.items() == {(SENT, 1): ("confirmed", "")}


async def test_item_confirmed_in_time_is_never_overdue(module_database: str, passwords: Mapping[str, str]) -> None:
    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(completion_sent("R1"), file_header(), confirmation_line())
        assert await overdue_count_at(rig, "2026-04-01T12:00") == 0


async def test_item_received_after_its_deadline_is_reported_at_the_next_poll(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rigs(module_database, passwords) as (rig,):
        assert await overdue_count_at(rig, "2026-03-20T12:00") == 0
        await rig.deliver(completion_sent("R1"))
        assert await overdue_count_at(rig, "2026-03-20T12:00") == 1


async def test_weekends_without_files_and_more_days_move_the_deadline(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    friday: dict[str, Any] = {"sent_at": "2026-03-06T18:00:00+00:00"}
    async with running_rigs(module_database, passwords, WEEKDAY_CALENDAR) as (rig,):
        await rig.deliver(completion_sent("R1", **friday))
        assert await overdue_count_at(rig, "2026-03-09T09:29") == 0
        assert await overdue_count_at(rig, "2026-03-09T09:30") == 1
    async with running_rigs(module_database, passwords, WEEKDAY_CALENDAR | {"completions": {"answer_days": 3}}) as (
        rig,
    ):
        await rig.deliver(completion_sent("R1", **friday))
        assert await overdue_count_at(rig, "2026-03-11T09:29") == 0
        assert await overdue_count_at(rig, "2026-03-11T09:30") == 1


@pytest.mark.parametrize(
    ("sent_at", "open_still", "late"),
    [
        ("2026-03-28T18:00:00+00:00", "2026-03-29T09:59", "2026-03-29T10:00"),
        ("2026-10-24T18:00:00+01:00", "2026-10-25T09:59", "2026-10-25T10:00"),
        ("2026-10-24T23:30:00+00:00", "2026-10-26T09:59", "2026-10-26T10:00"),
    ],
    ids=["spring", "autumn", "after midnight in summer time"],
)
async def test_on_the_nights_of_a_clock_change_the_deadline_is_uk_local_time(
    module_database: str, passwords: Mapping[str, str], sent_at: str, open_still: str, late: str
) -> None:
    every_day = {"calendar": {"days": ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]}}
    async with running_rigs(module_database, passwords, every_day) as (rig,):
        await rig.deliver(completion_sent("R1", sent_at=sent_at))
        assert (await overdue_count_at(rig, open_still), await overdue_count_at(rig, late)) == (0, 1)


async def test_changed_calendar_applies_at_once_and_reports_nothing_twice(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(completion_sent("R1"), completion_sent("R2", file=OTHER, sent_at="2026-03-04T18:00:00+00:00"))
        assert await overdue_count_at(rig, "2026-03-04T10:00") == 1
        slower = build_trust_config({"vpd": VPD, "completions": {"answer_days": 5}})
        rig.monitor = ConfirmationMonitor(rig.work, [slower])
        assert await overdue_count_at(rig, "2026-03-11T09:59") == 1
        assert await overdue_count_at(rig, "2026-03-11T10:00") == 2
        rig.monitor = ConfirmationMonitor(rig.work, [build_trust_config({"vpd": VPD})])
        assert await overdue_count_at(rig, "2026-03-11T10:00") == 2


async def test_concurrent_replicas_report_each_item_once(
    module_database: str, passwords: Mapping[str, str], monkeypatch: Any
) -> None:
    monkeypatch.setattr("services.confirmations.monitor.BATCH_SIZE", 7)
    async with running_rigs(module_database, passwords, replicas=3) as rigs:
        await rigs[0].deliver_batch([completion_sent(f"R{number}", number) for number in range(1, 101)])
        rigs[0].clock.set(datetime.fromisoformat("2026-03-04T10:00"))
        await asyncio.gather(*(rig.run_monitor() for rig in rigs))
        await rigs[0].run_monitor()
        assert sorted(event.position for event in overdue(rigs[0])) == list(range(1, 101))


async def test_daily_check_reports_and_counts_the_items_due_by_then(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(completion_sent("R1"), completion_sent("R2", file=OTHER, sent_at="2026-03-04T18:00:00+00:00"))
        rig.clock.set(datetime.fromisoformat("2026-03-04T10:00"))
        for _ in range(2):
            assert await rig.monitor.check(VPD, date(2026, 3, 4)) == {"open": 1, "overdue": 1}
        assert await rig.monitor.check(VPD, date(2026, 3, 3)) == {"open": 0, "overdue": 0}
        assert await rig.monitor.check(VPD, date(2026, 3, 5)) == {"open": 2, "overdue": 1}
        assert await rig.monitor.check("992", date(2026, 3, 5)) == {"open": 0, "overdue": 0}
        assert len(overdue(rig)) == 1


async def test_gauges_show_overdue_count_oldest_age_and_unmatched_count(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    def gauge(name: str) -> float | None:
        return rig.work.metrics.registry.get_sample_value(name, {"vpd": VPD})

    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(completion_sent("R1"), completion_sent("R2", 2))
        assert await overdue_count_at(rig, "2026-03-04T18:00:05") == 2
        assert gauge("esrbridge_completions_overdue") == 2
        assert gauge("esrbridge_completions_oldest_open_seconds") == 86400
        assert gauge("esrbridge_confirmations_unmatched") == 0
        resent_at = "2026-03-04T19:00:00+00:00"
        await rig.deliver(
            completion_sent("R1", file=OTHER, change="resend", sent_at=resent_at),
            file_header(file=OTHER),
            confirmation_line(),
        )
        await overdue_count_at(rig, "2026-03-04T20:00")
        assert gauge("esrbridge_completions_overdue") == 1  # the resend is waited for, not the original
        late = await rig.read(lambda connection: store.list_items(connection, VPD, {}, overdue=True))
        assert [item.sent.reference for item in late] == ["R2"]


async def test_nothing_is_overdue_after_an_outage_until_ingest_has_read_its_files(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    def files_read(at: str) -> Message:
        return event_message(events.FilesRead(vpd=VPD, cause=events.Cause("", "", 0), at=f"{at}+00:00"))

    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(files_read("2026-03-03T17:58"), completion_sent("R1"), completion_sent("R2", file=OTHER))
        assert await overdue_count_at(rig, "2026-03-09T12:00") == 0
        assert await rig.monitor.check(VPD, date(2026, 3, 4)) == {"open": 2, "overdue": 0}
        await rig.deliver(file_header(), confirmation_line())
        await rig.deliver(files_read("2026-03-09T12:01"), files_read("2026-03-03T17:58"))
        assert await overdue_count_at(rig, "2026-03-09T12:02") == 1
        assert overdue(rig)[0].reference == "R2"
