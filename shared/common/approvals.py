"""Remembers the changes that a preview has shown, so that approving it lets exactly those pass the limits."""

import hashlib
from collections.abc import Iterable


class Approvals:
    """The changes that an approver has seen. Each is kept as a digest, which names nobody."""

    def __init__(self, digests: Iterable[str] = ()) -> None:
        self.digests = set(digests)

    def covers(self, *change: object) -> bool:
        """Whether the change with exactly these values was shown."""
        return bool(self.digests) and _digest(change) in self.digests


class PreviewedApprovals(Approvals):
    """Collects the changes of a preview. They count as approved, because they will be if it is applied."""

    def covers(self, *change: object) -> bool:
        """Note a change."""
        self.digests.add(_digest(change))
        return True


def _digest(change: object) -> str:
    return hashlib.blake2b(repr(change).encode(), digest_size=8).hexdigest()
