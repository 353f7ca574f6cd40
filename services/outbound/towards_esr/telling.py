"""Republishes the current state of sent and withheld completions."""

from typing import Final

import msgspec
from sqlalchemy import select, tuple_

from services.outbound.schema import COMPLETIONS, ITEMS
from services.outbound.towards_esr.content import Content
from services.outbound.towards_esr.delivery import tell_sent
from services.outbound.towards_esr.gather import TOLD, tell_withheld
from services.outbound.towards_esr.outfiles import Sent
from shared.db.unit import Unit
from shared.retelling.retelling import Teller

_APART: Final = "\x1f"


async def tell_items(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Publish a page of sent but unconfirmed records, ordered by file and position."""
    key = (ITEMS.c.sent_file, ITEMS.c.position)
    query = select(ITEMS).where(ITEMS.c.vpd == vpd, ITEMS.c.state == "sent", ITEMS.c.sent_at.is_not(None))
    if after:
        file, _, position = after.partition(_APART)
        query = query.where(tuple_(*key) > tuple_(file, int(position)))
    rows = (await unit.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        content = msgspec.convert(row.content, Content)
        sent = Sent(row.position, row.reference, row.person_id, row.key, row.change, row.replaces, content)
        tell_sent(unit, vpd, row.sent_file, sent, row.sent_at)
    return f"{rows[-1].sent_file}{_APART}{rows[-1].position}" if len(rows) == limit else ""


async def tell_kept_back(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Publish a page of withheld completions with their reasons, ordered by person and key."""
    key = (COMPLETIONS.c.person_id, COMPLETIONS.c.key)
    query = select(COMPLETIONS).where(COMPLETIONS.c.vpd == vpd, COMPLETIONS.c.state.in_(TOLD))
    if after:
        query = query.where(tuple_(*key) > tuple_(*after.split(_APART)))
    rows = (await unit.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        tell_withheld(unit, vpd, row.person_id, row.key, row.revision, row.code, row.content.get("cause"))
    return _APART.join((rows[-1].person_id, rows[-1].key)) if len(rows) == limit else ""


TELLERS: Final[dict[str, Teller]] = {"sent": tell_items, "kept-back": tell_kept_back}
