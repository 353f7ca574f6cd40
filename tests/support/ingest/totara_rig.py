"""Ingest, set up to read a simulated Totara."""

from datetime import date
from pathlib import Path
from typing import Any

import httpx2
import msgspec
from sqlalchemy import delete, select

from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from services.ingest.lms.readers import FeedPoller
from services.ingest.schema import FILES
from shared.common.clock import FixedClock
from shared.lms.products.totara.product import Totara
from shared.network.transport.poller import PollSettings
from tests.support.ingest.report_rig import ReportRig
from tests.support.trust_settings import build_trust_config

TODAY = date(2026, 3, 2)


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
        self.trust = build_trust_config({"vpd": "999", "lms": lms})
        self.archive = folder / "archive"
        self.archive.mkdir()

    async def poll(self, **options) -> list[tuple[str, str, str]]:
        """Poll the site and return the rows that are published as a result."""
        transport = httpx2.ASGITransport(create_app(self.totara))
        reader = FeedPoller(
            self.rig.work,
            [self.trust],
            lambda _, sha256: self.archive / sha256,
            Totara.feeds[0],
            pace=PollSettings(),
            find_site=lambda _: transport,
            **options,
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
        self.records = [msgspec.json.decode(message.body, type=dict[str, str]) for message in self.rig.broker.take()]
        return sorted(
            (record["user_idnumber"], record["status"], record.get("completed_at", "")[:10]) for record in self.records
        )


def change_link(site: TotaraRig, operation: str, userid: int) -> None:
    params = {"rows": [{"user": "999-7", "id": str(userid)}], "retract": True}
    site.totara.plugin.resolvers[f"local_esrbridge_{operation}_accounts"](input=params)
