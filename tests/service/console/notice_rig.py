"""The notifier on a real database, with stand-ins for the services that it polls."""

from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import datetime, timedelta

import httpx2
from fastapi import FastAPI, HTTPException

from esrbridge.embedded import as_role
from services.console.notifications.notifier import Notifier
from services.console.peers import SERVICES as PEERS
from shared.common.clock import LONDON, FixedClock
from shared.config import BridgeConfig
from shared.contracts.completions.confirmations import NightTotals
from shared.contracts.feeds.ingest import FileSummary
from shared.contracts.lms.reconciliation import ReconciliationStatus
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.network.service_client import ServiceClient
from tests.support.responses import fill
from tests.support.trust_settings import build_bridge_config

MORNING = datetime(2026, 3, 4, 8, tzinfo=LONDON)


def issue(what, number=1, code="", vpd="991"):
    return {"vpd": vpd, "what": what, "number": number, "code": code}


@dataclass
class NotifierRig:
    work: UnitOfWorkFactory
    config: BridgeConfig | None = None
    notifier: Notifier | None = None
    issues: dict = field(default_factory=lambda: {service: [] for service in PEERS})
    """By service; None if it is down."""
    own_issues: list = field(default_factory=list)
    files: dict = field(default_factory=dict)
    sent: dict = field(default_factory=dict)
    outcomes: list = field(default_factory=list)
    repairs: str = ""
    month_ends: dict = field(default_factory=dict)

    def configure(self, *notify, name="Example Hospital", others=({"vpd": "992"},), **console):
        """Set the channels of trust 991, the other trusts, and the ``console`` section."""
        trusts = [{"vpd": "991", "name": name, "notify": notify}, *others]
        console = {"address": "https://bridge.example"} | console
        self.config = build_bridge_config({"trusts": trusts, "console": console})
        self.notifier = self.create_replica()

    def create_replica(self):
        async def read_own_issues(*_):
            return self.own_issues

        clients = {
            name: httpx2.AsyncClient(transport=httpx2.ASGITransport(self._create_app(name)), base_url=f"http://{name}")
            for name in PEERS
        }
        return Notifier(self.work, self.config, ServiceClient(clients.__getitem__), read_own_issues)

    async def advance(self, **delay):
        """Move the clock, poll, and deliver all that is due."""
        self.work.clock.moment += timedelta(**delay)
        await self.notifier.poll()
        while await self.notifier.run():
            pass

    def _create_app(self, service):
        app = FastAPI()

        @app.get("/v1/attention")
        async def list_issues():
            if self.issues[service] is None:
                raise HTTPException(503)
            return self.issues[service]

        @app.get("/v1/trusts/{vpd}/files")
        async def list_files(vpd: str):
            return [fill(FileSummary, file) for file in self.files.get(vpd, [])]

        @app.get("/v1/trusts/{vpd}/completions/nights")
        async def list_sent(vpd: str, since: str):
            return [fill(NightTotals, day) for day in self.sent.get(vpd, []) if day["day"] >= since]

        @app.get("/v1/trusts/{vpd}/outcomes")
        async def list_outcomes(vpd: str):
            return self.outcomes

        @app.get("/v1/trusts/{vpd}/reconciliation")
        async def get_reconciliation(vpd: str):
            return fill(ReconciliationStatus, {"latest": {"repairs_text": self.repairs}})

        @app.get("/v1/trusts/{vpd}/compliance/month-ends")
        async def list_month_ends(vpd: str):
            return self.month_ends.get(vpd, [])

        return app


@asynccontextmanager
async def open_rig(database, passwords):
    engine = make_engine(as_role(database, "console", passwords["console"]), name="test", pool=4)
    try:
        yield NotifierRig(UnitOfWorkFactory("console", engine, MemoryBroker(), FixedClock(MORNING)))
    finally:
        await engine.dispose()
