"""Upcoming suspensions are forecast by day, and can be approved in advance."""

from datetime import date
from typing import Any

import pytest
from sqlalchemy import text

from services.outbound.api.limits import describe_upcoming
from services.outbound.store import decision_store
from shared import events
from shared.contracts.attention.issues import IssueKind
from shared.contracts.lms.suspensions import ApprovalRevocation, UpcomingQuery
from shared.errors import DecisionError
from tests.service.outbound.accounts.conftest import count_suspended, make_people
from tests.service.outbound.bench import VPD, OutboundBench, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.features import find_issues

LAST_DAY, DAY = "2026-03-09", date(2026, 3, 10)
REASON = {"who": "a.nother", "why": "rotation"}
LIMIT_OF_2 = {"max_suspensions_always": 2}


async def list_days(outbound: OutboundBench, **query: Any) -> list[dict[str, Any]]:
    return [day.to_json() for day in await describe_upcoming(outbound.work, outbound.trust, UpcomingQuery(**query))]


async def summarise(outbound: OutboundBench) -> list[tuple[str, int, int, bool]]:
    return [(day["day"], day["suspensions"], day["approved"], day["held"]) for day in await list_days(outbound)]


async def list_notices(outbound: OutboundBench) -> list[tuple[str, int]]:
    async with outbound.work.engine.connect() as connection:
        issues = await find_issues(
            "outbound", connection, [outbound.reconciler.trusts[VPD].trust], outbound.clock.now()
        )
    return [(issue.code, issue.number) for issue in issues if issue.what is IssueKind.UPCOMING_SUSPENSIONS]


async def approve(outbound: OutboundBench, day: date = DAY) -> int:
    return await outbound.decide_hold(f"suspensions-{day}", "approve", REASON["why"])


async def revoke(outbound: OutboundBench, day: date = DAY) -> int:
    return await outbound.holds.revoke(day, ApprovalRevocation(day=day, **REASON))


async def test_forecast_agrees_with_the_day_of_each_kind_of_suspension(bench: BenchFactory) -> None:
    async with bench(accounts={"suspend_after_days": 3}) as outbound:
        await outbound.sync_people(
            make_person("1", termination_date="2026-03-05"),
            make_person("2", leaving=events.Leaving("2026-03-07", "2026-03-06")),
            make_person("3", leaving=events.Leaving("2026-03-11", "")),
            make_person("4", "leaver", termination_date="2026-03-01"),
            make_person("N-5", "non_staff", termination_date="2026-03-08"),
            make_person("stays", termination_date="2026-03-05", leaving=events.Leaving("", "")),
            make_person("applies", "applicant", termination_date="2026-03-02"),
            make_person("far", "non_staff", termination_date="9999-12-31"),
        )
        forecast = {day["people"][0]["person_id"]: day["day"] for day in await list_days(outbound)}
        assert list(forecast) == ["4", "1", "2", "3", "N-5"]
        leavers = {6: ("1", "2026-03-05"), 7: ("2", "2026-03-06"), 9: ("N-5", "2026-03-08"), 11: ("3", "")}
        actual: dict[str, str] = {}
        for _ in range(10):
            outbound.advance_clock(days=1)
            if leaver := leavers.get(outbound.clock.today().day):
                await outbound.send_people(make_person(leaver[0], "leaver", revision=2, termination_date=leaver[1]))
            await outbound.reconcile()
            suspended = [person for person in forecast if outbound.account(person)["suspended"]]
            actual = dict.fromkeys(suspended, outbound.clock.today().isoformat()) | actual
        assert actual == forecast


async def test_nothing_is_forecast_for_a_trust_that_does_not_suspend(bench: BenchFactory) -> None:
    async with bench(accounts={"suspend_on_termination": False}) as outbound:
        await outbound.sync_people(*make_people(9, termination_date=LAST_DAY))
        assert (await list_days(outbound), await list_notices(outbound)) == ([], [])


async def test_days_show_the_limit_and_only_the_next_two_weeks_are_notified(bench: BenchFactory) -> None:
    async with bench(accounts=LIMIT_OF_2 | {"max_suspensions_percent": 10}) as outbound:
        people = make_people(100)
        # They are announced, and so may be a fifth of the accounts.
        last_days = [LAST_DAY] * 10 + ["2026-03-16"] * 20 + ["2026-03-17"] * 9
        leaving = [
            make_person(person.person_id, termination_date=day) for person, day in zip(people, last_days, strict=False)
        ]
        await outbound.sync_people(*leaving, *people[len(leaving) :])
        assert [(day["day"], day["accounts"], day["allowed"], day["held"]) for day in await list_days(outbound)] == [
            ("2026-03-10", 100, 10, False),
            ("2026-03-17", 90, 9, True),
            ("2026-03-18", 70, 7, True),
        ]
        assert await list_notices(outbound) == [("2026-03-17", 20)]
        (day,) = await list_days(outbound, day=date(2026, 3, 17), after="9000012", limit=2)
        assert (day["allowed"], [person["person_id"] for person in day["people"]]) == (9, ["9000013", "9000014"])
        assert len(await list_days(outbound, days=7)) == 1
        assert await approve(outbound, date(2026, 3, 17)) == 20
        assert await list_notices(outbound) == []


