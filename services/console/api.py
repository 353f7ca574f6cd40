"""HTTP API for viewing dead letters and acting on them individually or in bulk."""

from collections.abc import Awaitable, Callable
from datetime import UTC
from typing import Annotated

from fastapi import APIRouter, Depends, HTTPException, Request, Response

from services.console import store
from services.console.dead_letters import history, views
from services.console.dead_letters.actions import DeadLetterCommands
from services.console.dead_letters.age import AgeMonitor
from services.console.dead_letters.grouping import list_groups_by_cause
from services.console.dead_letters.search import Search, Selection, hash_for_search, list_page
from services.console.dead_letters.validation import RecordValidator
from shared.contracts.administration import dead_letters as contract
from shared.contracts.base import Reason
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.person_fields import get_person
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


def make_router(
    reader: TrustReader,
    work: UnitOfWorkFactory,
    validator: RecordValidator | None = None,
    age_monitor: AgeMonitor | None = None,
) -> APIRouter:
    """Create the dead letter router. Bulk replay and discard routes are in ``runs.api``."""
    router = APIRouter(tags=["dead letters"], dependencies=[Depends(reject_nul_characters)])
    validator = validator or RecordValidator()
    _add_lists(router, reader, work, age_monitor or AgeMonitor(work, ()))
    _add_bulk_actions(router, reader, work, validator)
    _add_letter(router, reader, work, validator)
    return router


def _add_lists(router: APIRouter, reader: TrustReader, work: UnitOfWorkFactory, watch: AgeMonitor) -> None:
    @handle(router, contract.LIST_LETTERS)
    async def list_letters(
        vpd: Vpd, request: Request, response: Response, query: contract.LetterQuery
    ) -> list[contract.LetterSummary]:
        """List the dead letters that match all filters, ordered by file and line.

        If ``since`` or ``until`` is set, results are ordered by age instead, unless a file, staff number, assignee or
        ticket is also given. If more results may exist, the ``Link`` header contains the URL of the next page.
        """
        filters = query.model_dump(exclude={"state", "staff", "after", "limit"})
        filters["staff_hash"] = await _hash_staff(reader, vpd, query.staff)
        search = Search(state=None if query.state == "any" else query.state, **filters)
        async with reader.trust(vpd) as connection:
            rows = await list_page(connection, vpd, search, work.clock.now(), after=query.after, limit=query.limit)
        if len(rows) == query.limit:
            response.headers["Link"] = f'<{request.url.include_query_params(after=rows[-1].id)}>; rel="next"'
        return [views.to_summary(row) for row in rows]

    @handle(router, contract.LIST_GROUPS)
    async def list_groups(vpd: Vpd, query: contract.GroupQuery) -> list[contract.LetterGroup]:
        """Group dead letters by code, queue and type, largest first, with a recommended action for each group."""
        async with reader.trust(vpd) as connection:
            return await list_groups_by_cause(connection, vpd, query.state)

    @handle(router, contract.GET_ALARM)
    async def get_alarm(vpd: Vpd) -> contract.AgeAlarm:
        """Show the age of the oldest open dead letter that is not on hold, and whether it is too old."""
        async with reader.trust(vpd) as connection:
            return await watch.get_alarm(connection, vpd)

    @handle(router, contract.LIST_ACTIONS)
    async def list_actions(vpd: Vpd, query: contract.ActionQuery) -> list[contract.LetterAction]:
        """List actions on a trust's dead letters, oldest first, optionally filtered by dead letter or run."""
        async with reader.trust(vpd) as connection:
            return await history.list_actions(connection, vpd, **dict(query))


def _add_bulk_actions(
    router: APIRouter, reader: TrustReader, work: UnitOfWorkFactory, schemas: RecordValidator
) -> None:
    @handle(router, contract.ASSIGN_LETTERS)
    async def assign_letters(vpd: Vpd, body: contract.AssignRequest) -> contract.LetterCount:
        """Assign dead letters to a person."""
        operator = DeadLetterCommands(work, body.who, schemas)
        return contract.LetterCount(
            letters=await operator.assign(vpd, await to_selection(reader, vpd, body), body.assignee, body.why)
        )

    @handle(router, contract.HOLD_LETTERS)
    async def hold_letters(vpd: Vpd, body: contract.HoldRequest) -> contract.LetterCount:
        """Prevent replays until a given time, or end the hold."""
        until = body.until.astimezone(UTC) if body.until else None
        return contract.LetterCount(
            letters=await DeadLetterCommands(work, body.who, schemas).hold(
                vpd, await to_selection(reader, vpd, body), until, body.why
            )
        )

    @handle(router, contract.ADD_NOTE)
    async def add_note(vpd: Vpd, body: contract.LetterSelection) -> contract.LetterCount:
        """Add ``why`` as a note to dead letters."""
        return contract.LetterCount(
            letters=await DeadLetterCommands(work, body.who, schemas).note(
                vpd, await to_selection(reader, vpd, body), body.why
            )
        )

    @handle(router, contract.LINK_TICKET)
    async def link_ticket(vpd: Vpd, body: contract.LinkRequest) -> contract.LetterCount:
        """Link dead letters to a ticket."""
        return contract.LetterCount(
            letters=await DeadLetterCommands(work, body.who, schemas).link(
                vpd, await to_selection(reader, vpd, body), body.ticket, body.why
            )
        )


