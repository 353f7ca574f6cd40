"""SQL for the stored configuration: its revisions, leases and validation errors."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import delete, func, insert, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db import locks
from shared.db.bulk import build_bulk_insert
from shared.settings.merging import StoredPart, Value
from shared.settings.schema import FAULTS, RELAY_KEY, REMOVALS

Lease = tuple[str, int]
"""A (part, revision) pair."""

FAULT_LEASE: Final = 0
"""A placeholder revision, leased while the process's files still contain the part's errors."""


@dataclass(frozen=True, slots=True)
class ConfigSnapshot:
    """The state of the stored configuration at one time."""

    revision: int
    """The newest active revision; 0 if there is none yet."""
    next_due_seconds: float | None
    """Seconds until the next revision becomes active; None if none is scheduled."""
    faults: Mapping[str, Sequence[str]]
    """The validation errors in the configuration files, by part."""
    removals: Mapping[str, datetime]
    """The removal time of each removed trust."""


async def load_snapshot(connection: AsyncConnection) -> ConfigSnapshot:
    """Return the current state of the stored configuration."""
    row = (await connection.execute(_SELECT_SNAPSHOT)).one()
    removals = {vpd: datetime.fromtimestamp(seconds, UTC) for vpd, seconds in row.removals.items()}
    return ConfigSnapshot(row.revision, row.due, row.faults, removals)


async def get_active_revision(connection: AsyncConnection) -> int:
    """Return the newest active revision; 0 if there is none."""
    return int(await connection.scalar(_SELECT_ACTIVE_REVISION) or 0)


async def get_relay_key(connection: AsyncConnection) -> str:
    """Return the key that the migration generated."""
    return str(await connection.scalar(select(RELAY_KEY.c.key)) or "")


async def load_parts(connection: AsyncConnection, revision: int) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the active parts at a revision, and the last configuration of each removed trust."""
    rows = (await connection.execute(_SELECT_PARTS, {"revision": revision})).all()
    present = {row.part: row.said for row in rows if row.present}
    return present, {row.part: row.said for row in rows if not row.present}


async def lock_parts(connection: AsyncConnection) -> dict[str, StoredPart]:
    """Lock the stored configuration until the transaction ends, and return each part's newest revision."""
    await locks.lock_for_transaction(connection, locks.SETTINGS)
    return {
        row.part: StoredPart(row.revision, row.said, row.leased)
        for row in await connection.execute(_SELECT_LATEST_PARTS)
    }


async def was_stored(connection: AsyncConnection, part: str, value: Value) -> bool:
    """Whether any revision of a part has this value."""
    return bool(await connection.scalar(_WAS_STORED, {"part": part, "said": _json(value)}))


async def add_revisions(connection: AsyncConnection, changes: Mapping[str, Value], lead_seconds: float) -> None:
    """Store values that become active after ``lead_seconds``, and record any trusts that they remove."""
    names = sorted(changes)
    columns = {"part": names, "said": [_json(changes[name]) for name in names]}
    await connection.execute(_INSERT_REVISIONS, columns | {"lead": lead_seconds})
    await connection.execute(delete(REMOVALS).where(REMOVALS.c.part.in_(names)))
    if removed := [{"part": name} for name in names if changes[name] is None]:
        await connection.execute(insert(REMOVALS).values(removed_at=func.now()), removed)


async def save_faults(
    connection: AsyncConnection, faults: Mapping[str, Sequence[str]], fixed: Collection[str], *, prune: bool
) -> None:
    """Store errors by part, and delete the errors of ``fixed`` parts.

    If ``prune`` is true, also delete errors that no process reports any longer.
    """
    await connection.execute(_DELETE_FAULTS, {"part": list(faults), "fixed": list(fixed), "prune": prune})
    if faults:
        names = sorted(faults)
        await connection.execute(_UPSERT_FAULTS, {"part": names, "faults": [_json(faults[name]) for name in names]})


async def renew_leases(connection: AsyncConnection, leases: Sequence[Lease], seconds: float) -> None:
    """Extend leases, except those that another process has just extended."""
    columns = {"part": [part for part, _ in leases], "revision": [revision for _, revision in leases]}
    await connection.execute(_RENEW, columns | {"seconds": seconds})


