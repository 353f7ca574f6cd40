"""Where a person's training is, and whether they can sign in. The outcomes' rules in ``outbound`` decide these."""

from enum import StrEnum
from typing import Final


class CompletionState(StrEnum):
    """Where a completion is on its way to ESR. docs/reference/completions.md explains each."""

    WAITING = "waiting"
    PLANNED = "planned"
    HELD = "held"
    DECLINED = "declined"
    WITHHELD = "withheld"
    WRITTEN = "written"
    SENT = "sent"
    OVERDUE = "overdue"
    UNANSWERED = "unanswered"
    REJECTED = "rejected"
    UNSENDABLE = "unsendable"
    RESENDING = "resending"
    OUTRANKED = "outranked"
    WORKLIST = "worklist"
    EXPIRED = "expired"
    CONFIRMED = "confirmed"
    HELD_BY_ESR = "held_by_esr"
    ABANDONED = "abandoned"
    WITHDRAWAL_HELD = "withdrawal_held"
    WITHDRAWING = "withdrawing"
    WITHDRAWN = "withdrawn"


CASE_STATES: Final = (CompletionState.REJECTED, CompletionState.UNSENDABLE, CompletionState.UNANSWERED)
"""A completion in one of these states is in a task of the kind ``completions``."""

RESENDABLE_STATES: Final = (
    CompletionState.SENT,
    CompletionState.OVERDUE,
    CompletionState.UNANSWERED,
    CompletionState.REJECTED,
    CompletionState.RESENDING,
    CompletionState.OUTRANKED,
    CompletionState.WORKLIST,
    CompletionState.EXPIRED,
)
"""An operator can have a completion sent again only in these states, and only if ESR has not loaded its last item."""


class CopyState(StrEnum):
    """Where training from ESR is on its way to the LMS."""

    WAITING = "waiting"
    FUTURE = "future"
    HELD = "held"
    DECLINED = "declined"
    REFUSED = "refused"
    DELIVERED = "delivered"
    LOST = "lost"
    WITHDRAWAL_HELD = "withdrawal_held"
    WITHDRAWING = "withdrawing"
    KEPT = "kept"
    WITHDRAWN = "withdrawn"


class AccountState(StrEnum):
    """Whether a person can sign in, or why not."""

    OPEN = "open"
    UNVERIFIED = "unverified"
    """The bridge has written an open account, and has not read it back."""
    OTHER_TRUST = "other_trust"
    CLOSING = "closing"
    SUSPENSION_HELD = "suspension_held"
    SUSPENSION_DECLINED = "suspension_declined"
    NOT_DUE = "not_due"
    """They have no open account, and ESR gives no reason for one."""
    QUESTION = "question"
    DUPLICATE = "duplicate"
    REFUSED = "refused"
    WAITING = "waiting"
    LOST = "lost"
    SUSPENDED = "suspended"
    NO_LOGIN_METHOD = "no_login_method"
    NO_PASSWORD = "no_password"  # noqa: S105 - a state
