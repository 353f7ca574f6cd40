"""Completion pages: nightly totals, issues, one completion's history and operator decisions."""

import asyncio
from datetime import timedelta
from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import (
    call_action,
    fetch,
    fetch_optional,
    fetch_people,
    form_field,
    load_person_hasher,
    read_optional_day,
    require_reason,
    show_refusal_at,
)
from services.console.web.pages.completions import lists, texts
from services.console.web.person_choice import choose_person, find_linked_person
from shared.audit.scope import declare_view, note_outcome, note_people
from shared.common.counts import format_count
from shared.common.person_numbers import refer_to
from shared.contracts.attention import answers
from shared.contracts.completions import confirmations, outbound
from shared.contracts.lms import accounts
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import OnePerson

HISTORY_PERIOD: Final = timedelta(days=30)
MAX_COMPLETIONS: Final = 50
MAX_COUNTED: Final = 1000
MAX_REFERENCES: Final = 5

ACTION_LABELS: Final = {
    "resend": "Resend it: it will be marked as a resend",
    "withdraw": "Withdraw it: ESR will be asked to remove it, or it will not be sent",
    "restore": "Undo the withdrawal: it will count again",
    "settle": "Abandon it: nothing more will be sent for it",
    "reopen": "Reopen it",
}

SUCCESS_MESSAGES: Final = {
    "resend": "It will be sent again in the next file, marked as a resend.",
    "withdraw": "It has been withdrawn. Its status says whether ESR still has to remove it.",
    "restore": "It has been restored and will be sent in the next file.",
    "settle": "It has been abandoned. Nothing more will be sent for it unless it changes in the LMS.",
    "reopen": "It has been reopened.",
    "write": "The file has been created. Anything not yet delivered is being sent.",
    "nothing": "There was nothing to send, so no file was created.",
}


async def overview(context: PageRequest) -> Response:
    """Show the nightly totals, the issues that need attention and the search forms."""
    since = context.site.clock.today() - HISTORY_PERIOD
    nights = await fetch(context, confirmations.LIST_NIGHTS.at(context.vpd), since=since)
    stopped, unmatched = await asyncio.gather(
        fetch_optional(context, answers.GET_STOPPED_COMPLETIONS.at(context.vpd)),
        fetch_optional(context, confirmations.LIST_ANOMALIES.at(context.vpd), limit=MAX_COUNTED),
    )
    return context.page(
        "completions/nights.html",
        nights=nights,
        count_stopped=lambda *states: stopped and sum(stopped.states.get(state, 0) for state in states),
        unmatched=None if unmatched is None else len(unmatched.unmatched),
        most=MAX_COUNTED,
    )


async def find_person(context: PageRequest) -> Response:
    """Show a person's completions. Their name or number is posted, so that it appears in no URL or log."""
    return await _render_person(context, "staff")


async def _render_person(context: PageRequest, field: str, **extra: object) -> Response:
    person = await choose_person(context, field, service="confirmations")
    if isinstance(person, Response):
        return person
    return await _render_ledger(context, person, **extra)


async def show_person(context: PageRequest) -> Response:
    """Show the completions of the person in the URL."""
    person = await find_linked_person(context)
    if person is None:
        raise PageError(404, "This person was not found.")
    note_people(person.person_ids)
    return await _render_ledger(context, person)


async def _render_ledger(context: PageRequest, person: OnePerson, **extra: object) -> Response:
    operation = confirmations.GET_LEDGER.at(context.vpd)
    page = await fetch(context, operation, person_id=refer_to(person.person_id), limit=MAX_COMPLETIONS)
    declare_view("looked up completions")
    note_outcome("done" if page.completions else "nothing found")
    return await _render_completions(
        context, page.completions, by_person=True, staff=person.person_id, more=bool(page.next), **extra
    )


async def show_history(context: PageRequest) -> Response:
    """Show one completion's history, found by any of its references."""
    reference = str(context.request.path_params.get("reference") or form_field(context, "reference"))
    page = await fetch(context, confirmations.GET_LEDGER.at(context.vpd), reference=reference, limit=MAX_COMPLETIONS)
    if not page.completions:
        raise PageError(404, "Nothing has been sent with this reference.")
    return await _render_completions(context, page.completions, reference=reference)


async def _render_completions(
    context: PageRequest, completions: list[confirmations.CompletionHistory], **extra: object
) -> Response:
    decisions = await asyncio.gather(*(_fetch_decisions(context, completion) for completion in completions))
    variables: dict[str, Any] = {"by_person": False, "staff": "", "reference": "", "more": False, **extra}
    return context.page(
        "completions/completion.html",
        hash_person=await load_person_hasher(context),
        people=await fetch_people(context, [completion.person_id for completion in completions]),
        histories=list(zip(completions, decisions, strict=True)),
        action_labels=ACTION_LABELS,
        **variables,
    )


