"""Describes a completion's status and next step. No I/O."""

from collections.abc import Sequence
from typing import Any

from shared.contracts.confirmation_codes.descriptions import NEXT_STEPS
from shared.contracts.confirmation_codes.remedies import get_remedy


def describe_status(
    completion: Any,  # noqa: ANN401 - a row
    items: Sequence[dict[str, Any]],
    differences: Sequence[dict[str, Any]],
) -> dict[str, str]:
    """Return the state, code and next step, from the newest item and the LMS's latest report.

    ``completion`` is the stored completion, or None if only its items are known.
    """
    withdrawn = completion is not None and completion.withdrawn > completion.revision
    if not items:
        return _unsent_status(completion, withdrawn=withdrawn)
    last = items[-1]
    if last["state"] == "open":
        return _open_status(last)
    if last["state"] == "rejected":
        return _status("refused", last["code"], NEXT_STEPS[get_remedy(last["code"])])
    state = "withdrawn" if last["sent"]["change"] == "withdrawal" else "confirmed"
    return _status(state, last["code"], _next_step(state, withdrawn=withdrawn, differs=bool(differences)))


def _next_step(state: str, *, withdrawn: bool, differs: bool) -> str:
    if state == "withdrawn":
        return "nothing; ESR has given it back"
    if withdrawn:
        return "the LMS has taken it back; a withdrawal goes with the next file"
    return "a later full file of ESR shows something else; an operator compares" if differs else "nothing"


def _unsent_status(completion: Any, *, withdrawn: bool) -> dict[str, str]:  # noqa: ANN401 - a row
    if completion is None or withdrawn:
        return _status("withdrawn", "", "nothing; ESR was never told")
    if completion.withheld >= max(completion.revision, 1):
        return _status("withheld", completion.withheld_code, "sent once the cause has gone")
    return _status("waiting", "", "goes with the next completion file")


def _open_status(item: dict[str, Any]) -> dict[str, str]:
    if item["overdue"]:
        return _status("overdue", "", "a late answer still settles it; else it is sent again, or an operator decides")
    return _status("open", "", f"ESR answers by {item['due_at']}" if item.get("due_at") else "ESR answers")


def _status(state: str, code: str, next_step: str) -> dict[str, str]:
    return {"state": state, "code": code, "next": next_step}
