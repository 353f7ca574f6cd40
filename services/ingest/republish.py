"""Republishes completed files, certification lists and assignments, and resends the records of incomplete files."""

from typing import Final

from sqlalchemy import select

from services.ingest.handlers import publish_file_completed
from services.ingest.lms.assignment_store import republish_assignments
from services.ingest.lms.certification_list import republish_certifications
from services.ingest.schema import FILES
from services.ingest.splitting import leases
from services.ingest.store import stored_event_counts
from shared.db.unit_of_work import UnitOfWork
from shared.platform.republish.republisher import StatePublisher


async def publish_files(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of completed files, ordered by name."""
    condition = (FILES.c.vpd == vpd) & (FILES.c.status == "complete") & (FILES.c.name > after)
    rows = (await uow.connection.execute(select(FILES).where(condition).order_by(FILES.c.name).limit(limit))).all()
    for row in rows:
        await publish_file_completed(uow, row, stored_event_counts(row))
    return rows[-1].name if len(rows) == limit else ""


async def resend_records(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Restart the files that are not fully accounted for, because some of their records may have been lost."""
    await leases.start_over(uow.connection, vpd)
    return ""


PUBLISHERS: Final[dict[str, StatePublisher]] = {
    "files": publish_files,
    "certifications": republish_certifications,
    "assignments": republish_assignments,
    "records": resend_records,
}
