"""Compares each day's read of the LMS's assignments with the last, and publishes the accounts that differ."""

from collections.abc import Collection, Iterator, Mapping
from typing import Final

import msgspec
from msgspec.structs import replace
from sqlalchemy import ColumnElement, FromClause, Text, cast, func, select, text, update
from sqlalchemy.dialects.postgresql import insert

from services.ingest.erasure import find_erased_users
from services.ingest.lms.neighbours import is_neighbours_account
from services.ingest.lms.read_requests import request_read
from services.ingest.schema import LMS_ASSIGNMENT_READS as READS
from services.ingest.schema import LMS_ASSIGNMENTS as ACCOUNTS
from shared.common.clock import LONDON
from shared.db.bulk import build_bulk_insert, execute_bulk, to_json
from shared.db.engine import autocommit
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import AssignmentsChanged, AssignmentsRead, BlockedAssignment
from shared.events.terms import NO_CAUSE
from shared.lms.requirement_feed import AccountPage, AssignmentRead, ListedAccount

_COLUMNS: Final = ("vpd", "user_id", "person_id", "number", "content")
_UPSERT: Final = build_bulk_insert(ACCOUNTS, _COLUMNS, on_conflict="update")
_DECODER: Final = msgspec.json.Decoder(AssignmentsChanged)
_SEES_TRAINING: Final = text(r"""
CASE WHEN CAST(content AS text) ~ '"(sees_training"[:][tf]|is_bridge_made"|is_dismissed")'
THEN CAST(replace(CAST(content AS text), '\u0000', '\u0020') AS jsonb) @? '$ ? (@.sees_training == true
    || (!(@.sees_training == false)
        && exists(@.assignments[*] ? (!(@.is_bridge_made == true || @.is_dismissed == true)))))'
ELSE strpos(CAST(content AS text), '"assignments":[{') > 0 END
""")
"""Few accounts need to be parsed. A title in the LMS may contain a NUL, which jsonb refuses."""
_HAS_NOTES: Final = text(r"""CAST(content AS text) ~ '"(blocked"[:]\[\{|unlinked_passes"[:][1-9])'""")


class DatabaseAssignmentStore:
    """Implements ``AssignmentStore`` under the feed's lock. ``neighbours`` are the other trusts on the site."""

    def __init__(self, work: UnitOfWorkFactory, vpd: str, neighbours: Collection[str]) -> None:
        self.vpd = vpd
        self._work = work
        self._neighbours = neighbours

    async def begin_read(self) -> AssignmentRead | None:
        """Begin or resume today's read. Return None if it is complete."""
        async with self._work.reading() as connection:
            last = (await connection.execute(select(READS).where(READS.c.vpd == self.vpd))).first()
        read = AssignmentRead(number=1, read_at=self._work.clock.now(), last_user_id=0, since=None)
        if last is not None:
            is_complete = last.last_user_id is None
            if last.read_at.astimezone(LONDON).date() == self._work.clock.today() and not last.is_requested:
                return None if is_complete else AssignmentRead(last.number, last.read_at, last.last_user_id, last.since)
            read = read._replace(number=last.number + 1, since=last.read_at if is_complete else last.since)
        values = read._asdict() | {"is_requested": False}
        row = insert(READS).values(vpd=self.vpd, **values)
        async with autocommit(self._work.engine) as connection:
            await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values))
        return read

    async def save_page(self, read: AssignmentRead, page: AccountPage) -> None:
        """Publish a page's changes and store the read's progress, in one transaction."""
        erased = await find_erased_users(self._work, self.vpd, [account.key for account in page.accounts])
        listed = {
            account.id: self._describe(read, account)
            for account in page.accounts
            if account.key not in erased and not is_neighbours_account(account.key, self._neighbours)
        }
        in_page = ACCOUNTS.c.user_id > page.after_user_id
        if page.last_user_id is not None:
            in_page &= ACCOUNTS.c.user_id <= page.last_user_id
        async with self._work.unit() as uow:
            stored = await _load_published(uow, self.vpd, in_page)
            changes = list(_find_changes(stored, listed, read.number))
            rows = [(self.vpd, event.user_id, event.person_id, event.number, to_json(event)) for event in changes]
            await execute_bulk(uow.connection, _UPSERT, _COLUMNS, rows)
            _publish_accounts(uow, changes)
            progress = update(READS).where(READS.c.vpd == self.vpd).values(last_user_id=page.last_user_id)
            await _publish_end_if_complete(uow, self.vpd, progress.returning(READS).cte())

    def _describe(self, read: AssignmentRead, account: ListedAccount) -> AssignmentsChanged:
        vpd, _, person_id = account.key.partition("-")
        if vpd != self.vpd or "\0" in person_id:
            person_id = ""
        # On a shared site, an account without a person may be another trust's.
        has_name = not (person_id or self._neighbours)
        has_requirement = any(not (item.is_bridge_made or item.is_dismissed) for item in account.assignments)
        is_implied = not person_id or account.sees_training == has_requirement
        return AssignmentsChanged(
            vpd=self.vpd,
            cause=NO_CAUSE,
            number=read.number,
            user_id=account.id,
            person_id=person_id,
            name=account.name if has_name else "",
            is_suspended=account.is_suspended,
            assignments=account.assignments,
            ended_on=account.ended_on,
            deleted_on=account.deleted_on,
            unmappable=account.unmappable if person_id else (),
            sees_training=None if is_implied else account.sees_training,
            blocked=tuple(map(_remove_nul, account.blocked)) if person_id else (),
            unlinked_passes=0 if person_id else account.unlinked_passes,
        )


