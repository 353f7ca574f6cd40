"""Handing an LMS over between ``outbound`` processes: cached state and the shared rate limit."""

import asyncio
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from sandbox.moodle.http import create_app as moodle_app
from sandbox.moodle.site import TOKEN
from sandbox.totara.http import create_app as totara_app
from services.outbound.lms.drivers import LmsDrivers
from shared.config import TrustConfig
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.throttle import RateLimitedTransport
from tests.service.outbound.replicas import (
    FERN,
    LEASE_SECONDS,
    ROWAN,
    BlockableTransport,
    DriversFactory,
    TrustLmsSet,
    replicas,
    revised,
)
from tests.support.trust_settings import build_trust_config
from tests.unit.shared.lms.conformance import rig_moodle, rig_totara


def rate_limited(lms: TrustLmsSet) -> tuple[DriversFactory, list[float]]:
    """Return a factory for drivers limited to one call a minute, and a list that records their waits."""
    slept: list[float] = []

    async def sleep(seconds: float) -> None:
        slept.append(seconds)

    async def make(trust: TrustConfig) -> LmsDrivers:
        transport = RateLimitedTransport(lms.transports[trust.vpd], 1, sleep=sleep)
        driver = SandboxDriver("http://lms", "token", transport)
        return LmsDrivers(driver, driver, driver, transport)

    return make, slept


async def test_calls_are_counted_over_all_processes(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = TrustLmsSet(tmp_path, "901")
    make, slept = rate_limited(lms)
    async with replicas(database, passwords, lms.trusts, make) as [first, other]:
        for number in range(1, 4):
            await first.send_people("901", revised(FERN, number, last_name=f"Name{number}"), file_no=number)
            await first.reconcile()
        assert lms.transports["901"].calls == 6  # the list of accounts, a creation, and two reads with their updates
        slept.clear()
        await first.send_people("901", ROWAN, file_no=4)
        await other.take_over()
        assert 6 * 60 - LEASE_SECONDS - 20 < slept[0] < 6 * 70


async def test_rate_limit_allows_for_calls_by_a_crashed_process(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = TrustLmsSet(tmp_path, "901")
    make, slept = rate_limited(lms)
    async with replicas(database, passwords, lms.trusts, make) as [first, other]:
        await first.reconcile()
        await first.send_people("901", FERN)
        lms.transports["901"].called.clear()
        lms.transports["901"].unblocked.clear()
        run = asyncio.create_task(first.reconcile())
        await lms.transports["901"].called.wait()
        run.cancel()
        await first.crash()
        slept.clear()
        lms.transports["901"].unblocked.set()
        await other.take_over()
        assert lms.accounts("901") == ["901-9000001"]
        assert 50 < slept[0] <= 60


async def test_stale_totara_cache_is_not_used_after_a_handover(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    site = rig_totara.new_site(tmp_path)
    site.settings.emails_shown = True

    async def make(_: TrustConfig) -> LmsDrivers:
        transport = BlockableTransport(totara_app(site))
        return LmsDrivers(
            TotaraGraphql(rig_totara.GRAPHQL, lambda: site.settings.client_secret, transport=transport), None, None
        )

    trust = build_trust_config({"vpd": "901"})
    async with replicas(database, passwords, [trust], make) as [first, other]:
        await first.send_people("901", FERN, ROWAN)
        await first.reconcile()
        await first.send_people("901", revised(FERN, 2, email="new@trust.example"), file_no=8)
        await other.take_over()
        # Her old e-mail address is free, although the first process last saw it in use.
        await first.send_people("901", revised(ROWAN, 3, email=FERN.email), file_no=9)
        await first.take_over()
        emails = {user["idnumber"]: user["email"] for user in site.users()}
        assert emails["901-9000001"] == "new@trust.example"
        assert emails["901-9000002"] == FERN.email


async def test_stale_moodle_cache_is_not_used_after_a_handover(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    site = rig_moodle.create_site(tmp_path)

    async def make(_: TrustConfig) -> LmsDrivers:
        transport = BlockableTransport(moodle_app(site))
        return LmsDrivers(MoodleRest(rig_moodle.settings(), (), lambda: TOKEN, transport=transport), None, None)

    def middle_name() -> Any:
        (account,) = [row for row in site.accounts() if row["idnumber"] == "901-9000001"]
        return account["middlename"]

    trust = build_trust_config({"vpd": "901"})
    async with replicas(database, passwords, [trust], make) as [first, other]:
        await first.send_people("901", revised(FERN, 1, middle_names="Ann"))
        await first.reconcile()
        await first.send_people("901", revised(FERN, 2, middle_names="Bea"), file_no=8)
        await other.take_over()
        assert middle_name() == "Bea"
        # Moodle never returns middle names, and this is the value that the first process last sent.
        await first.send_people("901", revised(FERN, 3, middle_names="Ann"), file_no=9)
        await first.take_over()
        assert middle_name() == "Ann"
