"""The version of this release, and what waits while processes of an earlier release still run (ADR 60)."""

import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from shared.errors import DecisionError

RELEASE: Final = "0.6.0"

UNRECORDED: Final = "0.2.0"
"""The release of a process that does not state its own. It may also be an earlier one."""

OVERDUE_SECONDS: Final = 30 * 60
"""An upgrade that takes longer needs attention."""


def is_earlier(release: str, other: str) -> bool:
    """Compare two versions such as ``0.10.2``."""
    return [*map(int, release.split("."))] < [*map(int, other.split("."))]


@dataclass(frozen=True, slots=True)
class Upgrade:
    """How far an upgrade to this release has come. Without ``older`` services, there is none."""

    older: Mapping[str, str] = field(default_factory=dict)
    """The earliest release of each service that has a process earlier than this one."""
    stops_everything: bool = False
    """Whether those processes are of 0.1, which cannot read this release's messages."""
    noticed_at: float = field(default=0.0, compare=False)
    """When this process first saw them, on the monotonic clock."""

    @property
    def is_unfinished(self) -> bool:
        """Whether any process of an earlier release is running."""
        return bool(self.older)

    @property
    def is_overdue(self) -> bool:
        """Whether it has been unfinished for so long that someone should look."""
        return self.is_unfinished and time.monotonic() - self.noticed_at >= OVERDUE_SECONDS

    def must_stand_by(self, service: str) -> bool:
        """Whether this release leaves a service's messages and tasks alone, so that two releases never share them."""
        return service in self.older or (self.stops_everything and self.is_unfinished)

    def find_lacking(self, since: str, service: str = "") -> list[str]:
        """Return the services that still run a release before ``since``, among all or only ``service``."""
        older = self.older.items() if since else ()
        return sorted(name for name, release in older if service in ("", name) and is_earlier(release, since))

    def require(self, since: str, service: str = "") -> None:
        """Raise DecisionError unless every process, or each one of ``service``, has a feature of release ``since``."""
        if lacking := self.find_lacking(since, service):
            raise DecisionError(
                f"this waits for the upgrade to {RELEASE}, because an earlier release of {', '.join(lacking)} is "
                "still running. Try again when it has been replaced"
            )


NO_UPGRADE: Final = Upgrade()
