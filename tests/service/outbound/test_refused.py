"""Operations that an LMS refused are retried daily, and as soon as an operator reports the cause as fixed."""

from collections.abc import Sequence
from typing import Any

import httpx2
import pytest
from fastapi import FastAPI

from sandbox.lms.validation import SandboxResult
from services.outbound.api.accounts import make_people_router
from services.outbound.store.to_lms import retry_store
from shared import events
from shared.config import BridgeConfig
from shared.contracts.attention.issues import IssueKind
from shared.db.engine import TrustReader
from shared.lms.writer_port import DeferredResult
from tests.service.outbound.accounts.conftest import count_suspended, make_people
from tests.service.outbound.bench import VPD, OutboundBench, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.issues import current_issues
from tests.support.outbound.jobs import WITH_JOBS, job, organisation
from tests.support.outbound.withdrawals import NoWithdrawalDriver, achieved, states, withdrawal


class RefusingLms:
    """An LMS that refuses certain operations until ``code`` is cleared, and counts the refusals."""

    def __init__(self, outbound: OutboundBench, monkeypatch: pytest.MonkeyPatch, *operations: str) -> None:
        self._apply = outbound.lms.apply
        self._operations = operations
        self.code = "not-today"
        self.only: list[str] | None = None
        """The accounts to refuse, or None for all."""
        self.refused_count = 0
        monkeypatch.setattr(outbound.lms, "apply", self)

    def __call__(self, operations: Sequence[Any]) -> list[SandboxResult]:
        refuses = [
            self.code
            and operation.operation in self._operations
            and (self.only is None or operation.idnumber in self.only)
            for operation in operations
        ]
        self.refused_count += sum(map(bool, refuses))
        return [
            SandboxResult(status="rejected", code=self.code, reason="no") if is_refused else self._apply([operation])[0]
            for operation, is_refused in zip(operations, refuses, strict=True)
        ]


