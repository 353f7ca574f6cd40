"""Republishes the current state of ESR's confirmations."""

from typing import Final

from sqlalchemy import select, tuple_, update

from services.confirmations.schema import FILE_ANSWERS, ITEMS, METADATA
from services.confirmations.settling.items import announce, announce_file
from services.confirmations.settling.rows import as_item
from shared.db.unit import Unit
from shared.retelling.fates import fates_teller
from shared.retelling.retelling import Teller

_APART: Final = "\x1f"


async def tell_items(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Publish a page of item outcomes, ordered by file and position."""
    key = (ITEMS.c.sent_file, ITEMS.c.position)
    query = select(ITEMS).where(ITEMS.c.vpd == vpd, ITEMS.c.state.in_(("confirmed", "rejected")))
    if after:
        query = query.where(tuple_(*key) > _place(after))
    rows = (await unit.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        announce(unit, row, as_item(row), row.revision)
    return f"{rows[-1].sent_file}{_APART}{rows[-1].position}" if len(rows) == limit else ""


async def tell_files(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Publish a page of file confirmations, ordered by file and line."""
    key = (FILE_ANSWERS.c.file, FILE_ANSWERS.c.line)
    query = select(FILE_ANSWERS).where(FILE_ANSWERS.c.vpd == vpd, FILE_ANSWERS.c.known)
    if after:
        query = query.where(tuple_(*key) > _place(after))
    rows = (await unit.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        announce_file(unit, row)
    return f"{rows[-1].file}{_APART}{rows[-1].line}" if len(rows) == limit else ""


async def tell_overdue(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Clear the overdue marks so that the monitor, which publishes each item once, publishes them again."""
    late = (ITEMS.c.vpd == vpd) & (ITEMS.c.state == "open") & ITEMS.c.overdue_at.is_not(None)
    await unit.connection.execute(update(ITEMS).where(late).values(overdue_at=None))
    return ""


def _place(after: str) -> tuple[str, int]:
    file, _, number = after.partition(_APART)
    return file, int(number)


TELLERS: Final[dict[str, Teller]] = {
    "answers": tell_items,
    "file-answers": tell_files,
    "overdue": tell_overdue,
    "fates": fates_teller("confirmations", METADATA),
}
