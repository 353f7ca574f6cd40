"""A trust's audit trail as one list: actions on dead letters and plans, and all other actions and views.

Both tables are append-only, which the database enforces. Neither contains record values.
"""

import re
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, time, timedelta
from typing import Any, Final, Literal

from fastapi import APIRouter, Depends, HTTPException
from sqlalchemy import Select, Text, cast, exists, func, literal, or_, select, tuple_, union_all
from sqlalchemy.dialects.postgresql import JSONB
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.schema import ACTIONS, AUDIT_EVENTS
from services.console.search_hashes import hash_staff_number
from shared.common.clock import LONDON
from shared.common.credentials import describe_credential
from shared.contracts.administration import console as contract
from shared.db.engine import TrustReader
from shared.messaging.audit import parse_outcome
from shared.platform.service.routing import Vpd, handle, reject_nul_characters

Source = Literal["letters", "pages"]

DOWNLOAD_PAGE_ROWS: Final = 1_000
"""The number of rows fetched per batch for a download."""

_ACTION_LABELS: Final = {
    "tell again": "resync",
    "files: hand in": "files: upload",
    "guards: release": "approvals: approve",
    "guards: refuse": "approvals: reject",
    "guards: discard": "approvals: discard",
    "revealed names of compliance": "revealed names in a compliance list",
    "downloaded names of compliance": "downloaded names in a compliance list",
}
"""How pages name the actions whose stored name, which is also in the CSV, differs from their button."""


@dataclass(frozen=True, slots=True)
class AuditFilter:
    """Filters for the audit trail. Empty ones match everything, and ``until`` is exclusive."""

    who: str = ""
    deed: str = ""
    """Part of an action's stored name or label, in any case."""
    about: str = ""
    source: Source | None = None
    since: datetime | None = None
    until: datetime | None = None

    def within_days(self, first: date | None, last: date | None) -> "AuditFilter":
        """Return the filter for these UK days, both included."""
        since = until = None
        if first:
            since = datetime.combine(first, time(), LONDON)
        if last and last.year < date.max.year:
            until = datetime.combine(last + timedelta(days=1), time(), LONDON)
        return replace(self, since=since, until=until)


@dataclass(frozen=True, slots=True)
class AuditCursor:
    """The position at which a page of the trail ends."""

    at: datetime
    source: Source
    number: int

    def __str__(self) -> str:
        """Format the cursor for a URL."""
        return f"{self.at.isoformat()}~{self.source}~{self.number}"

    @classmethod
    def parse(cls, text: str) -> "AuditCursor | None":
        """Parse a cursor from a URL; return None if it is invalid."""
        parts = text.split("~")
        try:
            at = datetime.fromisoformat(parts[0])
            source = parts[1]
            number = int(parts[2])
        except (IndexError, ValueError):
            return None
        if at.tzinfo is None or source not in ("letters", "pages") or not 0 <= number < 2**63:
            return None
        return cls(at, "letters" if source == "letters" else "pages", number)


async def list_entries(
    connection: AsyncConnection, vpd: str, filters: AuditFilter, *, before: AuditCursor | None = None, limit: int = 50
) -> list[dict[str, Any]]:
    """Return audit entries, newest first, starting from the cursor ``before``.

    Each entry has the keys ``at``, ``source``, ``number``, ``who``, ``deed``, ``about`` (the dead letter or other
    subject of the action), ``plan`` (0 if there is none), ``columns`` (names only, never values), ``why``, ``before``,
    ``after``, ``credential``, ``self_declared``, ``display_name`` and ``outcome``.
    """
    queries = [
        _build_source_query(source, vpd, filters, before, limit)
        for source in _SOURCES
        if filters.source in (None, source)
    ]
    combined = union_all(*(query.subquery().select() for query in queries)).subquery()
    order = (combined.c.at.desc(), combined.c.source.desc(), combined.c.number.desc())
    rows = await connection.execute(select(combined).order_by(*order).limit(limit))
    return [
        dict(row) | describe_credential(row["credential"]) | {"outcome": parse_outcome(row["deed"])}
        for row in rows.mappings()
    ]


async def iter_pages(reader: TrustReader, vpd: str, filters: AuditFilter) -> AsyncIterator[Sequence[dict[str, Any]]]:
    """Yield the whole trail in pages, each in its own transaction, so that a slow download blocks nothing."""
    before: AuditCursor | None = None
    while True:
        async with reader.trust(vpd) as connection:
            rows = await list_entries(connection, vpd, filters, before=before, limit=DOWNLOAD_PAGE_ROWS)
        yield rows
        if len(rows) < DOWNLOAD_PAGE_ROWS:
            return
        before = make_cursor(rows[-1])


def describe_entry(row: dict[str, Any]) -> contract.AuditTrailEntry:
    """Prepare an entry for display, with its action's label, its UK time and only the values that changed."""
    entry = dict(row)
    before, after = entry.pop("before"), entry.pop("after")
    changed = [
        contract.AuditedChange(name=name, before=before.get(name), after=after.get(name))
        for name in sorted(before.keys() | after.keys())
        if before.get(name) != after.get(name)
    ]
    entry |= {
        "at": row["at"].astimezone(LONDON),
        "action": label_action(row["deed"]),
        "columns": [column for column in row["columns"] if column],
    }
    return contract.AuditTrailEntry(**entry, changed=changed)


