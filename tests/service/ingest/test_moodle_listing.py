"""A Moodle site's competencies are published as certifications for mappings, and again when they change."""

from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Any

import httpx2
import pytest

from esrbridge.embedded import as_role
from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from services.ingest.lms.readers import FeedPoller
from shared import events
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.products.moodle.product import Moodle
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.network.transport.poller import PollSettings
from tests.service.console.web.rig import NOON
from tests.support.trust_settings import build_trust_config


@pytest.fixture
async def work(
    module_database: str, passwords: Mapping[str, str]
) -> AsyncIterator[tuple[UnitOfWorkFactory, list[Message]]]:
    engine, published = make_engine(as_role(module_database, "ingest", passwords["ingest"]), name="test", pool=6), []
    broker = MemoryBroker(tap=published.append)
    await broker.start()
    yield UnitOfWorkFactory("ingest", engine, broker, FixedClock(NOON)), published
    await engine.dispose()


async def test_competencies_are_listed_except_the_evidence_competency(
    work: tuple[UnitOfWorkFactory, list[Message]], tmp_path: Path
) -> None:
    site = SandboxMoodle(tmp_path / "moodle.sqlite")
    framework, other = (site.competencies.add_framework(name) for name in ("OURS", "OTHERS"))
    for framework_id, name in ((framework, "FIRE"), (framework, "PRIOR"), (other, "ELSE")):
        site.competencies.add(framework_id, name)
    (tmp_path / "token").write_text(TOKEN)
    lms: dict[str, Any] = {
        "driver": "moodle-rest", "url": "https://moodle.example", "token_file": str(tmp_path / "token"),
        "moodle": {"framework": framework, "evidence_competency": "PRIOR", "known_user": "x"},
    }  # fmt: skip
    trust, seconds = build_trust_config({"vpd": "999", "lms": lms}), [0.0]
    transport = httpx2.ASGITransport(create_app(site))
    reader = FeedPoller(
        work[0],
        [trust],
        lambda *_: tmp_path,
        Moodle.feeds[1],
        pace=PollSettings(clock=lambda: seconds[0]),
        transport=transport,
    )

    async def listed() -> list[list[str]]:
        work[1].clear()
        while await reader.run():
            pass
        assert reader.get_waiting() == {}
        decoded = [events.decode(message.type, message.body) for message in work[1]]
        return [
            [certification.idnumber for certification in event.certifications]
            for event in decoded
            if isinstance(event, events.CertificationsListed)
        ]

    assert await listed() == [["FIRE"]]
    site.competencies.add(framework, "MOVING")
    assert await listed() == []
    seconds[0] += 3600
    assert await listed() == [["FIRE", "MOVING"]]
    seconds[0] += 3600
    assert await listed() == []
