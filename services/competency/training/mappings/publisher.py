"""Publishes which certifications are mapped, so that ``ingest`` has the LMS renew no others.

It compares the active mappings with the last list, so it does not matter how they came to change.
"""

from typing import Any, Final

from sqlalchemy import Row, select, text

from services.competency.schema import MAPPING_STATE
from shared.common.upgrade import Upgrade
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import CertificationsMapped
from shared.events.terms import NO_CAUSE

_ACTIVE: Final = """jsonb_path_query_array(COALESCE(
    (SELECT v.content FROM competency.mapping_versions v WHERE (v.vpd, v.version) = (s.vpd, s.version)), s.configured
), '$.mappings[*].certification')"""

HAS_CHANGES: Final = has_rows("competency.mapping_state s", f"s.mapped <> {_ACTIVE}")

# A trust whose mappings are in use is left for the next run.
_SAVE_CHANGES: Final = text(f"""
UPDATE competency.mapping_state s SET mapped = {_ACTIVE}, mapped_number = mapped_number + 1
WHERE s.mapped <> {_ACTIVE}
AND vpd IN (SELECT vpd FROM competency.mapping_state s WHERE s.mapped <> {_ACTIVE} FOR UPDATE SKIP LOCKED)
RETURNING vpd, mapped, mapped_number
""")  # noqa: S608 - made of constants


async def publish_changes(work: UnitOfWorkFactory, upgrade: Upgrade) -> int:
    """Publish each trust's list if it has changed, and return how many had."""
    if upgrade.is_unfinished:  # an earlier ingest service would drop the event
        return 0
    async with work.unit() as uow:
        rows = (await uow.connection.execute(_SAVE_CHANGES)).all()
        for row in rows:
            _publish(uow, row)
    return len(rows)


async def republish_mapped(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Republish the last list."""
    del after, limit
    query = select(MAPPING_STATE).where(MAPPING_STATE.c.vpd == vpd, MAPPING_STATE.c.mapped_number > 0)
    for row in await uow.connection.execute(query):
        _publish(uow, row)
    return ""


def _publish(uow: UnitOfWork, row: Row[Any]) -> None:
    names = tuple(sorted(set(row.mapped)))
    event = CertificationsMapped(vpd=row.vpd, cause=NO_CAUSE, number=row.mapped_number, certifications=names)
    uow.emit(event, event.number)
