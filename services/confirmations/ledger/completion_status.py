"""Describes a completion's status and next step. No I/O."""

from collections.abc import Sequence
from typing import Any

from shared.contracts.completions.confirmation_codes.descriptions import NEXT_STEPS
from shared.contracts.completions.confirmation_codes.remedies import get_remedy
from shared.contracts.completions.confirmations import CompletionStatus, FullFileDifference, LedgerItem


def describe_status(
    completion: Any,  # noqa: ANN401 - a row
    items: Sequence[LedgerItem],
    differences: Sequence[FullFileDifference],
) -> CompletionStatus:
    """Return the state, code and next step, from the newest item and the LMS's latest report.

    ``completion`` is the stored completion, or None if only its items are known.
    """
    withdrawn = completion is not None and completion.withdrawn > completion.revision
    if not items:
        return _unsent_status(completion, withdrawn=withdrawn)
    last = items[-1]
    if last.state == "open":
        return _open_status(last)
    if last.state == "rejected":
        return _status("refused", last.code, NEXT_STEPS[get_remedy(last.code)])
    state = "withdrawn" if last.sent.change == "withdrawal" else "confirmed"
    return _status(state, last.code, _next_step(state, withdrawn=withdrawn, differs=bool(differences)))


def _next_step(state: str, *, withdrawn: bool, differs: bool) -> str:
    if state == "withdrawn":
        return "nothing, because ESR has removed it"
    if withdrawn:
        return "the LMS has withdrawn it, so a withdrawal will be sent in the next file, or go on the worklist"
    return "a later ESR full file shows different details. An operator needs to compare them" if differs else "nothing"


def _unsent_status(completion: Any, *, withdrawn: bool) -> CompletionStatus:  # noqa: ANN401 - a row
    if completion is None or withdrawn:
        return _status("withdrawn", "", "nothing, because it was never sent to ESR")
    if completion.withheld >= max(completion.revision, 1):
        return _status("withheld", completion.withheld_code, "it will be sent when the cause is fixed")
    return _status("waiting", "", "it will be sent in the next completion file")


def _open_status(item: LedgerItem) -> CompletionStatus:
    if item.overdue:
        return _status(
            "overdue", "", "ESR may still confirm it. Otherwise it will be resent or need an operator's decision"
        )
    if item.due_at:
        return _status("open", "", f"confirmation from ESR is due by {item.due_at.isoformat()}")
    return _status("open", "", "awaiting confirmation from ESR")


def _status(state: str, code: str, next_step: str) -> CompletionStatus:
    return CompletionStatus(state=state, code=code, next=next_step)
