"""HTTP contract of ``console`` for planning and running bulk replays and discards of dead letters."""

from typing import Final, Literal

from pydantic import Field

from shared.contracts.administration.dead_letters import LetterSelection, SearchTerm
from shared.contracts.base import TRUST, Counts, Limit, NoParameters, Reason, RequestModel, ResponseModel, Timestamp
from shared.contracts.choices import DEFAULT_PAGE_SIZE
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right


class PlanRequest(LetterSelection):
    """The action to take on the dead letters, and its rate. Omitted limits come from the settings."""

    kind: Literal["replay", "discard"] = "replay"
    canary: int | None = Field(default=None, ge=1, le=100)
    per_second: int | None = Field(default=None, ge=1, le=10_000)
    allowed_percent: int | None = Field(default=None, ge=0, le=100)
    insist: bool = False


class RunQuery(RequestModel):
    """Limits the number of runs returned."""

    limit: Limit = DEFAULT_PAGE_SIZE


class RunItemQuery(RequestModel):
    """Query parameters for a page of a run's dead letters. ``after`` is the previous page's last ``place``."""

    state: SearchTerm = ""
    after: int = Field(default=0, ge=0)
    limit: Limit = DEFAULT_PAGE_SIZE


class RunSummary(ResponseModel):
    """A plan or run. ``operation`` is its number, and ``place`` is the count of dead letters processed so far."""

    operation: int
    vpd: str
    kind: str
    """``replay`` or ``discard``."""
    state: str
    """The plan's progress.

    ``collecting``, ``proposed`` (awaiting approval), ``planned``, ``running``, ``paused``, ``halted`` (too many
    failed), ``stopped`` or ``done``.
    """
    who: str
    why: str
    total: int
    approver: str
    starter: str
    canary: int
    per_second: int
    allowed_percent: int
    insist: bool
    place: int
    sent: int
    """The number of dead letters that were sent or closed."""
    stage: str
    """``canary``, ``ramp`` or ``rest``."""
    reason: str
    """Why the run is not continuing."""
    created_at: Timestamp
    changed_at: Timestamp


class RunDetail(RunSummary):
    """A run with its dead letters counted by expected and by actual outcome."""

    expected: Counts
    """``apply``, ``fail_again``, ``superseded``, ``unchanged``, ``unknown``, ``left_out``; ``close`` in a discard."""
    letters: Counts
    """``waiting``, ``sent``, ``quiet``, ``skipped``, ``failed``, ``discarded``, ``undone``, or the line's outcome."""


class RunItem(ResponseModel):
    """A dead letter in a run, with its expected and actual outcome."""

    place: int
    letter: str
    expected: str
    because: str
    state: str
    code: str
    at: Timestamp | None


def _audit(action: str) -> Audit:
    return Audit(action, "plan {number}")


_PATH: Final = f"{TRUST}/dead-letter-runs"
_RUN: Final = f"{_PATH}/{{number}}"

LIST_RUNS: Final = Operation("console", "GET", _PATH, RunQuery, list[RunSummary], right=Right.SEE)
PLAN_RUN: Final = Operation(
    "console",
    "POST",
    _PATH,
    PlanRequest,
    RunDetail,
    Audit("plan {kind}"),
    201,
    right=Right.RESOLVE,
)
GET_RUN: Final = Operation("console", "GET", _RUN, NoParameters, RunDetail, right=Right.SEE)
LIST_RUN_ITEMS: Final = Operation("console", "GET", f"{_RUN}/letters", RunItemQuery, list[RunItem], right=Right.SEE)
START_RUN: Final = Operation(
    "console", "POST", f"{_RUN}/start", Reason, RunDetail, _audit("start"), 202, right=Right.RESOLVE
)
PAUSE_RUN: Final = Operation(
    "console", "POST", f"{_RUN}/pause", Reason, RunDetail, _audit("pause"), right=Right.RESOLVE
)
RESUME_RUN: Final = Operation(
    "console", "POST", f"{_RUN}/resume", Reason, RunDetail, _audit("resume"), 202, right=Right.RESOLVE
)
STOP_RUN: Final = Operation("console", "POST", f"{_RUN}/stop", Reason, RunDetail, _audit("stop"), right=Right.RESOLVE)
UNDO_RUN: Final = Operation("console", "POST", f"{_RUN}/undo", Reason, RunDetail, _audit("undo"), right=Right.DISCARD)
