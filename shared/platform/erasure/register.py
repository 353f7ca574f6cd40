"""Queries for the register of erased people and the services' tasks, which all services share (ADR 0050).

One transaction therefore hides a person from every service, and one lets them back in.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date, timedelta
from typing import TYPE_CHECKING, Final

from sqlalchemy import delete, exists, func, select, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.conditions import has_rows, one_of
from shared.db.releases import SERVICES
from shared.platform.erasure import history
from shared.settings.schema import ERASED_PEOPLE
from shared.settings.schema import ERASURE_TASKS as TASKS

if TYPE_CHECKING:
    from shared.platform.erasure.mentions import Details
    from shared.platform.erasure.rules import Tombstone

FIRST_SERVICE: Final = "people"
"""The others wait for it, because it cancels the erasure of someone who has been rehired since the request."""
STORAGE: Final = "storage"
"""The task of rewriting a folder's database files. It follows the services' first passes, and is never overdue."""
REPEAT_AFTER: Final = timedelta(minutes=10)
"""Each service erases twice. The second pass removes what work that was already in flight has written since."""

PersonKey = tuple[str, str]
"""(trust, person ID)."""


async def add(connection: AsyncConnection, vpd: str, tombstones: Iterable[Tombstone], *, storage: bool) -> None:
    """Register people as erased, and give every service its task."""
    by_person = {tombstone.person_id: tombstone for tombstone in tombstones}
    people, names = sorted(by_person), ("person_id", "erased_on", "file_no", "identity")
    rows = [{"vpd": vpd} | {name: getattr(by_person[key], name) for name in names} for key in people]
    await connection.execute(insert(ERASED_PEOPLE).on_conflict_do_nothing(), rows)
    services = (*SERVICES, STORAGE) if storage else SERVICES
    await connection.execute(
        insert(TASKS).on_conflict_do_update(constraint=TASKS.primary_key, set_={"repeat_at": None}),
        [{"vpd": vpd, "person_id": key, "service": service} for key in people for service in services],
    )
    await history.record_erased(connection, vpd, people)


async def add_details(connection: AsyncConnection, vpd: str, details: Mapping[str, Sequence[Details]]) -> None:
    """Tell the services that have yet to erase these people by which details typed text can mention them."""
    for person_id, records in sorted(details.items()):
        tasks = update(TASKS).where(TASKS.c.vpd == vpd, TASKS.c.person_id == person_id, _IS_UNFINISHED)
        await connection.execute(tasks.values(details=TASKS.c.details.concat(list(records))))


async def list_details(
    connection: AsyncConnection, service: str, vpd: str, person_ids: Collection[str]
) -> list[list[Details]]:
    """Return the details that a service's tasks have of each of these people."""
    query = select(TASKS.c.details).where(TASKS.c.vpd == vpd, TASKS.c.service == service)
    return list(filter(None, await connection.scalars(query.where(one_of(TASKS.c.person_id, person_ids)))))


async def remove(connection: AsyncConnection, vpd: str, person_ids: Collection[str], file_no: int | None) -> None:
    """Let people back in. An erasure that has not begun is cancelled; one that has is still finished.

    ``file_no`` is the file that brings them back, or None if they have lost nothing.
    """
    chosen = (ERASED_PEOPLE.c.vpd == vpd, one_of(ERASED_PEOPLE.c.person_id, person_ids))
    await connection.execute(select(ERASED_PEOPLE).where(*chosen).with_for_update())  # before the history, as in a pass
    await history.record_return(connection, vpd, person_ids, file_no, is_admitted=True)
    await connection.execute(delete(ERASED_PEOPLE).where(*chosen))
    is_cancelled = TASKS.c.repeat_at.is_not(None) | _NOT_BEGUN
    await connection.execute(
        delete(TASKS).where(TASKS.c.vpd == vpd, one_of(TASKS.c.person_id, person_ids), is_cancelled)
    )


async def has_erasures(connection: AsyncConnection, vpds: Collection[str]) -> bool:
    """Whether any of these trusts has an erased person or an unfinished erasure."""
    return bool(await connection.scalar(_HAS_ERASURES, {"vpds": list(vpds)}))


async def find(connection: AsyncConnection, keys: Iterable[PersonKey]) -> dict[PersonKey, Tombstone]:
    """Return the tombstones of those of these people who are erased. Case is ignored, as in non-staff references."""
    from shared.platform.erasure.rules import Tombstone  # noqa: PLC0415

    distinct = list(set(keys))
    if not distinct:
        return {}
    params = {"vpd": [vpd for vpd, _ in distinct], "person_id": [person_id for _, person_id in distinct]}
    rows = await connection.execute(_FIND, params)
    return {(row.vpd, row.given): Tombstone(*row[2:]) for row in rows}


async def list_erased(connection: AsyncConnection, vpd: str) -> list[str]:
    """Return the person IDs that are erased in a trust."""
    return list(await connection.scalars(select(ERASED_PEOPLE.c.person_id).where(ERASED_PEOPLE.c.vpd == vpd)))


def has_tasks(service: str = "") -> str:
    """Return the SQL condition that a service, or any, has an erasure to do or to repeat."""
    return has_rows(TASKS.fullname, f"'{service}' IN ('', service)")


