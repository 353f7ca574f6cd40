"""Suspensions above a trust's daily limit are held for an operator."""

from typing import Any
from unittest.mock import patch

from sqlalchemy import text

from services.outbound.api.limits import load_daily_limit
from services.outbound.model.holds import HoldKind
from services.outbound.store import desired_store
from services.outbound.store.reports import report_store
from shared import events
from tests.service.outbound.accounts.conftest import count_suspended, make_people
from tests.service.outbound.bench import VPD, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.audit import DECISIONS


async def test_suspensions_over_the_limit_are_held_but_updates_continue(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(400))
        leaving = make_people(9, "leaver", 2, termination_date="2026-03-02")
        await outbound.sync_people(*leaving, make_person("9000399", revision=2, last_name="Changed"))
        assert count_suspended(outbound) == 0
        assert outbound.account("9000399")["lastname"] == "Changed"
        assert [(event.suspensions, event.accounts) for event in outbound.events_of(events.SuspensionsHeld)] == [
            (9, 400)
        ]
        assert await outbound.decide_hold("suspensions", "approve", "agreed with workforce") == 9
        await outbound.reconcile()
        assert count_suspended(outbound) == 9


async def test_trust_with_held_suspensions_is_idle_until_another_change(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(400))
        await outbound.sync_people(*make_people(9, "leaver", 2, termination_date="2026-03-02"))
        with patch.object(outbound.reconciler.trusts[VPD], "run", return_value=0) as run_pass:
            await outbound.reconcile()
        run_pass.assert_not_called()
        await outbound.sync_people(make_person("9000399", revision=2, last_name="Changed"))
        assert outbound.account("9000399")["lastname"] == "Changed"
        assert count_suspended(outbound) == 0


async def test_terminations_reversed_in_esr_are_no_longer_held(bench: BenchFactory) -> None:
    async with bench() as outbound:

        async def count_held() -> int:
            async with outbound.work.engine.connect() as connection:
                return (await report_store.count_pending_decisions(connection, VPD))["suspensions"]

        await outbound.sync_people(*make_people(400))
        await outbound.sync_people(*make_people(20, "leaver", 2, termination_date="2026-03-02"))
        assert await count_held() == 20
        await outbound.sync_people(*make_people(8, revision=3))
        assert await count_held() == 12
        await outbound.sync_people(*make_people(20, revision=4))
        assert await count_held() == 0
        assert [event.suspensions for event in outbound.events_of(events.SuspensionsHeld)] == [20]
        assert count_suspended(outbound) == 0


async def test_suspensions_within_the_limit_need_no_approval(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(400))
        await outbound.sync_people(*make_people(8, "leaver", 2, termination_date="2026-03-02"))
        assert count_suspended(outbound) == 8
        assert outbound.events_of(events.SuspensionsHeld) == []


async def test_limit_applies_to_the_whole_day(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(400))
        leavers = make_people(12, "leaver", 2, termination_date="2026-03-02")
        await outbound.sync_people(*leavers[:6])
        await outbound.sync_people(*leavers[6:])
        assert count_suspended(outbound) == 6
        outbound.advance_clock(days=7)  # the changes of the six days before lower a day's limit
        await outbound.reconcile()
        assert count_suspended(outbound) == 6  # a new day releases nothing that is on hold
        assert await outbound.decide_hold("suspensions", "approve") == 6
        await outbound.sync_people(*make_people(19, "leaver", 2, termination_date="2026-03-02")[12:])
        assert count_suspended(outbound) == 19


async def test_release_survives_a_concurrent_hold(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(400))
        await outbound.sync_people(*make_people(12, "leaver", 2, termination_date="2026-03-02"))
        assert await outbound.decide_hold("suspensions", "approve", "agreed with workforce") == 12
        for _ in range(2):
            await outbound.holds.apply_limits(HoldKind.SUSPENSIONS)
            outbound.advance_clock(days=1)
        assert not (await outbound.holds.show("suspensions")).changes
        await outbound.reconcile()
        assert count_suspended(outbound) == 12


