"""Pages that list dead letters, show one and act on it."""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from starlette.responses import Response

from services.console import store
from services.console.audit_trail import AuditFilter, list_entries
from services.console.dead_letters import grouping, search, views
from services.console.dead_letters.actions import DeadLetterCommands
from services.console.dead_letters.explanation import Explanation, explain_record
from services.console.dead_letters.search import Search, Selection
from services.console.dead_letters.validation import RecordValidator
from services.console.domain import DeadLetterError
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.form_dates import DATE_FORMAT_MESSAGE
from services.console.web.page_helpers import (
    begin_own_action,
    form_reason,
    load_person_hasher,
    parse_digits,
    require_reason,
    show_refusal_at,
)
from services.console.web.person_choice import choose_person
from shared.audit.scope import declare_view, get_scope, note_hashes, note_outcome
from shared.codes import LmsCode
from shared.common.clock import LONDON
from shared.common.person_numbers import refer_to
from shared.contracts.administration import dead_letters as contract
from shared.contracts.administration.console import AuditTrailEntry
from shared.contracts.choices import DeadLetterState
from shared.contracts.operation import AnyOperation
from shared.contracts.rights import Right
from shared.contracts.staff import people
from shared.formats.parsing.dates import parse_datetime
from shared.network.service_client import RefusedError, ServiceError

_VIEW_ACTION: Final = "viewed a person's failed record"
MAX_HISTORY_ROWS: Final = 500
PAGE_SIZE: Final = 50
STATES: Final[tuple[DeadLetterState, ...]] = ("open", "replayed", "resolved", "discarded")
SUCCESS_MESSAGES: Final = {
    "edit": "The record has been edited and the original kept. Replay the record to send it.",
    "discard": "The record has been discarded without a replay.",
    "undo": "The record has been reopened.",
    "assign": "The assignment has been saved.",
    "hold": "The hold has been updated.",
    "link": "The ticket has been saved.",
    "note": "The note has been added.",
}
"""A replay has none, because it can fail again. The record's status says what became of it."""
SEARCH_FIELDS: Final = ("code", "cause", "file", "line", "assignee", "staff_hash")
"""The search fields passed on when records are selected for a replay plan."""
_OPERATIONS: Final[dict[str, AnyOperation]] = {
    "replay": contract.REPLAY_LETTER,
    "edit": contract.EDIT_LETTER,
    "edit-replay": contract.EDIT_AND_REPLAY_LETTER,
    "discard": contract.DISCARD_LETTER,
    "undo": contract.REOPEN_LETTER,
    "assign": contract.ASSIGN_LETTERS,
    "hold": contract.HOLD_LETTERS,
    "link": contract.LINK_TICKET,
    "note": contract.ADD_NOTE,
}
_MAX_LINE_DIGITS: Final = 9


@dataclass(frozen=True, slots=True)
class Owner:
    """The person whom a record is about, as far as the user may know. ``note`` says why there is no name."""

    name: str = ""
    url: str = ""
    note: str = ""


async def list_dead_letters(context: PageRequest) -> Response:
    """List matching dead letters, paginated, with the causes of all those in the same state."""
    state = context.query_param("state") or "open"
    if state not in STATES:
        raise PageError(404, "This status does not exist.")
    line = context.query_param("line")
    if line and parse_digits(line, _MAX_LINE_DIGITS) is None:
        context.error = FormError("line", "Enter a line number, for example 17")
        line = ""
    criteria = Search(
        state=state,
        code=context.query_param("code"),
        cause=context.query_param("cause"),
        file=context.query_param("file"),
        line=int(line or 0),
        assignee=context.query_param("assignee"),
    )
    return await _render_list(context, criteria, context.query_param("after"))


async def find_staff(context: PageRequest) -> Response:
    """List a person's dead letters. Their name or number is posted, so that it appears in no URL or log."""
    person = await choose_person(context, "staff")
    if isinstance(person, Response):
        return person
    staff_hash = await search.hash_for_search(context.site.reader, context.vpd, person)
    return await _render_list(context, Search(state=None, staff_hash=staff_hash))


def search_from_form(form: Mapping[str, str]) -> Search:
    """Build a search for open records from the list's form. A person arrives as their keyed hashes."""
    values = {name: form.get(name, "").strip()[:300] for name in SEARCH_FIELDS}
    line = values["line"]
    return Search(
        code=values["code"],
        cause=values["cause"],
        file=values["file"],
        line=parse_digits(line, _MAX_LINE_DIGITS) or 0,
        assignee=values["assignee"],
        staff_hash=form.get("staff_hash", "").strip(),
    )


async def show_selection(context: PageRequest) -> Response:
    """Show the list from which records were selected for a plan."""
    return await _render_list(context, search_from_form(context.form))


