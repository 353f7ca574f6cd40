"""Stores each version of an account's assignments under the number of its read, so that order does not matter."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Any, Final

import msgspec
from sqlalchemy import Row, delete, func, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.lms_assignments.history import (
    LmsAccount,
    LmsAssignment,
    UnreadPeriod,
    list_assignments,
    list_at_end,
)
from services.competency.schema import LMS_ASSIGNMENT_READS as READS
from services.competency.schema import LMS_ASSIGNMENTS
from shared.common.clock import LONDON
from shared.db.bulk import build_bulk_insert, execute_in_key_order, to_json
from shared.db.conditions import has_rows
from shared.events import AssignmentsChanged, AssignmentsRead

HISTORY_DAYS: Final = 800
"""A month can be restated for two years."""

ReadEvent = AssignmentsChanged | AssignmentsRead

_DECODER: Final = msgspec.json.Decoder(AssignmentsChanged)
HAS_OLD_HISTORY: Final = has_rows(READS.fullname, f"read_at < CAST(:today AS date) - {HISTORY_DAYS + 7}")
"""SQL condition: ``prune_history`` has a week's reads to delete."""

_READ_DAY: Final = func.date(func.timezone(LONDON.key, READS.c.read_at))

_HAS_ASSIGNMENTS: Final = """strpos(CAST(content AS text), '"assignments":[{') > 0"""
"""SQL condition. An account is also stored for work that is no requirement. JSON's operators refuse a NUL."""


class _Version(msgspec.Struct, frozen=True, gc=False):
    """A stored version of an account."""

    person_id: str
    content: str

    def decode(self) -> AssignmentsChanged:
        return _DECODER.decode(self.content)

    def list_assignments(self) -> list[LmsAssignment]:
        return list_assignments(self.decode())


async def load_assignments(
    connection: AsyncConnection, vpd: str, day: date, person_ids: Sequence[str] | None = None
) -> list[LmsAssignment]:
    """Return the assignments at the end of a day. The answer is final once a later day's read has arrived."""
    assignments: list[LmsAssignment] = []
    for account in await load_accounts(connection, vpd, day, person_ids):
        assignments += account.list_assignments()
    return assignments


async def load_accounts(
    connection: AsyncConnection, vpd: str, day: date, person_ids: Sequence[str] | None = None
) -> list[LmsAccount]:
    """Return the accounts of ``load_assignments``, in order of ID."""
    reads = select(
        func.max(READS.c.number).filter(day >= _READ_DAY),
        func.max(_READ_DAY).filter(day >= _READ_DAY),
        func.min(READS.c.number).filter(day < _READ_DAY),
    ).where(READS.c.vpd == vpd, READS.c.has_arrived)
    last_number, last_day, next_number = (await connection.execute(reads)).one()
    before = await _load_versions(connection, vpd, 0, last_number or 0, person_ids)
    changed = await _load_versions(connection, vpd, last_number or 0, next_number or 0, person_ids)
    period = UnreadPeriod(last_day or date.min, day)
    accounts = []
    for user_id in sorted(before.keys() | changed.keys()):
        old = before.get(user_id)
        if user_id in changed:
            assignments = list_at_end(period, old.decode() if old else None, changed[user_id].decode())
            if assignments:
                accounts.append(LmsAccount(assignments[0].person_id, assignments.copy))
        elif old:
            accounts.append(LmsAccount(old.person_id, old.list_assignments))
    return accounts


async def load_read_at(connection: AsyncConnection, vpd: str) -> datetime | None:
    """Return when the newest read that has wholly arrived began."""
    query = select(func.max(READS.c.read_at)).where(READS.c.vpd == vpd, READS.c.has_arrived)
    read_at: datetime | None = await connection.scalar(query)
    return read_at


async def has_linked_accounts(connection: AsyncConnection, vpd: str) -> bool:
    """Whether a read that has wholly arrived found assignments in any person's account."""
    arrived = select(func.max(READS.c.number)).where(READS.c.vpd == vpd, READS.c.has_arrived).scalar_subquery()
    accounts = LMS_ASSIGNMENTS.c
    query = select(accounts.user_id).where(accounts.vpd == vpd, accounts.person_id != "", accounts.number <= arrived)
    return await connection.scalar(query.where(text(_HAS_ASSIGNMENTS)).limit(1)) is not None


async def save_events(connection: AsyncConnection, received: Sequence[ReadEvent]) -> None:
    """Store changed accounts and the ends of reads. Nothing counts until ``mark_arrived`` finds its read whole."""
    versions: dict[object, tuple[object, ...]] = {}
    reads: dict[object, tuple[object, ...]] = {}
    for event in received:
        if isinstance(event, AssignmentsChanged):
            versions[event.vpd, event.user_id, event.person_id, event.number] = (to_json(event),)
        else:
            reads[event.vpd, event.number] = (event.read_at, event.checksum)
    await execute_in_key_order(connection, _UPSERT_VERSIONS, _VERSION_COLUMNS, versions)
    await execute_in_key_order(connection, _UPSERT_READS, _READ_COLUMNS, reads)


