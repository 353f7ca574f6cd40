"""Past operator decisions about a completion, and the decisions available now."""

from typing import Final

from services.console.web.context import PageRequest
from services.console.web.page_helpers import (
    fetch_optional,
)
from shared.common.person_numbers import refer_to
from shared.contracts.completions.confirmations import CompletionHistory
from shared.contracts.lms import accounts
from shared.contracts.lms.accounts import StoredDecision

MAX_REFERENCES: Final = 5

DECISION_LABELS: Final = {
    "resend": "Resend it: it will be marked as a resend",
    "withdraw": "Withdraw it: ESR will be asked to remove it, or it will not be sent",
    "restore": "Undo the withdrawal: it will count again",
    "settle": "Abandon it: nothing more will be sent for it",
    "reopen": "Reopen it",
}
_REVERSE_DECISIONS: Final = {"withdraw": "restore", "settle": "reopen"}


async def fetch_decisions(context: PageRequest, completion: CompletionHistory) -> list[StoredDecision] | None:
    """Return the operator decisions about a completion, newest first; None if unavailable.

    A decision is stored under the reference or, if the completion was identified by key, under the person.
    """
    references = list(dict.fromkeys(item.sent.reference for item in completion.items))[-MAX_REFERENCES:]
    decisions: list[StoredDecision] = []
    for subject in (*references, refer_to(completion.person_id)):
        fetched = await fetch_optional(context, accounts.LIST_DECISIONS.at(context.vpd), subject=subject)
        if fetched is None:
            return None
        relevant = [decision for decision in fetched if decision.decision in (*DECISION_LABELS, "resend")]
        decisions += [
            decision for decision in relevant if subject in references or decision.details.get("key") == completion.key
        ]
    return sorted(decisions, key=lambda decision: decision.at, reverse=True)


def available_decisions(completion: CompletionHistory, decisions: list[StoredDecision] | None) -> list[tuple[str, str]]:
    """Return the decisions available for a completion, with their labels.

    If earlier decisions are unknown, each action and its reverse are offered; the service rejects an invalid one.
    """
    state = completion.now.state
    newest = {pair: _latest_decision(decisions, pair) for pair in _REVERSE_DECISIONS.items()}
    possible = ["resend"] if completion.items and state in ("open", "overdue", "refused") else []
    for (verdict, reverse), last in newest.items():
        if last != verdict and not (verdict == "settle" and state in ("confirmed", "withdrawn")):
            possible.append(verdict)
        if last == verdict or decisions is None:
            possible.append(reverse)
    return [(name, DECISION_LABELS[name]) for name in possible]


def describe_next_step(completion: CompletionHistory, decisions: list[StoredDecision] | None) -> str:
    """Say what happens next. ``confirmations`` learns of a resend only when it has been sent."""
    if decisions and decisions[0].decision == "resend":
        requested_at = decisions[0].at
        if all(item.sent.sent_at < requested_at for item in completion.items):
            return "resent in the next file, as an operator has asked"
    return completion.now.next


def _latest_decision(decisions: list[StoredDecision] | None, among: tuple[str, str]) -> str:
    return next((decision.decision for decision in decisions or () if decision.decision in among), "")
