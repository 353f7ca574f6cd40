"""Rejections that an LMS reports after accepting a batch: the work becomes pending again and is reported."""

from typing import Any, Literal

import pytest
from sqlalchemy import text

from sandbox.lms.operations import Adopt, Reactivate, UpdateAccount
from services.outbound.modes.night import DeferredResultHandler
from services.outbound.store.to_lms import retry_store
from shared import events
from shared.lms.writer_port import DeferredResult, OperationResult
from tests.service.outbound.bench import FEED, VPD, OutboundBench, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.deferred_source import DeferredSource
from tests.support.outbound.withdrawals import achieved, states


def refusal(kind: Literal["account", "evidence"], key: str) -> DeferredResult:
    return DeferredResult(kind, key, OperationResult("rejected", "too-late"))


async def fetch_one(outbound: OutboundBench, statement: str) -> Any:
    async with outbound.work.engine.connect() as connection:
        return (await connection.execute(text(statement))).one()


async def test_late_refusal_is_recorded_published_and_acknowledged(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        source = DeferredSource(refusal("account", f"{VPD}-9000001"))
        assert await DeferredResultHandler(outbound.work, VPD, [source]).run() == 1
        assert tuple(await fetch_one(outbound, "SELECT refused, seen FROM outbound.accounts")) == ("too-late", None)
        (failure,) = outbound.events_of(events.DeliveryFailed)
        assert (failure.subject, failure.code) == (f"{VPD}-9000001", "too-late")
        assert source.results == []


async def test_late_refusal_of_a_suspension_marks_the_account_active(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        await DeferredResultHandler(outbound.work, VPD, [DeferredSource(refusal("account", f"{VPD}-9000001"))]).run()
        refused, seen = await fetch_one(outbound, "SELECT refused, seen FROM outbound.accounts")
        assert (refused, seen["suspended"]) == ("too-late", False)


async def test_account_with_a_refused_update_is_resent_and_suspended(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person(email="new@trust.example"))
        rejection = DeferredResult(
            "account", f"{VPD}-9000001", OperationResult("rejected", "email-taken", account_exists=True)
        )
        await DeferredResultHandler(outbound.work, VPD, [DeferredSource(rejection)]).run()
        former = outbound.account() | {"email": "old@trust.example"}
        fields = {name: former[name] for name in ("idnumber", "username", "firstname", "lastname", "email")}
        outbound.lms.apply([UpdateAccount(operation="update_account", account_type="PERM", **fields)])
        await outbound.sync_people(make_person(revision=2, email="new@trust.example"))
        assert (outbound.account()["email"], outbound.account()["lastname"]) == ("new@trust.example", "Placeholder")
        await DeferredResultHandler(outbound.work, VPD, [DeferredSource(rejection)]).run()
        await outbound.sync_people(make_person(state="leaver", revision=3, termination_date="2026-03-02"))
        assert outbound.account()["suspended"]


async def test_refused_suspension_is_retried_the_next_day(bench: BenchFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retry_store, "DAILY_SAMPLE_SIZE", 0)  # as when refusals are always deferred
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        outbound.lms.apply([Reactivate(operation="reactivate", idnumber=f"{VPD}-9000001")])
        await DeferredResultHandler(outbound.work, VPD, [DeferredSource(refusal("account", f"{VPD}-9000001"))]).run()
        await outbound.reconcile()
        assert not outbound.account()["suspended"]
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert outbound.account()["suspended"]


async def test_a_late_refusal_of_evidence_makes_the_delivery_refused(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        await outbound.handle_events(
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
        await outbound.reconcile()
        await DeferredResultHandler(outbound.work, VPD, [DeferredSource(refusal("evidence", "12000001"))]).run()
        state = tuple(await fetch_one(outbound, "SELECT state, code FROM outbound.deliveries"))
        assert state == ("refused", "too-late")


async def test_applied_result_changes_nothing(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        source = DeferredSource(DeferredResult("account", f"{VPD}-9000001", OperationResult("applied")))
        assert await DeferredResultHandler(outbound.work, VPD, [source]).run() == 0
        assert (await fetch_one(outbound, "SELECT refused FROM outbound.accounts")).refused == ""
        assert outbound.events_of(events.DeliveryFailed) == []


async def test_results_are_recorded_after_a_database_outage(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        source = DeferredSource(refusal("account", f"{VPD}-9000001"))
        handler = DeferredResultHandler(outbound.work, VPD, [source])
        with monkeypatch.context() as patch:
            patch.setattr(outbound.work, "unit", _raise_connection_error)
            with pytest.raises(ConnectionError):
                await handler.run()
        assert await handler.run() == 1


def _raise_connection_error() -> Any:
    raise ConnectionError


async def test_training_is_delivered_once_an_import_creates_the_account(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        outbound.lms.add_certification("FIRE", "Fire", 12)
        account = outbound.account()["id"]
        outbound.lms.apply([Adopt(operation="adopt", account=account, idnumber="not-yet")])
        await outbound.handle_events(achieved())
        await outbound.reconcile()
        assert (await states(outbound))["12000002"] == ("refused", "unknown-account")
        outbound.lms.apply([Adopt(operation="adopt", account=account, idnumber=f"{VPD}-9000001")])
        applied = DeferredResult("account", f"{VPD}-9000001", OperationResult("applied"))
        assert await DeferredResultHandler(outbound.work, VPD, [DeferredSource(applied)]).run() == 0
        await outbound.reconcile()
        assert (await states(outbound))["12000002"][0] == "delivered"
        assert (await fetch_one(outbound, "SELECT refused FROM outbound.accounts")).refused == ""
