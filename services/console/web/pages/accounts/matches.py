"""Pages for matching people to LMS accounts when the match is uncertain, and for past decisions."""

from dataclasses import dataclass
from itertools import chain
from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import (
    fetch,
    fetch_optional,
    form_field,
    load_person_hasher,
    parse_number,
    read_confirmation,
    require_reason,
    send_form,
)
from services.console.web.pages.accounts import match_lists
from services.console.web.pages.accounts.questions import (
    PREVIOUS_ACCOUNT_CHOICES,
    SUCCESS_MESSAGES,
    Question,
    decide_several,
    fetch_questions,
    read_previous_account,
)
from services.console.web.person_choice import choose_person
from shared.audit.scope import declare_view, note_outcome, note_people
from shared.common.person_numbers import refer_to
from shared.contracts.lms import accounts
from shared.contracts.lms.accounts import OpenMatch, StoredDecision
from shared.contracts.rights import Right

MASK: Final = "***"
PAGE_SIZE: Final = 50
MAX_DECISION_NUMBER: Final = 2**63 - 2


@dataclass(frozen=True, slots=True)
class DecisionView:
    """A past decision about a person's account."""

    stored: StoredDecision
    handle: str
    """The hash that identifies the person in URLs."""

    @property
    def can_undo(self) -> bool:
        """Whether the decision is a link that is still active."""
        return self.stored.stands and self.stored.decision == "link"


async def list_matches(context: PageRequest) -> Response:
    """List the open matches and one page of past decisions."""
    after = context.query_param("after")
    cursor = parse_number(after, MAX_DECISION_NUMBER)
    if after and not cursor:
        raise PageError(404, "This page of the list does not exist.")
    decided = await _fetch_decisions(context, after=cursor, limit=PAGE_SIZE + 1)
    older = str(decided[PAGE_SIZE - 1].stored.number) if decided and len(decided) > PAGE_SIZE else ""
    return await _render_list(context, decided=decided and decided[:PAGE_SIZE], older=older, paged=bool(after))


async def find(context: PageRequest) -> Response:
    """Show the decisions about one person. Their name or number is posted, so that it appears in no URL."""
    person = await choose_person(context, "staff", service="outbound")
    if isinstance(person, Response):
        return person
    ids = person.person_ids
    results = [await _fetch_decisions(context, subject=refer_to(person_id), limit=PAGE_SIZE) for person_id in ids]
    declare_view("looked up matches")
    if not any(results):
        note_outcome("nothing found")
    decided = None
    if None not in results:
        decided = list(chain.from_iterable(filter(None, results)))
    return await _render_list(context, decided=decided, staff=person.person_id)


async def _render_list(context: PageRequest, **extra: object) -> Response:
    variables: dict[str, Any] = {"older": "", "paged": False, "staff": ""} | extra
    questions = await fetch_questions(context)
    if questions is None:
        raise PageError(503, "The outbound service did not respond. Try again in a moment.")
    first = min(parse_number(context.query_param("from")), max(len(questions) - 1, 0))
    return context.page(
        "accounts/matches.html",
        total=len(questions),
        first=first,
        questions=questions[first : first + PAGE_SIZE],
        **variables,
    )


async def show(context: PageRequest) -> Response:
    """Show a person and the candidate accounts side by side, with values masked."""
    return _render_match(context, await _fetch_open_match(context))


async def reveal(context: PageRequest) -> Response:
    """Reveal one field of the person and each account, after auditing who viewed it and why."""
    match = await _fetch_open_match(context)
    field = form_field(context, "field", 100)
    if field not in _field_names(match):
        raise FormError("reveal-field", "Select the field you need to see")
    why = require_reason(context, "reveal-why", "Enter why you need to see the values")
    note_people([match.person_id])
    declare_view("revealed", why=why, columns=[field])
    revealed = await fetch(context, accounts.LIST_MATCHES.at(context.vpd), reveal=True)
    shown = next((item for item in revealed if item.person_id == match.person_id), None)
    if shown is None:
        raise PageError(404, "This match has just been decided.")
    return _render_match(context, _with_field_revealed(match, shown, field), field=field)


async def decide(context: PageRequest) -> Response:
    """Link the person to an account, or decide that they need a new one."""
    match = await _fetch_open_match(context)
    verdict, _, lms_id = form_field(context, "decision").partition(":")
    if verdict not in ("link", "new"):
        raise FormError("decision", "Select which account belongs to this person")
    fields: dict[str, Any] = {"decision": verdict, "lms_id": lms_id} | read_confirmation(context, f"link:{lms_id}")
    if verdict == "link":
        fields |= read_previous_account(context)
    await send_form(context, accounts.DECIDE_MATCH.at(refer_to(match.person_id)), "decide-why", **fields)
    is_undone = verdict == "new" and match.reason == "doubtful-link"
    return context.done(SUCCESS_MESSAGES["undo" if is_undone else verdict], "matches")


