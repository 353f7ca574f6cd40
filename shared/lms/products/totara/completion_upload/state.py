"""What the driver of the completion upload has to remember: nothing answers there, and a file may lie for days.

Rows are remembered by digests: no names, no idnumbers and no dates are in it.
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
    """A file that was put into the folder and not seen to be taken yet. ``rows``, ``groups``: digests."""

    name: str
    rows: Sequence[str]
    groups: Sequence[str]


class Memory:
    """The files that lie in the folder, and evidence that was sent at any time."""

    def __init__(self, notebook: Notebook | None = None) -> None:
        self._notebook = notebook or Notebook()

    @classmethod
    async def recall(cls, storage: Storage, former: Path) -> Self:
        """Return what was kept; ``former``: the file that earlier releases kept it in.

        Raises ConfigurationError when that file is needed and is not one of ours.
        """
        return cls(await Notebook.open(storage, lambda: of_file(former)))

    async def keep(self) -> None:
        """Write down what has changed."""
        await self._notebook.keep()

    def next_number(self) -> int:
        """Return the number of the next file: names are never used twice."""
        number = int(self._notebook.chapter("last").get("number", 0)) + 1
        self._notebook.put("last", "number", number)
        return number

    @property
    def files(self) -> list[Placed]:
        """The files that lay in the folder when it was looked at last, and those placed since."""
        return [Placed(name, *digests) for name, digests in self._notebook.chapter("file").items()]

    def note_file(self, file: Placed) -> None:
        """A file is being placed."""
        self._notebook.put("file", file.name, [list(file.rows), list(file.groups)])

    def drop_file(self, file: Placed) -> None:
        """A file is gone: somebody took it, or it never came to be there."""
        self._notebook.drop("file", file.name)

    def was_sent(self, digest: str) -> bool:
        """Whether an item of evidence was sent: the upload makes another one of each repetition."""
        return digest in self._notebook.chapter("evidence")

    def note_evidence(self, digests: Iterable[str]) -> None:
        """Evidence was sent."""
        for digest in digests:
            if not self.was_sent(digest):
                self._notebook.put("evidence", digest, True)


def of_file(path: Path) -> Entries:
    """Return the entries that a file of an earlier release stands for; none where there is no such file.

    Raises ConfigurationError when it is not one of ours.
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
