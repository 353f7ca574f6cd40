"""Republishes the current state of ESR's confirmations."""

from typing import Final

from sqlalchemy import select, tuple_, update

from services.confirmations.matching.matcher import publish_file_outcome, publish_item_outcome
from services.confirmations.matching.queries import row_to_item
from services.confirmations.schema import FILE_ANSWERS, ITEMS, METADATA
from shared.db.unit_of_work import UnitOfWork
from shared.platform.republish.outcomes import create_outcome_publisher
from shared.platform.republish.republisher import StatePublisher

_CURSOR_SEPARATOR: Final = "\x1f"


async def publish_items(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of item outcomes, ordered by file and position."""
    key = (ITEMS.c.sent_file, ITEMS.c.position)
    query = select(ITEMS).where(ITEMS.c.vpd == vpd, ITEMS.c.state.in_(("confirmed", "rejected")))
    if after:
        query = query.where(tuple_(*key) > _parse_cursor(after))
    rows = (await uow.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        publish_item_outcome(uow, row, row_to_item(row), row.revision)
    return f"{rows[-1].sent_file}{_CURSOR_SEPARATOR}{rows[-1].position}" if len(rows) == limit else ""


async def publish_files(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of file confirmations, ordered by file and line."""
    key = (FILE_ANSWERS.c.file, FILE_ANSWERS.c.line)
    query = select(FILE_ANSWERS).where(FILE_ANSWERS.c.vpd == vpd, FILE_ANSWERS.c.known)
    if after:
        query = query.where(tuple_(*key) > _parse_cursor(after))
    rows = (await uow.connection.execute(query.order_by(*key).limit(limit))).all()
    for row in rows:
        publish_file_outcome(uow, row)
    return f"{rows[-1].file}{_CURSOR_SEPARATOR}{rows[-1].line}" if len(rows) == limit else ""


async def reset_overdue(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Clear the overdue marks so that the monitor, which publishes each item once, publishes them again."""
    late = (ITEMS.c.vpd == vpd) & (ITEMS.c.state == "open") & ITEMS.c.overdue_at.is_not(None)
    await uow.connection.execute(update(ITEMS).where(late).values(overdue_at=None))
    return ""


def _parse_cursor(after: str) -> tuple[str, int]:
    file, _, number = after.partition(_CURSOR_SEPARATOR)
    return file, int(number)


PUBLISHERS: Final[dict[str, StatePublisher]] = {
    "answers": publish_items,
    "file-answers": publish_files,
    "overdue": reset_overdue,
    "fates": create_outcome_publisher("confirmations", METADATA),
}
