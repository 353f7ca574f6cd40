"""Fixtures for the tests that poll a Moodle report."""

import secrets
from collections.abc import AsyncIterator, Iterator, Mapping
from pathlib import Path
from typing import Any

import httpx2
import pytest
import structlog
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.embedded import as_role
from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from services.ingest.arrival.archive import Archive
from services.ingest.lms.readers import FeedPoller
from shared.config.lms import LmsSettings
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.products.moodle.product import Moodle
from shared.lms.products.moodle.settings import MoodleCompletions, MoodleSettings
from shared.messaging.memory import MemoryBroker
from shared.network.transport.poller import PollSettings
from tests.service.ingest.moodle.rig import BusinessClock, ManualClock, MoodleRig, add_learner
from tests.support.trust_settings import build_trust_config


@pytest.fixture(autouse=True)
def logs_of_every_level() -> Iterator[None]:
    structlog.reset_defaults()
    yield
    structlog.reset_defaults()


@pytest.fixture
async def engine(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[AsyncEngine]:
    ingest_engine = make_engine(as_role(module_database, "ingest", passwords["ingest"]), name="test", pool=10)
    yield ingest_engine
    await ingest_engine.dispose()


@pytest.fixture
def moodle_rig(engine: AsyncEngine, tmp_path: Path) -> MoodleRig:
    now, vpd = ManualClock(), secrets.token_hex(6)
    site = SandboxMoodle(tmp_path / "moodle.sqlite", clock=now)
    users = [add_learner(site, f"{vpd}-{number}") for number in range(1, 4)]
    courses = [site.courses.add(name) for name in ("FIRE", "MOVING")]
    for user in users:
        for course in courses:
            site.courses.enrol(course, user)
    archive = Archive(tmp_path / "archive")
    report = site.reports.add()
    token = tmp_path / "token"
    token.write_text(TOKEN)
    transport = httpx2.ASGITransport(create_app(site))

    def make(*vpds: str, mode: str = "live", **overrides: Any) -> FeedPoller:
        settings = MoodleCompletions(**{"report": report, **overrides})
        lms = LmsSettings(
            url="https://moodle.example",
            token_file=token,
            calls_per_minute=10_000_000,
            moodle=MoodleSettings(completions=settings),
        )
        trusts = [
            build_trust_config(vpd="999", lms=lms).model_copy(update={"vpd": trust_vpd, "mode": mode})
            for trust_vpd in vpds or (vpd,)
        ]
        work = UnitOfWorkFactory("ingest", engine, MemoryBroker(), BusinessClock(now))
        return FeedPoller(
            work, trusts, archive.path, Moodle.feeds[0], pace=PollSettings(clock=now), find_site=lambda _: transport
        )

    fire, moving = courses
    return MoodleRig(site, make(), make, engine, archive, vpd, now, users, fire, moving, report)
