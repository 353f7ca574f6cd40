"""A correction in ESR replaces the wrong copy in the LMS, whatever the order of events."""

from collections.abc import Sequence
from itertools import permutations

import pytest

from shared import events
from shared.events import TrainingCopy
from shared.lms.writer_port import Certification, OperationResult
from tests.service.outbound.bench import OutboundBench
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.corrections import (
    EARLY,
    LATE,
    WRONG,
    achieved,
    deleted,
    evidence,
    history,
    list_copies,
    set_up,
    superseded,
    sync,
)
from tests.support.outbound.withdrawals import NoWithdrawalDriver, states

WRONG_COPY = TrainingCopy("FIRE", WRONG)


def reject_expired(outbound: OutboundBench, monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the LMS reject certifications from before 2026, as Totara rejects expired ones."""
    assert outbound.site.learning is not None
    record = outbound.site.learning.record_completion

    async def record_unless_expired(items: Sequence[Certification]) -> list[OperationResult]:
        expired = OperationResult("rejected", "run-out")
        return [expired if item.completed_on < "2026" else (await record([item]))[0] for item in items]

    monkeypatch.setattr(outbound.site.learning, "record_completion", record_unless_expired)


async def test_corrections_end_the_same_in_any_order(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        for number, order in enumerate(permutations(range(3))):
            key = f"key-{number}"
            versions = [
                achieved(1, WRONG, key=key),
                achieved(2, LATE, WRONG_COPY, key=key),
                achieved(3, EARLY, WRONG_COPY, TrainingCopy("FIRE", LATE), key=key),
            ]
            await sync(outbound, *(versions[index] for index in order))
            assert list_copies(outbound) == [("FIRE", EARLY)], order
            await sync(outbound, deleted(4, TrainingCopy("FIRE", EARLY), key=key))
            assert list_copies(outbound) == []


@pytest.mark.parametrize(
    ("received", "expected"),
    [
        ([achieved(1, WRONG), achieved(2, WRONG, WRONG_COPY, certification="IPC")], [("IPC", WRONG)]),
        ([achieved(1, WRONG), evidence(2, EARLY, WRONG_COPY)], [("", EARLY)]),
        ([evidence(1, WRONG), evidence(2, EARLY, TrainingCopy("", WRONG))], [("", EARLY)]),
        ([evidence(1, WRONG), achieved(2, WRONG, TrainingCopy("", WRONG))], [("FIRE", WRONG)]),
        ([achieved(1, EARLY), achieved(2, LATE)], [("FIRE", EARLY), ("FIRE", LATE)]),
        ([achieved(1, EARLY), achieved(2, LATE), deleted(3)], []),
        ([achieved(1, WRONG), achieved(2, "2026-12-01", WRONG_COPY)], []),
        ([achieved(1, WRONG), superseded(2, WRONG_COPY)], []),
        ([achieved(1, WRONG), superseded(2)], [("FIRE", WRONG)]),
        ([superseded(2), achieved(1, WRONG)], []),
        ([achieved(1, WRONG), superseded(2), deleted(3, WRONG_COPY)], []),
        ([achieved(1, WRONG), deleted(2, WRONG_COPY), achieved(3, WRONG)], [("FIRE", WRONG)]),
        (
            [evidence(1, WRONG), evidence(2, EARLY, TrainingCopy("", WRONG)), superseded(3, TrainingCopy("", LATE))],
            [("", EARLY)],
        ),
        ([history(EARLY), evidence(1, EARLY, certification="FIRE")], []),
        ([history(LATE), evidence(1, EARLY, certification="FIRE")], [("", EARLY)]),
    ],
)
async def test_lms_holds_only_valid_copies(
    bench: BenchFactory, received: list[events.Event], expected: list[tuple[str, str]]
) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        await sync(outbound, *received)
        assert list_copies(outbound) == expected
        assert (await states(outbound))["1"][1] == ""


async def test_superseded_cancels_a_pending_delivery(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        await outbound.handle_events(achieved(1, WRONG))
        await sync(outbound, superseded(2))
        assert list_copies(outbound) == []
        assert await states(outbound) == {"1": ("superseded", "")}


async def test_fallback_evidence_is_withdrawn_with_its_certification(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        reject_expired(outbound, monkeypatch)
        await sync(outbound, achieved(1, EARLY), achieved(2, EARLY, expires_on="2026-01-01"))
        assert list_copies(outbound) == [("", EARLY)]
        await sync(outbound, achieved(3, LATE, TrainingCopy("FIRE", EARLY)))
        assert list_copies(outbound) == [("FIRE", LATE)]


async def test_no_fallback_evidence_for_a_completion_that_the_lms_has(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        reject_expired(outbound, monkeypatch)
        await sync(outbound, history(EARLY), achieved(1, EARLY))
        assert list_copies(outbound) == []
        assert await states(outbound) == {"1": ("superseded", "")}


@pytest.mark.parametrize(
    "other",
    [history(WRONG), achieved(1, WRONG, key="2")],
    ids=["own completion", "other achievement"],
)
async def test_record_that_is_still_needed_stays(bench: BenchFactory, other: events.Event) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        await sync(outbound, achieved(1, WRONG), other, achieved(2, EARLY, WRONG_COPY))
        assert list_copies(outbound) == [("FIRE", EARLY), ("FIRE", WRONG)]
        assert (await states(outbound))["1"] == ("delivered", "")


async def test_shared_record_goes_with_the_last_achievement(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        await sync(outbound, achieved(1, WRONG), achieved(1, WRONG, key="2"), deleted(2, WRONG_COPY))
        assert list_copies(outbound) == [("FIRE", WRONG)]
        await sync(outbound, deleted(2, WRONG_COPY, key="2"))
        assert list_copies(outbound) == []


@pytest.mark.parametrize("event", [deleted(2), superseded(2, WRONG_COPY)])
async def test_event_during_a_write_still_removes_the_copy(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch, event: events.Event
) -> None:
    async with bench() as outbound:
        await set_up(outbound)
        assert outbound.site.learning is not None
        record = outbound.site.learning.record_completion

        async def record_during_event(items: Sequence[Certification]) -> list[OperationResult]:
            await outbound.handle_events(event)
            return await record(items)

        monkeypatch.setattr(outbound.site.learning, "record_completion", record_during_event)
        await sync(outbound, achieved(1, WRONG))
        assert list_copies(outbound) == []


async def test_driver_is_told_a_repeat_from_a_retry(bench: BenchFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    repeats: list[bool] = []

    async def record(items: Sequence[Certification]) -> list[OperationResult]:
        repeats.extend(item.is_repeat for item in items)
        return [OperationResult("accepted")] * len(items)

    async with bench() as outbound:
        await set_up(outbound)
        monkeypatch.setattr(outbound.site.learning, "record_completion", record)
        no_file = events.Cause("", "", 0)
        changes = [achieved(revision, LATE, expires_on="2028-02-10", cause=no_file) for revision in (2, 3)]
        await sync(outbound, achieved(1, LATE), *changes)
        assert repeats == [False, True, False]


@pytest.mark.parametrize(
    ("received", "expected"),
    [
        ([achieved(1, WRONG), achieved(2, EARLY, WRONG_COPY)], ("delivered", "cannot-withdraw")),
        (
            [achieved(1, WRONG), achieved(2, EARLY, WRONG_COPY), achieved(3, EARLY, WRONG_COPY)],
            ("delivered", "cannot-withdraw"),
        ),
        ([achieved(1, WRONG), superseded(2, WRONG_COPY)], ("superseded", "cannot-withdraw")),
        ([achieved(1, LATE), achieved(3, EARLY, WRONG_COPY)], ("delivered", "")),
        ([evidence(1, WRONG), achieved(2, WRONG, TrainingCopy("", WRONG))], ("delivered", "")),
        ([evidence(1, WRONG), achieved(2, LATE, TrainingCopy("", WRONG))], ("delivered", "cannot-withdraw")),
    ],
)
async def test_driver_without_withdrawal_reports_only_wrong_copies_that_it_wrote(
    bench: BenchFactory, received: list[events.Event], expected: tuple[str, str]
) -> None:
    async with bench(learning=NoWithdrawalDriver) as outbound:
        await set_up(outbound)
        await sync(outbound, *received)
        assert await states(outbound) == {"1": expected}
        if isinstance(last := received[-1], events.CompetenceAchieved):
            assert ("FIRE", last.achieved_on) in list_copies(outbound)
