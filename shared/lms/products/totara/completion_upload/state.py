"""Persistent state of the completion upload driver, which gets no responses and whose files may wait for days.

Rows are stored as digests, so the state contains no names, idnumbers or dates.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Self

from shared.lms.driver_state import DriverState, DriverStateStorage


@dataclass(frozen=True, slots=True)
class PendingFile:
    """A delivered file that has not been collected yet. ``rows`` and ``groups`` are digests."""

    name: str
    rows: Sequence[str]
    groups: Sequence[str]


class UploadState:
    """The pending files, recent completions, and all evidence ever sent."""

    def __init__(self, state: DriverState | None = None) -> None:
        self._state = state or DriverState()

    @classmethod
    async def load(cls, storage: DriverStateStorage) -> Self:
        """Load the stored state."""
        return cls(await DriverState.open(storage))

    async def flush(self) -> None:
        """Persist the changes."""
        await self._state.flush()

    def next_number(self) -> int:
        """Allocate the next file number, so that file names are never reused."""
        number = int(self._state.get_namespace("last").get("number", 0)) + 1
        self._state.put("last", "number", number)
        return number

    @property
    def files(self) -> list[PendingFile]:
        """The files that were pending at the last poll, and those delivered since."""
        return [PendingFile(name, *digests) for name, digests in self._state.get_namespace("file").items()]

    def add_file(self, file: PendingFile) -> None:
        """Record a file that is being delivered."""
        self._state.put("file", file.name, [list(file.rows), list(file.groups)])

    def remove_file(self, file: PendingFile) -> None:
        """Remove a file that was collected or never arrived."""
        self._state.delete("file", file.name)

    def record_recent(self, number: int, digests: Sequence[str], sent_at: datetime) -> None:
        """Record the completions in a file that is being delivered."""
        self._state.put("recent", str(number), [sent_at.timestamp(), list(digests)])

    def list_recent(self, since: datetime) -> set[str]:
        """Return the completions sent since a time, and drop the earlier ones from the state."""
        for key, (sent_at, _) in list(self._state.get_namespace("recent").items()):
            if sent_at < since.timestamp():
                self._state.delete("recent", key)
        return {digest for _, digests in self._state.get_namespace("recent").values() for digest in digests}

    def was_sent(self, digest: str) -> bool:
        """Whether an evidence item was sent. Each repeated upload would create a duplicate."""
        return digest in self._state.get_namespace("evidence")

    def record_evidence(self, digests: Iterable[str]) -> None:
        """Record evidence as sent."""
        for digest in digests:
            if not self.was_sent(digest):
                self._state.put("evidence", digest, True)
