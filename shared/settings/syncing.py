"""Synchronises the stored configuration with one process's files, using the rules in ``merging``."""

import time
from collections.abc import Mapping, Sequence
from typing import Final

import structlog
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.settings import merging, store
from shared.settings.changes import record_changes
from shared.settings.merging import StoredPart, Value
from shared.settings.parts import Parts

LEAD_POLLS: Final = 3
"""A new configuration becomes active after this many polls, giving every process time to see it first."""

LEASE_POLLS: Final = 10
MIN_LEASE_SECONDS: Final = 10.0
"""A lower bound that stops leases from expiring on a busy machine when the poll interval is short."""

RENEWALS_PER_LEASE: Final = 3

log = structlog.get_logger(__name__)


class ConfigSynchroniser:
    """Stores a process's configuration and renews its leases.

    It also restores values that were overwritten by a process that has since stopped.
    """

    def __init__(self, engine: AsyncEngine, poll_seconds: float) -> None:
        self._engine = engine
        self._poll_seconds = poll_seconds
        self._lease_seconds = max(LEASE_POLLS * poll_seconds, MIN_LEASE_SECONDS)
        self._parts: Parts | None = None
        self._faults: Mapping[str, Sequence[str]] = {}
        self._leases: list[store.Lease] = []
        self._agreed_revision: int | None = None
        """The newest revision at the last comparison, or None if the files did not fully match it."""
        self._renewed_at: float | None = None
        self._trust_leases_at = 0.0
        self._must_merge = False
        self._service_faults: Mapping[str, list[str]] = {}

    def report_faults(self, faults: Mapping[str, list[str]]) -> None:
        """Replace this process's own faults, which the next renewal stores. See ``service_faults``."""
        if faults != self._service_faults:
            self._service_faults = faults
            self._must_merge = True

    async def store_parts(self, parts: Parts) -> None:
        """Store the configuration from the files. Called at start-up and whenever the files change."""
        await self._merge(parts)
        for part in parts.parts:
            if part.faults:
                log.warning("configuration invalid", vpd=part.name, lines=[fault.line for fault in part.faults])

    async def renew(self, snapshot: store.ConfigSnapshot) -> None:
        """Renew the leases if due. Merge again only if the stored configuration differs from the files."""
        is_due = time.monotonic() >= (self._renewed_at or 0) + self._lease_seconds / RENEWALS_PER_LEASE
        if self._parts is None or not (is_due or self._must_merge):
            return
        if self._must_merge or snapshot.revision != self._agreed_revision or snapshot.faults != self._faults:
            await self._merge(self._parts)
            return
        async with self._engine.connect() as connection:
            await connection.execution_options(isolation_level="AUTOCOMMIT")
            await store.renew_leases(connection, self._leases, self._lease_seconds)
        self._record_renewal()

    async def _merge(self, parts: Parts) -> None:
        async with self._engine.begin() as connection:
            stored = await store.lock_parts(connection)
            values = merging.list_values(parts, stored)
            differences = merging.find_differences(values, stored)
            changes = await self._choose_changes(connection, differences, stored)
            if changes:
                await store.add_revisions(connection, changes, LEAD_POLLS * self._poll_seconds if stored else 0.0)
                stored = await store.lock_parts(connection)
            if changes or self._parts is None:
                await record_changes(connection, {name: part.value for name, part in stored.items()})
            faults = {**merging.attribute_faults(parts, stored), **self._service_faults}
            fixed = self._faults.keys() - faults.keys()
            await store.save_faults(connection, faults, fixed, prune=self._trusts_leases())
            overruled = differences.keys() - changes.keys()
            # Also lease parts that have no value because of an error in the files, so that they stay unchanged.
            leases = [(name, part.revision) for name, part in stored.items() if name not in overruled]
            leases += [(name, store.FAULT_LEASE) for name in faults]
            await store.renew_leases(connection, leases, self._lease_seconds)
        if changes:
            log.info("configuration stored", count=len(changes))
        if overruled and parts is not self._parts:
            log.warning("configuration files are older than those of running services", count=len(overruled))
        newest = max((part.revision for part in stored.values()), default=0)
        self._parts, self._faults, self._leases = parts, faults, leases
        self._agreed_revision, self._must_merge = None if overruled else newest, False
        self._record_renewal()

    async def _choose_changes(
        self, connection: AsyncConnection, differences: Mapping[str, Value], stored: Mapping[str, StoredPart]
    ) -> dict[str, Value]:
        previous = merging.list_values(self._parts, stored) if self._parts else differences
        return {
            name: value
            for name, value in differences.items()
            if merging.may_replace(
                stored.get(name),
                edited=name not in previous or previous[name] != value,
                stored_before=value is None or await store.was_stored(connection, name, value),
                trusts_leases=self._trusts_leases(),
            )
        }

    def _trusts_leases(self) -> bool:
        """Return whether lease expiry can be trusted.

        After a gap in this process's renewals, others may have had one too, so they get one lease period to renew.
        """
        now = time.monotonic()
        interrupted = self._renewed_at is not None and now - self._renewed_at > self._lease_seconds
        return not interrupted and now >= self._trust_leases_at

    def _record_renewal(self) -> None:
        now = time.monotonic()
        if self._renewed_at is not None and now - self._renewed_at > self._lease_seconds:
            self._trust_leases_at = now + self._lease_seconds
        self._renewed_at = now
