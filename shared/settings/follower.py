"""Provides a process's active configuration and detects when it changes.

The first process to see a file change stores it in the database, to become active a few seconds later. All processes
poll more often than that, so they switch together even if their files lag. Consumers also check before each batch, so a
message sent under a newer configuration is never handled under an older one.
"""

import asyncio
from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Protocol

import structlog
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.config import BridgeConfig
from shared.config.reading import read_settings
from shared.errors import ConfigurationError
from shared.settings import store
from shared.settings.parts import Parts, config_of, parts_of
from shared.settings.syncing import ConfigSynchroniser
from shared.settings.watching import Marks, marks_of, secret_files
from shared.transient import code_of, is_transient

log = structlog.get_logger(__name__)


class Follower(Protocol):
    """The source of a process's configuration."""

    fixed: bool
    """Whether the configuration never changes."""

    config: BridgeConfig
    faults: Mapping[str, Sequence[str]]
    """Validation errors in the current files, by part: a trust's VPD, ``console`` or ``files``."""
    removals: Mapping[str, datetime]
    """When each trust was removed that has neither returned nor been purged."""

    async def begin(self) -> None:
        """Load the active configuration. Raises ConfigurationError if there is none."""
        ...

    async def is_current(self) -> bool:
        """Return whether ``config`` is still the active configuration."""
        ...

    async def changed(self) -> None:
        """Wait until the configuration or a secret changes, and update ``config``."""
        ...


class Fixed:
    """Settings that do not change."""

    fixed = True

    def __init__(self, config: BridgeConfig) -> None:
        self.config = config
        self.faults: Mapping[str, Sequence[str]] = {}
        self.removals: Mapping[str, datetime] = {}

    async def begin(self) -> None:
        """Do nothing: there is nothing to load."""

    async def is_current(self) -> bool:
        """Return True: the configuration never changes."""
        return True

    async def changed(self) -> None:
        """Wait for ever."""
        await asyncio.Event().wait()


class FileFollower:
    """Watches ``bridge.yaml`` and the files that it references."""

    fixed = False

    def __init__(self, path: Path, engine: AsyncEngine, every: float) -> None:
        """Create a source that polls every ``poll_seconds``."""
        self.config = BridgeConfig()
        self.faults: Mapping[str, Sequence[str]] = {}
        self.removals: Mapping[str, datetime] = {}
        self._path = path
        self._engine = engine
        self._asking = engine.execution_options(isolation_level="AUTOCOMMIT")  # one round trip
        self._every = every
        self._synchroniser = ConfigSynchroniser(engine, every)
        self._revision = 0
        self._files: frozenset[Path] = frozenset((path,))
        self._read: Marks = {}
        self._seen: Marks = {}
        self._secret_files: frozenset[Path] = frozenset()
        self._secrets: Marks = {}
        self._hurry = asyncio.Event()

    async def begin(self) -> None:
        """Store the files' configuration, and load the active one."""
        await self._synchroniser.enter(await asyncio.to_thread(self._look_into_files))
        stands = await self._standing()
        if not stands.revision:
            raise ConfigurationError("; ".join(fault for faults in stands.faults.values() for fault in faults))
        await self._take(stands.revision)

    async def is_current(self) -> bool:
        """Check the database, and trigger an immediate reload if the configuration is outdated."""
        async with self._asking.connect() as connection:
            current = await store.newest(connection) == self._revision
        if not current:
            self._hurry.set()
        return current

    async def changed(self) -> None:
        """Poll the files and the database until something changes."""
        while True:
            try:
                stands = await self._look()
                if stands.revision != self._revision:
                    await self._take(stands.revision)
                    return
                if await self._other_secrets():
                    return
            except Exception as error:
                if not is_transient(error):
                    raise
                log.warning("settings wait", code=code_of(error))
                await asyncio.sleep(self._every)
                continue
            await self._pause(min(self._every, stands.due if stands.due is not None else self._every))

    async def _look(self) -> store.Standing:
        """Store file changes that have become stable, and return the configuration's state."""
        marks = await asyncio.to_thread(marks_of, self._files)
        if marks == self._seen != self._read:
            await self._synchroniser.enter(await asyncio.to_thread(self._look_into_files))
        self._seen = marks
        snapshot = await self._standing()
        await self._synchroniser.renew(snapshot)
        return snapshot

    async def _pause(self, seconds: float) -> None:
        try:
            async with asyncio.timeout(max(seconds, 0.01)):
                await self._hurry.wait()
        except TimeoutError:
            return
        self._hurry.clear()

    def _look_into_files(self) -> Parts:
        """Read the files. Signatures are taken first, so the next poll detects any change made meanwhile."""
        while True:
            marks = marks_of(self._files)
            parts = parts_of(read_settings(self._path))
            if parts.files == self._files:
                self._read = self._seen = marks
                return parts
            self._files = parts.files

    async def _standing(self) -> store.Standing:
        async with self._asking.connect() as connection:
            stands = await store.standing(connection)
        self.faults, self.removals = stands.faults, stands.removals
        return stands

    async def _take(self, revision: int) -> None:
        async with self._engine.connect() as connection:
            present, left = await store.held(connection, revision)
        config = config_of(present, left, self._path.parent)
        self._secret_files = secret_files(config)
        self._secrets = await asyncio.to_thread(marks_of, self._secret_files)
        # Set last: until then, ``is_current`` reports the previous configuration as outdated.
        self.config, self._revision = config, revision
        log.info("settings taken up", version=revision, count=len(self.config.trusts))

    async def _other_secrets(self) -> bool:
        marks = await asyncio.to_thread(marks_of, self._secret_files)
        changed = marks != self._secrets
        self._secrets = marks
        return changed
