"""Determines the next operation that brings an account to its desired state. No I/O.

Outbound stores desired state, not a task list. The operation follows from the person's latest state and the account as
last accepted, so retries, reordering and a rebuilt LMS are all the same case. ``desired_state`` computes the desired
account.
"""

from dataclasses import dataclass, replace
from typing import Literal

from shared.lms.writer_port import Account

AccountOperation = Literal["ensure_account", "update_account", "suspend", "reactivate"]


@dataclass(frozen=True, slots=True)
class AccountStep:
    """The next operation for an account, and the account's resulting state."""

    operation: AccountOperation
    account: Account
    is_temporary: bool = False
    """Whether it only frees the account's user name or e-mail address for another account."""
    precedes_suspension: bool = False

    @property
    def is_final(self) -> bool:
        """Whether the account is then in its desired state. A reactivated one may still need updating."""
        return self.operation != "reactivate" and not (self.is_temporary or self.precedes_suspension)


def next_step(desired: Account, current: Account | None, *, reactivates: bool = True) -> AccountStep | None:
    """Return the next step, or None if the LMS is up to date.

    ``reactivates`` is whether the trust lets the bridge reactivate accounts; otherwise an operator does it in the LMS.
    An account is never created only to be suspended. A suspended account is not otherwise changed, because a removed
    person's details are no longer known.
    """
    if current is None:
        return None if desired.suspended else AccountStep("ensure_account", desired)
    if desired.suspended:
        return None if current.suspended else AccountStep("suspend", replace(current, suspended=True))
    if current.suspended:
        return AccountStep("reactivate", replace(current, suspended=False)) if reactivates else None
    return None if desired == current else AccountStep("update_account", desired)
