"""The status of a file and of its lines, as shown to operators."""

from typing import Any

from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import listing
from services.ingest.actions import available_actions
from services.ingest.to_esr import store
from shared.accounting import Fate
from shared.db.ledger import OutcomeLedger


async def get_file_detail(connection: AsyncConnection, vpd: str, name: str) -> list[dict[str, Any]]:
    """Return every arrival of a file name, with its confirmations and available actions."""
    confirmations = await store.list_for_file(connection, vpd, name)
    arrivals = await listing.list_arrivals(connection, vpd, name)
    return [
        file | {"confirmations": confirmations, "offers": available_actions(file["status"], file["code"])}
        for file in arrivals
    ]


async def get_line_outcome(
    connection: AsyncConnection, ledger: OutcomeLedger, vpd: str, name: str, line: int
) -> dict[str, Any] | None:
    """Return a line's outcome, or None if it has none. ``code`` is why it was dead-lettered, if known."""
    block = await ledger.get_block(connection, (vpd, name), line)
    fate = block.get(line).fate if block else None
    if not fate:
        return None
    code = await store.load_error_code(connection, vpd, name, line) if fate is Fate.DEAD_LETTERED else ""
    result = {"file": name, "line": line, "fate": fate.group, "rule": fate.name.lower(), "reason": fate.reason}
    return result | ({"code": code} if code else {})
