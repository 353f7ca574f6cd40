"""Several processes of ``outbound`` and the LMSs of several trusts."""

import asyncio
from collections.abc import Mapping
from pathlib import Path

import httpx2
import pytest
from sqlalchemy import text

from sandbox.totara.http import create_app as totara_app
from sandbox.totara.site import SandboxTotara
from services.outbound.lms.circuit import MAX_BACKOFF_SECONDS
from services.outbound.lms.drivers import LmsDrivers
from shared.config import TrustConfig
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from tests.service.outbound.bench import advance_site_time, make_person
from tests.service.outbound.replicas import (
    FERN,
    LEASE_SECONDS,
    ROWAN,
    BlockableTransport,
    TrustLmsSet,
    replicas,
    revised,
)
from tests.support.trust_settings import build_trust_config
from tests.unit.shared.lms.conformance import rig_totara

PEOPLE = [make_person(str(9_000_100 + number)) for number in range(20)]


def created_accounts(site: SandboxTotara) -> list[str]:
    return [user["idnumber"] for user in site.users() if user["idnumber"].startswith("901-")]


class HangingTransport(BlockableTransport):
    """A transport that hangs once the site has created accounts."""

    def __init__(self, site: SandboxTotara) -> None:
        super().__init__(totara_app(site))
        self._site = site
        self.hung = asyncio.Event()

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        response = await super().handle_async_request(request)
        if created_accounts(self._site):
            self.hung.set()
            await asyncio.Event().wait()
        return response


async def test_hanging_lms_blocks_no_other_trust_and_catches_up(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    vpds = [str(vpd) for vpd in range(901, 913)]
    lms = TrustLmsSet(tmp_path, *vpds)
    async with replicas(database, passwords, lms.trusts, lms.make_drivers, 1) as [first]:
        for vpd in vpds:
            await first.send_people(vpd, FERN)
        lms.transports["901"].unblocked.clear()
        while not all(lms.accounts(vpd) for vpd in vpds[1:]):
            assert await first.reconciler.run() > 0
        assert lms.accounts("901") == []
        await first.send_people("902", ROWAN, file_no=8)
        while len(lms.accounts("902")) < 2:
            assert await first.reconciler.run() > 0
        lms.transports["901"].unblocked.set()
        await first.reconcile()
        assert lms.accounts("901") == ["901-9000001"]


async def test_replica_finishes_a_crashed_sync_without_duplicates(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    site = rig_totara.new_site(tmp_path)
    silent = HangingTransport(site)
    transports = [silent, BlockableTransport(totara_app(site))]

    async def make(_: TrustConfig) -> LmsDrivers:
        transport = transports.pop(0)
        return LmsDrivers(
            TotaraGraphql(rig_totara.GRAPHQL, lambda: site.settings.client_secret, transport=transport), None, None
        )

    async with replicas(database, passwords, [build_trust_config({"vpd": "901"})], make) as [first, other]:
        await first.send_people("901", *PEOPLE)
        run = asyncio.create_task(first.reconcile())
        await silent.hung.wait()
        run.cancel()
        await first.crash()
        assert await other.reconcile() == 0
        await other.take_over()
        assert sorted(created_accounts(site)) == sorted(f"901-{person.person_id}" for person in PEOPLE)
        async with other.work.engine.connect() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM outbound.accounts WHERE NOT dirty")) == len(
                PEOPLE
            )


async def test_unexpected_error_is_raised_and_blocks_no_other_trust(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = TrustLmsSet(tmp_path, "901", "902")

    async def make(trust: TrustConfig) -> LmsDrivers:
        if trust.vpd == "901":
            raise ZeroDivisionError
        return await lms.make_drivers(trust)

    async with replicas(database, passwords, lms.trusts, make, 1) as [first]:
        for vpd in ("901", "902"):
            await first.send_people(vpd, FERN)
        failures = 0
        while not lms.accounts("902"):
            try:
                await first.reconciler.run()
            except ZeroDivisionError:
                failures += 1
        with pytest.raises(ZeroDivisionError):
            await first.reconcile()
        assert failures < 20


async def test_backoff_is_shared_by_all_replicas_including_new_ones(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = TrustLmsSet(tmp_path, "901")
    async with replicas(database, passwords, lms.trusts, lms.make_drivers, 3) as [first, other, new]:
        await first.send_people("901", FERN)
        lms.sites["901"].set_outage(True)
        for _ in range(8):
            await advance_site_time(first.work.engine, MAX_BACKOFF_SECONDS)
            await first.reconcile()
        calls_before = lms.transports["901"].calls
        lms.sites["901"].set_outage(False)
        for process in (other, new):
            assert await process.take_over() == 0
            assert process.reconciler.waiting == first.reconciler.waiting == {"901": "LMS_UNAVAILABLE"}
        assert lms.transports["901"].calls == calls_before
        await advance_site_time(first.work.engine, MAX_BACKOFF_SECONDS)
        await new.reconcile()
        assert lms.accounts("901") == ["901-9000001"]
        for process in (first, other, new):
            assert await process.reconcile() == 0
            assert process.reconciler.waiting == {}


async def test_site_stays_with_the_replica_that_renews_its_lease(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = TrustLmsSet(tmp_path, "901")
    created_for: list[str] = []

    async def make(trust: TrustConfig) -> LmsDrivers:
        created_for.append(trust.vpd)
        return await lms.make_drivers(trust)

    async with replicas(database, passwords, lms.trusts, make) as [first, other]:
        await first.reconcile()
        for revision in range(1, 6):
            # Longer than a lease and without work, so that only its renewal keeps the site with this process.
            for _ in range(3):
                await advance_site_time(first.work.engine, LEASE_SECONDS / 2)
                first.reconciler._next_renewal = 0.0
                assert await first.reconciler.run() == 0
            await other.send_people("901", revised(FERN, revision, last_name=f"Name{revision}"), file_no=revision)
            assert await other.reconcile() == 0
            assert await first.reconcile() > 0
            assert lms.sites["901"].accounts()[0]["lastname"] == f"Name{revision}"
        assert len(created_for) == 1


async def test_stopping_replica_releases_its_leases_immediately(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = TrustLmsSet(tmp_path, "901")
    async with replicas(database, passwords, lms.trusts, lms.make_drivers) as [first, other]:
        await first.reconcile()
        await first.send_people("901", FERN)
        assert await other.reconcile() == 0
        await first.reconciler.stop()
        await other.reconcile()
        assert lms.accounts("901") == ["901-9000001"]
