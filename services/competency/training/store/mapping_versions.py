"""Queries that only mappings need of their versions: the lock that derivation holds, and the stored ``bridge.yaml``."""

from collections.abc import Callable, Iterable, Sequence
from datetime import date
from typing import Any, Final, NamedTuple

from sqlalchemy import select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import MAPPING_STATE
from services.competency.versioning.store import BRIDGE_YAML, MAPPINGS
from shared.config import BridgeConfig
from shared.config.mappings import MappingSet, mappings_from_config, mappings_from_json, mappings_to_json
from shared.db.conditions import has_rows
from shared.errors import DecisionError


class LockedMappings(NamedTuple):
    """A trust's active version, and its stored ``bridge.yaml`` mappings as JSON if those are the active ones."""

    version: int
    configured: Any
    approved: Sequence[str]
    """The digests of the changes that were approved with it."""


async def lock_shared(connection: AsyncConnection, vpds: Iterable[str]) -> dict[str, LockedMappings]:
    """Return each trust's active version, locked against changes until the transaction ends.

    A transaction that applies a new version therefore sees, and re-derives, everyone derived under the old one.
    """
    params = {"vpds": sorted(set(vpds))}
    rows = (await connection.execute(_LOCK_SHARED, params)).all()
    if len(rows) < len(params["vpds"]):
        await MAPPINGS.ensure_state(connection, params["vpds"])
        rows = (await connection.execute(_LOCK_SHARED, params)).all()
    return {row.vpd: LockedMappings(row.version, row.configured, row.approved) for row in rows}


async def approve_shown(connection: AsyncConnection, vpd: str, number: int) -> None:
    """Approve what a version's last preview showed. The caller must have locked the trust's row."""
    await connection.execute(_APPROVE_SHOWN, {"vpd": vpd, "number": number})


async def forget_approved(connection: AsyncConnection, vpd: str) -> None:
    """Forget what was approved, once everyone has been derived with it."""
    await connection.execute(_FORGET_APPROVED, {"vpd": vpd})


class StoredSettings(NamedTuple):
    """The ``bridge.yaml`` mappings as JSON, and the checksum of the framework, that people were last derived with."""

    mappings: Any = None
    framework: str = ""


async def load_stored_settings(connection: AsyncConnection, vpds: Iterable[str]) -> dict[str, StoredSettings]:
    """Return what is stored of these trusts' settings."""
    columns = MAPPING_STATE.c
    query = select(columns.vpd, columns.configured, columns.framework).where(columns.vpd.in_(list(vpds)))
    return {row.vpd: StoredSettings(row.configured, row.framework) for row in await connection.execute(query)}


async def save_framework(connection: AsyncConnection, vpd: str, checksum: str) -> None:
    """Store the checksum of a trust's framework. The caller must have locked the trust's row."""
    await connection.execute(update(MAPPING_STATE).where(MAPPING_STATE.c.vpd == vpd).values(framework=checksum))


async def save_configured(connection: AsyncConnection, vpd: str, mappings: MappingSet) -> None:
    """Store the ``bridge.yaml`` mappings. The caller must have locked the trust's row."""
    condition = MAPPING_STATE.c.vpd == vpd
    await connection.execute(update(MAPPING_STATE).where(condition).values(configured=mappings_to_json(mappings)))


async def load_mappings(
    connection: AsyncConnection, vpd: str, number: int, read_configured: Callable[[], MappingSet]
) -> MappingSet:
    """Return the mappings of a version. Raises DecisionError if it does not exist.

    ``read_configured`` is called only if the mappings of ``bridge.yaml`` are needed and have not been stored yet.
    """
    if number == BRIDGE_YAML:
        stored = (await load_stored_settings(connection, [vpd])).get(vpd, StoredSettings())
        return read_configured() if stored.mappings is None else mappings_from_json(stored.mappings)
    row = await MAPPINGS.get_version(connection, vpd, number)
    if row is None:
        raise DecisionError(f"mappings version {number} does not exist")
    return mappings_from_json(row.content)


_LOCK_SHARED: Final = text(f"""
SELECT vpd, version, CASE WHEN version = {BRIDGE_YAML} THEN configured END AS configured, approved
FROM competency.mapping_state WHERE vpd = ANY(CAST(:vpds AS text[])) ORDER BY vpd FOR SHARE
""")

_APPROVE_SHOWN: Final = text("""
WITH used AS (UPDATE competency.mapping_versions SET shown = '[]' WHERE (vpd, version) = (:vpd, :number))
UPDATE competency.mapping_state s SET approved = s.approved || v.shown FROM competency.mapping_versions v
WHERE s.vpd = :vpd AND (v.vpd, v.version) = (:vpd, :number)
""")

HAS_APPROVED: Final = has_rows("competency.mapping_state", "approved <> '[]'")

_FORGET_APPROVED: Final = text("""
UPDATE competency.mapping_state SET approved = '[]'
WHERE vpd = :vpd AND approved <> '[]' AND NOT EXISTS (SELECT FROM competency.again WHERE vpd = :vpd)
""")


async def load_active_mappings(connection: AsyncConnection, vpd: str, config: BridgeConfig) -> MappingSet:
    """Return the active mappings without locking them."""
    active = await MAPPINGS.get_active(connection, vpd)
    trust = config.last_said_of(vpd)
    return await load_mappings(connection, vpd, active.version, lambda: mappings_from_config(trust))


async def load_mappings_on(connection: AsyncConnection, vpd: str, day: date) -> MappingSet:
    """Return the version in force at the end of ``day``. ``bridge.yaml`` has no history, so it is the last stored."""
    day = min(day, date.max - date.resolution)  # the calendar's last day has no midnight after it
    number = await MAPPINGS.find_past_version(connection, vpd, day)
    return await load_mappings(connection, vpd, number, MappingSet)
