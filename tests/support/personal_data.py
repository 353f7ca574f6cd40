"""Searches a whole database, or its files, for a person's values. It knows nothing of the services' own lists."""

import contextlib
import zlib
from collections.abc import Collection, Iterator
from pathlib import Path

import asyncpg

from tools.servers.postgres import postgres

_TABLES = "SELECT schemaname, tablename FROM pg_tables WHERE schemaname NOT IN ('pg_catalog', 'information_schema')"


async def search_tables(url: str, values: Collection[str], vpd: str = "") -> dict[str, set[str]]:
    """Return the values that each table contains in any column, ignoring case. ``vpd`` selects one trust."""
    found: dict[str, set[str]] = {}
    connection = await asyncpg.connect(url)
    try:
        for schema, table in await connection.fetch(_TABLES):
            for row in await connection.fetch(f"SELECT * FROM {schema}.{table}"):
                content = b" ".join(part for cell in row for part in _list_forms(cell)).lower()
                hits = {value for value in values if value.encode().lower() in content}
                if hits and vpd in ("", row.get("vpd", vpd)):
                    found.setdefault(f"{schema}.{table}", set()).update(hits)
    finally:
        await connection.close()
    return found


def _list_forms(cell: object) -> Iterator[bytes]:
    if not isinstance(cell, bytes):
        yield str(cell).encode()  # JSON arrives as text
        return
    yield cell
    with contextlib.suppress(zlib.error):
        yield zlib.decompress(cell, zlib.MAX_WBITS | 32)


@contextlib.contextmanager
def connect_to_folder(folder: Path) -> Iterator[str]:
    """Yield the administrator's URL of a folder's database."""
    with postgres(folder / "state" / "postgres", prefer_wheel=True) as server:
        yield server.url


def search_files(directory: Path, values: Collection[str]) -> dict[str, set[str]]:
    """Return the values that each file below a directory contains."""
    found = {}
    for path in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            content = path.read_bytes()
            if hits := {value for value in values if value.encode() in content}:
                found[str(path.relative_to(directory))] = hits
    return found
