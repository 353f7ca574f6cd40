"""Republishes revised line outcomes, such as that of a parked line that was applied later.

A line's first outcome is published again when its record is redelivered, while the file is incomplete. Revisions are
not.
"""

from typing import Final

from sqlalchemy import MetaData, select, tuple_

from shared.accounting import Block
from shared.db.unit_of_work import UnitOfWork
from shared.platform.republish.republisher import StatePublisher

_CURSOR_SEPARATOR: Final = "\x1f"


def create_outcome_publisher(service: str, metadata: MetaData) -> StatePublisher:
    """Return the publisher of a service's revised outcomes, paged by file and block."""
    table = metadata.tables[f"{service}.line_fates"]
    key = (table.c.file, table.c.block)

    async def publish_page(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
        query = select(table).where(table.c.vpd == vpd)
        if after:
            file, _, block = after.rpartition(_CURSOR_SEPARATOR)
            query = query.where(tuple_(*key) > tuple_(file, int(block)))
        rows = (await uow.connection.execute(query.order_by(*key).limit(limit))).all()
        for row in rows:
            for outcome in Block(row.block, bytearray(row.cells)).lines():
                if outcome.revision > 1:
                    uow.set_outcome(
                        vpd, row.file, outcome.line, outcome.fate
                    )  # setting the same outcome publishes it unchanged
        return f"{rows[-1].file}{_CURSOR_SEPARATOR}{rows[-1].block}" if len(rows) == limit else ""

    return publish_page
