"""Accounts that the LMS no longer finds by idnumber, because it was changed or the account was deleted."""

import asyncio

import pytest

from sandbox.lms.operations import Adopt, UpdateAccount
from shared import events
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Account, OperationResult
from tests.service.outbound.bench import OutboundBench, make_person
from tests.support.outbound.links import FERN, BenchFactory, add_existing_account, bench, idnumbers, open_matches
from tests.support.outbound.withdrawals import achieved, evidence, states, withdrawal
from tests.support.waiting import TIMEOUT_SECONDS

__all__ = ["bench"]

IDNUMBER = "999-9000001"


def change_idnumber(outbound: OutboundBench, idnumber: str = "29900001") -> None:
    """Change the account's idnumber, as a directory does when it writes its own number at each login."""
    account = outbound.account()["id"]
    assert outbound.lms.apply([Adopt(operation="adopt", account=account, idnumber=idnumber)])[0].status == "applied"


def lose_account(outbound: OutboundBench) -> None:
    """Make the account unrecognisable, as if it had been deleted."""
    change_idnumber(outbound, "gone")
    details = {"username": "other", "firstname": "Rowan", "lastname": "Specimen", "email": "other@lms.example"}
    results = outbound.lms.apply(
        [UpdateAccount(operation="update_account", idnumber="gone", account_type="PERM", **details)]
    )
    assert results[0].status == "applied"


async def test_changed_idnumber_is_restored_and_the_leaver_suspended(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        change_idnumber(outbound)
        await outbound.sync_people(
            make_person(state="leaver", revision=2, termination_date="2026-01-31", ni_number="QQ123456A")
        )
        assert idnumbers(outbound) == {IDNUMBER}
        assert outbound.account()["suspended"]


async def test_learning_of_an_account_whose_idnumber_was_changed_arrives_a_day_later(bench: BenchFactory) -> None:
    async with bench() as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        change_idnumber(outbound)
        await outbound.handle_events(achieved())
        await outbound.reconcile()
        assert (await states(outbound))["12000002"] == ("refused", "unknown-account")
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert (await states(outbound))["12000002"][0] == "delivered"


async def test_withdrawal_is_retried_once_the_idnumber_is_restored(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        await outbound.handle_events(evidence())
        await outbound.reconcile()
        change_idnumber(outbound)
        await outbound.handle_events(withdrawal("12000001", withdraw=True))
        await outbound.reconcile()
        assert len(outbound.lms.evidence()) == 1
        await outbound.sync_people(make_person(revision=2, last_name="Renamed"))
        assert idnumbers(outbound) == {IDNUMBER}
        assert outbound.lms.evidence() == []


async def test_operator_can_replace_a_deleted_account(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        lose_account(outbound)
        await outbound.sync_people(make_person(revision=2, last_name="Renamed"))
        (match,) = await open_matches(outbound)
        assert (match["reason"], match["candidates"]) == ("account-gone", [])
        await outbound.commands.decide_match("999", "9000001", "new", "it was deleted by mistake")
        await outbound.reconcile()
        assert outbound.account()["lastname"] == "Renamed"
        assert len(outbound.events_of(events.AccountProvisioned)) == 2


async def test_unrelated_account_with_the_same_lms_id_is_not_relinked(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        lose_account(outbound)
        await outbound.sync_people(make_person(revision=2, last_name="Renamed", ni_number="QQ123456A"))
        assert idnumbers(outbound) == {"gone"}
        assert [match["reason"] for match in await open_matches(outbound)] == ["account-gone"]


async def test_deleted_account_needs_no_suspension(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        lose_account(outbound)
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-01-31"))
        assert await open_matches(outbound) == []
        assert await outbound.reconcile() == 0


async def test_missing_accounts_are_checked_daily_if_supported(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    requests: list[list[str]] = []

    async def find_missing(driver: SandboxDriver, idnumbers: list[str]) -> list[str]:
        requests.append(idnumbers)
        return [idnumber for idnumber in idnumbers if await driver.find_account(idnumber) is None]

    monkeypatch.setattr(SandboxDriver, "find_missing_accounts", find_missing, raising=False)
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        change_idnumber(outbound)
        await outbound.reconcile()
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert idnumbers(outbound) == {IDNUMBER}
        assert requests == [[], [IDNUMBER]]


async def test_account_that_stays_missing_opens_a_match_without_looping(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def reject_as_unknown(_: SandboxDriver, accounts: list[Account]) -> list[OperationResult]:
        return [OperationResult("rejected", "unknown-account")] * len(accounts)

    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        monkeypatch.setattr(SandboxDriver, "update_account", reject_as_unknown)
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await outbound.sync_people(make_person(revision=2, last_name="Renamed", ni_number="QQ123456A"))
        assert [match["reason"] for match in await open_matches(outbound)] == ["account-gone"]
