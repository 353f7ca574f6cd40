"""Republishes completed files and certification lists, and resends the records of incomplete files."""

from typing import Final

from sqlalchemy import select

from services.ingest.handlers import tell_complete
from services.ingest.lms.certification_list import tell_certifications
from services.ingest.schema import FILES
from services.ingest.splitting import turns
from services.ingest.store import told_of
from shared.db.unit import Unit
from shared.retelling.retelling import Teller


async def tell_files(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Publish a page of completed files, ordered by name."""
    mine = (FILES.c.vpd == vpd) & (FILES.c.status == "complete") & (FILES.c.name > after)
    rows = (await unit.connection.execute(select(FILES).where(mine).order_by(FILES.c.name).limit(limit))).all()
    for row in rows:
        await tell_complete(unit, row, told_of(row))
    return rows[-1].name if len(rows) == limit else ""


async def send_again(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Restart the files that are not fully accounted for, because some of their records may have been lost."""
    await turns.start_over(unit.connection, vpd)
    return ""


TELLERS: Final[dict[str, Teller]] = {
    "files": tell_files,
    "certifications": tell_certifications,
    "records": send_again,
}