def _json(value: Any) -> str | None:  # noqa: ANN401 - JSON
    return None if value is None else msgspec.json.encode(value).decode()


_ACTIVE_REVISION_SQL: Final = (
    "SELECT revision FROM settings.revisions WHERE starts_at <= now() ORDER BY starts_at DESC, revision DESC LIMIT 1"
)

_SELECT_ACTIVE_REVISION: Final = text(_ACTIVE_REVISION_SQL)

_SELECT_SNAPSHOT: Final = text(
    f"SELECT COALESCE(({_ACTIVE_REVISION_SQL}), 0) AS revision, "
    "CAST((SELECT extract(epoch FROM min(starts_at) - now()) FROM settings.revisions WHERE starts_at > now()) "
    "AS float8) AS due, "
    "COALESCE((SELECT jsonb_object_agg(part, faults) FROM settings.faults), '{}') AS faults, "
    "COALESCE((SELECT jsonb_object_agg(part, extract(epoch FROM removed_at)) FROM settings.removals), '{}') AS removals"
)

_LEASED: Final = (
    "EXISTS (SELECT FROM settings.leases l WHERE (l.part, l.revision) = ({part}, {revision}) "
    "AND l.expires_at > clock_timestamp())"
)

_SELECT_LATEST_PARTS: Final = text(
    f"SELECT r.*, {_LEASED.format(part='r.part', revision='r.revision')} AS leased FROM "
    "(SELECT DISTINCT ON (part) part, revision, said FROM settings.revisions ORDER BY part, revision DESC) r"
)

_WAS_STORED: Final = text(
    "SELECT EXISTS (SELECT FROM settings.revisions WHERE part = :part AND said = CAST(CAST(:said AS text) AS jsonb))"
)

_RENEW: Final = text(
    "INSERT INTO settings.leases (part, revision, expires_at) "
    "SELECT t.part, t.revision, clock_timestamp() + make_interval(secs => :seconds) "
    "FROM unnest(CAST(:part AS text[]), CAST(:revision AS bigint[])) AS t(part, revision) "
    "WHERE NOT EXISTS (SELECT FROM settings.leases l WHERE (l.part, l.revision) = (t.part, t.revision) "
    "AND l.expires_at > now() + make_interval(secs => :seconds) * 0.8) ORDER BY 1, 2 "
    "ON CONFLICT (part, revision) DO UPDATE SET expires_at = excluded.expires_at"
)

_SELECT_PARTS: Final = text(
    "SELECT n.part, n.said IS NOT NULL AS present, COALESCE(n.said, (SELECT o.said FROM settings.revisions o WHERE "
    "o.part = n.part AND o.revision < n.revision AND o.said IS NOT NULL ORDER BY o.revision DESC LIMIT 1)) AS said "
    "FROM (SELECT DISTINCT ON (part) part, revision, said FROM settings.revisions WHERE revision <= :revision "
    "ORDER BY part, revision DESC) n ORDER BY n.part"
)

_INSERT_REVISIONS: Final = text(
    "INSERT INTO settings.revisions (part, said, starts_at) SELECT t.part, CAST(t.said AS jsonb), "
    "GREATEST(now() + make_interval(secs => :lead), (SELECT max(starts_at) FROM settings.revisions)) "
    "FROM unnest(CAST(:part AS text[]), CAST(:said AS text[])) AS t(part, said)"
)
"""A revision never starts before an earlier one, so revisions become active in order."""

_DELETE_FAULTS: Final = text(
    "DELETE FROM settings.faults f WHERE f.part <> ALL(CAST(:part AS text[])) "
    "AND (f.part = ANY(CAST(:fixed AS text[])) "
    f"OR CAST(:prune AS boolean) AND NOT {_LEASED.format(part='f.part', revision=FAULT_LEASE)})"
)

_UPSERT_FAULTS: Final = build_bulk_insert(
    FAULTS,
    ("part", "faults"),
    expressions={"since": "now()"},
    on_conflict="update",
    keep=("since",),
    update_if="held.faults <> excluded.faults",
)
