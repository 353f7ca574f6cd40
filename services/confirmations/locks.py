"""Locking helpers for confirmation matching.

Locks are always acquired in this order: trusts, confirmation files, then completion files. Within each kind, they are
acquired in key order.
"""

# ruff: noqa: S608 - statements are made of constants

from collections.abc import Iterable
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.bulk import build_unnest, execute_bulk
from shared.db.locks import lock_for_transaction, make_matching_key

FileKey = tuple[str, str]
"""(trust, file name)."""
FILE_KEY: Final = ("vpd", "sent_file")


async def lock_trusts(connection: AsyncConnection, vpds: Iterable[str]) -> None:
    """Let one transaction at a time match a trust's lines, because a line may be about any of its files."""
    for vpd in sorted(set(vpds)):
        await lock_for_transaction(connection, make_matching_key(vpd))


async def lock_sent_files(connection: AsyncConnection, files: Iterable[FileKey]) -> dict[FileKey, int]:
    """Lock completion files, creating rows for new ones. Return each file's known item count."""
    ordered = sorted(set(files))
    await execute_bulk(connection, _CREATE, FILE_KEY, ordered)
    return {(row.vpd, row.sent_file): row.sent for row in await execute_bulk(connection, _LOCK, FILE_KEY, ordered)}


_FILES: Final = build_unnest(*FILE_KEY)

_CREATE: Final = text(
    f"INSERT INTO confirmations.sent_files (vpd, sent_file) SELECT t.vpd, t.sent_file FROM {_FILES} ORDER BY 1, 2 "
    "ON CONFLICT (vpd, sent_file) DO NOTHING"
)

_LOCK: Final = text(
    f"SELECT f.vpd, f.sent_file, f.sent FROM confirmations.sent_files f JOIN {_FILES} USING (vpd, sent_file) "
    "ORDER BY f.vpd, f.sent_file FOR UPDATE OF f"
)
