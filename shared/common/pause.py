"""The state of a trust that is moving or being restored (ADR 0072). No I/O."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

BY_ADMINISTRATOR: Final = "by-administrator"
HANDED_OVER: Final = "handed-over"
IMPORTING: Final = "importing"


@dataclass(frozen=True, slots=True)
class Pause:
    """Whether a trust is paused, and why. The default is a trust that is served."""

    reason: str = ""
    is_importing: bool = False
    """Kept apart from ``reason``, so that the end of an import does not resume a trust that was paused before it."""
    since: datetime | None = None
    replaced_at: datetime | None = None
    """When an import last replaced the trust's data."""

    @property
    def code(self) -> str:
        """Why the trust is not served. Empty if it is."""
        return IMPORTING if self.is_importing else self.reason

    def is_obsolete(self, timestamp: int, now: datetime) -> bool:
        """Return whether a message of this time is about data that an import replaces. 0 is an unknown time."""
        if self.is_importing:
            return True
        # If the importing machine's clock was ahead, new messages would look old.
        if self.replaced_at is None or now < self.replaced_at:
            return False
        return 0 < timestamp < int(self.replaced_at.timestamp())