def make_cursor(row: dict[str, Any]) -> AuditCursor:
    """Return the cursor of a row."""
    return AuditCursor(row["at"], row["source"], row["number"])


_PERSON_HASH: Final = re.compile("[0-9a-f]{32}")

_EMPTY_JSON: Final = cast(literal("{}"), JSONB)

_OWN: Final = AUDIT_EVENTS.alias("own")
_HAS_CONSOLE_ENTRY: Final = exists().where(
    _OWN.c.vpd == AUDIT_EVENTS.c.vpd,
    _OWN.c.request_id == AUDIT_EVENTS.c.request_id,
    _OWN.c.request_id != "",
    _OWN.c.service == "",
)
"""Matches service entries that the console also recorded.

Only the console's entry is shown, because the console verified the user's name.
"""

_SOURCES: Final[dict[Source, tuple[Any, Any]]] = {
    "letters": (
        ACTIONS,
        (
            ACTIONS.c.at,
            cast(literal("letters"), Text).label("source"),
            ACTIONS.c.id.label("number"),
            ACTIONS.c.who,
            ACTIONS.c.display_name,
            ACTIONS.c.credential,
            ACTIONS.c.action.label("deed"),
            ACTIONS.c.letter.label("about"),
            ACTIONS.c.operation.label("plan"),
            ACTIONS.c.columns,
            ACTIONS.c.why,
            ACTIONS.c.before,
            ACTIONS.c.after,
        ),
    ),
    "pages": (
        AUDIT_EVENTS,
        (
            AUDIT_EVENTS.c.at,
            cast(literal("pages"), Text).label("source"),
            AUDIT_EVENTS.c.id.label("number"),
            AUDIT_EVENTS.c.who,
            AUDIT_EVENTS.c.display_name,
            AUDIT_EVENTS.c.credential,
            AUDIT_EVENTS.c.deed,
            AUDIT_EVENTS.c.subject.label("about"),
            literal(0).label("plan"),
            func.jsonb_build_array(AUDIT_EVENTS.c.column).label("columns"),
            AUDIT_EVENTS.c.why,
            _EMPTY_JSON.label("before"),
            _EMPTY_JSON.label("after"),
        ),
    ),
}


def label_action(action: str) -> str:
    """Return an action's name for pages, keeping any suffix such as its outcome."""
    stored = next((name for name in _ACTION_LABELS if action.startswith(name)), "")
    return _ACTION_LABELS.get(stored, "") + action.removeprefix(stored)


def _build_source_query(
    source: Source, vpd: str, filters: AuditFilter, before: AuditCursor | None, limit: int
) -> Select[Any]:
    table, columns = _SOURCES[source]
    action, about = (table.c.action, table.c.letter) if source == "letters" else (table.c.deed, table.c.subject)
    query = select(*columns).where(table.c.vpd == vpd)
    if source == "pages":
        query = query.where(or_(AUDIT_EVENTS.c.service == "", ~_HAS_CONSOLE_ENTRY))
    if filters.who:
        query = query.where(or_(table.c.who == filters.who, table.c.display_name == filters.who))
    if filters.deed:
        renamed = [stored for stored, label in _ACTION_LABELS.items() if filters.deed.lower() in label]
        query = query.where(or_(action.icontains(filters.deed, autoescape=True), *map(action.startswith, renamed)))
    if filters.about:
        matches = [about == filters.about]
        if source == "pages" and _PERSON_HASH.fullmatch(filters.about):
            # An entry about a pair of records has both hashes.
            matches += [about.startswith(f"{filters.about} "), about.endswith(f" {filters.about}")]
        query = query.where(or_(*matches))
    if filters.since:
        query = query.where(table.c.at >= filters.since)
    if filters.until:
        query = query.where(table.c.at < filters.until)
    if before:
        sort_key = tuple_(table.c.at, cast(literal(source), Text), table.c.id)
        query = query.where(table.c.at <= before.at, sort_key < tuple_(before.at, before.source, before.number))
    return query.order_by(table.c.at.desc(), table.c.id.desc()).limit(limit)


def make_audit_router(reader: TrustReader) -> APIRouter:
    """Return the route that lists the trail, as the Audit page does."""
    router = APIRouter(tags=["audit trail"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.LIST_AUDIT_ENTRIES)
    async def list_audit_entries(vpd: Vpd, query: contract.AuditQuery) -> contract.AuditPage:
        """List the audit entries that match all filters, newest first. People appear as keyed hashes."""
        cursor = AuditCursor.parse(query.after)
        if query.after and cursor is None:
            raise HTTPException(422, "'after' is not a valid page cursor")
        if query.person and query.about:
            raise HTTPException(422, "give either 'person' or 'about', not both")
        filters = AuditFilter(query.who, query.action, query.about, query.source).within_days(query.since, query.until)
        async with reader.trust(vpd) as connection:
            if query.person:
                key = await store.get_staff_key(connection, vpd)
                filters = replace(filters, about=hash_staff_number(key, vpd, query.person))
            rows = await list_entries(connection, vpd, filters, before=cursor, limit=query.limit + 1)
        page = rows[: query.limit]
        return contract.AuditPage(
            entries=[describe_entry(row) for row in page],
            next=str(make_cursor(page[-1])) if len(rows) > query.limit else "",
        )

    return router
