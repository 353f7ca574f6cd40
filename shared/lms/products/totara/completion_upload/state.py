"""Persistent state of the completion upload driver, which gets no responses and whose files may wait for days.

Rows are stored as digests, so the state contains no names, idnumbers or dates.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from shared.errors import ConfigurationError
from shared.lms.driver_state import Entries, Notebook, Storage


@dataclass(frozen=True, slots=True)
class Placed:
    """A delivered file that has not been collected yet. ``rows`` and ``groups`` are digests."""

    name: str
    rows: Sequence[str]
    groups: Sequence[str]


class Memory:
    """The pending files, and all evidence ever sent."""

    def __init__(self, notebook: Notebook | None = None) -> None:
        self._notebook = notebook or Notebook()

    @classmethod
    async def recall(cls, storage: Storage, former: Path) -> Self:
        """Load the stored state. ``legacy_path`` is the file that earlier releases used.

        Raises ConfigurationError if that file is needed and is invalid.
        """
        return cls(await Notebook.open(storage, lambda: of_file(former)))

    async def keep(self) -> None:
        """Persist the changes."""
        await self._notebook.keep()

    def next_number(self) -> int:
        """Return the number of the next file: names are never used twice."""
        number = int(self._notebook.chapter("last").get("number", 0)) + 1
        self._notebook.put("last", "number", number)
        return number

    @property
    def files(self) -> list[Placed]:
        """The files that were pending at the last poll, and those delivered since."""
        return [Placed(name, *digests) for name, digests in self._notebook.chapter("file").items()]

    def note_file(self, file: Placed) -> None:
        """Record a file that is being delivered."""
        self._notebook.put("file", file.name, [list(file.rows), list(file.groups)])

    def drop_file(self, file: Placed) -> None:
        """Remove a file that was collected or never arrived."""
        self._notebook.drop("file", file.name)

    def was_sent(self, digest: str) -> bool:
        """Whether an evidence item was sent. Each repeated upload would create a duplicate."""
        return digest in self._notebook.chapter("evidence")

    def note_evidence(self, digests: Iterable[str]) -> None:
        """Record evidence as sent."""
        for digest in digests:
            if not self.was_sent(digest):
                self._notebook.put("evidence", digest, True)


def of_file(path: Path) -> Entries:
    """Read an earlier release's state file; empty if there is none.

    Raises ConfigurationError if it is invalid.
    """
    if not path.exists():
        return {}
    try:
        held: dict[str, Any] = json.loads(path.read_text(encoding="utf-8"))
        files = held.get("files", [])
        if held.get("pending"):  # there was one file in the folder once, and no groups were noted
            files = [{"name": held["name"], "rows": held["pending"], "groups": []}]
        lying = {f"file/{one['name']}": [[*map(str, one["rows"])], [*map(str, one["groups"])]] for one in files}
        sent = {f"evidence/{digest}": True for digest in held["evidence"]}
        return {"last/number": int(held["number"])} | lying | sent
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        raise ConfigurationError(f"{path} is not what the driver of uploads remembers; remove it") from None
