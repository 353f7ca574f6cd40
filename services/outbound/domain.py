"""Determines the next operation that brings an account to its desired state. No I/O.

Outbound stores desired state, not a task list. The operation follows from the person's latest state and the account as
last accepted, so retries, reordering and a rebuilt LMS are all the same case. ``desired_state`` computes the desired
account.
"""

from dataclasses import dataclass, replace
from typing import Literal

from shared.lms.writer_port import Account

Operation = Literal["ensure_account", "update_account", "suspend", "reactivate"]


@dataclass(frozen=True, slots=True)
class Step:
    """The next operation for one account, and the account as it is once that is done."""

    operation: Operation
    account: Account

    @property
    def last(self) -> bool:
        """Whether the account is then in its desired state. A reactivated one may still need updating."""
        return self.operation != "reactivate"


def next_step(wanted: Account, seen: Account | None, *, reactivates: bool = True) -> Step | None:
    """Return the next step, or None if the LMS is up to date.

    ``reactivates`` is whether the trust lets the bridge reactivate accounts; otherwise an operator does it in the LMS.
    An account is never created only to be suspended. A suspended account is not otherwise changed, because a removed
    person's details are no longer known.
    """
    if seen is None:
        return None if wanted.suspended else Step("ensure_account", wanted)
    if wanted.suspended:
        return None if seen.suspended else Step("suspend", replace(seen, suspended=True))
    if seen.suspended:
        return Step("reactivate", replace(seen, suspended=False)) if reactivates else None
    return None if wanted == seen else Step("update_account", wanted)
