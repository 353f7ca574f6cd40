"""An LMS that is unavailable or misconfigured."""

import ssl
from collections.abc import AsyncIterator
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from services.outbound.lms.circuit import MAX_BACKOFF_SECONDS
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.modes.night import TrustSync
from services.outbound.store.to_lms import site_store
from shared import events
from shared.common.transient_errors import get_error_code
from shared.db.engine import make_engine
from shared.errors import DirectoryUnavailableError, LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.responses import create_connection_error
from shared.lms.writer_port import Finding, OperationResult
from tests.service.outbound.bench import VPD, OutboundBench, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.issues import current_issues


async def test_unavailable_lms_backs_off_and_keeps_work_pending(bench: BenchFactory) -> None:
    async with bench() as outbound:
        outbound.lms.set_outage(True)
        await outbound.send_people(make_person())
        for _ in range(7):  # the backoff grows to about 30 seconds
            await outbound.advance_backoff(MAX_BACKOFF_SECONDS)
            await outbound.reconcile()
        assert outbound.reconciler.waiting == {VPD: "LMS_UNAVAILABLE"}
        outbound.lms.set_outage(False)
        await outbound.reconcile()
        assert outbound.lms.accounts() == []
        await outbound.advance_backoff(MAX_BACKOFF_SECONDS)
        await outbound.reconcile()
        assert outbound.reconciler.waiting == {}
        assert len(outbound.lms.accounts()) == 1
        assert outbound.events_of(events.DeliveryFailed) == []


class FaultyDriver:
    """A driver wrapper that can report findings or lose responses, and delegates everything else."""

    settling = 60.0

    def __init__(self, inner: Any) -> None:
        self._inner = inner
        self.findings: list[Finding] = []
        self.lose = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)

    async def check(self) -> list[Finding]:
        return self.findings

    async def ensure_account(self, accounts: Any) -> list[OperationResult]:
        results = await self._inner.ensure_account(accounts)
        return [OperationResult("unknown", "outcome-unknown") for _ in results] if self.lose else results


@pytest.fixture
async def particular(bench: BenchFactory) -> AsyncIterator[tuple[OutboundBench, FaultyDriver]]:
    async with bench() as outbound:
        driver = FaultyDriver(outbound.site.accounts)

        async def get_drivers() -> LmsDrivers:
            return LmsDrivers(driver, None, None)

        trust = outbound.reconciler.trusts[VPD].trust
        outbound.reconciler.trusts[VPD] = TrustSync(outbound.work, trust, get_drivers)
        yield outbound, driver


async def test_nothing_is_sent_to_a_misconfigured_site(
    particular: tuple[OutboundBench, FaultyDriver],
) -> None:
    outbound, driver = particular
    driver.findings = [Finding("rights-missing", "The service account may not see users.")]
    await outbound.sync_people(make_person())
    assert outbound.reconciler.waiting == {VPD: "LMS_MISCONFIGURED rights-missing"}
    async with outbound.work.engine.connect() as connection:
        assert (await site_store.load_states(connection, [VPD]))[VPD].findings == tuple(driver.findings)
    assert outbound.lms.accounts() == []
    driver.findings = []
    await outbound.advance_backoff(600)
    await outbound.reconcile()
    assert len(outbound.lms.accounts()) == 1


async def test_unknown_outcome_is_looked_up_after_a_delay(
    particular: tuple[OutboundBench, FaultyDriver],
) -> None:
    outbound, driver = particular
    driver.lose = True
    await outbound.sync_people(make_person())
    assert outbound.events_of(events.AccountProvisioned) == []
    driver.lose = False
    assert await outbound.reconcile() == 0
    outbound.advance_clock(seconds=60)
    await outbound.reconcile()
    assert len(outbound.events_of(events.AccountProvisioned)) == 1
    assert len(outbound.lms.accounts()) == 1


async def test_database_error_does_not_pause_the_lms(bench: BenchFactory, database: str) -> None:
    admin = make_engine(database, name="admin", pool=2)
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        async with admin.begin() as connection:
            await connection.execute(text("ALTER TABLE outbound.accounts RENAME COLUMN seen TO missing"))
        with pytest.raises(DBAPIError) as failure:
            await outbound.reconciler.run()
        assert get_error_code(failure.value) == "DATABASE_NOT_MIGRATED"
        async with admin.begin() as connection:
            await connection.execute(text("ALTER TABLE outbound.accounts RENAME COLUMN missing TO seen"))
        assert outbound.reconciler.waiting == {}
    await admin.dispose()


