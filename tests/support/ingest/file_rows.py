"""Rows of ``ingest.files``, for tests of what is reported about them."""

from datetime import UTC, datetime, timedelta
from typing import Any

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

NOW = datetime.now(UTC)


async def add_file(
    connection: AsyncConnection, status: str, code: str = "", hours: float = 0, **overrides: Any
) -> None:
    """Insert a file that arrived ``hours`` hours ago."""
    at = NOW - timedelta(hours=hours)
    row = {
        "vpd": "991", "name": f"F{NOW:%Y%m%d}{hours}{status}", "sha256": f"{status}{code}", "origin": "esr", "size": 1,
        "mtime_ns": 1, "received_at": at, "status": status, "code": code, "stream": "feed",
        "number": int(f"{at:%Y%m%d}00000001"),
    } | overrides  # fmt: skip
    names = ", ".join(row)
    await connection.execute(text(f"INSERT INTO ingest.files ({names}) VALUES (:{', :'.join(row)})"), row)