async def undo(context: PageRequest) -> Response:
    """Undo a link."""
    link = await _fetch_link(context)
    await send_form(
        context, accounts.DECIDE_MATCH.at(refer_to(link.stored.subject)), "undo-why", decision="undo", lms_id=""
    )
    return context.done(SUCCESS_MESSAGES["undo"], "matches")


async def confirm_undo(context: PageRequest) -> Response:
    """Show the confirmation page for undoing a link."""
    return context.page("accounts/match_undo.html", link=await _fetch_link(context))


async def _fetch_open_match(context: PageRequest) -> OpenMatch:
    """Return the open match identified by the URL."""
    person_hash = _person_hash(context)
    hash_person = await load_person_hasher(context)
    for match in await fetch(context, accounts.LIST_MATCHES.at(context.vpd)):
        if hash_person(match.person_id) == person_hash:
            return match
    raise PageError(404, "This match was not found. It may already have been decided.")


async def _fetch_link(context: PageRequest) -> DecisionView:
    """Return the link identified by the URL. It is fetched by number, so its age does not matter."""
    number = parse_number(form_field(context, "n") or context.query_param("n"), MAX_DECISION_NUMBER)
    views = await _fetch_decisions(context, after=number + 1, limit=1) if number else None
    for view in views or ():
        if (view.stored.number, view.handle) == (number, _person_hash(context)) and view.can_undo:
            return view
    raise PageError(404, "This person has no link that can be undone.")


async def _fetch_decisions(
    context: PageRequest, subject: str | None = None, after: int | None = None, *, limit: int
) -> list[DecisionView] | None:
    """Return account decisions, newest first, or None if unavailable."""
    filters: dict[str, Any] = {"subject": subject, "after": after}
    decisions = await fetch_optional(
        context, accounts.LIST_DECISIONS.at(context.vpd), accounts=True, limit=limit, **filters
    )
    if decisions is None:
        return None
    hash_person = await load_person_hasher(context)
    return [DecisionView(decision, hash_person(decision.subject)) for decision in decisions]


def _render_match(context: PageRequest, match: OpenMatch, field: str = "") -> Response:
    question = Question(match, _person_hash(context))
    choices = [(f"link:{candidate.lms_id}", f"Link to account {candidate.lms_id}") for candidate in match.candidates]
    return context.page(
        "accounts/match.html",
        match=match,
        handle=question.handle,
        why_asked=question.why,
        fields=_field_names(match),
        mask=MASK,
        choices=[*choices, ("new", f"None of these: {question.alternative.lower()}")],
        previous_choices=PREVIOUS_ACCOUNT_CHOICES if question.replaces_account else (),
        field=field,
    )


def _person_hash(context: PageRequest) -> str:
    return str(context.request.path_params["person"])


def _field_names(match: OpenMatch) -> list[str]:
    """Return the unique field names of the person, followed by those of the candidate accounts."""
    names = list(match.person)
    for candidate in match.candidates:
        names += candidate.account
    return list(dict.fromkeys(names))


def _with_field_revealed(match: OpenMatch, shown: OpenMatch, field: str) -> OpenMatch:
    """Return the match with one field revealed and the others masked."""
    revealed = {candidate.lms_id: candidate.account.get(field, "") for candidate in shown.candidates}
    person = dict(match.person)
    if field in shown.person:
        person[field] = shown.person[field]
    candidates = []
    for candidate in match.candidates:
        if candidate.lms_id not in revealed:
            continue
        account = dict(candidate.account)
        if field in account:
            account[field] = revealed[candidate.lms_id]
        candidates.append(candidate.model_copy(update={"account": account}))
    return match.model_copy(update={"person": person, "candidates": candidates})


_BASE_PATH: Final = "/trusts/{vpd}/matches"
_MATCH_PATH: Final = f"{_BASE_PATH}/{{person}}"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(list_matches, Right.PERSON),
    ("POST", _BASE_PATH): Page(find, Right.PERSON, is_search=True, form_page=list_matches),
    ("POST", f"{_BASE_PATH}/decide"): Page(decide_several, Right.MATCH, form_page=list_matches),
    **match_lists.PAGES,  # before the paths that take any word for a person
    ("GET", _MATCH_PATH): Page(show, Right.PERSON),
    ("POST", f"{_MATCH_PATH}/reveal"): Page(reveal, Right.REVEAL, form_page=show),
    ("POST", f"{_MATCH_PATH}/decide"): Page(decide, Right.MATCH, form_page=show),
    ("GET", f"{_MATCH_PATH}/undo"): Page(confirm_undo, Right.MATCH),
    ("POST", f"{_MATCH_PATH}/undo"): Page(undo, Right.MATCH, form_page=confirm_undo),
}
