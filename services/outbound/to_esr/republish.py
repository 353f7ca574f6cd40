"""Republishes the current state of sent and withheld completions."""

from typing import Final

from services.outbound.store import completion_store, outfile_store
from services.outbound.to_esr.delivery import publish_sent
from services.outbound.to_esr.file_builder import WITHHELD_STATES, parse_cause, publish_withheld
from shared.db.unit_of_work import UnitOfWork
from shared.platform.republish.republisher import StatePublisher

_CURSOR_SEPARATOR: Final = "\x1f"


async def republish_sent(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of sent but unconfirmed records, ordered by file and position."""
    file, _, position = after.partition(_CURSOR_SEPARATOR)
    rows = await outfile_store.list_unconfirmed(uow.connection, vpd, (file, int(position or 0)), limit)
    for file, sent, sent_at in rows:
        publish_sent(uow, vpd, file, sent, sent_at)
    return f"{file}{_CURSOR_SEPARATOR}{sent.position}" if len(rows) == limit else ""


async def republish_withheld(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of withheld completions with their reasons, ordered by person and key."""
    rows = await completion_store.list_by_states(
        uow.connection, vpd, WITHHELD_STATES, after.partition(_CURSOR_SEPARATOR)[::2], limit
    )
    for row in rows:
        publish_withheld(uow, vpd, row.person_id, row.key, row.revision, row.code, parse_cause(row.content))
    return _CURSOR_SEPARATOR.join((rows[-1].person_id, rows[-1].key)) if len(rows) == limit else ""


PUBLISHERS: Final[dict[str, StatePublisher]] = {"sent": republish_sent, "kept-back": republish_withheld}
