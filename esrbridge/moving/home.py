"""The bridge that a trust leaves or comes to: a one-shot folder, or the services."""

import getpass
from collections.abc import AsyncIterator, Collection
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.folder import CONFIG, archive_of, select_trusts
from esrbridge.folder_database import get_url, open_database
from esrbridge.folder_lock import lock_folder
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.common.clock import Clock
from shared.config import load_config
from shared.db import locks
from shared.db.engine import make_engine
from shared.db.releases import require_this_release
from shared.errors import ConfigurationError


@dataclass(frozen=True, slots=True)
class Disks:
    """Where a bridge keeps files. Each has a folder for every trust."""

    files: Path
    archive: Path

    @classmethod
    def in_folder(cls, folder: Path) -> Self:
        """Return those of a one-shot folder."""
        return cls(folder, archive_of(folder))


@dataclass(frozen=True, slots=True)
class Request:
    """What every command of a move is given."""

    location: Path | str
    """A one-shot folder, or the administrator's URL of the services' database."""
    vpd: str
    why: str
    clock: Clock

    @property
    def is_folder(self) -> bool:
        """Whether the bridge is a folder, in which nothing else runs during a command."""
        return isinstance(self.location, Path)


@asynccontextmanager
async def open_home(request: Request) -> AsyncIterator[AsyncEngine]:
    """Yield an administrator's engine, while no other command can move the trust. Raises ConfigurationError."""
    async with AsyncExitStack() as stack:
        if isinstance(request.location, Path):
            select_trusts(load_config(request.location / CONFIG), request.vpd)
            stack.enter_context(lock_folder(request.location))
            url = get_url(await stack.enter_async_context(open_database(request.location)))
        else:
            url = request.location
        engine = make_engine(url, name="esrbridge-move", statement_seconds=None)
        stack.push_async_callback(engine.dispose)
        holder = await stack.enter_async_context(engine.execution_options(isolation_level="AUTOCOMMIT").connect())
        await require_this_release(holder)
        key = locks.make_move_key(request.vpd)
        if not await locks.try_lock_for_session(holder, key):
            raise ConfigurationError(f"another command is moving trust {request.vpd}. Wait until it has finished")
        stack.push_async_callback(locks.unlock_for_session, holder, key)
        yield engine


async def audit(connection: AsyncConnection, vpd: str, action: str, why: str, person_ids: Collection[str] = ()) -> None:
    """Add an administrator's action to a trust's audit trail."""
    await record(connection, Entry(vpd=vpd, who=getpass.getuser(), action=action, why=why, person_ids=person_ids))