async def mark_arrived(connection: AsyncConnection, received: Sequence[ReadEvent]) -> None:
    """Mark the reads that these events complete. Commit the events first, so that the last replica sees them all."""
    for vpd in sorted({event.vpd for event in received}):
        oldest = min(event.number for event in received if event.vpd == vpd)
        await connection.execute(_MARK_ARRIVED, {"vpd": vpd, "oldest": oldest})


async def prune_history(connection: AsyncConnection, vpd: str, today: date) -> None:
    """Delete the versions that were replaced more than ``HISTORY_DAYS`` ago."""
    is_old = today - timedelta(days=HISTORY_DAYS) > _READ_DAY
    query = select(func.max(READS.c.number)).where(READS.c.vpd == vpd, READS.c.has_arrived, is_old)
    number = await connection.scalar(query)
    if number:
        await connection.execute(_DELETE_REPLACED, {"vpd": vpd, "number": number})
        await connection.execute(delete(READS).where(READS.c.vpd == vpd, READS.c.number < number))


async def _load_versions(
    connection: AsyncConnection, vpd: str, after: int, up_to: int, person_ids: Sequence[str] | None
) -> dict[int, _Version]:
    """Return the last version of each account that changed in a range of reads."""
    if up_to <= after:
        return {}
    versions: dict[int, _Version] = {}
    params = {"vpd": vpd, "after": after, "up_to": up_to, "people": person_ids}
    rows = await connection.execute(_LAST_VERSIONS, params)
    for user_id, person_id, content in rows.all():
        version = _Version(person_id, content)
        # An account that has changed hands also has an empty version for its earlier person.
        if user_id not in versions or version.decode().assignments:
            versions[user_id] = version
    return versions


async def list_unread(connection: AsyncConnection, vpds: Sequence[str], oldest: datetime) -> Sequence[Row[Any]]:
    """Return the trusts with no read since ``oldest``: ``vpd``, ``read_at`` and their requirements' ``content``.

    Reads do not count while they have found assignments only in accounts that belong to nobody.
    """
    return (await connection.execute(_UNREAD, {"vpd": vpds, "oldest": oldest})).all()


_VERSION_COLUMNS: Final = ("vpd", "user_id", "person_id", "number", "content")
_READ_COLUMNS: Final = ("vpd", "number", "read_at", "checksum")
_UPSERT_VERSIONS: Final = build_bulk_insert(LMS_ASSIGNMENTS, _VERSION_COLUMNS, on_conflict="update")
_UPSERT_READS: Final = build_bulk_insert(READS, _READ_COLUMNS, on_conflict="update")

_LAST_VERSIONS: Final = text("""
SELECT user_id, person_id, (SELECT CAST(a.content AS text) FROM competency.lms_assignments a
    WHERE (a.vpd, a.user_id, a.person_id, a.number) = (:vpd, newest.user_id, newest.person_id, newest.number))
FROM (SELECT user_id, person_id, max(number) AS number FROM competency.lms_assignments
    WHERE vpd = :vpd AND number > :after AND number <= :up_to
        AND (CAST(:people AS text[]) IS NULL OR person_id = ANY(CAST(:people AS text[])))
    GROUP BY user_id, person_id ORDER BY max(number) DESC) newest
ORDER BY newest.number DESC
""")
"""The inner order keeps the contents out of the sort, which would write them all to disk."""

# The sum is higher than the checksum while an erasure has reached ingest but not this service.
_MARK_ARRIVED: Final = text("""
UPDATE competency.lms_assignment_reads r SET has_arrived = true
WHERE r.vpd = :vpd AND r.number >= :oldest AND NOT r.has_arrived AND r.checksum <= (
    SELECT COALESCE(sum(number), 0) FROM (SELECT max(a.number) AS number FROM competency.lms_assignments a
        WHERE a.vpd = r.vpd AND a.number <= r.number GROUP BY a.user_id, a.person_id) newest)
""")

_DELETE_REPLACED: Final = text("""
DELETE FROM competency.lms_assignments old WHERE old.vpd = :vpd AND old.number < :number AND EXISTS (
    SELECT FROM competency.lms_assignments a
    WHERE (a.vpd, a.user_id, a.person_id) = (old.vpd, old.user_id, old.person_id)
        AND a.number > old.number AND a.number <= :number)
""")

_UNREAD: Final = text(f"""
SELECT t.vpd, v.content, newest.read_at FROM unnest(CAST(:vpd AS text[])) AS t(vpd)
LEFT JOIN LATERAL (SELECT r.read_at FROM competency.lms_assignment_reads r
    WHERE r.vpd = t.vpd AND r.has_arrived
        AND (EXISTS (SELECT FROM competency.lms_assignments a
                WHERE a.vpd = t.vpd AND a.person_id <> '' AND {_HAS_ASSIGNMENTS})
            OR NOT EXISTS (SELECT FROM competency.lms_assignments a WHERE a.vpd = t.vpd AND {_HAS_ASSIGNMENTS}))
    ORDER BY r.number DESC LIMIT 1) newest ON true
LEFT JOIN competency.requirement_state s ON s.vpd = t.vpd
LEFT JOIN competency.requirement_versions v ON (v.vpd, v.version) = (s.vpd, s.version)
WHERE newest.read_at IS NULL OR newest.read_at < :oldest
""")
