"""Database storage that ``outbound`` provides to one trust's drivers."""

from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from services.outbound.accounts import pending
from services.outbound.schema import SITE_MEMORY
from shared.db.bulk import build_bulk_insert
from shared.lms.driver_state import StateEntries
from shared.lms.writer_port import Account


class DriverStore:
    """Gives drivers the accounts as last accepted by the LMS, and storage for their own state."""

    def __init__(self, engine: AsyncEngine, vpd: str) -> None:
        self._engine = engine
        self._vpd = vpd

    async def get_account(self, idnumber: str) -> Account | None:
        """Return the last version of the account that the LMS accepted, or None."""
        async with self._engine.connect() as connection:
            return await pending.load_last_accepted(connection, self._vpd, idnumber)

    async def list_idnumbers(self) -> list[str]:
        """Return the idnumbers of all accounts that the LMS has accepted."""
        async with self._engine.connect() as connection:
            return list(await connection.scalars(_IDNUMBERS, {"vpd": self._vpd}))

    async def list_certifications(self) -> list[str]:
        """Return the idnumbers of all certifications that training may have been written to."""
        async with self._engine.connect() as connection:
            return list(await connection.scalars(_CERTIFICATIONS, {"vpd": self._vpd}))

    def driver_storage(self, driver: str) -> "DriverStateStorage":
        """Return the storage for a driver's state."""
        return DriverStateStorage(self._engine, self._vpd, driver)


class DriverStateStorage:
    """Stores one driver's state in the database."""

    def __init__(self, engine: AsyncEngine, vpd: str, driver: str) -> None:
        self._engine = engine
        self._scope = {"vpd": vpd, "driver": driver}

    async def load(self) -> StateEntries:
        """Return all entries."""
        async with self._engine.connect() as connection:
            return {row.key: row.said for row in await connection.execute(_LOAD, self._scope)}

    async def save(self, changed: StateEntries) -> None:
        """Save all changes in one transaction. A value of None deletes its entry."""
        encoded = {
            key: msgspec.json.encode(value).decode() for key, value in sorted(changed.items()) if value is not None
        }
        entries: dict[str, Any] = {"key": list(encoded), "said": list(encoded.values())}
        async with self._engine.begin() as connection:
            await connection.execute(_UPSERT, self._scope | entries)
            await connection.execute(_DELETE, self._scope | {"keys": [key for key in changed if key not in encoded]})


_IDNUMBERS: Final = text(
    "SELECT seen->>'idnumber' FROM outbound.accounts WHERE vpd = :vpd AND seen IS NOT NULL ORDER BY person_id"
)

_CERTIFICATIONS: Final = text("""
SELECT DISTINCT copy->>'certification' FROM outbound.deliveries,
    jsonb_array_elements(written || retired || jsonb_build_object('certification', content->'certification')) AS copy
WHERE vpd = :vpd AND copy->>'certification' <> ''
""")

_LOAD: Final = text("SELECT key, said FROM outbound.site_memory WHERE vpd = :vpd AND driver = :driver")

_UPSERT: Final = build_bulk_insert(SITE_MEMORY, ("key", "said"), scalars=("vpd", "driver"), on_conflict="update")

_DELETE: Final = text(
    "DELETE FROM outbound.site_memory WHERE vpd = :vpd AND driver = :driver AND key = ANY(CAST(:keys AS text[]))"
)