async def test_release_does_not_cover_later_suspensions(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(400))
        leavers = make_people(30, "leaver", 2, termination_date="2026-03-02")
        await outbound.sync_people(*leavers[:12])
        assert await outbound.decide_hold("suspensions", "approve", "agreed with workforce") == 12
        await outbound.sync_people(*leavers[12:])
        assert count_suspended(outbound) == 12


async def test_release_does_not_carry_over_after_a_rehire(bench: BenchFactory) -> None:
    async with bench(accounts={"max_suspensions_always": 0, "max_suspensions_percent": 0}) as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        assert await outbound.decide_hold("suspensions", "approve", "agreed with workforce") == 1
        await outbound.sync_people(make_person(revision=3))
        await outbound.sync_people(make_person(state="leaver", revision=4, termination_date="2026-03-02"))
        assert not outbound.account()["suspended"]


async def test_held_suspensions_are_described_and_refusal_suspends_none(
    bench: BenchFactory,
) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(400))
        await outbound.sync_people(*make_people(9, "leaver", 2, termination_date="2026-03-02"))

        async def describe() -> tuple[list[tuple[str, str]], dict[str, Any]]:
            hold = await outbound.holds.show("suspensions")
            limit = await load_daily_limit(outbound.work, outbound.trust, hold.kind)
            return [(change.person_id, change.subject) for change in hold.changes], limit.to_json()

        leavers = [(person.person_id, "leaver") for person in make_people(9)]
        assert await describe() == (leavers, {"records": 400, "allowed": 8, "used_today": 0})
        assert await outbound.decide_hold("suspensions", "reject", "half a file") == 9
        await outbound.reconcile()
        assert count_suspended(outbound) == 0
        assert (await describe())[0] == leavers
        async with outbound.work.engine.connect() as connection:
            decisions = (await connection.execute(text(f"SELECT subject, decision, who, why FROM {DECISIONS}"))).all()
        assert [tuple(row) for row in decisions] == [("suspensions", "refuse", "a.nother", "half a file")]
        await outbound.decide_hold("suspensions", "approve", only=[person.person_id for person in make_people(9)])
        await outbound.reconcile()
        after = ([], {"records": 391, "allowed": 8, "used_today": 0})
        assert (count_suspended(outbound), await describe()) == (9, after)


async def test_holds_and_rejections_outlast_an_evaluation_of_everyone(bench: BenchFactory) -> None:
    async with bench(accounts={"max_suspensions_always": 1}, surges={"max_updates_always": 1}) as outbound:
        await outbound.sync_people(*make_people(6))
        leavers = make_people(3, "leaver", 2, termination_date="2026-03-02")
        await outbound.sync_people(*leavers, *make_people(6, revision=2, last_name="Changed")[3:])
        await outbound.decide_hold("suspensions", "reject", only=["9000000"])
        await outbound.decide_hold("account-updates", "reject", only=["9000003"])
        before = await outbound.holds.show_all(), outbound.lms.accounts()
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.policies SET fingerprint = ''"))

        outbound.advance_clock(days=8)
        assert await desired_store.apply_policy_changes(outbound.work.engine, outbound.trust, outbound.clock.now())
        assert await outbound.reconcile() > 0

        assert (await outbound.holds.show_all(), outbound.lms.accounts()) == before


async def test_release_is_recorded_with_who_and_why(bench: BenchFactory) -> None:
    async with bench(accounts={"max_suspensions_always": 0, "max_suspensions_percent": 0}) as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        assert await outbound.decide_hold("suspensions", "approve", "agreed with workforce") == 1
        async with outbound.work.engine.connect() as connection:
            decisions = (await connection.execute(text(f"SELECT subject, decision, who, why FROM {DECISIONS}"))).all()
            assert [tuple(row) for row in decisions] == [
                ("suspensions", "release", "a.nother", "agreed with workforce")
            ]
