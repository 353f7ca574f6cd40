"""HTTP contract of ``outbound`` for mergers of trusts."""

from collections.abc import Sequence
from datetime import date
from typing import Annotated, Final

from pydantic import ConfigDict, Field

from shared.contracts.base import TRUST, Confirmed, Identifier, NoParameters, RequestModel, ResponseModel, StrictReason
from shared.contracts.choices import MAX_ROWS
from shared.contracts.command import Command, Details, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right
from shared.errors import DecisionError

MAX_PAIRS: Final = 5_000

MAX_LISTED: Final = MAX_ROWS

_MAX_PROBLEMS_SHOWN: Final = 20


class NumberPair(RequestModel):
    """One person's numbers before and after a merger. Each side needs an employee number, a person ID or both."""

    model_config = ConfigDict(extra="forbid")

    old_vpd: Identifier = Field(default="", description="Needed only if several old trusts have the number.")
    old_employee_number: Identifier = ""
    old_person_id: Identifier = ""
    new_employee_number: Identifier = ""
    new_person_id: Identifier = ""
    confirmed: Confirmed = False
    row: int = Field(default=0, ge=0, le=10**9, description="The number to use in errors. Default: its position.")


class NumberTable(StrictReason):
    """A table of old and new numbers. All its links are stored, or none."""

    rows: list[NumberPair] = Field(min_length=1, max_length=MAX_PAIRS)
    replace: bool = Field(default=False, description="Give up any account that a person has in the new trust.")


class ImportedNumbers(ResponseModel):
    """The number of people in a table, by result."""

    linked: int
    already_linked: int
    without_account: int


class WaitingLeaver(ResponseModel):
    """A leaver of an old trust, whose account has been kept open since the given day."""

    person_id: str
    since: date


class MergerStatus(ResponseModel):
    """A trust's part in mergers. ``problems`` explains the agreements that have no effect."""

    old_trusts: list[str]
    new_trusts: list[str]
    problems: list[str]
    taken_over: int
    handed_over: int
    kept_open: int
    kept_open_people: Annotated[list[WaitingLeaver], PERSONAL] = Field(default_factory=list)


def build_refusal(problems: Sequence[str]) -> DecisionError:
    """Return the error for a table with these problems."""
    more = len(problems) - _MAX_PROBLEMS_SHOWN
    shown = [*problems[:_MAX_PROBLEMS_SHOWN], *[f"and {more} more"] * (more > 0)]
    return DecisionError(f"nothing was linked: {'; '.join(shown)}")


GET_MERGER: Final = Operation("outbound", "GET", f"{TRUST}/merger", NoParameters, MergerStatus, right=Right.SEE)
IMPORT_NUMBERS: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/merger/numbers",
    NumberTable,
    ImportedNumbers,
    Audit("merger: import", "matches"),
    right=Right.MATCH,
)

COMMANDS: Final = (
    Command(
        "accounts merger show",
        GET_MERGER,
        "Show a trust's merger partners, the accounts handed over and the leavers that are kept open.",
        text=(
            "[Takes accounts over from: {old_trusts}]",
            "[Hands accounts over to: {new_trusts}]",
            Details("problems", "Agreements that have no effect:"),
            "Accounts taken over: {taken_over:,}. Handed over: {handed_over:,}. Leavers kept open: {kept_open:,}.",
            Table({"Person": "{person_id}", "Kept open since": "{since}"}, of="kept_open_people", is_personal=True),
        ),
    ),
)
