"""Suspensions above a trust's daily limit are held for an operator."""

from datetime import timedelta
from typing import Any

import pytest
from sqlalchemy import text

from services.outbound.accounts import guard
from services.outbound.accounts.commands import count_pending_decisions, list_guard_days
from shared import events
from shared.config.accounts import AccountPolicy
from shared.errors import DecisionError
from tests.service.outbound.accounts.conftest import many, suspended
from tests.service.outbound.bench import VPD, somebody
from tests.service.outbound.conftest import Open


async def test_more_suspensions_than_the_guard_allows_wait_for_an_operator_and_the_rest_goes_on(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        leaving = many(9, "leaver", 2, termination_date="2026-03-02")
        await outbound.night(*leaving, somebody("9000399", revision=2, last_name="Changed"))
        assert suspended(outbound) == 0
        assert outbound.account("9000399")["lastname"] == "Changed"
        assert [(one.suspensions, one.accounts) for one in outbound.of(events.SuspensionsHeld)] == [(9, 400)]
        with pytest.raises(DecisionError):
            await outbound.desk.release_suspensions(VPD, 8, "agreed with workforce")
        assert suspended(outbound) == 0
        assert await outbound.desk.release_suspensions(VPD, 9, "agreed with workforce") == {"released": 9}
        await outbound.settle()
        assert suspended(outbound) == 9


async def test_a_trust_whose_suspensions_wait_is_left_alone_until_something_else_changes(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        await outbound.night(*many(9, "leaver", 2, termination_date="2026-03-02"))
        turns = dict(outbound.reconciler._last_started)
        await outbound.settle()
        assert outbound.reconciler._last_started == turns
        await outbound.night(somebody("9000399", revision=2, last_name="Changed"))
        assert outbound.account("9000399")["lastname"] == "Changed"
        assert suspended(outbound) == 0


async def test_what_esr_takes_back_waits_for_nobody_any_more(bench: Open) -> None:
    async with bench() as outbound:

        async def told() -> tuple[int, list[tuple[int, int]]]:
            async with outbound.work.engine.connect() as connection:
                asked = await count_pending_decisions(connection, VPD)
                return asked["suspensions"], [
                    (one["suspensions"], one["waiting"]) for one in await list_guard_days(connection, VPD)
                ]

        await outbound.night(*many(400))
        await outbound.night(*many(20, "leaver", 2, termination_date="2026-03-02"))
        assert await told() == (20, [(20, 20)])
        await outbound.night(*many(8, revision=3))
        assert await told() == (12, [(12, 12)])
        await outbound.night(*many(20, revision=4))
        assert await told() == (0, [(12, 0)])
        assert suspended(outbound) == 0


async def test_as_many_suspensions_as_the_guard_allows_go_by_themselves(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        await outbound.night(*many(8, "leaver", 2, termination_date="2026-03-02"))
        assert suspended(outbound) == 8
        assert outbound.of(events.SuspensionsHeld) == []


async def test_the_guard_counts_a_whole_day_however_the_suspensions_are_spread_over_it(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        everybody = many(12, "leaver", 2, termination_date="2026-03-02")
        await outbound.night(*everybody[:6])
        await outbound.night(*everybody[6:])
        assert suspended(outbound) == 6
        outbound.later(days=1)
        await outbound.settle()
        assert suspended(outbound) == 12


async def test_a_release_stands_although_a_round_had_counted_before_it(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        await outbound.night(*many(12, "leaver", 2, termination_date="2026-03-02"))
        await outbound.desk.release_suspensions(VPD, 12, "agreed with workforce")
        for day in (outbound.work.clock.today(), outbound.work.clock.today() + timedelta(days=1)):
            async with outbound.work.unit() as unit:
                await guard.hold(unit, VPD, day)
        async with outbound.work.engine.connect() as connection:
            [told] = await list_guard_days(connection, VPD)
        assert told["released_at"]


async def test_a_release_lets_go_what_was_waiting_and_nothing_that_comes_later(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        everybody = many(30, "leaver", 2, termination_date="2026-03-02")
        await outbound.night(*everybody[:12])
        await outbound.desk.release_suspensions(VPD, 12, "agreed with workforce")
        await outbound.night(*everybody[12:])
        assert suspended(outbound) == 12


async def test_somebody_who_comes_back_has_used_up_the_release_of_their_last_leaving(bench: Open) -> None:
    async with bench(accounts={"max_suspensions_always": 0, "max_suspensions_percent": 0}) as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        await outbound.desk.release_suspensions(VPD, 1, "agreed with workforce")
        await outbound.night(somebody(revision=3))
        await outbound.night(somebody(state="leaver", revision=4, termination_date="2026-03-02"))
        assert not outbound.account()["suspended"]


async def test_what_is_held_is_told_with_its_share_and_the_first_people_and_a_refusal_closes_nobody(
    bench: Open,
) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        await outbound.night(*many(9, "leaver", 2, termination_date="2026-03-02"))

        async def waiting(limit: int = 2) -> dict[str, Any]:
            day, policy = outbound.work.clock.today(), AccountPolicy()
            async with outbound.work.engine.connect() as connection:
                return await guard.describe_pending(connection, VPD, day, policy, limit)

        told = await waiting()
        people = told.pop("people")
        assert told == {"suspensions": 9, "closed_today": 0, "accounts": 400, "allowed": 8, "held": True}
        assert [(one["person_id"], one["state"]) for one in people] == [("9000000", "leaver"), ("9000001", "leaver")]
        with pytest.raises(DecisionError):
            await outbound.desk.refuse_suspensions(VPD, 8, "half a file")
        assert await outbound.desk.refuse_suspensions(VPD, 9, "half a file") == {"refused": 9}
        await outbound.settle()
        assert suspended(outbound) == 0
        assert (await waiting())["held"]
        async with outbound.work.engine.connect() as connection:
            kept = (await connection.execute(text("SELECT subject, decision, who, why FROM outbound.decisions"))).all()
        assert [tuple(row) for row in kept] == [("suspensions", "refuse", "a.nother", "half a file")]
        await outbound.desk.release_suspensions(VPD, 9, "agreed with workforce")
        await outbound.settle()
        after = {"suspensions": 0, "closed_today": 0, "accounts": 391, "allowed": 7, "held": False, "people": []}
        assert (suspended(outbound), await waiting()) == (9, after)


async def test_what_was_released_by_whom_and_why_is_kept_for_ever(bench: Open) -> None:
    async with bench(accounts={"max_suspensions_always": 0, "max_suspensions_percent": 0}) as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        await outbound.desk.release_suspensions(VPD, 1, "agreed with workforce")
        async with outbound.work.engine.connect() as connection:
            kept = (await connection.execute(text("SELECT subject, decision, who, why FROM outbound.decisions"))).all()
            assert [tuple(row) for row in kept] == [("suspensions", "release", "a.nother", "agreed with workforce")]