async def list_due(connection: AsyncConnection, service: str, limit: int) -> dict[str, list[str]]:
    """Return, by trust, up to ``limit`` people whom a service should erase now."""
    is_due = TASKS.c.repeat_at.is_(None) | (TASKS.c.repeat_at <= func.now())
    query = select(TASKS.c.vpd, TASKS.c.person_id).where(TASKS.c.service == service, is_due)
    if service != FIRST_SERVICE:
        query = query.where(~_NOT_BEGUN)
    due: dict[str, list[str]] = {}
    # In random order, so that a trust whose erasures have to wait cannot hold up the others.
    for vpd, person_id in await connection.execute(query.order_by(func.random()).limit(limit)):
        due.setdefault(vpd, []).append(person_id)
    return due


async def list_returned(connection: AsyncConnection, service: str, vpd: str) -> list[str]:
    """Return the people who have come back before this service has erased their earlier data."""
    query = select(TASKS.c.person_id).where(TASKS.c.vpd == vpd, TASKS.c.service == service, ~_IS_ERASED)
    return list(await connection.scalars(query))


async def claim(connection: AsyncConnection, service: str, vpd: str, person_ids: Collection[str]) -> list[str]:
    """Lock a service's tasks, and return the people whose tasks are still there. Their return waits for the commit."""
    tombstones = select(ERASED_PEOPLE.c.person_id).where(
        ERASED_PEOPLE.c.vpd == vpd, one_of(ERASED_PEOPLE.c.person_id, person_ids)
    )
    await connection.execute(tombstones.with_for_update(read=True))
    query = select(TASKS.c.person_id).where(TASKS.c.vpd == vpd, TASKS.c.service == service)
    query = query.where(one_of(TASKS.c.person_id, person_ids)).order_by(TASKS.c.person_id)
    return list(await connection.scalars(query.with_for_update()))


async def finish(connection: AsyncConnection, service: str, vpd: str, person_ids: Collection[str], day: date) -> None:
    """Record a pass: schedule the second after the first, and delete the task after the second."""
    own = (TASKS.c.vpd == vpd, TASKS.c.service == service, one_of(TASKS.c.person_id, person_ids))
    await connection.execute(delete(TASKS).where(*own, (TASKS.c.repeat_at <= func.now()) | ~_IS_ERASED))
    first = (
        update(TASKS).where(*own, TASKS.c.repeat_at.is_(None)).values(repeat_at=func.now() + REPEAT_AFTER, details=[])
    )
    await history.record_finished(
        connection, vpd, list(await connection.scalars(first.returning(TASKS.c.person_id))), day
    )


async def list_unfinished(connection: AsyncConnection, vpd: str) -> dict[str, list[str]]:
    """Return, by person ID, the services that have not done their first pass."""
    query = select(TASKS.c.person_id, TASKS.c.service).where(TASKS.c.vpd == vpd, _IS_UNFINISHED)
    unfinished: dict[str, list[str]] = {}
    for person_id, service in await connection.execute(query.order_by(TASKS.c.person_id, TASKS.c.service)):
        unfinished.setdefault(person_id, []).append(service)
    return unfinished


async def awaits_rewrite(connection: AsyncConnection, vpd: str, person_id: str) -> bool:
    """Whether a folder's database files may still hold a person's deleted rows."""
    query = exists().where(TASKS.c.vpd == vpd, TASKS.c.person_id == person_id, TASKS.c.service == STORAGE)
    return bool(await connection.scalar(select(query)))


async def count_overdue(connection: AsyncConnection, vpds: Collection[str], before: date) -> dict[str, int]:
    """Return, by trust, the number of people whose erasure was requested before a day and is unfinished."""
    query = select(TASKS.c.vpd, func.count(TASKS.c.person_id.distinct())).where(
        one_of(TASKS.c.vpd, vpds), _IS_UNFINISHED, _IS_ERASED.where(ERASED_PEOPLE.c.erased_on < before)
    )
    return {row[0]: row[1] for row in await connection.execute(query.group_by(TASKS.c.vpd))}


_IS_UNFINISHED: Final = TASKS.c.repeat_at.is_(None) & (TASKS.c.service != STORAGE)
_FIRST_TASK: Final = TASKS.alias("first_task")
_NOT_BEGUN: Final = exists().where(
    _FIRST_TASK.c.vpd == TASKS.c.vpd,
    _FIRST_TASK.c.person_id == TASKS.c.person_id,
    _FIRST_TASK.c.service == FIRST_SERVICE,
    _FIRST_TASK.c.repeat_at.is_(None),
)
_IS_ERASED: Final = exists().where(ERASED_PEOPLE.c.vpd == TASKS.c.vpd, ERASED_PEOPLE.c.person_id == TASKS.c.person_id)
_HAS_ERASURES: Final = text("""
SELECT EXISTS (SELECT FROM settings.erased_people WHERE vpd = ANY(CAST(:vpds AS text[])))
    OR EXISTS (SELECT FROM settings.erasure_tasks WHERE vpd = ANY(CAST(:vpds AS text[])))
""")
_FIND: Final = text(f"""
SELECT t.vpd, t.given, e.person_id, e.erased_on, e.file_no, e.identity, h.returned_in IS NOT NULL, h.finished_on
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, given) CROSS JOIN LATERAL (
    SELECT * FROM settings.erased_people e WHERE e.vpd = t.vpd AND lower(e.person_id) = lower(t.given) LIMIT 1) e
LEFT JOIN settings.erasures h ON (h.vpd, h.digest) = (e.vpd, {history.build_digest("e")})
""")  # noqa: S608 - made of constants
