"""Operations that an LMS refused are retried daily, and as soon as an operator reports the cause as fixed."""

from collections.abc import Sequence
from typing import Any

import httpx2
import pytest
from fastapi import FastAPI

from sandbox.lms.validation import SandboxResult
from services.outbound.accounts.api import make_people_router
from services.outbound.lms import refusals
from shared import events
from shared.contracts.issues import IssueKind
from shared.db.engine import TrustReader
from shared.lms.writer_port import DeferredResult
from tests.service.outbound.accounts.conftest import many, suspended
from tests.service.outbound.accounts.test_attention import told
from tests.service.outbound.accounts.test_jobs import FOLLOW, job, organisation
from tests.service.outbound.bench import VPD, OutboundBench, somebody
from tests.service.outbound.conftest import Open
from tests.service.outbound.test_learning_withdrawn import OnlyTakes, achieved, states


class Refusing:
    """An LMS that refuses certain operations until ``code`` is cleared, and counts the refusals."""

    def __init__(self, outbound: OutboundBench, monkeypatch: pytest.MonkeyPatch, *operations: str) -> None:
        self._apply = outbound.lms.apply
        self._operations = operations
        self.code = "not-today"
        self.only: list[str] | None = None
        """The accounts to refuse, or None for all."""
        self.asked = 0
        monkeypatch.setattr(outbound.lms, "apply", self)

    def __call__(self, operations: Sequence[Any]) -> list[SandboxResult]:
        refuses = [
            self.code and one.operation in self._operations and (self.only is None or one.idnumber in self.only)
            for one in operations
        ]
        self.asked += sum(map(bool, refuses))
        return [
            SandboxResult(status="rejected", code=self.code, reason="no") if no else self._apply([one])[0]
            for one, no in zip(operations, refuses, strict=True)
        ]