async def test_ending_the_backoff_retries_immediately(bench: BenchFactory) -> None:
    async with bench() as outbound:
        outbound.lms.set_outage(True)
        await outbound.send_people(make_person())
        for _ in range(7):
            await outbound.advance_backoff(MAX_BACKOFF_SECONDS)
            await outbound.reconcile()
        outbound.lms.set_outage(False)
        await outbound.reconcile()
        assert outbound.lms.accounts() == []
        async with outbound.work.engine.begin() as connection:
            await site_store.end_backoff(connection, VPD)
        await outbound.reconcile()
        assert len(outbound.lms.accounts()) == 1


def fail_checks(driver: FaultyDriver, error: Exception) -> None:
    async def check() -> list[Finding]:
        del driver.check
        raise error

    driver.check = check


@pytest.mark.parametrize("kind", [LmsBusyError, LmsUnavailableError])
async def test_retry_after_is_respected(particular, kind) -> None:
    outbound, driver = particular
    fail_checks(driver, kind("not now", retry_after_seconds=1800))
    await outbound.sync_people(make_person())
    for seconds, accounts in ((1200, 0), (600, 1)):
        await outbound.advance_backoff(seconds)
        await outbound.reconcile()
        assert len(outbound.lms.accounts()) == accounts


async def test_change_that_a_busy_lms_keeps_waiting_for_a_day_needs_attention(particular, monkeypatch) -> None:
    outbound, driver = particular

    async def refuse(_):
        raise LmsBusyError("not now")

    async def list_issues_after(hours):
        outbound.advance_clock(hours=hours)
        await outbound.advance_backoff(hours * 3600)
        await outbound.reconcile()
        return [what for what, _, _ in await current_issues(outbound)]

    await outbound.sync_people(make_person())
    with monkeypatch.context() as busy:
        busy.setattr(driver, "update_account", refuse)
        await outbound.sync_people(make_person(last_name="Married", revision=2))
        assert [await list_issues_after(hours) for hours in (12, 13)] == [[], ["changes-overdue"]]
    assert await list_issues_after(1) == []


async def test_an_outage_that_needs_a_person_is_shown_with_its_cause(particular) -> None:
    outbound, driver = particular
    error = create_connection_error("cannot connect to Moodle", ssl.SSLCertVerificationError())
    error.retry_after_seconds = 600
    fail_checks(driver, error)
    await outbound.sync_people(make_person())
    assert outbound.reconciler.waiting == {VPD: "LMS_UNAVAILABLE certificate-untrusted"}
    async with outbound.work.engine.connect() as connection:
        [finding] = (await site_store.load_states(connection, [VPD]))[VPD].findings
    assert "certificate not trusted" in finding.sentence
    await outbound.advance_backoff(600)
    await outbound.reconcile()
    async with outbound.work.engine.connect() as connection:
        assert (await site_store.load_states(connection, [VPD]))[VPD].findings == ()


@pytest.mark.parametrize(
    ("error", "code", "sentences"),
    [
        (LmsUnavailableError("503"), "LMS_UNAVAILABLE", []),
        (LmsBusyError("429"), "LMS_BUSY", []),
        (DirectoryUnavailableError("no answer"), "DIRECTORY_UNAVAILABLE", []),
        (LmsMisconfiguredError("401", "access-refused"), "LMS_MISCONFIGURED access-refused", ["401"]),
        (LmsMisconfiguredError("no right", "rights-missing"), "LMS_MISCONFIGURED rights-missing", ["no right"]),
    ],
)
async def test_only_the_current_cause_is_shown(particular, error, code, sentences) -> None:
    outbound, driver = particular

    async def list_sentences():
        async with outbound.work.engine.connect() as connection:
            return [item.sentence for item in (await site_store.load_states(connection, [VPD]))[VPD].findings]

    async def fail():
        raise error

    driver.findings = [Finding("access-refused", "403"), Finding("rights-missing", "may not see users")]
    await outbound.sync_people(make_person())
    assert await list_sentences() == ["403", "may not see users"]
    driver.check = fail
    await outbound.advance_backoff(600)
    await outbound.reconcile()
    assert (outbound.reconciler.waiting, await list_sentences()) == ({VPD: code}, sentences)


async def test_failed_lms_is_reported_until_it_succeeds_even_if_its_backoff_has_ended(bench, monkeypatch):
    async with bench() as outbound:
        outbound.lms.set_outage(True)
        await outbound.sync_people(make_person())
        with monkeypatch.context() as later:
            later.setattr("services.outbound.modes.all_trusts.monotonic", lambda: float("inf"))
            assert outbound.reconciler.waiting == {"999": "LMS_UNAVAILABLE"}
        outbound.lms.set_outage(False)
        await outbound.advance_backoff(300)
        await outbound.reconcile()
        assert outbound.reconciler.waiting == {}
