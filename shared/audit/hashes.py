"""The keyed hashes that stand for people in the audit trail, in failed records and in the console's URLs.

Each trust has its own random key, so equal hashes reveal nothing across trusts, and a downloaded trail cannot be
searched by trying numbers.
"""

import secrets
from typing import Final

from sqlalchemy import select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.audit.schema import STAFF_KEYS
from shared.common.person_numbers import hash_number, read_owner

KEY_BYTES: Final = 32


def hash_person_id(key: bytes, vpd: str, person_id: str) -> str:
    """Hash a person ID, ignoring a ``<trust>-`` prefix, surrounding spaces and case."""
    return hash_number(key, vpd, read_owner(person_id))


async def get_or_create_staff_key(connection: AsyncConnection, vpd: str) -> bytes:
    """Return a trust's key, creating it on first use."""
    query = select(STAFF_KEYS.c.key).where(STAFF_KEYS.c.vpd == vpd)
    key = await connection.scalar(query)
    if key is None:
        row = insert(STAFF_KEYS).values(vpd=vpd, key=secrets.token_bytes(KEY_BYTES))
        await connection.execute(row.on_conflict_do_nothing())
        key = await connection.scalar(query)
    return bytes(key or b"")


async def get_staff_key(connection: AsyncConnection, vpd: str) -> bytes:
    """Return a trust's key on a read-only connection. A trust without one has no hashes to find."""
    return bytes(await connection.scalar(select(STAFF_KEYS.c.key).where(STAFF_KEYS.c.vpd == vpd)) or b"\0")
