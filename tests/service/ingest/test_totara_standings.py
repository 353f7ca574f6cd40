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
from tests.service.ingest.test_reports import Ingest, ingest

__all__ = ["ingest"]


class Site:
    """A Totara site with users, and a poller for it."""

    def __init__(self, rig: Ingest, folder: Path) -> None:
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

    async def told(self) -> list[tuple[str, str, str]]:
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
            await self.rig.let_in(row.name)
            await self.rig.split()
        said = [msgspec.json.decode(one.body, type=dict[str, str]) for one in self.rig.broker.take()]
        return sorted((one["user_idnumber"], one["status"], one.get("completed_at", "")[:10]) for one in said)


@pytest.fixture
def site(ingest: Ingest, tmp_path: Path) -> Site:
    return Site(ingest, tmp_path)


async def test_everything_is_told_once_and_then_what_changes(site: Site) -> None:
    for user in ("u1", "u2", "other"):
        site.totara.assign(user, "FIRE")
    site.totara.learner_completes("u1", "FIRE")
    first = [("999-1", "certified", "2026-03-02"), ("999-2", "assigned", "")]
    assert await site.told() == first
    assert await site.told() == []
    site.clock.set(site.clock.now() + timedelta(days=340))
    site.totara.cron()
    assert await site.told() == [("999-1", "history", "2026-03-02"), ("999-1", "window-open", "2026-03-02")]
    site.totara.unassign("u2", "FIRE")
    assert await site.told() == [("999-2", "gone", "")]


async def test_a_site_that_does_not_know_the_cursor_tells_everything_and_shows_who_is_gone(site: Site) -> None:
    for user in ("u1", "u2"):
        site.totara.assign(user, "FIRE")
    assert len(await site.told()) == 2
    site.totara.unassign("u2", "FIRE")
    plugin = SandboxPlugin(site.totara._path, site.totara.settings, site.totara._now)
    site.totara._engine._resolvers |= plugin.resolvers  # as after the site's database was restored
    assert await site.told() == [("999-2", "gone", "")]


async def test_the_certifications_of_the_site_are_told_when_they_change(site: Site) -> None:
    async def listed() -> list[tuple[int, list[str]]]:
        said = [decode(one.type, one.body) for one in site.rig.broker.events]
        site.rig.broker.events.clear()
        return [
            (one.number, [each.idnumber for each in one.certifications])
            for one in said
            if isinstance(one, CertificationsListed)
        ]

    await site.told()
    assert await listed() == [(1, ["FIRE"])]
    site.totara.add_certification("MOVING")
    await site.told()
    await site.told()
    assert await listed() == [(2, ["FIRE", "MOVING"])]
