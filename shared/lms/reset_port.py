"""Optional driver operations for an LMS in which the bridge's own plugin resets courses whose training is due.

The plugin does that by itself every night, but only in the accounts that the bridge has named as managed.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol, runtime_checkable


@dataclass(frozen=True, slots=True)
class DueReset:
    """A completion whose course is to be reset. ``completed_on`` is an ISO day."""

    idnumber: str
    certification: str
    completed_on: str


@runtime_checkable
class ReadsResets(Protocol):
    """The part of ``SupportsResets`` that changes nothing."""

    async def preview_resets(self, idnumbers: Sequence[str]) -> list[DueReset]:
        """Return the resets that the next night would do in these accounts if they were managed."""
        ...

    async def list_waiting_resets(self, prefix: str) -> list[DueReset]:
        """Return the resets that wait for approval in accounts whose idnumber starts with ``prefix``.

        No call is made if this driver's last ``check`` or ``describe_plugin`` found none waiting on the site.
        """
        ...


@runtime_checkable
class SupportsResets(ReadsResets, Protocol):
    """A learning driver that controls its plugin's resets. With a plugin that is too old, nothing is done."""

    async def set_managed_accounts(self, prefix: str, idnumbers: frozenset[str], *, is_planned: bool) -> None:
        """Make these the only managed accounts among those whose idnumber starts with ``prefix``.

        With ``is_planned``, the resets that are due in newly managed accounts need no further approval.
        """
        ...

    async def approve_resets(self, resets: Sequence[DueReset]) -> None:
        """Approve those of these resets that still wait with the same day. The plugin's next night does them."""
        ...

    async def undo_resets(self, prefix: str) -> None:
        """Stop managing the accounts, and put back their work wherever that is possible."""
        ...
