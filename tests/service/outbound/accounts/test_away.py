"""An LMS that is unavailable or misconfigured."""

import ssl
from collections.abc import AsyncIterator
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from services.outbound.lms import connection_state
from services.outbound.lms.circuit import MAX_BACKOFF_SECONDS
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.trust_reconciler import TrustReconciler
from shared import events
from shared.common.transient_errors import get_error_code
from shared.db.engine import make_engine
from shared.errors import LmsBusyError, LmsUnavailableError
from shared.lms.responses import create_connection_error
from shared.lms.writer_port import Finding, OperationResult
from tests.service.outbound.bench import VPD, OutboundBench, somebody
from tests.service.outbound.conftest import Open


async def test_while_the_lms_is_away_it_is_left_alone_and_everything_waits(bench: Open) -> None:
    async with bench() as outbound:
        outbound.lms.set_outage(True)
        await outbound.tell(somebody())
        for _ in range(7):  # the backoff grows to about 30 seconds
            await outbound.wait(MAX_BACKOFF_SECONDS)
            await outbound.settle()
        assert outbound.reconciler.waiting == {VPD: "LMS_UNAVAILABLE"}
        outbound.lms.set_outage(False)
        await outbound.settle()
        assert outbound.lms.accounts() == []
        await outbound.wait(MAX_BACKOFF_SECONDS)
        await outbound.settle()
        assert outbound.reconciler.waiting == {}
        assert len(outbound.lms.accounts()) == 1
        assert outbound.of(events.DeliveryFailed) == []


class Particular:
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
        answers = await self._inner.ensure_account(accounts)
        return [OperationResult("unknown", "outcome-unknown") for _ in answers] if self.lose else answers


@pytest.fixture
async def particular(bench: Open) -> AsyncIterator[tuple[OutboundBench, Particular]]:
    async with bench() as outbound:
        driver = Particular(outbound.site.accounts)

        async def made() -> LmsDrivers:
            return LmsDrivers(driver, None, None)

        trust = outbound.reconciler.trusts[VPD].trust
        outbound.reconciler.trusts[VPD] = TrustReconciler(outbound.work, trust, made)
        yield outbound, driver


async def test_nothing_is_sent_to_a_site_with_which_something_is_wrong(
    particular: tuple[OutboundBench, Particular],
) -> None:
    outbound, driver = particular
    driver.findings = [Finding("rights-missing", "The service account may not see users.")]
    await outbound.night(somebody())
    assert outbound.reconciler.waiting == {VPD: "LMS_MISCONFIGURED rights-missing"}
    async with outbound.work.engine.connect() as connection:
        assert (await connection_state.load(connection, [VPD]))[VPD].findings == tuple(driver.findings)
    assert outbound.lms.accounts() == []
    driver.findings = []
    await outbound.wait(600)
    await outbound.settle()
    assert len(outbound.lms.accounts()) == 1


async def test_an_outcome_that_is_unknown_is_left_to_settle_before_it_is_looked_up(
    particular: tuple[OutboundBench, Particular],
) -> None:
    outbound, driver = particular
    driver.lose = True
    await outbound.night(somebody())
    assert outbound.of(events.AccountProvisioned) == []
    driver.lose = False
    assert await outbound.settle() == 0
    outbound.later(seconds=60)
    await outbound.settle()
    assert len(outbound.of(events.AccountProvisioned)) == 1
    assert len(outbound.lms.accounts()) == 1


async def test_a_fault_of_our_own_database_does_not_keep_us_from_the_lms(bench: Open, database: str) -> None:
    admin = make_engine(database, name="admin", pool=2)
    async with bench() as outbound:
        await outbound.night(somebody())
        async with admin.begin() as connection:
            await connection.execute(text("ALTER TABLE outbound.accounts RENAME COLUMN seen TO missing"))
        with pytest.raises(DBAPIError) as failure:
            await outbound.reconciler.run()
        assert get_error_code(failure.value) == "DATABASE_NOT_MIGRATED"
        async with admin.begin() as connection:
            await connection.execute(text("ALTER TABLE outbound.accounts RENAME COLUMN missing TO seen"))
        assert outbound.reconciler.waiting == {}
    await admin.dispose()


async def test_a_site_is_tried_at_once_when_somebody_says_so(bench: Open) -> None:
    async with bench() as outbound:
        outbound.lms.set_outage(True)
        await outbound.tell(somebody())
        for _ in range(7):
            await outbound.wait(MAX_BACKOFF_SECONDS)
            await outbound.settle()
        outbound.lms.set_outage(False)
        await outbound.settle()
        assert outbound.lms.accounts() == []
        async with outbound.work.engine.begin() as connection:
            await connection_state.end_backoff(connection, VPD)
        await outbound.settle()
        assert len(outbound.lms.accounts()) == 1


def fail_checks(driver: Particular, error: Exception) -> None:
    async def check() -> list[Finding]:
        del driver.check
        raise error

    driver.check = check


@pytest.mark.parametrize("kind", [LmsBusyError, LmsUnavailableError])
async def test_the_lms_is_left_alone_for_as_long_as_it_asks(particular, kind) -> None:
    outbound, driver = particular
    fail_checks(driver, kind("not now", retry_after_seconds=1800))
    await outbound.night(somebody())
    for seconds, accounts in ((1200, 0), (600, 1)):
        await outbound.wait(seconds)
        await outbound.settle()
        assert len(outbound.lms.accounts()) == accounts


async def test_an_outage_that_needs_a_person_is_shown_with_its_cause(particular) -> None:
    outbound, driver = particular
    error = create_connection_error("cannot connect to Moodle", ssl.SSLCertVerificationError())
    error.retry_after_seconds = 600
    fail_checks(driver, error)
    await outbound.night(somebody())
    assert outbound.reconciler.waiting == {VPD: "LMS_UNAVAILABLE certificate-untrusted"}
    async with outbound.work.engine.connect() as connection:
        [finding] = (await connection_state.load(connection, [VPD]))[VPD].findings
    assert "certificate not trusted" in finding.sentence
    await outbound.wait(600)
    await outbound.settle()
    async with outbound.work.engine.connect() as connection:
        assert (await connection_state.load(connection, [VPD]))[VPD].findings == ()
