"""Republishes the current state of sent and withheld completions."""

from typing import Final

import msgspec
from sqlalchemy import select, tuple_

from services.outbound.schema import COMPLETIONS, ITEMS
from services.outbound.to_esr.content import CompletionContent
from services.outbound.to_esr.delivery import publish_sent
from services.outbound.to_esr.file_builder import WITHHELD_STATES, publish_withheld
from services.outbound.to_esr.outfiles import SentRecord
from shared.db.unit_of_work import UnitOfWork
from shared.platform.republish.republisher import StatePublisher

_CURSOR_SEPARATOR: Final = "\x1f"


async def republish_sent(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of sent but unconfirmed records, ordered by file and position."""
    key = (ITEMS.c.sent_file, ITEMS.c.position)
    query = select(ITEMS).where(ITEMS.c.vpd == vpd, ITEMS.c.state == "sent", ITEMS.c.sent_at.is_not(None))
    if after:
        file, _, position = after.partition(_CURSOR_SEPARATOR)
        query = query.where(tuple_(*key) > tuple_(file, int(position)))
    rows = (await uow.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        content = msgspec.convert(row.content, CompletionContent)
        sent = SentRecord(row.position, row.reference, row.person_id, row.key, row.change, row.replaces, content)
        publish_sent(uow, vpd, row.sent_file, sent, row.sent_at)
    return f"{rows[-1].sent_file}{_CURSOR_SEPARATOR}{rows[-1].position}" if len(rows) == limit else ""


async def republish_withheld(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of withheld completions with their reasons, ordered by person and key."""
    key = (COMPLETIONS.c.person_id, COMPLETIONS.c.key)
    query = select(COMPLETIONS).where(COMPLETIONS.c.vpd == vpd, COMPLETIONS.c.state.in_(WITHHELD_STATES))
    if after:
        query = query.where(tuple_(*key) > tuple_(*after.split(_CURSOR_SEPARATOR)))
    rows = (await uow.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        publish_withheld(uow, vpd, row.person_id, row.key, row.revision, row.code, row.content.get("cause"))
    return _CURSOR_SEPARATOR.join((rows[-1].person_id, rows[-1].key)) if len(rows) == limit else ""


PUBLISHERS: Final[dict[str, StatePublisher]] = {"sent": republish_sent, "kept-back": republish_withheld}
