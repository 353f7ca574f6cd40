"""Queries a one-shot folder's tables cheaply, without starting the services."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.folder import CONFIG, log_file
from esrbridge.folder_database import apply_go_lives, get_url, open_database
from esrbridge.folder_lock import lock_folder
from shared.common.clock import Clock
from shared.config import BridgeConfig, load_config
from shared.db.engine import TrustReader, make_engine
from shared.db.releases import SERVICES

if TYPE_CHECKING:
    from shared.db.unit_of_work import UnitOfWorkFactory

ResultT = TypeVar("ResultT")


@dataclass(frozen=True, slots=True)
class Tables:
    """A view of a folder's bridge while it is not running."""

    config: BridgeConfig
    folder: Path
    clock: Clock
    database: AsyncEngine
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
    with lock_folder(folder), log_file(folder):
        async with open_database(folder) as database, AsyncExitStack() as stack:

            def work(service: str) -> UnitOfWorkFactory:
                from shared.db.unit_of_work import UnitOfWorkFactory  # noqa: PLC0415 - the status needs neither
                from shared.messaging.memory import MemoryBroker  # noqa: PLC0415

                engine = make_engine(
                    get_url(database),
                    name=f"esrbridge-{service}",
                    role=f"esrbridge_{service}",
                    is_direct=True,
                )
                stack.push_async_callback(engine.dispose)
                return UnitOfWorkFactory(service, engine, MemoryBroker(), clock)

            # Readers switch to the role restricted to one trust, regardless of the login role.
            readers = {name: TrustReader(database, name) for name in SERVICES}
            return await query(Tables(await apply_go_lives(database, config), folder, clock, database, readers, work))
