"""Queries for mapping versions: drafts, the active version and the audit history."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, Final

from sqlalchemy import Row, func, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import MAPPING_ACTIONS, MAPPING_STATE, MAPPING_VERSIONS
from shared.common.credentials import describe_credential
from shared.config.mappings import MappingSet, mappings_from_json, mappings_to_json
from shared.db.bulk import build_bulk_insert
from shared.errors import DecisionError

BRIDGE_YAML: Final = 0
"""The version of a trust that has never applied one: the mappings in ``bridge.yaml``."""


@dataclass(frozen=True, slots=True)
class ActiveMappingVersion:
    """A trust's active version, and any version scheduled for a later date."""

    version: int
    next_version: int | None = None
    next_on: date | None = None


async def lock_shared(connection: AsyncConnection, vpds: Iterable[str]) -> dict[str, int]:
    """Return each trust's active version, locked against changes until the transaction ends.

    A transaction that applies a new version therefore sees, and re-derives, everyone derived under the old one.
    """
    params = {"vpds": sorted(set(vpds))}
    versions = {row.vpd: row.version for row in await connection.execute(_LOCK_SHARED, params)}
    if len(versions) < len(params["vpds"]):
        await connection.execute(_ENSURE_STATE, {"vpd": params["vpds"]})
        versions = {row.vpd: row.version for row in await connection.execute(_LOCK_SHARED, params)}
    return versions


async def lock_exclusive(connection: AsyncConnection, vpd: str) -> ActiveMappingVersion:
    """Lock a trust's version, waiting for derivations in progress, and return it."""
    await connection.execute(_ENSURE_STATE, {"vpd": [vpd]})
    query = select(MAPPING_STATE).where(MAPPING_STATE.c.vpd == vpd).with_for_update()
    row = (await connection.execute(query)).one()
    return ActiveMappingVersion(row.version, row.next_version, row.next_on)


async def get_active(connection: AsyncConnection, vpd: str) -> ActiveMappingVersion:
    """Return a trust's active version without locking."""
    row = (await connection.execute(select(MAPPING_STATE).where(MAPPING_STATE.c.vpd == vpd))).first()
    return (
        ActiveMappingVersion(row.version, row.next_version, row.next_on) if row else ActiveMappingVersion(BRIDGE_YAML)
    )


async def set_active(connection: AsyncConnection, vpd: str, active: ActiveMappingVersion) -> None:
    """Set the active version. The caller must have locked the trust's row."""
    values = {"version": active.version, "next_version": active.next_version, "next_on": active.next_on}
    await connection.execute(update(MAPPING_STATE).where(MAPPING_STATE.c.vpd == vpd).values(values))


async def load_configured(connection: AsyncConnection, vpds: Iterable[str]) -> dict[str, Any]:
    """Return the stored ``bridge.yaml`` mappings as JSON, for each trust that has them."""
    query = select(MAPPING_STATE.c.vpd, MAPPING_STATE.c.configured).where(MAPPING_STATE.c.vpd.in_(list(vpds)))
    return {row.vpd: row.configured for row in await connection.execute(query) if row.configured is not None}


async def save_configured(connection: AsyncConnection, vpd: str, mappings: MappingSet) -> None:
    """Store the ``bridge.yaml`` mappings. The caller must have locked the trust's row."""
    condition = MAPPING_STATE.c.vpd == vpd
    await connection.execute(update(MAPPING_STATE).where(condition).values(configured=mappings_to_json(mappings)))


async def list_due_trusts(connection: AsyncConnection, day: date) -> list[str]:
    """Return the trusts with a version scheduled on or before ``day``."""
    query = select(MAPPING_STATE.c.vpd).where(MAPPING_STATE.c.next_on <= day).order_by(MAPPING_STATE.c.vpd)
    return list(await connection.scalars(query))


async def get_version(connection: AsyncConnection, vpd: str, number: int) -> Row[Any] | None:
    """Return the row for a version, or None if it does not exist."""
    query = select(MAPPING_VERSIONS).where(MAPPING_VERSIONS.c.vpd == vpd, MAPPING_VERSIONS.c.version == number)
    return (await connection.execute(query)).first()


async def load_mappings(
    connection: AsyncConnection, vpd: str, number: int, read_configured: Callable[[], MappingSet]
) -> MappingSet:
    """Return the mappings of a version. Raises DecisionError if it does not exist.

    ``read_configured`` is called only if the mappings of ``bridge.yaml`` are needed and have not been stored yet.
    """
    if number == BRIDGE_YAML:
        configured = await load_configured(connection, [vpd])
        return mappings_from_json(configured[vpd], stored=True) if vpd in configured else read_configured()
    row = await get_version(connection, vpd, number)
    if row is None:
        raise DecisionError(f"mappings version {number} does not exist")
    return mappings_from_json(row.content, stored=True)


async def get_draft(connection: AsyncConnection, vpd: str) -> Row[Any] | None:
    """Return the trust's single draft, or None if it has no draft."""
    query = select(MAPPING_VERSIONS).where(MAPPING_VERSIONS.c.vpd == vpd, MAPPING_VERSIONS.c.state == "draft")
    return (await connection.execute(query)).first()


async def add_version(
    connection: AsyncConnection,
    vpd: str,
    mappings: MappingSet,
    *,
    state: str,
    base: int,
    who: str,
    why: str,
    at: datetime,
) -> int:
    """Insert a new version and return its number. The caller must hold the lock on the trust's row."""
    highest = select(func.coalesce(func.max(MAPPING_VERSIONS.c.version), 0)).where(MAPPING_VERSIONS.c.vpd == vpd)
    number: int = (await connection.execute(highest)).scalar_one() + 1
    row = {"vpd": vpd, "version": number, "state": state, "base": base, "content": mappings_to_json(mappings)}
    await connection.execute(insert(MAPPING_VERSIONS).values(row | {"who": who, "why": why, "at": at}))
    return number


async def update_version(connection: AsyncConnection, vpd: str, number: int, **values: Any) -> None:  # noqa: ANN401 - columns
    """Update columns of a version."""
    condition = (MAPPING_VERSIONS.c.vpd == vpd) & (MAPPING_VERSIONS.c.version == number)
    await connection.execute(update(MAPPING_VERSIONS).where(condition).values(values))


async def record_action(
    connection: AsyncConnection, vpd: str, action: str, number: int, who: str, why: str, at: datetime
) -> None:
    """Record an action on a version in the audit history."""
    row = {"vpd": vpd, "at": at, "who": who, "action": action, "version": number, "why": why}
    await connection.execute(insert(MAPPING_ACTIONS).values(row))


async def list_history(connection: AsyncConnection, vpd: str, limit: int = 1000) -> list[dict[str, Any]]:
    """Return the audit history, newest first."""
    query = select(MAPPING_ACTIONS).where(MAPPING_ACTIONS.c.vpd == vpd).order_by(MAPPING_ACTIONS.c.id.desc())
    return [
        {
            "at": row.at.isoformat(timespec="seconds"),
            "action": row.action,
            "version": row.version,
            "who": row.who,
            **describe_credential(row.credential),
            "why": row.why,
        }
        for row in await connection.execute(query.limit(limit))
    ]


_LOCK_SHARED: Final = text(
    "SELECT vpd, version FROM competency.mapping_state WHERE vpd = ANY(CAST(:vpds AS text[])) ORDER BY vpd FOR SHARE"
)

_ENSURE_STATE: Final = build_bulk_insert(
    MAPPING_STATE, ("vpd",), expressions={"version": "0"}, sort=True, on_conflict="ignore"
)
