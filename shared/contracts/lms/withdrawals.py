"""HTTP contract of ``outbound`` for the daily limits on withdrawals."""

from typing import Final

from shared.contracts.base import TRUST, NoParameters, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.rights import Right


class WithdrawalLimit(ResponseModel):
    """The number of records that one system holds, and of those that may be withdrawn in a day without approval."""

    records: int
    allowed: int


class WithdrawalLimits(ResponseModel):
    """The limits on withdrawals from ESR of what the LMS removed, and from the LMS of what ESR removed."""

    esr: WithdrawalLimit
    lms: WithdrawalLimit


GET_WITHDRAWAL_LIMITS: Final = Operation(
    "outbound", "GET", f"{TRUST}/guards/withdrawals", NoParameters, WithdrawalLimits, right=Right.SEE
)
