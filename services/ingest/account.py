"""The status of a file and of its lines, as shown to operators."""

from typing import Any

from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import listing
from services.ingest.actions import offers
from services.ingest.towards_esr import store
from shared.accounting import Fate
from shared.db.ledger import Ledger


async def detail(connection: AsyncConnection, vpd: str, name: str) -> list[dict[str, Any]]:
    """Return every arrival of a file name, with its confirmations and available actions."""
    answers = await store.of_file(connection, vpd, name)
    found = await listing.of_name(connection, vpd, name)
    return [file | {"confirmations": answers, "offers": offers(file["status"], file["code"])} for file in found]


async def line_fate(
    connection: AsyncConnection, ledger: Ledger, vpd: str, name: str, line: int
) -> dict[str, Any] | None:
    """Return a line's outcome, or None if it has none. ``code`` is why it was dead-lettered, if known."""
    block = await ledger.block(connection, (vpd, name), line)
    fate = block.get(line).fate if block else None
    if not fate:
        return None
    code = await store.code(connection, vpd, name, line) if fate is Fate.DEAD_LETTERED else ""
    told = {"file": name, "line": line, "fate": fate.group, "rule": fate.name.lower(), "reason": fate.reason}
    return told | ({"code": code} if code else {})
