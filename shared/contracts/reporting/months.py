"""HTTP contract and commands for the ledger of months: what each waits for, and an approver's decisions."""

from collections.abc import Iterator
from datetime import date, datetime
from typing import Final, Literal

from pydantic import Field

from shared.common.clock import find_month_end
from shared.common.json_types import Json
from shared.contracts.base import TRUST, NoParameters, ResponseModel, StrictReason, Timestamp
from shared.contracts.command import Argument, Command, Each
from shared.contracts.operation import Audit, Operation
from shared.contracts.reporting.board import EARLIEST_MONTH
from shared.contracts.rights import Right
from shared.errors import DecisionError

EntryAction = Literal["closed", "restated", "left_out", "recounted", "kept"]
"""``recounted``: a count after a recall, which differs from the figure in force and does not replace it."""

MonthState = Literal["provisional", "counting", "closed", "in_doubt", "left_out"]

STATES: Final[dict[MonthState, str]] = {
    "provisional": "provisional",
    "counting": "being counted",
    "closed": "closed",
    "in_doubt": "in doubt after a recall",
    "left_out": "left out",
}

_MONTH_FORMATS: Final = ("%Y-%m", "%m/%Y", "%B %Y", "%b %Y", "%Y-%m-%d", "%d/%m/%Y")


class MonthEntry(ResponseModel):
    """An entry in a month's ledger, with the whole trust's figure. ``who`` is empty for the bridge itself."""

    number: int
    action: EntryAction
    at: Timestamp
    who: str
    why: str
    valid: int | None
    required: int | None
    percent: float | None

    @property
    def was_in_force(self) -> bool:
        """Whether reports have shown its figures."""
        return self.action not in ("recounted", "left_out")


class MonthStatus(ResponseModel):
    """A month that has ended. One that simply closed has no entries."""

    day: date
    name: str
    state: MonthState = Field(description="`in_doubt`: it is closed, but a count after a recall gave another figure.")
    percent: float | None = Field(description="The whole trust's figure that is in force.")
    notes: list[str] = Field(description="What it waits for or lacks, and the decisions on it.")
    entries: list[MonthEntry]


class MonthDecision(StrictReason):
    """A month, and the reason that the board pack will show."""

    month: date = Field(ge=EARLIEST_MONTH, description="Any day of the month.")

    @property
    def day(self) -> date:
        """The month's last day."""
        return find_month_end(self.month)


class RestateRequest(MonthDecision):
    """A month to count now."""

    current_rules: bool = Field(
        default=False, description="Use today's requirements and report settings instead of the month's own."
    )


class KeepRequest(MonthDecision):
    """A month whose figure is to stand."""

    entry: int | None = Field(
        default=None,
        ge=1,
        le=1_000_000,
        description="The entry whose figure to use. By default, the last one in force.",
    )


def parse_month(text: str) -> date:
    """Return a day of the month that a user named. Raises DecisionError."""
    for pattern in _MONTH_FORMATS:
        try:
            return datetime.strptime(text.strip(), pattern).date()  # noqa: DTZ007 - a date only
        except ValueError:
            continue
    raise DecisionError("write the month with its year, as in 2026-09 or 'September 2026'")


def _describe_month(month: Json) -> Iterator[str]:
    yield f"{month['name']} is {STATES[month['state']]}{_format_percent(month)}"
    for note in month["notes"]:
        yield f"  {note}"
    for entry in month["entries"]:
        action = entry["action"].replace("_", " ")
        yield f"  entry {entry['number']}: {action} by {entry['who'] or 'the bridge'}{_format_percent(entry)}"


def _format_percent(item: Json) -> str:
    return "" if item["percent"] is None else f", {item['percent']}%"


_PATH: Final = f"{TRUST}/compliance/months"

LIST_MONTHS: Final = Operation(
    "competency", "GET", _PATH, NoParameters, list[MonthStatus], slow=True, right=Right.SETTINGS
)
RESTATE_MONTH: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/restate",
    RestateRequest,
    MonthStatus,
    Audit("compliance: restate month", "{month}"),
    right=Right.APPLY,
)
LEAVE_OUT_MONTH: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/leave-out",
    MonthDecision,
    MonthStatus,
    Audit("compliance: leave out month", "{month}"),
    right=Right.APPLY,
)
KEEP_MONTH: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/keep",
    KeepRequest,
    MonthStatus,
    Audit("compliance: keep month", "{month}"),
    right=Right.APPLY,
)

_MONTH: Final = (Argument("month", "Such as 2026-09.", kind=str, convert=parse_month),)

COMMANDS: Final = (
    Command(
        "reports months list",
        LIST_MONTHS,
        "List the months that have ended, with what each waits for and its earlier figures.",
        text=Each(_describe_month, empty="No month has ended since ESR's first file."),
    ),
    Command(
        "reports months restate",
        RESTATE_MONTH,
        """Count a month again, or close a provisional one without waiting.

        The board pack shows your reason and the earlier figure. 'keep --entry' goes back to that figure.
        """,
        _MONTH,
        text=("{name} will be counted now.", "next: esrbridge reports months list {target}"),
    ),
    Command(
        "reports months leave-out",
        LEAVE_OUT_MONTH,
        "Leave a month out of the charts. The board pack shows your reason, and you can import a figure instead.",
        _MONTH,
        text=_describe_month,
    ),
    Command(
        "reports months keep",
        KEEP_MONTH,
        "Keep a month's figure after a recall, or go back to an earlier one. The board pack shows your reason.",
        _MONTH,
        text=_describe_month,
    ),
)
