"""Rejections that an LMS reports after accepting a batch: the work becomes pending again and is reported."""

from typing import Any, Literal

import pytest
from sqlalchemy import text

from sandbox.lms.operations import Adopt, Reactivate, UpdateAccount
from services.outbound.lms import refusals
from services.outbound.lms.deferred_results import DeferredResultHandler
from shared import events
from shared.lms.writer_port import DeferredResult, OperationResult
from tests.service.outbound.bench import FEED, VPD, OutboundBench, somebody
from tests.service.outbound.conftest import Open
from tests.service.outbound.test_learning_withdrawn import achieved, states


class LateTeller:
    """A driver that returns its deferred results until they are acknowledged."""

    def __init__(self, *news: DeferredResult) -> None:
        self.told = list(news)

    async def check(self) -> list[Any]:
        return []

    async def fetch_deferred_results(self) -> list[DeferredResult]:
        return list(self.told)

    async def acknowledge_results(self) -> None:
        self.told.clear()

    async def close(self) -> None:
        pass


def refusal(kind: Literal["account", "evidence"], key: str) -> DeferredResult:
    return DeferredResult(kind, key, OperationResult("rejected", "too-late"))


async def one(outbound: OutboundBench, statement: str) -> Any:
    async with outbound.work.engine.connect() as connection:
        return (await connection.execute(text(statement))).one()


async def test_a_late_refusal_of_an_account_is_noted_and_told_and_then_forgotten(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        late = LateTeller(refusal("account", f"{VPD}-9000001"))
        assert await DeferredResultHandler(outbound.work, VPD, [late]).run() == 1
        assert tuple(await one(outbound, "SELECT refused, seen FROM outbound.accounts")) == ("too-late", None)
        (told,) = outbound.of(events.DeliveryFailed)
        assert (told.subject, told.code) == (f"{VPD}-9000001", "too-late")
        assert late.told == []


async def test_a_late_refusal_to_close_an_account_leaves_it_known_as_open(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        await DeferredResultHandler(outbound.work, VPD, [LateTeller(refusal("account", f"{VPD}-9000001"))]).run()
        refused, seen = await one(outbound, "SELECT refused, seen FROM outbound.accounts")
        assert (refused, seen["suspended"]) == ("too-late", False)


async def test_an_account_of_which_a_change_was_refused_late_is_sent_again_and_closed_in_time(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody(email="new@trust.example"))
        kept = DeferredResult(
            "account", f"{VPD}-9000001", OperationResult("rejected", "email-taken", account_exists=True)
        )
        await DeferredResultHandler(outbound.work, VPD, [LateTeller(kept)]).run()
        former = outbound.account() | {"email": "old@trust.example"}
        said = {name: former[name] for name in ("idnumber", "username", "firstname", "lastname", "email")}
        outbound.lms.apply([UpdateAccount(operation="update_account", account_type="PERM", **said)])
        await outbound.night(somebody(revision=2, email="new@trust.example"))
        assert (outbound.account()["email"], outbound.account()["lastname"]) == ("new@trust.example", "Placeholder")
        await DeferredResultHandler(outbound.work, VPD, [LateTeller(kept)]).run()
        await outbound.night(somebody(state="leaver", revision=3, termination_date="2026-03-02"))
        assert outbound.account()["suspended"]


async def test_an_account_that_was_not_closed_after_all_is_closed_the_next_day(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(refusals, "DAILY_SAMPLE_SIZE", 0)  # as when refusals are always deferred
    async with bench() as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        outbound.lms.apply([Reactivate(operation="reactivate", idnumber=f"{VPD}-9000001")])
        await DeferredResultHandler(outbound.work, VPD, [LateTeller(refusal("account", f"{VPD}-9000001"))]).run()
        await outbound.settle()
        assert not outbound.account()["suspended"]
        outbound.later(days=1)
        await outbound.settle()
        assert outbound.account()["suspended"]


async def test_a_late_refusal_of_evidence_makes_the_delivery_refused(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        await outbound.hear(
            events.EvidenceRecorded(
                vpd=VPD,
                cause=FEED,
                person_id="9000001",
                key="12000001",
                revision=1,
                competence_name="Local|Course|",
                achieved_on="2026-02-01",
            )
        )
        await outbound.settle()
        await DeferredResultHandler(outbound.work, VPD, [LateTeller(refusal("evidence", "12000001"))]).run()
        state = tuple(await one(outbound, "SELECT state, code FROM outbound.deliveries"))
        assert state == ("refused", "too-late")


async def test_what_was_taken_changes_nothing(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        late = LateTeller(DeferredResult("account", f"{VPD}-9000001", OperationResult("applied")))
        assert await DeferredResultHandler(outbound.work, VPD, [late]).run() == 0
        assert (await one(outbound, "SELECT refused FROM outbound.accounts")).refused == ""
        assert outbound.of(events.DeliveryFailed) == []


async def test_news_whose_noting_failed_are_noted_once_the_database_is_back(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        late = LateTeller(refusal("account", f"{VPD}-9000001"))
        desk = DeferredResultHandler(outbound.work, VPD, [late])
        with monkeypatch.context() as patch:
            patch.setattr(outbound.work, "unit", _away)
            with pytest.raises(ConnectionError):
                await desk.run()
        assert await desk.run() == 1


def _away() -> Any:
    raise ConnectionError


async def test_training_that_found_no_account_yet_arrives_once_an_import_has_made_it(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        outbound.lms.add_certification("FIRE", "Fire", 12)
        account = outbound.account()["id"]
        outbound.lms.apply([Adopt(operation="adopt", account=account, idnumber="not-yet")])
        await outbound.hear(achieved())
        await outbound.settle()
        assert (await states(outbound))["12000002"] == ("refused", "unknown-account")
        outbound.lms.apply([Adopt(operation="adopt", account=account, idnumber=f"{VPD}-9000001")])
        made = DeferredResult("account", f"{VPD}-9000001", OperationResult("applied"))
        assert await DeferredResultHandler(outbound.work, VPD, [LateTeller(made)]).run() == 0
        await outbound.settle()
        assert (await states(outbound))["12000002"][0] == "delivered"
        assert (await one(outbound, "SELECT refused FROM outbound.accounts")).refused == ""
