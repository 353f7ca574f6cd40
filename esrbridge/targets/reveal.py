"""Routes that reveal a dead letter's values.

They are available only for folder targets. A running console reveals values through its web pages instead.
"""

from dataclasses import replace
from typing import Final

from fastapi import APIRouter, HTTPException
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters.validation import RecordValidator
from services.console.dead_letters.views import to_detail, to_edit_history
from shared.audit.scope import note_hashes
from shared.config import BridgeConfig
from shared.contracts.administration.dead_letters import GET_LETTER, LIST_EDITS, LetterDetail, LetterEdit
from shared.contracts.operation import Audit
from shared.db.engine import TrustReader
from shared.platform.service.component import Component
from shared.platform.service.routing import Vpd, handle, join_routers

_AUDIT: Final = Audit("revealed", "{letter}")

REVEAL_LETTER: Final = replace(GET_LETTER, path=f"{GET_LETTER.path}/revealed", audit=_AUDIT)
REVEAL_EDITS: Final = replace(LIST_EDITS, path=f"{LIST_EDITS.path}/revealed", audit=_AUDIT)


def add_reveal_routes(console: Component, reader: TrustReader, config: BridgeConfig) -> Component:
    """Add the reveal routes to the console's API and return the console."""
    router = APIRouter()

    @handle(router, REVEAL_LETTER)
    async def reveal_letter(vpd: Vpd, letter: str) -> LetterDetail:
        async with reader.trust(vpd) as connection:
            return to_detail(await _get_row(connection, vpd, letter), reveal=True, schemas=RecordValidator(config))

    @handle(router, REVEAL_EDITS)
    async def reveal_edits(vpd: Vpd, letter: str) -> list[LetterEdit]:
        async with reader.trust(vpd) as connection:
            row = await _get_row(connection, vpd, letter)
            return to_edit_history(row, await store.list_edits(connection, vpd, letter), reveal=True)

    return replace(console, build_router=lambda: join_routers(router, console.router))


async def _get_row(connection: AsyncConnection, vpd: str, letter: str) -> store.AnyRow:
    row = await store.find_letter(connection, vpd, letter)
    if row is None:
        raise HTTPException(404, "dead letter not found in this trust")
    note_hashes(row.staff)
    return row
