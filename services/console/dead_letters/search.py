"""Searches dead letters: filters, keyset pagination and selections for actions."""

from collections.abc import Sequence
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import Column, ColumnElement, Select, Text, cast, func, literal, select, text, tuple_
from sqlalchemy.dialects.postgresql import ARRAY
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters.owners import has_any_hash
from services.console.domain import STATES, DeadLetterError
from services.console.schema import LETTERS
from services.console.search_hashes import hash_person
from shared.audit.hashes import get_staff_key
from shared.common.person_numbers import Number, NumberKind, hash_number
from shared.contracts.choices import DeadLetterState
from shared.contracts.staff.lookup import PersonNumbers
from shared.db.engine import TrustReader

DEFAULT_PAGE_SIZE: Final = 100
MAX_PAGE_SIZE: Final = 1_000


class Search(msgspec.Struct, frozen=True, omit_defaults=True, kw_only=True):
    """Filters that a dead letter must all match. Empty ones match everything.

    ``staff_hash`` has the hashes of one person's numbers, separated by spaces.
    ``since`` and ``until`` apply to the first failure.
    """

    state: DeadLetterState | None = "open"
    code: str = ""
    queue: str = ""
    type: str = ""
    cause: str = ""
    file: str = ""
    line: int = 0
    staff_hash: str = ""
    assignee: str = ""
    unassigned: bool = False
    ticket: str = ""
    held: bool | None = None
    since: datetime | None = None
    until: datetime | None = None

    @property
    def is_selective(self) -> bool:
        """Whether it has a selective filter with its own index."""
        return bool(self.file or self.staff_hash or self.assignee or self.ticket)

    @property
    def by_age(self) -> bool:
        """Whether results are sorted by age instead of file and line: with a time filter and no selective one."""
        return bool(self.since or self.until) and not self.is_selective


class Selection(msgspec.Struct, frozen=True, kw_only=True):
    """Dead letters selected by id, or all that match a search."""

    ids: tuple[str, ...] = ()
    search: Search | None = None


async def hash_for_search(reader: TrustReader, vpd: str, person: PersonNumbers) -> str:
    """Return the ``staff_hash`` that finds a person's dead letters.

    It also finds a record whose ID number in the LMS is one of their numbers without the trust's prefix. That may be
    someone else's, so it is in no export, but it is what an operator is looking for.
    """
    async with reader.trust(vpd) as connection:
        key = await get_staff_key(connection, vpd)
    unprefixed = {Number(NumberKind.FOREIGN, number.value) for number in person.list_numbers()}
    return " ".join([*hash_person(key, vpd, person), *sorted(hash_number(key, vpd, number) for number in unprefixed)])


async def list_page(
    connection: AsyncConnection,
    vpd: str,
    search: Search,
    now: datetime,
    *,
    after: str = "",
    limit: int = DEFAULT_PAGE_SIZE,
) -> Sequence[store.AnyRow]:
    """Return the next page after the id ``after``. Raises DeadLetterError if that id does not exist."""
    last = await store.find_letter(connection, vpd, after) if after else None
    if after and last is None:
        raise DeadLetterError(f"dead letter {after} not found in trust {vpd}")
    return await list_matching(connection, vpd, search, now, last, min(limit, MAX_PAGE_SIZE))


async def list_matching(
    connection: AsyncConnection,
    vpd: str,
    search: Search,
    now: datetime,
    last: store.AnyRow | None,
    limit: int,
    *conditions: ColumnElement[bool],
) -> Sequence[store.AnyRow]:
    """Return the first matches after ``last`` that also meet ``conditions``.

    Few rows are read however many exist. Each partition (a state, or a state and cause) is ordered in an index, so up
    to ``limit`` rows are taken from each and then merged.
    """
    sort_columns = get_sort_columns(search)
    extra = list(conditions)
    if last is not None:
        extra.append(tuple_(*sort_columns) > tuple_(*(getattr(last, column.name) for column in sort_columns)))
    if search.file or search.staff_hash:
        statement = build_query(vpd, search, now).where(*extra)
    else:
        partitions = await _list_partitions(connection, vpd, search)
        if not partitions:
            return []
        statement = build_query(vpd, _remaining_filters(search, partitions), now).where(*extra)
        if search.is_selective:  # its own index is ordered per state and includes the cause
            causes = sorted({cause for _, cause in partitions})
            if all(causes):
                statement = statement.where(LETTERS.c.cause.in_(causes))
            states = sorted({state for state, _ in partitions})
            partitions = [(state, "") for state in states]
        statement = _merge_partitions(vpd, statement, partitions, sort_columns, limit)
    rows: Sequence[store.AnyRow] = (await connection.execute(statement.order_by(*sort_columns).limit(limit))).all()
    return rows


