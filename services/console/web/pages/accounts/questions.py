"""The list of questions about people's accounts, and the answers to it."""

from dataclasses import dataclass
from typing import Any, Final, Literal

from starlette.responses import Response

from services.console.web.context import FormError, PageRequest
from services.console.web.page_helpers import fetch_optional, fetch_visible, load_person_hasher, send_form
from shared.common.person_numbers import refer_to
from shared.contracts.lms import accounts
from shared.contracts.lms.accounts import HOW_TO_CONFIRM_IN_BULK, MATCH_REASONS, OpenMatch, PersonDecision

PREVIOUS_ACCOUNT_CHOICES: Final = (
    ("own", "Theirs too. Their training follows them, and ESR keeps it"),
    ("wrong", "Someone else's. Its training is withdrawn from ESR"),
)

_SECOND_ACCOUNT_REASONS: Final = ("second-account", "number-moved", "same-name")
_ALTERNATIVES: Final = dict.fromkeys(_SECOND_ACCOUNT_REASONS, "Keep the present account") | {
    "doubtful-link": "Undo the link"
}
SUCCESS_MESSAGES: Final = {
    "link": "The account has been linked. It will keep its learning records.",
    "several": "The decisions have been saved.",
    "new": "None of the accounts were linked. A new account will be created, unless this person has one.",
    "undo": (
        "The link has been undone. What it caused will be reversed, and the person will need to be matched again."
    ),
}
_HOW_TO_CONFIRM: Final = "open that person from this list, and confirm the link on their page"
_DECISION_FIELD: Final = "decision-"
_VERDICTS: Final[dict[str, Literal["link", "new"]]] = {"link": "link", "new": "new"}


@dataclass(frozen=True, slots=True)
class Question:
    """An open match. ``handle`` is the hash that identifies the person in URLs."""

    match: OpenMatch
    handle: str

    @property
    def why(self) -> str:
        """Why the bridge asks."""
        return MATCH_REASONS.get(self.match.reason, self.match.reason)

    @property
    def replaces_account(self) -> bool:
        """Whether a link would replace the person's account, which is decided only on their own page."""
        return self.match.reason in _SECOND_ACCOUNT_REASONS

    @property
    def alternative(self) -> str:
        """What happens if none of the accounts is chosen."""
        return _ALTERNATIVES.get(self.match.reason, "Create a new account")


def read_previous_account(context: PageRequest) -> dict[str, Any]:
    """Return the request field that says whose the replaced account is, if the form has an answer."""
    answer = context.form.get("previous")
    return {"previous": answer} if answer in dict(PREVIOUS_ACCOUNT_CHOICES) else {}


async def fetch_questions(context: PageRequest) -> list[Question] | None:
    """Return the open questions, oldest first, or None if they are unavailable."""
    operation = accounts.LIST_MATCHES.at(context.vpd)
    # An empty list shows no personal data, and should leave no audit entry.
    matches = await fetch_optional(context, operation) and await fetch_visible(context, operation)
    if not matches:
        return None if matches is None else []
    hash_person = await load_person_hasher(context)
    return [Question(match, hash_person(match.person_id)) for match in matches]


async def decide_several(context: PageRequest) -> Response:
    """Store all the decisions that were selected in the list, or none."""
    decisions = _read_decisions(context)
    if not decisions:
        raise FormError("decisions", "Select a decision for at least one person")
    try:
        await send_form(context, accounts.DECIDE_MATCHES, "decide-why", decisions=decisions)
    except FormError as error:
        error.sentence = error.sentence.replace(HOW_TO_CONFIRM_IN_BULK, _HOW_TO_CONFIRM)
        raise
    return context.done(SUCCESS_MESSAGES["several"], "matches")


def _read_decisions(context: PageRequest) -> list[PersonDecision]:
    decisions = []
    for name, value in context.form.items():
        choice, _, lms_id = value.partition(":")
        verdict = _VERDICTS.get(choice)
        if verdict and name.startswith(_DECISION_FIELD):
            person_id = name.removeprefix(_DECISION_FIELD)
            decisions.append(PersonDecision(person_id=refer_to(person_id[:200]), decision=verdict, lms_id=lms_id[:255]))
    return decisions
