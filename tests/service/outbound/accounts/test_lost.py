"""Accounts that the LMS no longer finds by idnumber, because it was changed or the account was deleted."""

import asyncio

import pytest

from sandbox.lms.operations import Adopt, UpdateAccount
from shared import events
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Account, OperationResult
from tests.service.outbound.accounts.test_links import FERN, Open, already, bench, keys, waiting
from tests.service.outbound.bench import OutboundBench, somebody
from tests.service.outbound.test_learning_withdrawn import achieved, states
from tests.support.waiting import TIMEOUT_SECONDS

__all__ = ["bench"]

OURS = "999-9000001"


def rekey(outbound: OutboundBench, to: str = "29900001") -> None:
    """Change the account's idnumber, as a directory does when it writes its own number at each login."""
    account = outbound.account()["id"]
    assert outbound.lms.apply([Adopt(operation="adopt", account=account, idnumber=to)])[0].status == "applied"


def strange(outbound: OutboundBench) -> None:
    """Make the account unrecognisable, as if it had been deleted."""
    rekey(outbound, "gone")
    told = {"username": "other", "firstname": "Rowan", "lastname": "Specimen", "email": "other@lms.example"}
    made = outbound.lms.apply([UpdateAccount(operation="update_account", idnumber="gone", account_type="PERM", **told)])
    assert made[0].status == "applied"


async def test_an_account_whose_idnumber_was_changed_gets_ours_back_and_is_closed_in_time(bench: Open) -> None:
    async with bench() as outbound:
        already(outbound.lms)
        await outbound.night(FERN)
        rekey(outbound)
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-01-31", ni_number="QQ123456A"))
        assert keys(outbound) == {OURS}
        assert outbound.account()["suspended"]


async def test_learning_of_an_account_whose_idnumber_was_changed_arrives_a_day_later(bench: Open) -> None:
    async with bench() as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        already(outbound.lms)
        await outbound.night(FERN)
        rekey(outbound)
        await outbound.hear(achieved())
        await outbound.settle()
        assert (await states(outbound))["12000002"] == ("refused", "unknown-account")
        outbound.later(days=1)
        await outbound.settle()
        assert (await states(outbound))["12000002"][0] == "delivered"


async def test_where_an_account_is_gone_an_operator_may_have_another_one_made(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        strange(outbound)
        await outbound.night(somebody(revision=2, last_name="Renamed"))
        (asked,) = await waiting(outbound)
        assert (asked["reason"], asked["candidates"]) == ("account-gone", [])
        await outbound.desk.decide_match("999", "9000001", "new", "it was deleted by mistake")
        await outbound.settle()
        assert outbound.account()["lastname"] == "Renamed"
        assert len(outbound.of(events.AccountProvisioned)) == 2


async def test_an_account_that_has_the_key_of_one_that_is_gone_stays_its_owners(bench: Open) -> None:
    async with bench() as outbound:
        already(outbound.lms)
        await outbound.night(FERN)
        strange(outbound)
        await outbound.night(somebody(revision=2, last_name="Renamed", ni_number="QQ123456A"))
        assert keys(outbound) == {"gone"}
        assert [one["reason"] for one in await waiting(outbound)] == ["account-gone"]


async def test_an_account_that_is_gone_need_not_be_closed(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        strange(outbound)
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-01-31"))
        assert await waiting(outbound) == []
        assert await outbound.settle() == 0


async def test_a_site_that_can_tell_who_is_missing_is_asked_once_a_day(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked: list[list[str]] = []

    async def absent(driver: SandboxDriver, idnumbers: list[str]) -> list[str]:
        asked.append(idnumbers)
        return [one for one in idnumbers if await driver.find_account(one) is None]

    monkeypatch.setattr(SandboxDriver, "find_missing_accounts", absent, raising=False)
    async with bench() as outbound:
        already(outbound.lms)
        await outbound.night(FERN)
        rekey(outbound)
        await outbound.settle()
        outbound.later(days=1)
        await outbound.settle()
        assert keys(outbound) == {OURS}
        assert asked == [[], [OURS]]


async def test_an_account_that_stays_unfindable_is_asked_about_and_keeps_no_run_going(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def nobody(_: SandboxDriver, accounts: list[Account]) -> list[OperationResult]:
        return [OperationResult("rejected", "unknown-account")] * len(accounts)

    async with bench() as outbound:
        already(outbound.lms)
        await outbound.night(FERN)
        monkeypatch.setattr(SandboxDriver, "update_account", nobody)
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await outbound.night(somebody(revision=2, last_name="Renamed", ni_number="QQ123456A"))
        assert [one["reason"] for one in await waiting(outbound)] == ["account-gone"]