async def _list_partitions(connection: AsyncConnection, vpd: str, search: Search) -> list[tuple[str, str]]:
    """Return the partitions that can contain matches: states, each with a cause if the search filters by kind."""
    states = [search.state] if search.state else list(STATES)
    kinds = {"code": search.code, "queue": search.queue, "type": search.type, "cause": search.cause}
    if not any(kinds.values()):
        return [(state, "") for state in states]
    rows = await connection.execute(_LOTS, {"vpd": vpd, "states": states} | kinds)
    return [(row.state, row.cause) for row in rows]


def _remaining_filters(search: Search, partitions: Sequence[tuple[str, str]]) -> Search:
    """Return the filters that still apply within the partitions. A cause implies code, queue and type."""
    if not all(cause for _, cause in partitions):
        return msgspec.structs.replace(search, state=None)
    return msgspec.structs.replace(search, state=None, code="", queue="", type="", cause="")


def _merge_partitions(
    vpd: str,
    matching: Select[Any],
    partitions: Sequence[tuple[str, str]],
    sort_columns: Sequence[Column[Any]],
    limit: int,
) -> Select[Any]:
    """Return the matches, reading up to ``limit`` from each partition."""
    states, causes = (cast(literal(list(values), ARRAY(Text)), ARRAY(Text)) for values in zip(*partitions, strict=True))
    lot = func.unnest(states, causes).table_valued("state", "cause", name="lot").render_derived()
    inner = matching.with_only_columns(*sort_columns).where(LETTERS.c.state == lot.c.state)
    if any(cause for _, cause in partitions):
        inner = inner.where(LETTERS.c.cause == lot.c.cause)
    each = inner.order_by(*sort_columns).limit(limit).correlate(lot).lateral("each")
    names = [each.c[column.name] for column in sort_columns]
    ids = select(each.c.id).select_from(lot).join(each, literal(True)).order_by(*names).limit(limit).subquery("ids")
    return select(LETTERS).join(ids, LETTERS.c.id == ids.c.id).where(LETTERS.c.vpd == vpd)


def get_sort_columns(search: Search) -> tuple[Column[Any], ...]:
    """Return the sort columns used for pagination."""
    if search.by_age:
        return (LETTERS.c.first_at, LETTERS.c.id)
    if search.file:
        return (LETTERS.c.line, LETTERS.c.id)
    return (LETTERS.c.file_no, LETTERS.c.line, LETTERS.c.id)


def build_query(vpd: str, search: Search, now: datetime) -> Select[Any]:
    """Return the unordered query for a search. ``now`` decides which dead letters are on hold."""
    columns = LETTERS.c
    statement = select(LETTERS).where(columns.vpd == vpd)
    for name in ("state", "code", "queue", "type", "cause", "file", "line", "assignee", "ticket"):
        if value := getattr(search, name):
            statement = statement.where(columns[name] == value)
    for name in ("assignee", "ticket"):
        if getattr(search, name):
            statement = statement.where(columns[name] != "")  # lets the planner use the partial index
    if search.staff_hash:
        statement = statement.where(has_any_hash(vpd, search.staff_hash.split()))
    if search.unassigned:
        statement = statement.where(columns.assignee == "")
    if search.held is not None:
        held = columns.hold_until.is_not(None) & (columns.hold_until > now)
        statement = statement.where(held if search.held else ~held)
    if search.since:
        statement = statement.where(columns.first_at >= search.since)
    if search.until:
        statement = statement.where(columns.first_at < search.until)
    return statement


_LOTS: Final = text(
    "WITH RECURSIVE lots AS (SELECT s.state, f.* FROM unnest(CAST(:states AS text[])) AS s(state) CROSS JOIN LATERAL "
    "(SELECT cause, code, queue, type FROM console.dead_letters WHERE vpd = :vpd AND state = s.state "
    "ORDER BY cause LIMIT 1) f UNION ALL SELECT l.state, n.* FROM lots l CROSS JOIN LATERAL "
    "(SELECT cause, code, queue, type FROM console.dead_letters WHERE vpd = :vpd AND state = l.state "
    "AND cause > l.cause ORDER BY cause LIMIT 1) n) "
    "SELECT state, cause FROM lots WHERE CAST(:cause AS text) IN ('', cause) "
    "AND CAST(:code AS text) IN ('', code) AND CAST(:queue AS text) IN ('', queue) "
    "AND CAST(:type AS text) IN ('', type)"
)
"""Skips from cause to cause through the index."""
