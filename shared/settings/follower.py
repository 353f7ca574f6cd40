"""A process's view of the settings: what it works by, and whether that is still in force.

Whichever process first sees a change of the files enters it into the database, to come into force a few seconds later.
All look there more often than that, so they change over at one moment, wherever their files lag behind. And whoever
takes messages asks before each batch: so what a sender did under newer settings is never handled under older ones.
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
    """Where a process has its settings from."""

    fixed: bool
    """Whether they never change."""

    config: BridgeConfig
    faults: Mapping[str, Sequence[str]]
    """What is wrong with what the files say now, by part: a trust's VPD, ``console``, or ``files``."""
    removals: Mapping[str, datetime]
    """When each trust was removed that has neither returned nor been purged."""

    async def begin(self) -> None:
        """Take up what is in force. Raises ConfigurationError when there is nothing to work by."""
        ...

    async def is_current(self) -> bool:
        """Ask whether ``config`` is what is in force."""
        ...

    async def changed(self) -> None:
        """Wait until other settings, or another secret, are to be worked by; ``config`` then has them."""
        ...


class Fixed:
    """Settings that do not change."""

    fixed = True

    def __init__(self, config: BridgeConfig) -> None:
        self.config = config
        self.faults: Mapping[str, Sequence[str]] = {}
        self.removals: Mapping[str, datetime] = {}

    async def begin(self) -> None:
        """There is nothing to take up."""

    async def is_current(self) -> bool:
        """They always are."""
        return True

    async def changed(self) -> None:
        """Wait for ever."""
        await asyncio.Event().wait()


class FileFollower:
    """Follows ``bridge.yaml`` and what it names."""

    fixed = False

    def __init__(self, path: Path, engine: AsyncEngine, every: float) -> None:
        """``every``: seconds between two looks."""
        self.config = BridgeConfig()
        self.faults: Mapping[str, Sequence[str]] = {}
        self.removals: Mapping[str, datetime] = {}
        self._path = path
        self._engine = engine
        self._asking = engine.execution_options(isolation_level="AUTOCOMMIT")  # one way there and back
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
        """Enter what the files say, and take up what is in force."""
        await self._synchroniser.enter(await asyncio.to_thread(self._look_into_files))
        stands = await self._standing()
        if not stands.revision:
            raise ConfigurationError("; ".join(fault for faults in stands.faults.values() for fault in faults))
        await self._take(stands.revision)

    async def is_current(self) -> bool:
        """Ask the database, and change over at once if it is not so."""
        async with self._asking.connect() as connection:
            current = await store.newest(connection) == self._revision
        if not current:
            self._hurry.set()
        return current

    async def changed(self) -> None:
        """Look at the files and into the database until there is something new."""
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
        """Enter what has changed in the files and come to rest, and return how the settings stand."""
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
        """Read the files. Marks are taken before: what changes meanwhile is seen as changed at the next look."""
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
        # Last: until then, whoever works by the former settings is told that they are not in force any more.
        self.config, self._revision = config, revision
        log.info("settings taken up", version=revision, count=len(self.config.trusts))

    async def _other_secrets(self) -> bool:
        marks = await asyncio.to_thread(marks_of, self._secret_files)
        changed = marks != self._secrets
        self._secrets = marks
        return changed
