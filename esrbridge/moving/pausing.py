"""Pauses, hands over and resumes a trust."""

import asyncio
import getpass
import time
from dataclasses import replace
from pathlib import Path
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.moving.home import Disks, Request, audit, open_home
from esrbridge.moving.trust_files import count_uncollected
from esrbridge.trust_export import Manifest, require_finished_erasures, require_new_file, write_export
from shared.common.pause import BY_ADMINISTRATOR, HANDED_OVER, Pause
from shared.db import import_trust
from shared.errors import ConfigurationError
from shared.platform.republish.republisher import ALL_PARTS
from shared.settings import pauses

STOP_TIMEOUT_SECONDS: Final = 300.0
POLL_SECONDS: Final = 0.25


async def pause_trust(request: Request) -> None:
    """Stop serving a trust, which the services' settings need not list yet."""
    async with open_home(request) as engine:
        await _start_pause(engine, request, BY_ADMINISTRATOR, "paused the trust")
        await wait_for_services(engine, request.vpd)


async def resume_trust(request: Request, *, may_be_empty: bool) -> None:
    """Serve a paused trust again. Raises ConfigurationError if it is not paused, or still waits for its import."""
    async with open_home(request) as engine, engine.begin() as connection:
        pause = await pauses.load(connection, request.vpd)
        if not pause.code:
            raise ConfigurationError(f"trust {request.vpd} is not paused. Check the VPD")
        if not (may_be_empty or (await import_trust.describe_stored(connection, request.vpd)).rows):
            raise ConfigurationError(
                f"nothing is stored for trust {request.vpd}, so it would send its training to ESR again. Import it "
                "with --yes first. If it is a new trust, add --empty"
            )
        if pause.is_importing:
            await request_resync(connection, request)
        await pauses.save(connection, request.vpd, Pause(replaced_at=pause.replaced_at))
        await audit(connection, request.vpd, "resumed the trust", request.why)


async def hand_over(request: Request, disks: Disks, file: Path) -> Manifest:
    """Stop serving a trust, and then export it. If that fails, it is served as before."""
    vpd = request.vpd
    require_new_file(file)
    async with open_home(request) as engine:
        async with engine.connect() as connection:
            if not (await import_trust.describe_stored(connection, vpd)).rows:
                raise ConfigurationError(f"nothing is stored for trust {vpd}. Check the VPD")
            await require_finished_erasures(connection, vpd)
        for root in (disks.files, disks.archive):
            if not (root / vpd).is_dir():
                raise ConfigurationError(f"{root} has no folder for trust {vpd}. Check --files and --archive")
        before = await _start_pause(engine, request, HANDED_OVER, "handed the trust over")
        try:
            await wait_for_services(engine, vpd)
            await _require_empty_outboxes(engine, vpd)
            uncollected = count_uncollected(disks.files / vpd)
            now = request.clock.now()
            manifest = await write_export(
                engine, vpd, file, request.why, now, disks.archive, disks.files, is_final=True
            )
        except BaseException:
            async with engine.begin() as connection:
                await pauses.save(connection, vpd, before)
                await audit(connection, vpd, "cancelled the handover", "the export failed")
            raise
    return manifest | {"uncollected": uncollected}


async def wait_for_services(engine: AsyncEngine, vpd: str) -> None:
    """Wait until running services have stopped a paused trust's work. Raises ConfigurationError."""
    deadline = time.monotonic() + STOP_TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        async with engine.connect() as connection:
            if await pauses.has_reached_services(connection, vpd):
                return
        await asyncio.sleep(POLL_SECONDS)
    raise ConfigurationError(f"a service has not stopped working for trust {vpd}. Check the services' logs")


async def request_resync(connection: AsyncConnection, request: Request) -> None:
    """Have the services republish the trust's state, in place of messages that were left behind or dropped."""
    values = {"vpd": request.vpd, "part": ALL_PARTS, "now": request.clock.now(), "who": getpass.getuser()}
    await import_trust.add_resync_requests(connection, values)


async def _start_pause(engine: AsyncEngine, request: Request, reason: str, action: str) -> Pause:
    """Pause the trust, and return its earlier state."""
    now = request.clock.now()
    async with engine.begin() as connection:
        before = await pauses.load(connection, request.vpd)
        await pauses.save(connection, request.vpd, replace(before, reason=reason, since=now))
        await audit(connection, request.vpd, action, request.why)
    return before


async def _require_empty_outboxes(engine: AsyncEngine, vpd: str) -> None:
    """A resync replaces lost events, but not audit entries or replays."""
    async with engine.connect() as connection:
        if await import_trust.has_messages(connection, vpd):
            raise ConfigurationError(
                f"trust {vpd} has work in progress. Let the services finish it, or run `esrbridge once` on the folder, "
                "and try again"
            )