async def test_an_account_is_made_the_day_after_the_lms_was_put_right(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        lms = Refusing(outbound, monkeypatch, "ensure_account")
        await outbound.night(somebody())
        assert lms.asked == 1
        lms.code = ""
        await outbound.settle()
        assert outbound.lms.accounts() == []
        outbound.later(days=1)
        await outbound.settle()
        assert not outbound.account()["suspended"]


async def test_a_refusal_is_told_once_however_often_it_is_repeated_and_again_when_the_reason_is_another(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        lms = Refusing(outbound, monkeypatch, "ensure_account")
        await outbound.night(somebody())
        for code in ("not-today", "not-today", "email-invalid", "email-invalid"):
            lms.code = code
            outbound.later(days=1)
            await outbound.settle()
        assert lms.asked == 5
        assert [one.code for one in outbound.of(events.DeliveryFailed)] == ["not-today", "email-invalid"]


async def test_each_reason_is_put_to_the_test_by_a_few_and_all_follow_when_the_lms_takes_one(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(refusals, "DAILY_SAMPLE_SIZE", 1)
    async with bench() as outbound:
        lms = Refusing(outbound, monkeypatch, "ensure_account")
        await outbound.night(*many(5))
        outbound.later(days=1)
        await outbound.settle()
        assert lms.asked == 5 + 1
        lms.code = ""
        outbound.later(days=1)
        await outbound.settle()
        assert len(outbound.lms.accounts()) == 5


async def test_what_is_refused_again_is_not_tried_after_each_that_is_taken(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench(lms={"batch": 1}) as outbound:
        lms = Refusing(outbound, monkeypatch, "ensure_account")
        await outbound.night(*many(8))
        lms.only = [f"{VPD}-{9_000_000 + number}" for number in range(0, 8, 2)]
        outbound.later(days=1)
        await outbound.settle()
        assert len(outbound.lms.accounts()) == 4
        assert lms.asked <= 8 + 4 + 4  # the first night, the next day, and a retry after the first success


async def test_accounts_that_could_not_be_closed_do_not_keep_those_of_others_open(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench(accounts={"max_suspensions_always": 4}) as outbound:
        await outbound.night(*many(20))
        lms = Refusing(outbound, monkeypatch, "suspend")
        await outbound.night(*many(4, "leaver", 2, termination_date="2026-03-02"))
        assert (lms.asked, suspended(outbound)) == (4, 0)
        lms.code = ""
        outbound.later(days=1)
        await outbound.night(*many(7, "leaver", 3, termination_date="2026-03-02")[4:])
        assert suspended(outbound) == 7
        assert outbound.of(events.SuspensionsHeld) == []


async def test_a_refused_change_does_not_keep_an_account_open_beyond_its_day(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(refusals, "DAILY_SAMPLE_SIZE", 0)
    async with bench(accounts={"suspend_after_days": 30}) as outbound:
        await outbound.night(somebody())
        Refusing(outbound, monkeypatch, "update_account")
        await outbound.night(somebody("9000001", "leaver", revision=2, termination_date="2026-03-02", last_name="New"))
        assert not outbound.account()["suspended"]
        outbound.later(days=31)
        await outbound.settle()
        assert outbound.account()["suspended"]


async def test_organisations_and_jobs_come_the_day_after_the_lms_was_put_right(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        lms = Refusing(outbound, monkeypatch, "put_hierarchy", "put_job")
        await outbound.hear(organisation("O1"))
        await outbound.night(somebody(jobs=(job("41"),)))
        outbound.later(days=1)
        await outbound.settle()
        assert sorted(one.subject for one in outbound.of(events.DeliveryFailed)) == [
            "jobs of 9000001", "organisation O1",
        ]  # fmt: skip
        lms.code = ""
        outbound.later(days=1)
        await outbound.settle()
        assert [one["organisation"] for one in outbound.lms.jobs()] == ["999-O1"]


async def test_refused_training_needs_somebody_all_the_time_until_the_lms_takes_it(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        await outbound.hear(achieved())
        await outbound.settle()
        refusal = (IssueKind.LEARNING_REFUSED, 1, (await states(outbound))["12000002"][1])
        assert await told(outbound) == {refusal}
        async with outbound.work.engine.begin() as connection:
            await refusals.retry_all(connection, VPD)
        assert await told(outbound) == {refusal}
        await outbound.settle()
        assert await told(outbound) == {refusal}
        outbound.lms.add_certification("FIRE", "Fire", 12)
        outbound.later(days=1)
        await outbound.settle()
        assert await told(outbound) == set()
        assert (await states(outbound))["12000002"][0] == "delivered"
        assert len(outbound.of(events.DeliveryFailed)) == 1


async def try_the_site(outbound: OutboundBench) -> None:
    """Call the retry endpoint, as the console does after an operator has fixed the LMS."""
    app = FastAPI()
    app.include_router(
        make_people_router(outbound.work, TrustReader(outbound.work.engine, "outbound"), outbound.reconciler)
    )
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://outbound") as client:
        done = await client.post(f"/v1/trusts/{VPD}/site/try", json={"who": "a.nother", "why": "FIRE was added"})
        assert done.status_code == 200


class Importing(OnlyTakes):
    """A driver that reports its results later, as an import does."""

    async def fetch_deferred_results(self) -> list[DeferredResult]:
        return []

    async def acknowledge_results(self) -> None:
        pass


async def test_where_refusals_are_known_only_later_somebody_has_to_say_that_the_lms_was_put_right(bench: Open) -> None:
    async with bench(learning=Importing) as outbound:
        await outbound.night(somebody())
        await outbound.hear(achieved())
        await outbound.settle()
        outbound.lms.add_certification("FIRE", "Fire", 12)
        outbound.later(days=1)
        await outbound.settle()
        assert (await states(outbound))["12000002"][0] == "refused"
        await try_the_site(outbound)
        await outbound.settle()
        assert (await states(outbound))["12000002"][0] == "delivered"
