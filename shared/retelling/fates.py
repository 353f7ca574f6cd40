"""Republishes revised line outcomes, such as that of a parked line that was applied later.

A line's first outcome is published again when its record is redelivered, while the file is incomplete. Revisions are
not.
"""

from typing import Final

from sqlalchemy import MetaData, select, tuple_

from shared.accounting import Block
from shared.db.unit import Unit
from shared.retelling.retelling import Teller

_APART: Final = "\x1f"


def fates_teller(service: str, metadata: MetaData) -> Teller:
    """Return the publisher of a service's revised outcomes, paged by file and block."""
    table = metadata.tables[f"{service}.line_fates"]
    key = (table.c.file, table.c.block)

    async def tell(unit: Unit, vpd: str, after: str, limit: int) -> str:
        query = select(table).where(table.c.vpd == vpd)
        if after:
            file, _, block = after.rpartition(_APART)
            query = query.where(tuple_(*key) > tuple_(file, int(block)))
        rows = (await unit.connection.execute(query.order_by(*key).limit(limit))).all()
        for row in rows:
            for one in Block(row.block, bytearray(row.cells)).lines():
                if one.revision > 1:
                    unit.settle(vpd, row.file, one.line, one.fate)  # setting the same outcome publishes it unchanged
        return f"{rows[-1].file}{_APART}{rows[-1].block}" if len(rows) == limit else ""

    return tell