async def _fetch_decisions(
    context: PageRequest, completion: confirmations.CompletionHistory
) -> list[accounts.StoredDecision] | None:
    """Return the operator decisions about a completion, newest first; None if unavailable.

    A decision is stored under the reference or, if the completion was identified by key, under the person.
    """
    references = list(dict.fromkeys(item.sent.reference for item in completion.items))[-MAX_REFERENCES:]
    decisions: list[accounts.StoredDecision] = []
    for subject in (*references, refer_to(completion.person_id)):
        fetched = await fetch_optional(context, accounts.LIST_DECISIONS.at(context.vpd), subject=subject)
        if fetched is None:
            return None
        relevant = [decision for decision in fetched if decision.decision in ACTION_LABELS]
        decisions += [item for item in relevant if subject in references or item.details.get("key") == completion.key]
    return sorted(decisions, key=lambda decision: decision.at, reverse=True)


async def decide(context: PageRequest) -> Response:
    """Resend, withdraw or abandon, or undo that, for one completion, a file or a rejection code."""
    decision = form_field(context, "decision")
    target = _read_target(context)
    form_id = form_field(context, "place", 20) or "decide"
    if decision not in ACTION_LABELS:
        raise FormError(f"{form_id}-decision", "Select what to do")
    why = require_reason(context, f"{form_id}-why")
    fields: dict[str, Any] = {"decision": decision, **target}
    operation = outbound.DECIDE_COMPLETION.at(context.vpd)
    with show_refusal_at(f"{form_id}-why"):
        result = await call_action(context, operation, who=context.caller.who, why=why, **fields)
    if "person_id" in target:
        return await _render_person(context, "person_id", done=SUCCESS_MESSAGES[decision])
    return _return_to_page(context, target, decision, result.completions)


def _read_target(context: PageRequest) -> dict[str, str]:
    fields = {name: form_field(context, name) for name in ("reference", "file", "code", "person_id", "key")}
    target = {name: value for name, value in fields.items() if value}
    if not target:
        raise PageError(422, "The form does not identify any completions.")
    return target


def _return_to_page(context: PageRequest, target: dict[str, str], decision: str, count: int) -> Response:
    if "reference" in target:
        return context.done(SUCCESS_MESSAGES[decision], "completions", "references", target["reference"])
    resent = f"{format_count(count, 'completion')} will be sent again in the next file."
    if "file" in target:
        return context.done(resent, "completions", "files", target["file"])
    return context.done(resent, "completions", "items", state="rejected", code=target["code"])


async def _show_decision_form(context: PageRequest) -> Response:
    target = _read_target(context)
    if "reference" in target:
        return await show_history(context)
    if "file" in target:
        return await lists.show_file(context, target["file"])
    if "code" in target:
        return await lists.show_items(context, {"code": target["code"], "state": "rejected"})
    return await _render_person(context, "person_id")


async def write_file(context: PageRequest) -> Response:
    """Write a completion file now, or one for completions that missed a day's cut-off."""
    day = read_optional_day(context, "write-day")
    why = require_reason(context, "write-why")
    operation = outbound.WRITE_COMPLETION_FILE.at(context.vpd)
    with show_refusal_at("write-day" if day else "write-why"):
        done = await call_action(context, operation, who=context.caller.who, why=why, day=day)
    left = "write" if done.completions else "nothing"
    return context.done(SUCCESS_MESSAGES[left], "completions")


_BASE_PATH: Final = "/trusts/{vpd}/completions"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(overview, Right.SEE),
    ("POST", _BASE_PATH): Page(find_person, Right.PERSON, is_search=True, form_page=overview),
    ("GET", f"{_BASE_PATH}/items"): Page(lists.list_items, Right.PERSON),
    ("GET", f"{_BASE_PATH}/refused"): Page(lists.list_rejections, Right.SEE),
    ("GET", f"{_BASE_PATH}/unmatched"): Page(lists.list_unmatched, Right.SEE),
    ("GET", f"{_BASE_PATH}/people/{{person}}"): Page(show_person, Right.PERSON),
    ("GET", f"{_BASE_PATH}/files"): Page(lists.list_files, Right.SEE),
    ("GET", f"{_BASE_PATH}/files/{{name}}"): Page(lists.file_detail, Right.SEE),
    ("GET", f"{_BASE_PATH}/references/{{reference}}"): Page(show_history, Right.PERSON),
    ("GET", f"{_BASE_PATH}/text"): Page(texts.ask_reason, Right.REVEAL),
    ("POST", f"{_BASE_PATH}/text"): Page(texts.reveal, Right.REVEAL, form_page=texts.ask_reason),
    ("POST", f"{_BASE_PATH}/decide"): Page(decide, Right.RESOLVE, form_page=_show_decision_form),
    ("POST", f"{_BASE_PATH}/write"): Page(write_file, Right.RESOLVE, form_page=overview),
}
