"""Provides a process's active configuration and detects when it changes.

The first process to see a file change stores it in the database, to become active a few seconds later. All processes
poll more often than that, so they switch together even if their files lag. Consumers also check before each batch, so a
message sent under a newer configuration is never handled under an older one.
"""

import asyncio
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Protocol

import structlog
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.common.json_types import Json
from shared.common.transient_errors import get_error_code, is_transient
from shared.config import BridgeConfig
from shared.config.loading import read_settings
from shared.errors import ConfigurationError
from shared.settings import leaver_periods, live_trusts, pauses, store
from shared.settings.merging import list_values
from shared.settings.parts import Parts, build_config, split_config
from shared.settings.revocation import ListedRights
from shared.settings.service_faults import group_by_part
from shared.settings.syncing import LEAD_POLLS, ConfigSynchroniser
from shared.settings.watching import FileSignatures, list_secret_files, read_signatures

log = structlog.get_logger(__name__)


class ConfigSource(Protocol):
    """The source of a process's configuration."""

    is_static: bool
    """Whether the configuration never changes."""

    config: BridgeConfig
    relay_key: str
    """See ``Context.relay_key``. Empty until the configuration has been loaded from the database."""
    faults: Mapping[str, Sequence[str]]
    """Errors in the current files and the services' faults, by part: a trust's VPD, ``console`` or ``files``."""
    removals: Mapping[str, datetime]
    """The removal time of each removed trust that has not been restored or purged."""

    async def load(self) -> None:
        """Load the active configuration. Raises ConfigurationError if there is none."""
        ...

    async def is_current(self) -> bool:
        """Return whether ``config`` is still the active configuration."""
        ...

    async def wait_for_change(self) -> None:
        """Wait until the configuration or a secret changes, and update ``config``."""
        ...

    def report_faults(self, faults: Mapping[str, list[str]]) -> None:
        """Tell all services which settings this one cannot use, replacing its earlier report."""
        ...


class StaticConfigSource:
    """A configuration source that never changes."""

    is_static = True

    def __init__(self, config: BridgeConfig) -> None:
        self.config = config
        self.relay_key = ""
        self.faults: Mapping[str, Sequence[str]] = {}
        self.removals: Mapping[str, datetime] = {}

    async def load(self) -> None:
        """Do nothing: there is nothing to load."""

    async def is_current(self) -> bool:
        """Return True: the configuration never changes."""
        return True

    async def wait_for_change(self) -> None:
        """Wait for ever."""
        await asyncio.Event().wait()

    def report_faults(self, faults: Mapping[str, list[str]]) -> None:
        """Keep the faults in this process."""
        self.faults = group_by_part(faults)


