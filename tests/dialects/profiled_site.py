"""Trusts with profiles of their own, which a test can change between nights."""

from contextlib import asynccontextmanager
from datetime import datetime, time, timedelta

from esrbridge.local_client import create_local_client
from shared.common.clock import LONDON
from shared.contracts.administration.console import GET_ATTENTION
from shared.contracts.feeds import ingest
from shared.contracts.lms.approvals import find_routes
from tests.dialects.misreading import (
    FIRST_DAY,
    write_file,
    write_profile,
)
from tests.e2e.trusts import open_folder, write_settings

VPD = "901"
REASON = {"who": "an operator", "why": "the profile was wrong"}


class Site:
    """A folder whose bridge is opened again for each step, as a profile is read only then."""

    def __init__(self, folder, vpds, **settings):
        self.folder, self.vpds, self.night = folder, vpds, 0
        own = {"calendar": {"absent_percent": 100}} | settings
        write_settings(folder, {vpd: {"profile": f"{vpd}.yaml"} | own for vpd in vpds})

    def write_profile(self, *edits, vpd=VPD):
        write_profile(self.folder / f"{vpd}.yaml", *edits)

    @asynccontextmanager
    async def open(self):
        async with open_folder(self.folder, now=str(self._now().replace(tzinfo=None))) as self.bridge:
            self.client = create_local_client(self.bridge)
            await self.bridge.until_idle()
            yield

    async def run_nights(self, *nights, is_full=False, kind=""):
        for lines in nights:
            for vpd in self.vpds:
                write_file(self.folder, vpd, self.night, lines, is_full=is_full, kind=kind)
            self.night += 1
            self.bridge.clock.set(self._now())
            await self.bridge.until_idle()

    async def get_rereading(self, vpd=VPD):
        return await self.client.call(ingest.GET_REREADING.at(vpd))

    async def release(self):
        for vpd in self.vpds:
            routes = find_routes(f"file-{(await self.get_rereading(vpd)).correction}", vpd)
            await self.client.call(routes.approve, checksum=(await self.client.call(routes.show)).checksum, **REASON)
        await self.bridge.until_idle()

    async def list_issues(self, vpd=VPD):
        attention = await self.client.call(GET_ATTENTION.at(vpd))
        return {f"{issue.what} {issue.code}".strip() for issue in attention.needs_somebody}

    def _now(self):
        return datetime.combine(FIRST_DAY + timedelta(days=max(0, self.night - 1)), time(6), LONDON)