async def republish_assignments(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Republish a page of accounts. After the last, have the LMS read again."""
    remaining = select(ACCOUNTS.c.user_id).where(ACCOUNTS.c.vpd == vpd, ACCOUNTS.c.user_id > int(after or 0))
    user_ids = list(await uow.connection.scalars(remaining.order_by(ACCOUNTS.c.user_id).limit(limit)))
    if user_ids:
        _publish_accounts(uow, await _load_published(uow, vpd, ACCOUNTS.c.user_id.between(user_ids[0], user_ids[-1])))
    if len(user_ids) == limit:
        return str(user_ids[-1])
    await _publish_end_if_complete(uow, vpd, READS)
    await request_read(uow.connection, vpd)
    return ""


def _find_changes(
    stored: list[AssignmentsChanged], listed: Mapping[int, AssignmentsChanged], number: int
) -> Iterator[AssignmentsChanged]:
    """Yield the accounts that differ, and an empty one for each that has lost its training or its person."""
    changed = {user_id: new for user_id, new in listed.items() if _has_training(new)}
    for old in filter(_has_training, stored):
        new = listed.get(old.user_id) or _clear(replace(old, number=number, ended_on={}))
        if not _has_training(new) or new.person_id != old.person_id:
            yield _clear(replace(new, person_id=old.person_id))
            continue
        comparable = replace(new, number=old.number, ended_on=old.ended_on)
        if comparable == old:
            del changed[old.user_id]
        elif _keep_requirements(comparable) == _keep_requirements(old):
            changed[old.user_id] = replace(new, ended_on={})  # no requirement has changed, so none has ended
    yield from changed.values()


def _has_training(account: AssignmentsChanged) -> bool:
    has_notes = account.blocked or account.unlinked_passes
    return bool(account.assignments or account.unmappable or account.sees_training or has_notes)


def _keep_requirements(account: AssignmentsChanged) -> AssignmentsChanged:
    return replace(account, unmappable=(), sees_training=None, blocked=(), unlinked_passes=0)


def _clear(account: AssignmentsChanged) -> AssignmentsChanged:
    return replace(_keep_requirements(account), name="", assignments=())


def _remove_nul(blocked: BlockedAssignment) -> BlockedAssignment:
    """``outbound`` stores these as jsonb."""
    return replace(
        blocked, title=blocked.title.replace("\0", " "), certification=blocked.certification.replace("\0", " ")
    )


async def _load_published(uow: UnitOfWork, vpd: str, condition: ColumnElement[bool]) -> list[AssignmentsChanged]:
    query = select(cast(ACCOUNTS.c.content, Text)).where(ACCOUNTS.c.vpd == vpd, condition)
    return [_DECODER.decode(content) for content in await uow.connection.scalars(query)]


def _publish_accounts(uow: UnitOfWork, accounts: list[AssignmentsChanged]) -> None:
    for account in accounts:
        uow.emit(account, account.user_id, account.person_id, account.number)


async def _publish_end_if_complete(uow: UnitOfWork, vpd: str, reads: FromClause) -> None:
    """``reads`` is the table of reads, or an update that returns its rows."""
    checksum = select(func.sum(ACCOUNTS.c.number)).where(ACCOUNTS.c.vpd == vpd).scalar_subquery()
    assigned = select(func.array_agg(ACCOUNTS.c.user_id))
    assigned = assigned.where(ACCOUNTS.c.vpd == vpd, ACCOUNTS.c.person_id != "", _SEES_TRAINING)
    noted = select(func.array_agg(cast(ACCOUNTS.c.content, Text))).where(ACCOUNTS.c.vpd == vpd, _HAS_NOTES)
    query = select(reads.c.number, reads.c.read_at, checksum, assigned.scalar_subquery(), noted.scalar_subquery())
    query = query.where(reads.c.vpd == vpd, reads.c.last_user_id.is_(None))
    for number, read_at, total, user_ids, contents in await uow.connection.execute(query):
        accounts = sorted(map(_DECODER.decode, contents or ()), key=lambda account: account.user_id)
        event = AssignmentsRead(
            vpd=vpd,
            cause=NO_CAUSE,
            number=number,
            read_at=read_at,
            checksum=int(total or 0),
            assigned=tuple(sorted(user_ids or ())),
            blocked={account.user_id: account.blocked for account in accounts if account.blocked},
            unlinked_passes={item.user_id: item.unlinked_passes for item in accounts if item.unlinked_passes},
        )
        uow.emit(event, number)
