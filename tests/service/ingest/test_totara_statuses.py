"""Certification statuses from the Totara plugin are imported as files: everything once, then only changes."""

from datetime import timedelta
from pathlib import Path
from typing import Any

import httpx2
import msgspec
import pytest
from sqlalchemy import delete, select

from sandbox.totara.http import create_app
from sandbox.totara.plugin import SandboxPlugin
from sandbox.totara.site import SandboxTotara
from services.ingest.lms.readers import FeedPoller
from services.ingest.schema import FILES
from shared.common.clock import FixedClock
from shared.config import TrustConfig
from shared.events import CertificationsListed, decode
from shared.lms.products.totara.product import Totara
from shared.network.transport.poller import PollSettings
from tests.service.ingest.test_reports import ReportRig, ingest

__all__ = ["ingest"]


class TotaraRig:
    """A Totara site with users, and a poller for it."""

    def __init__(self, rig: ReportRig, folder: Path) -> None:
        self.rig = rig
        self.clock = rig.work.clock
        assert isinstance(self.clock, FixedClock)
        self.totara = SandboxTotara(folder / "totara.sqlite", clock=lambda: self.clock.now().timestamp())
        self.totara.add_certification("FIRE")
        for number in (1, 2):
            self.totara.add_user(idnumber=f"999-{number}", username=f"u{number}")
        self.totara.add_user(idnumber="998-1", username="other")
        (folder / "secret").write_text(self.totara.settings.client_secret, encoding="utf-8")
        lms: Any = {
            "driver": "totara-plugin",
            "url": "https://totara.example",
            "graphql": {"client_id": self.totara.settings.client_id, "client_secret_file": str(folder / "secret")},
        }
        self.trust = TrustConfig.model_validate({"vpd": "999", "lms": lms})
        self.archive = folder / "archive"
        self.archive.mkdir()

    async def poll(self) -> list[tuple[str, str, str]]:
        """Poll the site and return the rows that are published as a result."""
        transport = httpx2.ASGITransport(create_app(self.totara))
        reader = FeedPoller(
            self.rig.work,
            [self.trust],
            lambda _, sha256: self.archive / sha256,
            Totara.feeds[0],
            pace=PollSettings(),
            transport=transport,
        )
        while await reader.run():
            pass
        assert reader.get_waiting() == {}
        async with self.rig.work.engine.begin() as connection:
            rows = (await connection.execute(select(FILES).where(FILES.c.status == "received"))).all()
            await connection.execute(delete(FILES).where(FILES.c.status == "received"))
        for row in rows:
            (self.rig._folder / row.name).write_bytes((self.archive / row.sha256).read_bytes())
            await self.rig.admit(row.name)
            await self.rig.split()
        records = [msgspec.json.decode(message.body, type=dict[str, str]) for message in self.rig.broker.take()]
        return sorted(
            (record["user_idnumber"], record["status"], record.get("completed_at", "")[:10]) for record in records
        )


@pytest.fixture
def site(ingest: ReportRig, tmp_path: Path) -> TotaraRig:
    return TotaraRig(ingest, tmp_path)


async def test_first_poll_publishes_everything_then_only_changes(site: TotaraRig) -> None:
    for user in ("u1", "u2", "other"):
        site.totara.assign(user, "FIRE")
    site.totara.learner_completes("u1", "FIRE")
    first = [("999-1", "certified", "2026-03-02"), ("999-2", "assigned", "")]
    assert await site.poll() == first
    assert await site.poll() == []
    site.clock.set(site.clock.now() + timedelta(days=340))
    site.totara.cron()
    assert await site.poll() == [("999-1", "history", "2026-03-02"), ("999-1", "window-open", "2026-03-02")]
    site.totara.unassign("u2", "FIRE")
    assert await site.poll() == [("999-2", "gone", "")]


async def test_unknown_cursor_causes_a_full_read_that_finds_removals(site: TotaraRig) -> None:
    for user in ("u1", "u2"):
        site.totara.assign(user, "FIRE")
    assert len(await site.poll()) == 2
    site.totara.unassign("u2", "FIRE")
    plugin = SandboxPlugin(site.totara._path, site.totara.settings, site.totara._now)
    site.totara._engine._resolvers |= plugin.resolvers  # as after the site's database was restored
    assert await site.poll() == [("999-2", "gone", "")]


async def test_certification_list_is_published_when_it_changes(site: TotaraRig) -> None:
    async def listed() -> list[tuple[int, list[str]]]:
        decoded = [decode(message.type, message.body) for message in site.rig.broker.events]
        site.rig.broker.events.clear()
        return [
            (event.number, [certification.idnumber for certification in event.certifications])
            for event in decoded
            if isinstance(event, CertificationsListed)
        ]

    await site.poll()
    assert await listed() == [(1, ["FIRE"])]
    site.totara.add_certification("MOVING")
    await site.poll()
    await site.poll()
    assert await listed() == [(2, ["FIRE", "MOVING"])]