@pytest.mark.parametrize("last_day", [LAST_DAY, ""])
async def test_approval_survives_changes_and_covers_nobody_else(bench: BenchFactory, last_day: str) -> None:
    leaving = events.Leaving(DAY.isoformat(), last_day)
    async with bench(accounts=LIMIT_OF_2) as outbound:
        await outbound.sync_people(*make_people(6, leaving=leaving))
        assert await approve(outbound) == 6
        await outbound.sync_people(*make_people(9, revision=2, last_name="Changed", leaving=leaving))
        assert await summarise(outbound) == [("2026-03-10", 9, 6, True)]
        outbound.advance_clock(days=7)
        await outbound.sync_people(*make_people(9, "leaver", 3, termination_date=last_day))
        assert [outbound.account(f"900000{n}")["suspended"] for n in range(9)] == [True] * 6 + [False] * 3
        assert [event.suspensions for event in outbound.events_of(events.SuspensionsHeld)] == [3]


async def test_approved_suspensions_leave_the_whole_allowance(bench: BenchFactory) -> None:
    async with bench(accounts={"max_suspensions_always": 0, "max_suspensions_percent": 10}) as outbound:
        await outbound.sync_people(*make_people(20, termination_date=LAST_DAY))
        await outbound.sync_people(*make_people(30)[20:])
        assert await approve(outbound) == 20
        outbound.advance_clock(days=7)
        leavers = make_people(23, "leaver", 2, termination_date=LAST_DAY)
        await outbound.sync_people(*leavers[:20])
        await outbound.sync_people(*leavers[20:])
        assert (count_suspended(outbound), outbound.events_of(events.SuspensionsHeld)) == (23, [])
        outbound.advance_clock(days=1)
        await outbound.sync_people(make_person("new"))
        async with outbound.work.engine.connect() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM outbound.held_changes")) == 0


@pytest.mark.parametrize("changed", ["2026-03-08", "2026-03-20", ""])
async def test_approval_lapses_for_good_when_the_date_changes(bench: BenchFactory, changed: str) -> None:
    async with bench(accounts=LIMIT_OF_2) as outbound:
        await outbound.sync_people(*make_people(5, termination_date=LAST_DAY))
        assert await approve(outbound) == 5
        await outbound.sync_people(*make_people(3, revision=2, termination_date=changed))
        assert sum(day["approved"] for day in await list_days(outbound)) == 2
        await outbound.sync_people(*make_people(3, revision=3, termination_date=LAST_DAY))
        assert await summarise(outbound) == [("2026-03-10", 5, 2, True)]


async def test_approval_survives_a_date_that_is_missing_only_while_a_file_arrives(bench: BenchFactory) -> None:
    async with bench(accounts=LIMIT_OF_2) as outbound:
        await outbound.sync_people(*make_people(3, termination_date=LAST_DAY))
        assert await approve(outbound) == 3
        await outbound.send_people(make_person("other"))
        cause = events.Cause("feed", "next", 8)
        await outbound.handle_events(events.EmployeeChanged(vpd=VPD, cause=cause, person=make_person(revision=2)))
        await outbound.reconcile()
        await outbound.send_people(make_person(revision=3, termination_date=LAST_DAY), file_no=8)
        await outbound.reconcile()
        assert await summarise(outbound) == [("2026-03-10", 3, 3, False)]


async def test_decisions_are_checked_audited_and_can_be_taken_back(bench: BenchFactory) -> None:
    async with bench(accounts=LIMIT_OF_2) as outbound:
        await outbound.sync_people(*make_people(3, termination_date=LAST_DAY))
        for day, message in ((date(2026, 3, 9), "no such checksum"), (date(2026, 3, 3), "only a day after today")):
            with pytest.raises(DecisionError, match=message):
                await approve(outbound, day)
        with pytest.raises(DecisionError, match="no approved suspensions"):
            await revoke(outbound)
        assert await approve(outbound) == 3
        with pytest.raises(DecisionError, match="no approved suspensions"):
            await revoke(outbound, date(2026, 3, 11))
        assert await revoke(outbound) == 3
        async with outbound.work.engine.connect() as connection:
            decisions = await decision_store.list_decisions(connection, VPD, "suspensions")
        details = {"suspensions": 3, "day": "2026-03-10"}
        assert decisions[1].details.pop("checksum")
        assert [(entry.decision, entry.who, entry.why, entry.details) for entry in decisions] == [
            ("revoke", "a.nother", "rotation", details),
            ("approve", "a.nother", "rotation", details),
        ]
        outbound.advance_clock(days=7)
        await outbound.sync_people(*make_people(3, "leaver", 2, termination_date=LAST_DAY))
        assert count_suspended(outbound) == 0