def _add_letter(router: APIRouter, reader: TrustReader, work: UnitOfWorkFactory, schemas: RecordValidator) -> None:
    LetterId = Annotated[str, Depends(_create_id_resolver(reader))]  # noqa: N806 - a type

    @handle(router, contract.GET_LETTER)
    async def get_letter(vpd: Vpd, letter: LetterId) -> contract.LetterDetail:
        """Show a dead letter with its values masked, and its current validation errors."""
        async with reader.trust(vpd) as connection:
            row = await store.find_letter(connection, vpd, letter)
        if row is None:
            raise HTTPException(404, "dead letter not found in this trust")
        return views.to_detail(row, reveal=False, schemas=schemas)

    @handle(router, contract.LIST_EDITS)
    async def list_edits(vpd: Vpd, letter: LetterId) -> list[contract.LetterEdit]:
        """List the edits of a dead letter, with values masked. The original record is never deleted."""
        async with reader.trust(vpd) as connection:
            row = await store.find_letter(connection, vpd, letter)
            if row is None:
                raise HTTPException(404, "dead letter not found in this trust")
            return views.to_edit_history(row, await store.list_edits(connection, vpd, letter), reveal=False)

    @handle(router, contract.REPLAY_LETTER)
    async def replay_letter(vpd: Vpd, letter: LetterId, body: Reason) -> contract.LetterResult:
        """Republish the record to its queue. It becomes ``resolved`` once its line has a final outcome."""
        await DeadLetterCommands(work, body.who, schemas).replay(vpd, letter, body.why)
        return contract.LetterResult(id=letter, state="replayed")

    @handle(router, contract.DISCARD_LETTER)
    async def discard_letter(vpd: Vpd, letter: LetterId, body: Reason) -> contract.LetterResult:
        """Close a dead letter without replaying it."""
        await DeadLetterCommands(work, body.who, schemas).discard(vpd, letter, body.why)
        return contract.LetterResult(id=letter, state="discarded")

    @handle(router, contract.REOPEN_LETTER)
    async def reopen_letter(vpd: Vpd, letter: LetterId, body: Reason) -> contract.LetterResult:
        """Reopen a discarded dead letter."""
        await DeadLetterCommands(work, body.who, schemas).undo(vpd, letter, body.why)
        return contract.LetterResult(id=letter, state="open")

    @handle(router, contract.EDIT_LETTER)
    async def edit_letter(vpd: Vpd, letter: LetterId, body: contract.EditRequest) -> contract.EditResult:
        """Edit the record's columns before a replay. Edits that introduce a validation error are rejected."""
        commands = DeadLetterCommands(work, body.who, schemas)
        changed = await commands.edit(vpd, letter, body.columns, body.why, body.edits)
        return contract.EditResult(id=letter, changed=changed)

    @handle(router, contract.EDIT_AND_REPLAY_LETTER)
    async def edit_and_replay_letter(vpd: Vpd, letter: LetterId, body: contract.EditRequest) -> contract.EditResult:
        """Edit and replay in one step. Neither happens if the record would still be invalid."""
        commands = DeadLetterCommands(work, body.who, schemas)
        changed = await commands.edit_and_replay(vpd, letter, body.columns, body.why, body.edits)
        return contract.EditResult(id=letter, changed=changed, state="replayed")


def _create_id_resolver(reader: TrustReader) -> Callable[[str, str], Awaitable[str]]:
    async def resolve_id(vpd: Vpd, letter: str) -> str:
        """Expand an unambiguous ID prefix, as printed by the CLI, to the full ID."""
        async with reader.trust(vpd) as connection:
            rows = await store.find_by_prefix(connection, vpd, letter)
        return str(rows[0].id) if len(rows) == 1 else letter

    return resolve_id


async def to_selection(reader: TrustReader, vpd: str, body: contract.LetterSelection) -> Selection:
    """Convert a request body to a dead letter selection."""
    if body.match is None:
        return Selection(ids=tuple(body.ids))
    staff_hash = await _hash_staff(reader, vpd, body.match.staff)
    return Selection(
        ids=tuple(body.ids), search=Search(staff_hash=staff_hash, **body.match.model_dump(exclude={"staff"}))
    )


async def _hash_staff(reader: TrustReader, vpd: str, person_id: str) -> str:
    return await hash_for_search(reader, vpd, get_person(person_id)) if person_id else ""