class FileConfigSource:
    """Watches ``bridge.yaml`` and the files that it references."""

    is_static = False

    def __init__(self, path: Path, engine: AsyncEngine, poll_seconds: float) -> None:
        """Create a source that polls every ``poll_seconds``."""
        self.config = BridgeConfig()
        self.relay_key = ""
        self.faults: Mapping[str, Sequence[str]] = {}
        self.removals: Mapping[str, datetime] = {}
        self._path = path
        self._engine = engine
        self._autocommit_engine = engine.execution_options(isolation_level="AUTOCOMMIT")  # one round trip
        self._poll_seconds = poll_seconds
        self._synchroniser = ConfigSynchroniser(engine, poll_seconds)
        self._parts_in_files: Parts | None = None
        self._revision = 0
        self._stored_parts: Mapping[str, Json] = {}
        self._active_parts: Mapping[str, Json] = {}
        """The stored parts without the rights that have been revoked."""
        self._restricted: set[str] = set()
        self._listed_rights: ListedRights | None = None
        self._files: frozenset[Path] = frozenset((path,))
        self._loaded_signatures: FileSignatures = {}
        self._polled_signatures: FileSignatures = {}
        self._secret_files: frozenset[Path] = frozenset()
        self._secret_signatures: FileSignatures = {}
        self._poll_now = asyncio.Event()

    async def load(self) -> None:
        """Store the files' configuration, and load the active one."""
        await self._load_snapshot()
        await self._store_files()
        snapshot = await self._load_snapshot()
        if not snapshot.revision:
            raise ConfigurationError("; ".join(fault for faults in snapshot.faults.values() for fault in faults))
        await self._activate(snapshot.revision)

    async def is_current(self) -> bool:
        """Check the database, and trigger an immediate reload if the configuration is outdated."""
        async with self._autocommit_engine.connect() as connection:
            current = await store.get_active_revision(connection) == self._revision
        if not current:
            self._poll_now.set()
        return current

    async def wait_for_change(self) -> None:
        """Poll the files and the database until something changes."""
        query_at = 0.0
        while True:
            try:
                if await self._store_changed_files() or self._poll_now.is_set() or time.monotonic() >= query_at:
                    self._poll_now.clear()
                    snapshot = await self._load_snapshot()
                    await self._synchroniser.renew(snapshot)
                    if await self._is_outdated(snapshot.revision):
                        await self._activate(snapshot.revision)
                        return
                    # Once within the lead time is enough to learn when another process's change starts.
                    wait = self._poll_seconds * (LEAD_POLLS - 1)
                    query_at = time.monotonic() + min(wait, snapshot.next_due_seconds or wait)
                if await self._have_secrets_changed():
                    return
            except Exception as error:
                if not is_transient(error):
                    raise
                log.warning("configuration check failed, retrying", code=get_error_code(error))
                await asyncio.sleep(self._poll_seconds)
                continue
            await self._sleep(min(self._poll_seconds, query_at - time.monotonic()))

    def report_faults(self, faults: Mapping[str, list[str]]) -> None:
        """Store the faults at the next poll."""
        self._synchroniser.report_faults(faults)

    async def _is_outdated(self, revision: int) -> bool:
        if revision != self._revision:
            return True
        return await self._revoke_rights(self._stored_parts) != self._active_parts

    async def _revoke_rights(self, stored: Mapping[str, Json]) -> Mapping[str, Json]:
        """Return the stored parts without the rights that invalid files no longer list."""
        if self._parts_in_files is None:
            return stored
        valid = list_values(self._parts_in_files, stored)
        self._restricted |= stored.keys() - valid.keys()
        # A corrected part stays restricted until its new value is active, or a revoked right would return meanwhile.
        self._restricted = {name for name in self._restricted if valid.get(name) != stored.get(name)}
        if not self._restricted:
            return stored
        if self._listed_rights is None:
            self._listed_rights = await asyncio.to_thread(ListedRights, self._path, self._files)
        return self._listed_rights.restrict(stored, self._restricted)

    async def _store_changed_files(self) -> bool:
        """Store file changes that have become stable, and return whether there were any."""
        signatures = await asyncio.to_thread(read_signatures, self._files)
        is_changed = signatures == self._polled_signatures != self._loaded_signatures
        if is_changed:
            await self._store_files()
        self._polled_signatures = signatures
        return is_changed

    async def _store_files(self) -> None:
        self._parts_in_files = await asyncio.to_thread(self._read_files)
        self._listed_rights = None
        await self._synchroniser.store_parts(self._parts_in_files)

    async def _sleep(self, seconds: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(max(seconds, 0.01)):
                await self._poll_now.wait()

    def _read_files(self) -> Parts:
        """Read the files. Signatures are taken first, so the next poll detects any change made meanwhile."""
        while True:
            signatures = read_signatures(self._files)
            parts = split_config(read_settings(self._path))
            # A broken bridge.yaml names no other files, but a right may still be revoked in one.
            files = parts.files if parts.whole else parts.files | self._files
            if files == self._files:
                self._loaded_signatures = self._polled_signatures = signatures
                return parts
            self._files = files

    async def _load_snapshot(self) -> store.ConfigSnapshot:
        async with self._autocommit_engine.connect() as connection:
            snapshot = await store.load_snapshot(connection)
        self.faults, self.removals = group_by_part(snapshot.faults), snapshot.removals
        return snapshot

    async def _activate(self, revision: int) -> None:
        async with self._engine.begin() as connection:
            present, removed = await store.load_parts(connection, revision)
            active = await self._revoke_rights(present)
            config = build_config(active, removed, self._path.parent)
            config = await live_trusts.apply_to(connection, config)
            config = await leaver_periods.apply_to(connection, config)
            config = config.apply_pauses(await pauses.load_all(connection))
            self.relay_key = await store.get_relay_key(connection)
        self._secret_files = frozenset(list_secret_files(config))
        self._secret_signatures = await asyncio.to_thread(read_signatures, self._secret_files)
        self._stored_parts, self._active_parts = present, active
        # Set last: until then, ``is_current`` reports the previous configuration as outdated.
        self.config, self._revision = config, revision
        log.info("configuration loaded", version=revision, count=len(self.config.trusts))

    async def _have_secrets_changed(self) -> bool:
        signatures = await asyncio.to_thread(read_signatures, self._secret_files)
        changed = signatures != self._secret_signatures
        self._secret_signatures = signatures
        return changed
