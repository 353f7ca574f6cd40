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
from tests.service.outbound.replicas import CLAIM, FERN, ROWAN, Door, Lms, MakeSite, renamed, replicas
from tests.unit.shared.lms.conformance import rig_moodle, rig_totara


def paced(lms: Lms) -> tuple[MakeSite, list[float]]:
    """Return a factory for drivers limited to one call a minute, and a list that records their waits."""
    slept: list[float] = []

    async def sleep(seconds: float) -> None:
        slept.append(seconds)

    async def make(trust: TrustConfig) -> LmsDrivers:
        way = RateLimitedTransport(lms.doors[trust.vpd], 1, sleep=sleep)
        driver = SandboxDriver("http://lms", "token", way)
        return LmsDrivers(driver, driver, driver, way)

    return make, slept


async def test_calls_are_counted_over_all_processes(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = Lms(tmp_path, "901")
    make, slept = paced(lms)
    async with replicas(database, passwords, lms.trusts, make) as [one, other]:
        for number in range(1, 4):
            await one.tell("901", renamed(FERN, number, last_name=f"Name{number}"), file_no=number)
            await one.settle()
        assert lms.doors["901"].calls == 3
        slept.clear()
        await one.tell("901", ROWAN, file_no=4)
        await other.takes_over()
        assert 3 * 60 - CLAIM - 20 < slept[0] < 3 * 70


async def test_after_a_process_that_ended_in_the_middle_the_site_is_given_time_for_what_it_may_have_asked(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    lms = Lms(tmp_path, "901")
    make, slept = paced(lms)
    async with replicas(database, passwords, lms.trusts, make) as [one, other]:
        await one.settle()
        await one.tell("901", FERN)
        lms.doors["901"].asked.clear()
        lms.doors["901"].open.clear()
        run = asyncio.create_task(one.settle())
        await lms.doors["901"].asked.wait()
        run.cancel()
        await one.dies()
        slept.clear()
        lms.doors["901"].open.set()
        await other.takes_over()
        assert lms.accounts("901") == ["901-9000001"]
        assert 50 < slept[0] <= 60


async def test_processes_that_work_in_turns_decide_nothing_by_what_a_site_was_before_another_s_turn_in_totara(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    site = rig_totara.new_site(tmp_path)
    site.settings.emails_shown = True

    async def make(_: TrustConfig) -> LmsDrivers:
        door = Door(totara_app(site))
        return LmsDrivers(
            TotaraGraphql(rig_totara.GRAPHQL, lambda: site.settings.client_secret, transport=door), None, None
        )

    trust = TrustConfig.model_validate({"vpd": "901"})
    async with replicas(database, passwords, [trust], make) as [one, other]:
        await one.tell("901", FERN, ROWAN)
        await one.settle()
        await one.tell("901", renamed(FERN, 2, email="new@trust.example"), file_no=8)
        await other.takes_over()
        # Her old e-mail address is free, although the first process last saw it in use.
        await one.tell("901", renamed(ROWAN, 3, email=FERN.email), file_no=9)
        await one.takes_over()
        emails = {user["idnumber"]: user["email"] for user in site.users()}
        assert emails["901-9000001"] == "new@trust.example"
        assert emails["901-9000002"] == FERN.email


async def test_processes_that_work_in_turns_decide_nothing_by_what_a_site_was_before_another_s_turn_in_moodle(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    site = rig_moodle.furnished(tmp_path)

    async def make(_: TrustConfig) -> LmsDrivers:
        door = Door(moodle_app(site))
        return LmsDrivers(MoodleRest(rig_moodle.settings(), (), lambda: TOKEN, transport=door), None, None)

    def middle_name() -> Any:
        (found,) = [one for one in site.accounts() if one["idnumber"] == "901-9000001"]
        return found["middlename"]

    trust = TrustConfig.model_validate({"vpd": "901"})
    async with replicas(database, passwords, [trust], make) as [one, other]:
        await one.tell("901", renamed(FERN, 1, middle_names="Ann"))
        await one.settle()
        await one.tell("901", renamed(FERN, 2, middle_names="Bea"), file_no=8)
        await other.takes_over()
        assert middle_name() == "Bea"
        # Moodle never returns middle names, and this is the value that the first process last sent.
        await one.tell("901", renamed(FERN, 3, middle_names="Ann"), file_no=9)
        await one.takes_over()
        assert middle_name() == "Ann"
