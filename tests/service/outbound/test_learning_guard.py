"""Withdrawals from the LMS of what ESR deleted wait for approval above the daily limit."""

import pytest

from shared import events
from shared.events import TrainingCopy
from tests.service.outbound.bench import VPD, OutboundBench
from tests.service.outbound.conftest import BenchFactory
from tests.support.features import find_issues
from tests.support.outbound.corrections import EARLY, LATE, WRONG, achieved, deleted, evidence, list_copies, set_up
from tests.support.outbound.withdrawals import states

LIMIT = 50


async def sync_all(outbound: OutboundBench, received: list[events.Event]) -> None:
    await outbound.handle_events(*received)
    await outbound.reconcile()


async def deliver(outbound: OutboundBench) -> None:
    await set_up(outbound)
    await sync_all(outbound, [evidence(1, WRONG, key=str(key)) for key in range(LIMIT + 1)])


def delete(keys: range) -> list[events.Event]:
    return [deleted(2, TrainingCopy("", WRONG), key=str(key)) for key in keys]


async def count_held(outbound: OutboundBench) -> int:
    async with outbound.work.reading() as connection:
        issues = await find_issues(
            "outbound", connection, [outbound.reconciler.trusts[VPD].trust], outbound.clock.now()
        )
    return sum(issue.number for issue in issues if issue.what == "lms-withdrawals")


async def decide(outbound: OutboundBench, verdict: str, expected: int) -> None:
    assert await outbound.decide_hold("lms-withdrawals", verdict, "checked") == expected
    await outbound.reconcile()


async def test_withdrawals_over_the_limit_wait_while_other_training_is_written(bench: BenchFactory) -> None:
    async with bench(lms={"batch": 10}) as outbound:
        await deliver(outbound)
        await sync_all(outbound, [*delete(range(LIMIT + 1)), achieved(1, LATE, key="new")])
        outbound.advance_clock(days=1)
        await sync_all(outbound, [evidence(3, WRONG, key="0")])  # ESR has this one again
        assert (len(list_copies(outbound)), await count_held(outbound)) == (LIMIT + 2, LIMIT)
        await decide(outbound, "approve", LIMIT)
        assert (list_copies(outbound), await count_held(outbound)) == ([("", WRONG), ("FIRE", LATE)], 0)


@pytest.mark.parametrize(("days_between", "expected_held"), [(0, 1), (1, 0)])
async def test_limit_applies_to_each_day(bench: BenchFactory, days_between: int, expected_held: int) -> None:
    async with bench() as outbound:
        await deliver(outbound)
        await sync_all(outbound, delete(range(LIMIT)))
        outbound.advance_clock(days=days_between)
        await sync_all(outbound, delete(range(LIMIT, LIMIT + 1)))
        assert len(list_copies(outbound)) == await count_held(outbound) == expected_held


async def test_rejected_withdrawals_stay_in_the_lms(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await deliver(outbound)
        await sync_all(outbound, delete(range(LIMIT + 1)))
        await decide(outbound, "reject", LIMIT + 1)
        assert (len(list_copies(outbound)), await count_held(outbound)) == (LIMIT + 1, 0)
        assert set((await states(outbound)).values()) == {("withdrawn", "")}


async def test_corrections_are_not_limited(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await deliver(outbound)
        await sync_all(
            outbound, [evidence(2, EARLY, TrainingCopy("", WRONG), key=str(key)) for key in range(LIMIT + 1)]
        )
        assert set(list_copies(outbound)) == {("", EARLY)}