async def test_account_is_created_the_day_after_the_lms_is_fixed(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        lms = RefusingLms(outbound, monkeypatch, "ensure_account")
        await outbound.sync_people(make_person())
        assert lms.refused_count == 1
        lms.code = ""
        await outbound.reconcile()
        assert outbound.lms.accounts() == []
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert not outbound.account()["suspended"]


async def test_refusal_is_published_again_only_when_its_code_changes(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        lms = RefusingLms(outbound, monkeypatch, "ensure_account")
        await outbound.sync_people(make_person())
        for code in ("not-today", "not-today", "email-invalid", "email-invalid"):
            lms.code = code
            outbound.advance_clock(days=1)
            await outbound.reconcile()
        assert lms.refused_count == 5
        assert [failure.code for failure in outbound.events_of(events.DeliveryFailed)] == ["not-today", "email-invalid"]


async def test_sample_is_retried_daily_and_the_rest_follow_on_success(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(retry_store, "DAILY_SAMPLE_SIZE", 1)
    async with bench() as outbound:
        lms = RefusingLms(outbound, monkeypatch, "ensure_account")
        await outbound.sync_people(*make_people(5))
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert lms.refused_count == 5 + 1
        lms.code = ""
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert len(outbound.lms.accounts()) == 5


async def test_repeated_refusal_is_not_retried_after_every_success(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench(lms={"batch": 1}) as outbound:
        lms = RefusingLms(outbound, monkeypatch, "ensure_account")
        await outbound.sync_people(*make_people(8))
        lms.only = [f"{VPD}-{9_000_000 + number}" for number in range(0, 8, 2)]
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert len(outbound.lms.accounts()) == 4
        assert lms.refused_count <= 8 + 4 + 4  # the first night, the next day, and a retry after the first success


async def test_refused_suspensions_do_not_block_other_suspensions(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench(accounts={"max_suspensions_always": 4}) as outbound:
        await outbound.sync_people(*make_people(20))
        lms = RefusingLms(outbound, monkeypatch, "suspend")
        await outbound.sync_people(*make_people(4, "leaver", 2, termination_date="2026-03-02"))
        assert (lms.refused_count, count_suspended(outbound)) == (4, 0)
        lms.code = ""
        outbound.advance_clock(days=7)  # the changes of the six days before lower a day's limit
        await outbound.sync_people(*make_people(7, "leaver", 3, termination_date="2026-03-02")[4:])
        assert count_suspended(outbound) == 7
        assert outbound.events_of(events.SuspensionsHeld) == []


async def test_refused_update_does_not_delay_a_suspension(bench: BenchFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retry_store, "DAILY_SAMPLE_SIZE", 0)
    async with bench(accounts={"suspend_after_days": 30}) as outbound:
        await outbound.sync_people(make_person())
        RefusingLms(outbound, monkeypatch, "update_account")
        await outbound.sync_people(
            make_person("9000001", "leaver", revision=2, termination_date="2026-03-02", last_name="New")
        )
        assert not outbound.account()["suspended"]
        outbound.advance_clock(days=31)
        await outbound.reconcile()
        assert outbound.account()["suspended"]


async def test_organisations_and_jobs_sync_the_day_after_a_fix(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench(accounts=WITH_JOBS) as outbound:
        lms = RefusingLms(outbound, monkeypatch, "put_hierarchy", "put_job")
        await outbound.handle_events(organisation("O1"))
        await outbound.sync_people(make_person(jobs=(job("41"),)))
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert sorted(failure.subject for failure in outbound.events_of(events.DeliveryFailed)) == [
            "jobs of 9000001", "organisation O1",
        ]  # fmt: skip
        lms.code = ""
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert [assignment["organisation"] for assignment in outbound.lms.jobs()] == ["999-O1"]


async def test_refused_training_needs_attention_until_it_is_accepted(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        await outbound.handle_events(achieved())
        await outbound.reconcile()
        refusal = (IssueKind.LEARNING_REFUSED, 1, (await states(outbound))["12000002"][1])
        assert await current_issues(outbound) == {refusal}
        async with outbound.work.engine.begin() as connection:
            await retry_store.retry_all(connection, VPD)
        assert await current_issues(outbound) == {refusal}
        await outbound.reconcile()
        assert await current_issues(outbound) == {refusal}
        outbound.lms.add_certification("FIRE", "Fire", 12)
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert await current_issues(outbound) == set()
        assert (await states(outbound))["12000002"][0] == "delivered"
        assert len(outbound.events_of(events.DeliveryFailed)) == 1


async def request_retry(outbound: OutboundBench) -> None:
    """Call the retry endpoint, as the console does after an operator has fixed the LMS."""
    app = FastAPI()
    reader, config = TrustReader(outbound.work.engine, "outbound"), BridgeConfig(trusts=(outbound.trust,))
    app.include_router(make_people_router(outbound.work, reader, config))
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://outbound") as client:
        response = await client.post(f"/v1/trusts/{VPD}/site/try", json={"who": "a.nother", "why": "FIRE was added"})
        assert response.status_code == 200


async def test_refused_withdrawal_is_retried_on_request(bench: BenchFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    async with bench() as outbound:
        outbound.lms.add_certification("FIRE", "Fire", 12)
        await outbound.sync_people(make_person())
        await outbound.handle_events(achieved())
        await outbound.reconcile()
        lms = RefusingLms(outbound, monkeypatch, "withdraw_completion")
        await outbound.handle_events(withdrawal("12000002", withdraw=True))
        await outbound.reconcile()
        await request_retry(outbound)
        await outbound.reconcile()
        assert (await states(outbound))["12000002"] == ("delivered", "not-today")
        lms.code = ""
        await request_retry(outbound)
        await outbound.reconcile()
        assert (await states(outbound))["12000002"][0] == "withdrawn"
        assert lms.refused_count == 2


class DeferredDriver(NoWithdrawalDriver):
    """A driver that reports its results later, as an import does."""

    async def fetch_deferred_results(self) -> list[DeferredResult]:
        return []

    async def acknowledge_results(self) -> None:
        pass


async def test_lms_with_deferred_results_is_retried_only_on_request(bench: BenchFactory) -> None:
    async with bench(learning=DeferredDriver) as outbound:
        await outbound.sync_people(make_person())
        await outbound.handle_events(achieved())
        await outbound.reconcile()
        outbound.lms.add_certification("FIRE", "Fire", 12)
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert (await states(outbound))["12000002"][0] == "refused"
        await request_retry(outbound)
        await outbound.reconcile()
        assert (await states(outbound))["12000002"][0] == "delivered"