async def _render_list(context: PageRequest, criteria: Search, after: str = "") -> Response:
    async with context.site.reader.trust(context.vpd) as connection:
        try:
            rows = await search.list_page(
                connection, context.vpd, criteria, context.site.clock.now(), after=after, limit=PAGE_SIZE + 1
            )
        except DeadLetterError:
            raise PageError(404, "This page of the list does not exist.") from None
        groups = await grouping.list_groups_by_cause(connection, context.vpd, criteria.state or "open")
    filters = {"code": criteria.code, "cause": criteria.cause, "file": criteria.file, "assignee": criteria.assignee}
    return context.page(
        "dead_letters/letters.html",
        letters=[views.to_summary(row) for row in rows[:PAGE_SIZE]],
        after=rows[PAGE_SIZE - 1].id if len(rows) > PAGE_SIZE else "",
        paged=bool(after),
        state=criteria.state or "",
        states=STATES,
        line=str(criteria.line or ""),
        filters=filters,
        filtered=any(filters.values()) or bool(criteria.line),
        by_staff=bool(criteria.staff_hash),
        staff_hash=criteria.staff_hash,
        groups=groups,
    )


async def show(context: PageRequest) -> Response:
    """Show whose a dead letter is, what it was for and what is wrong. Its other values are masked."""
    return await _render_detail(context, shown={})


async def reveal(context: PageRequest) -> Response:
    """Reveal one value of a dead letter, after auditing who viewed it and why."""
    column, why = context.form.get("column", ""), form_reason(context)
    row = await _load_dead_letter(context)
    declare_view("revealed", row.id, why=why)
    note_hashes(row.staff)
    fields = views.decode_fields(store.decode_current(row))
    if column not in fields:
        raise FormError("reveal-column", "Select the column you need to see")
    require_reason(context, "reveal-why", "Enter why you need to see the value")
    declare_view("revealed", row.id, why=why, columns=[column])
    return await _render_detail(context, {column: fields[column]})


async def edit(context: PageRequest) -> Response:
    """Change one column of the record, and replay it if requested."""
    column = context.form.get("column", "")
    expected = context.form.get("edits", "")
    if not column:
        raise FormError("edit-column", "Select the column to change")
    send = context.form.get("then") == "replay"
    changes = {column: context.form.get("value", "").strip()}
    expected_edits = parse_digits(expected, max_digits=6)

    async def act(operator: DeadLetterCommands, letter_id: str, why: str) -> None:
        edit_method = operator.edit_and_replay if send else operator.edit
        await edit_method(context.vpd, letter_id, changes, why, expected_edits)

    return await _run_action(context, "edit", act, "edit-replay" if send else "edit")


async def replay(context: PageRequest) -> Response:
    """Republish the record to its original queue."""
    return await _run_action(
        context, "replay", lambda operator, letter_id, why: operator.replay(context.vpd, letter_id, why)
    )


async def discard(context: PageRequest) -> Response:
    """Close the dead letter without replaying it."""
    return await _run_action(
        context, "discard", lambda operator, letter_id, why: operator.discard(context.vpd, letter_id, why)
    )


async def undo(context: PageRequest) -> Response:
    """Reopen a discarded dead letter."""
    return await _run_action(
        context, "undo", lambda operator, letter_id, why: operator.undo(context.vpd, letter_id, why)
    )


async def annotate(context: PageRequest) -> Response:
    """Assign a dead letter, put it on hold, link a ticket or add a note, as chosen in the form."""
    kind = context.form.get("kind", "")
    value = context.form.get("value", "").strip()[:200]
    until: datetime | None = None
    if kind == "hold" and value:
        until = parse_datetime(value)
        if until is None:
            raise FormError("look-after-value", DATE_FORMAT_MESSAGE)
        until = until.replace(tzinfo=LONDON)
    if kind not in ("assign", "hold", "link", "note"):
        raise FormError("look-after-kind", "Select what you want to record")

    async def act(operator: DeadLetterCommands, letter_id: str, why: str) -> None:
        selection = Selection(ids=(letter_id,))
        if kind == "assign":
            await operator.assign(context.vpd, selection, value, why)
        elif kind == "hold":
            await operator.hold(context.vpd, selection, until, why)
        elif kind == "link":
            await operator.link(context.vpd, selection, value, why)
        else:
            await operator.note(context.vpd, selection, why)

    return await _run_action(context, "look-after", act, kind)


_Action = Callable[[DeadLetterCommands, str, str], Awaitable[Any]]


async def _run_action(context: PageRequest, form: str, action: _Action, name: str = "") -> Response:
    letter_id = str(context.request.path_params["letter"])
    operation = _OPERATIONS[name or form].at(context.vpd)
    begin_own_action(context, operation.at(letter_id) if "{letter}" in operation.path else operation)
    why = require_reason(context, f"{form}-why")
    operator = DeadLetterCommands(context.site.work, context.caller.who, RecordValidator(context.site.config))
    with show_refusal_at(f"{form}-why"):
        await action(operator, letter_id, why)
    return context.done(SUCCESS_MESSAGES.get(name or form, ""), "dead-letters", letter_id)


