"""Lists a trust's audit trail, for its page, its download and its route."""

import re
from collections.abc import AsyncIterator, Collection
from dataclasses import dataclass, replace
from datetime import date, datetime, time, timedelta
from typing import Any, Final, Literal

from fastapi import APIRouter, Depends, HTTPException
from sqlalchemy import ColumnElement, Row, func, or_, select, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.search_hashes import hash_person
from shared.audit.entry import describe_action
from shared.audit.hashes import get_staff_key
from shared.audit.schema import AUDIT
from shared.audit.scope import get_scope
from shared.common.clock import LONDON
from shared.common.credentials import describe_credential
from shared.contracts.administration import console as contract
from shared.db.engine import TrustReader
from shared.platform.service.person_fields import get_person
from shared.platform.service.routing import Vpd, handle, reject_nul_characters

Source = Literal["letters", "pages"]

DOWNLOAD_PAGE_ROWS: Final = 1_000
"""The number of rows fetched per batch for a download."""

MAX_LISTED_PEOPLE: Final = 2
"""An entry about more people than a pair gives only their number."""

PERSON_HASH: Final = re.compile("[0-9a-f]{32}")
_SHOWN_COLUMNS: Final = (
    *(column for column in AUDIT.c if column.name not in ("people", "details")),
    AUDIT.c.people[1:MAX_LISTED_PEOPLE].label("first_people"),
    func.cardinality(AUDIT.c.people).label("people"),
)


@dataclass(frozen=True, slots=True)
class AuditFilter:
    """Filters for the audit trail. Empty ones match everything, and ``until`` is exclusive."""

    who: str = ""
    action: str = ""
    """Part of an action's name or outcome, in any case."""
    about: str = ""
    source: Source | None = None
    since: datetime | None = None
    until: datetime | None = None
    hashes: Collection[str] = ()
    """Those that stand for one person."""
    except_action: str = ""

    def within_days(self, first: date | None, last: date | None) -> "AuditFilter":
        """Return the filter for these UK days, both included."""
        since = until = None
        if first:
            since = datetime.combine(first, time(), LONDON)
        if last and last.year < date.max.year:
            until = datetime.combine(last + timedelta(days=1), time(), LONDON)
        return replace(self, since=since, until=until)

    def list_conditions(self) -> list[ColumnElement[bool]]:
        """Return the filters that are set, as SQL."""
        conditions = []
        if self.who:
            conditions.append(or_(AUDIT.c.who == self.who, AUDIT.c.display_name == self.who))
        if self.action:
            name = AUDIT.c.action + " (" + func.nullif(AUDIT.c.outcome, "done") + ")"
            conditions.append(func.coalesce(name, AUDIT.c.action).icontains(self.action, autoescape=True))
        if self.except_action:
            conditions.append(AUDIT.c.action != self.except_action)
        if self.about:
            is_subject = AUDIT.c.subject == self.about
            is_hash = PERSON_HASH.fullmatch(self.about)
            conditions.append(is_subject | AUDIT.c.people.contains([self.about]) if is_hash else is_subject)
        if self.hashes:
            conditions.append(AUDIT.c.people.overlap(list(self.hashes)))
        if self.source:
            is_letter = AUDIT.c.history == "letters"
            conditions.append(is_letter if self.source == "letters" else ~is_letter)
        if self.since:
            conditions.append(AUDIT.c.at >= self.since)
        if self.until:
            conditions.append(AUDIT.c.at < self.until)
        return conditions


@dataclass(frozen=True, slots=True)
class AuditCursor:
    """The position at which a page of the trail ends."""

    at: datetime
    number: int

    def __str__(self) -> str:
        """Format the cursor for a URL."""
        return f"{self.at.isoformat()}~{self.number}"

    @classmethod
    def parse(cls, text: str) -> "AuditCursor | None":
        """Parse a cursor from a URL; return None if it is invalid."""
        at, _, number = text.partition("~")
        try:
            cursor = cls(datetime.fromisoformat(at), int(number))
        except ValueError:
            return None
        return cursor if cursor.at.tzinfo and 0 <= cursor.number < 2**63 else None


async def list_entries(
    connection: AsyncConnection, vpd: str, filters: AuditFilter, *, before: AuditCursor | None = None, limit: int = 50
) -> contract.AuditPage:
    """Return a page of audit entries, newest first, starting from the cursor ``before``."""
    query = select(*_SHOWN_COLUMNS).where(AUDIT.c.vpd == vpd, *filters.list_conditions())
    if before:
        query = query.where(AUDIT.c.at <= before.at, tuple_(AUDIT.c.at, AUDIT.c.id) < tuple_(before.at, before.number))
    rows = (await connection.execute(query.order_by(AUDIT.c.at.desc(), AUDIT.c.id.desc()).limit(limit + 1))).all()
    cursor = str(AuditCursor(rows[limit - 1].at, rows[limit - 1].id)) if len(rows) > limit else ""
    return contract.AuditPage(entries=[_describe_entry(row) for row in rows[:limit]], next=cursor)


async def iter_pages(reader: TrustReader, vpd: str, filters: AuditFilter) -> AsyncIterator[contract.AuditPage]:
    """Yield the whole trail in pages, each in its own transaction, so that a slow download blocks nothing."""
    before: AuditCursor | None = None
    while True:
        async with reader.trust(vpd) as connection:
            page = await list_entries(connection, vpd, filters, before=before, limit=DOWNLOAD_PAGE_ROWS)
        yield page
        if not page.next:
            return
        before = AuditCursor.parse(page.next)


def _describe_entry(row: Row[*tuple[Any, ...]]) -> contract.AuditTrailEntry:
    changed = [
        contract.AuditedChange(name=name, before=row.before.get(name), after=row.after.get(name))
        for name in sorted(row.before.keys() | row.after.keys())
        if row.before.get(name) != row.after.get(name)
    ]
    is_letter = row.history == "letters"
    listed_people = " ".join(row.first_people) if row.people <= MAX_LISTED_PEOPLE else ""
    action = describe_action(row.action, row.outcome)
    return contract.AuditTrailEntry(
        at=row.at.astimezone(LONDON),
        source="letters" if is_letter else "pages",
        number=row.id,
        who=row.who,
        display_name=row.display_name,
        **describe_credential(row.credential),
        action=action,
        deed=action,
        outcome=row.outcome,
        about=row.subject or listed_people,
        people=1 if is_letter and row.people else row.people,  # a failed record has a hash for each of its numbers
        plan=int(row.key) if is_letter else 0,
        columns=row.columns,
        changed=changed,
        why=row.why,
    )


def make_audit_router(reader: TrustReader) -> APIRouter:
    """Return the route that lists the trail, as the Audit page does."""
    router = APIRouter(tags=["audit trail"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.LIST_AUDIT_ENTRIES)
    async def list_audit_entries(vpd: Vpd, query: contract.AuditQuery) -> contract.AuditPage:
        """List the audit entries that match all filters, newest first. People appear as keyed hashes."""
        cursor = AuditCursor.parse(query.after)
        if query.after and cursor is None:
            raise HTTPException(422, "'after' is not a valid page cursor")
        filters = AuditFilter(query.who, query.action, query.about, query.source).within_days(query.since, query.until)
        async with reader.trust(vpd) as connection:
            if query.person:
                key = await get_staff_key(connection, vpd)
                filters = replace(filters, hashes=hash_person(key, vpd, get_person(query.person)))
                get_scope().person_ids.clear()  # the trail holds none of their data
            return await list_entries(connection, vpd, filters, before=cursor, limit=query.limit)

    return router
