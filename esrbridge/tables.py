"""Queries a one-shot folder's tables cheaply, without starting the services."""

import secrets
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

from esrbridge.folder import CONFIG, STATE, log_file
from esrbridge.folder_lock import lock_folder
from esrbridge.local.postgres import postgres
from shared.common.clock import Clock
from shared.config import BridgeConfig, load_config
from shared.db.engine import TrustReader, make_engine
from shared.db.releases import SERVICES, is_current
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker

ResultT = TypeVar("ResultT")


@dataclass(frozen=True, slots=True)
class Tables:
    """A view of a folder's bridge while it is not running."""

    config: BridgeConfig
    folder: Path
    clock: Clock
    readers: Mapping[str, TrustReader]
    work: Callable[[str], UnitOfWorkFactory]
    """Returns a service's unit-of-work factory, for queries that need more than a single-trust reader can see."""
    events: Mapping[str, Mapping[str, int]] = field(default_factory=dict)
    waiting_for: str = ""
    """No run is in progress, so ``events`` and ``waiting_for`` are always empty."""


async def with_tables(folder: Path, clock: Clock, query: Callable[[Tables], Awaitable[ResultT]]) -> ResultT:
    """Open a folder's tables and call ``query`` with them.

    Raises ConfigurationError.
    """
    config = load_config(folder / CONFIG)
    with lock_folder(folder), log_file(folder), postgres(folder / STATE / "postgres", prefer_wheel=True) as server:
        async with AsyncExitStack() as stack:
            # Readers switch to the role restricted to one trust, regardless of the login role.
            engine = make_engine(server.url, name="esrbridge-tables")
            stack.push_async_callback(engine.dispose)
            if not await is_current(engine):
                await _migrate(server.url)

            def work(service: str) -> UnitOfWorkFactory:
                service_engine = make_engine(server.url, name=f"esrbridge-{service}", role=f"esrbridge_{service}")
                stack.push_async_callback(service_engine.dispose)
                return UnitOfWorkFactory(service, service_engine, MemoryBroker(), clock)

            readers = {name: TrustReader(engine, name) for name in SERVICES}
            return await query(Tables(config, folder, clock, readers, work))


async def _migrate(url: str) -> None:
    """Migrate tables created by another release.

    No service is running, so random passwords are sufficient.
    """
    from shared.db.migrate import migrate_at  # noqa: PLC0415 - rarely needed and slow to import

    await migrate_at(url, {service: secrets.token_urlsafe(24) for service in SERVICES})
