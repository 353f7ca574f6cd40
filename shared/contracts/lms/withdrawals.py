"""HTTP contract of ``outbound`` for withdrawals that are over a trust's daily limit and wait for approval."""

from datetime import date
from typing import Final, Literal

from pydantic import Field

from shared.contracts.base import TRUST, RequestModel, ResponseModel, SampleLimit, StrictReason
from shared.contracts.command import Command, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right

System = Literal["esr", "lms"]
"""The system that records would be withdrawn from."""


class WithdrawalQuery(RequestModel):
    """Query parameters for listing held withdrawals."""

    limit: SampleLimit = 20


class WithdrawalDecision(StrictReason):
    """A decision on the held withdrawals from one system. ``expected`` is the number that the operator reviewed."""

    system: System
    expected: int = Field(ge=1)


class HeldWithdrawal(ResponseModel):
    """A training record that would be withdrawn."""

    person_id: str
    key: str
    competence_name: str
    achieved_on: date


class SystemWithdrawals(ResponseModel):
    """The number of held withdrawals from one system, the records that it holds, the daily limit and a sample."""

    withdrawals: int
    records: int
    allowed: int
    items: list[HeldWithdrawal]


class HeldWithdrawals(ResponseModel):
    """Held withdrawals from ESR of what the LMS removed, and from the LMS of what ESR removed."""

    esr: SystemWithdrawals
    lms: SystemWithdrawals


class ApprovedWithdrawals(ResponseModel):
    """The number of withdrawals approved."""

    approved: int


class RejectedWithdrawals(ResponseModel):
    """The number of withdrawals rejected, and of completions that will be written back to the LMS."""

    rejected: int
    restoring: int


_WITHDRAWALS: Final = f"{TRUST}/guards/withdrawals"

GET_WITHDRAWALS: Final = Operation("outbound", "GET", _WITHDRAWALS, WithdrawalQuery, HeldWithdrawals, right=Right.SEE)
APPROVE_WITHDRAWALS: Final = Operation(
    "outbound",
    "POST",
    f"{_WITHDRAWALS}/approve",
    WithdrawalDecision,
    ApprovedWithdrawals,
    Audit("guards: approve", "{system}-withdrawals"),
    right=Right.RELEASE,
)
REJECT_WITHDRAWALS: Final = Operation(
    "outbound",
    "POST",
    f"{_WITHDRAWALS}/reject",
    WithdrawalDecision,
    RejectedWithdrawals,
    Audit("guards: reject", "{system}-withdrawals"),
    right=Right.RELEASE,
)

_DECISION: Final = (
    Option("system", "The system that the records would be withdrawn from.", name="--from"),
    Option("expected", "Number of withdrawals you saw on hold."),
)
_COLUMNS: Final = {"Person": "{person_id}", "Achieved": "{achieved_on}", "Competence": "{competence_name!c}"}

COMMANDS: Final = (
    Command(
        "withdrawals held",
        GET_WITHDRAWALS,
        "Show the withdrawals from ESR and from the LMS that are on hold.",
        (Option("limit", "Number of records to list for each system."),),
        text=(
            "From ESR: {esr.withdrawals:,} on hold, of {esr.records:record}. The daily limit is {esr.allowed:,}.",
            Table(_COLUMNS, of="esr.items"),
            "From the LMS: {lms.withdrawals:,} on hold, of {lms.records:record}. The daily limit is {lms.allowed:,}.",
            Table(_COLUMNS, of="lms.items"),
        ),
    ),
    Command(
        "withdrawals approve",
        APPROVE_WITHDRAWALS,
        """Approve the withdrawals on hold.

        Nothing is approved if their number differs from --expected.
        """,
        _DECISION,
        text="Approved {approved:withdrawal}.",
    ),
    Command(
        "withdrawals reject",
        REJECT_WITHDRAWALS,
        "Reject the withdrawals on hold. Completions that stay in ESR are written back to the LMS.",
        _DECISION,
        text="Rejected {rejected:withdrawal}.[ {restoring:completion} will be written back to the LMS.]",
    ),
)
