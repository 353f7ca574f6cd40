"""Stores a read of the LMS's assignments in ``competency``, as its events would."""

from collections.abc import Sequence
from datetime import datetime
from zlib import crc32

from msgspec.structs import replace
from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.lms_assignments import store
from services.competency.schema import LMS_ASSIGNMENT_READS as READS
from shared.events import AssignmentsChanged, AssignmentsRead, ListedAssignment
from shared.events.terms import NO_CAUSE


def make_assignment(certification: str, **values) -> ListedAssignment:
    defaults = {"id": crc32(certification.encode()), "certification": certification, "title": certification}
    return ListedAssignment(**defaults | values)


def make_account(user_id: int, person_id: str, *assignments: ListedAssignment, **values) -> AssignmentsChanged:
    defaults = {"vpd": "999", "cause": NO_CAUSE, "number": 1}
    return AssignmentsChanged(user_id=user_id, person_id=person_id, assignments=assignments, **defaults | values)


async def save_read(
    connection: AsyncConnection, vpd: str, read_at: datetime, changed: Sequence[AssignmentsChanged]
) -> None:
    """Store the next read. An account that is not given stays as it was."""
    number = (await connection.scalar(select(func.max(READS.c.number)).where(READS.c.vpd == vpd)) or 0) + 1
    end = AssignmentsRead(vpd=vpd, cause=NO_CAUSE, number=number, read_at=read_at, checksum=0)
    await store.save_events(connection, [*(replace(account, vpd=vpd, number=number) for account in changed), end])
    await store.mark_arrived(connection, [end])