async def _load_dead_letter(context: PageRequest) -> store.AnyRow:
    async with context.site.reader.trust(context.vpd) as connection:
        row = await store.find_letter(connection, context.vpd, str(context.request.path_params["letter"]))
    if row is None:
        raise PageError(404, "This record was not found at this trust.")
    return row


async def _render_detail(context: PageRequest, shown: Mapping[str, object]) -> Response:
    row = await _load_dead_letter(context)
    schemas = RecordValidator(context.site.config)
    async with context.site.reader.trust(context.vpd) as connection:
        edits = views.to_edit_history(row, await store.list_edits(connection, context.vpd, row.id), reveal=False)
    message = store.decode_current(row)
    explanation = explain_record(message, row.code, row.reason, schemas.check(message), is_edited=bool(row.edits))
    # Until the result is known, an automatic refresh replaces only the status, so it reads and audits nothing personal.
    is_refresh = context.is_poll and row.state == "replayed"
    owner = Owner() if is_refresh else await _find_owner(context, explanation, row.code)
    shows_values = context.may(Right.REVEAL) and not is_refresh
    if owner.name or (shows_values and any(wrong.value for wrong in explanation.wrong)):
        note_hashes(row.staff)
        if get_scope().declared is None:
            declare_view(_VIEW_ACTION, row.id)
            note_outcome("done")
    return context.page(
        "dead_letters/letter.html",
        letter=views.to_detail(row, reveal=False, schemas=schemas),
        explanation=explanation,
        owner=owner,
        shows_values=shows_values,
        shows_reasons=context.may(Right.REVEAL) or context.may(Right.AUDIT),  # they are often about the person
        edits=edits,
        history=await _load_history(context, row.id),
        shown=shown,
    )


async def _find_owner(context: PageRequest, explanation: Explanation, code: str) -> Owner:
    if not (explanation.person_id or explanation.name):
        return Owner()
    if not context.may(people.GET_PROFILE.right):
        return Owner(note="Your role does not show names")
    organisations = context.organisations_for(people.GET_PROFILE.right)
    if organisations:  # a name in the record itself cannot be placed in an organisation
        own_name = ""
        unknown = Owner(note="Not someone in your organisations")
    else:
        own_name = explanation.name
        unknown = Owner(own_name, note="Not known to the bridge")
    # With these codes, the ID is known to be someone else's.
    if not explanation.person_id or code in (LmsCode.L201, LmsCode.L202):
        return unknown
    operation = people.GET_PROFILE.at(context.vpd, refer_to(explanation.person_id))
    try:
        person = await context.site.client.call(operation, within=",".join(organisations or ()))
    except RefusedError:  # not found, or the ID is malformed
        return unknown
    except ServiceError:
        return Owner(own_name, note="The people service did not respond")
    url = context.path("people", (await load_person_hasher(context))(person.person_id))
    return Owner(person.name or own_name, url, "ESR has not sent their details")


async def _load_history(context: PageRequest, letter_id: str) -> list[AuditTrailEntry]:
    """Return the audit entries about a dead letter, newest first, without the mere openings of its page."""
    filters = AuditFilter(about=letter_id, except_action=_VIEW_ACTION)
    async with context.site.reader.trust(context.vpd) as connection:
        return (await list_entries(connection, context.vpd, filters, limit=MAX_HISTORY_ROWS)).entries


PAGES: Final = {
    ("GET", "/trusts/{vpd}/dead-letters"): Page(list_dead_letters, Right.SEE),
    ("POST", "/trusts/{vpd}/dead-letters"): Page(find_staff, Right.PERSON, is_search=True, form_page=list_dead_letters),
    ("GET", "/trusts/{vpd}/dead-letters/{letter}"): Page(show, Right.SEE),
    ("POST", "/trusts/{vpd}/dead-letters/{letter}/reveal"): Page(reveal, Right.REVEAL, form_page=show),
    ("POST", "/trusts/{vpd}/dead-letters/{letter}/edit"): Page(edit, Right.RESOLVE, form_page=show),
    ("POST", "/trusts/{vpd}/dead-letters/{letter}/replay"): Page(replay, Right.RESOLVE, form_page=show),
    ("POST", "/trusts/{vpd}/dead-letters/{letter}/discard"): Page(discard, Right.DISCARD, form_page=show),
    ("POST", "/trusts/{vpd}/dead-letters/{letter}/undo"): Page(undo, Right.DISCARD, form_page=show),
    ("POST", "/trusts/{vpd}/dead-letters/{letter}/look-after"): Page(annotate, Right.RESOLVE, form_page=show),
}
