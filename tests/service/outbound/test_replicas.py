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
from tests.service.outbound.bench import somebody, wait
from tests.service.outbound.replicas import CLAIM, FERN, ROWAN, Door, Lms, renamed, replicas
from tests.unit.shared.lms.conformance import rig_totara

PEOPLE = [somebody(str(9_000_100 + number)) for number in range(20)]


def made_in(site: SandboxTotara) -> list[str]:
    return [user["idnumber"] for user in site.users() if user["idnumber"].startswith("901-")]


class Silent(Door):
    """A transport that hangs once the site has created accounts."""

    def __init__(self, site: SandboxTotara) -> None:
        super().__init__(totara_app(site))
        self._site = site
        self.fell = asyncio.Event()

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        answer = await super().handle_async_request(request)
        if made_in(self._site):
            self.fell.set()
            await asyncio.Event().wait()
        return answer


async def test_an_lms_that_hangs_keeps_no_other_trust_waiting_and_everything_is_done_in_the_end(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    vpds = [str(vpd) for vpd in range(901, 913)]
    lms = Lms(tmp_path, *vpds)
    async with replicas(database, passwords, lms.trusts, lms.make, 1) as [one]:
        for vpd in vpds:
            await one.tell(vpd, FERN)
        lms.doors["901"].open.clear()
        while not all(lms.accounts(vpd) for vpd in vpds[1:]):
            assert await one.reconciler.run() > 0
        assert lms.accounts("901") == []
        await one.tell("902", ROWAN, file_no=8)
        while len(lms.accounts("902")) < 2:
            assert await one.reconciler.run() > 0
        lms.doors["901"].open.set()
        await one.settle()
        assert lms.accounts("901") == ["901-9000001"]


async def test_what_a_process_leaves_in_the_middle_another_finishes_and_makes_nothing_twice(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    site = rig_totara.new_site(tmp_path)
    silent = Silent(site)
    doors = [silent, Door(totara_app(site))]

    async def make(_: TrustConfig) -> LmsDrivers:
        door = doors.pop(0)
        return LmsDrivers(
            TotaraGraphql(rig_totara.GRAPHQL, lambda: site.settings.client_secret, transport=door), None, None
        )

    async with replicas(database, passwords, [TrustConfig.model_validate({"vpd": "901"})], make) as [one, other]:
        await one.tell("901", *PEOPLE)
        run = asyncio.create_task(one.settle())
        await silent.fell.wait()
        run.cancel()
        await one.dies()
        assert await other.settle() == 0
        await other.takes_over()
        assert sorted(made_in(site)) == sorted(f"901-{person.person_id}" for person in PEOPLE)
        async with other.work.engine.connect() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM outbound.accounts WHERE NOT dirty")) == len(
                PEOPLE
            )


async def test_a_failure_that_is_no_lms_s_is_passed_on_and_keeps_no_other_trust_waiting(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = Lms(tmp_path, "901", "902")

    async def make(trust: TrustConfig) -> LmsDrivers:
        if trust.vpd == "901":
            raise ZeroDivisionError
        return await lms.make(trust)

    async with replicas(database, passwords, lms.trusts, make, 1) as [one]:
        for vpd in ("901", "902"):
            await one.tell(vpd, FERN)
        failures = 0
        while not lms.accounts("902"):
            try:
                await one.reconciler.run()
            except ZeroDivisionError:
                failures += 1
        with pytest.raises(ZeroDivisionError):
            await one.settle()
        assert failures < 20


async def test_a_site_that_is_to_be_left_alone_is_left_alone_by_every_process_also_by_a_new_one(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = Lms(tmp_path, "901")
    async with replicas(database, passwords, lms.trusts, lms.make, 3) as [one, other, new]:
        await one.tell("901", FERN)
        lms.sites["901"].set_outage(True)
        for _ in range(8):
            await wait(one.work.engine, MAX_BACKOFF_SECONDS)
            await one.settle()
        asked = lms.doors["901"].calls
        lms.sites["901"].set_outage(False)
        for process in (other, new):
            assert await process.takes_over() == 0
            assert process.reconciler.waiting == one.reconciler.waiting == {"901": "LMS_UNAVAILABLE"}
        assert lms.doors["901"].calls == asked
        await wait(one.work.engine, MAX_BACKOFF_SECONDS)
        await new.settle()
        assert lms.accounts("901") == ["901-9000001"]
        for process in (one, other, new):
            assert await process.settle() == 0
            assert process.reconciler.waiting == {}


async def test_a_site_stays_with_the_process_that_knows_it_while_that_shows_signs_of_life(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = Lms(tmp_path, "901")
    made: list[str] = []

    async def make(trust: TrustConfig) -> LmsDrivers:
        made.append(trust.vpd)
        return await lms.make(trust)

    async with replicas(database, passwords, lms.trusts, make) as [one, other]:
        await one.settle()
        for revision in range(1, 6):
            # Longer than a lease and without work, so that only its renewal keeps the site with this process.
            for _ in range(3):
                await wait(one.work.engine, CLAIM / 2)
                one.reconciler._next_renewal = 0.0
                assert await one.reconciler.run() == 0
            await other.tell("901", renamed(FERN, revision, last_name=f"Name{revision}"), file_no=revision)
            assert await other.settle() == 0
            assert await one.settle() == 1
            assert lms.sites["901"].accounts()[0]["lastname"] == f"Name{revision}"
        assert len(made) == 1


async def test_a_process_that_stops_leaves_its_sites_to_others_at_once(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = Lms(tmp_path, "901")
    async with replicas(database, passwords, lms.trusts, lms.make) as [one, other]:
        await one.settle()
        await one.tell("901", FERN)
        assert await other.settle() == 0
        await one.reconciler.stop()
        await other.settle()
        assert lms.accounts("901") == ["901-9000001"]
