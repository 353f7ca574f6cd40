"""What the driver of HR Import has to remember: HR Import answers nothing, and a file may lie for a day.

Without a notebook that is kept, what became of files of an earlier process is never told, and parents of that time are
not known. No names and no addresses are in it.
"""

import hashlib
import json
import time
from collections.abc import Mapping, Sequence
from dataclasses import astuple, dataclass
from pathlib import Path
from typing import Any, Final, Literal, Self

from shared.errors import ConfigurationError
from shared.lms.driver_state import Entries, Notebook, Storage

STARTED: Final = time.time()
"""When this process began."""


@dataclass(slots=True)
class Sent:
    """One row of a file that was placed. ``quiet``: when it changes nothing, nothing is logged of it."""

    key: str
    quiet: bool


@dataclass(slots=True)
class Heard:
    """What the log said of one row, until somebody has written it down."""

    element: str
    key: str
    status: Literal["applied", "accepted", "rejected", "unknown"]
    code: str


class Memory:
    """Placed files whose outcome is not known, what the log said, and the last time of change of each row."""

    def __init__(self, notebook: Notebook | None = None) -> None:
        self._notebook = notebook or Notebook()

    @classmethod
    async def recall(cls, storage: Storage, former: Path) -> Self:
        """Return what was kept; ``former``: the file that earlier releases kept it in.

        Raises ConfigurationError when that file is needed and is not one of ours.
        """
        memory = cls(await Notebook.open(storage, lambda: of_file(former)))
        memory._know_users()
        return memory

    def _know_users(self) -> None:
        """Take users for there who were sent under an earlier release, which did not note it, and not refused."""
        if not self.items("user"):
            unheard = {one.key for file in self.sent("user") for one in file}
            for key in self._notebook.chapter("user").keys() - unheard:
                self.note_item("user", key, there=True)

    async def keep(self) -> None:
        """Write down what has changed."""
        await self._notebook.keep()

    @property
    def last_log_id(self) -> int:
        """The last line of the log that was read."""
        return int(self._of_log("last", 0))

    @last_log_id.setter
    def last_log_id(self, number: int) -> None:
        self._notebook.put("log", "last", number)

    @property
    def heard(self) -> list[Heard]:
        """What the log said and nobody has written down yet."""
        return [Heard(*one) for one in self._of_log("heard", [])]

    @heard.setter
    def heard(self, said: Sequence[Heard]) -> None:
        self._notebook.put("log", "heard", [astuple(one) for one in said])

    @property
    def deletes(self) -> bool:
        """Whether the log told of a user who was deleted. Whoever starts the process anew has mended that."""
        return float(self._of_log("deleted_at", 0)) > STARTED

    def note_deletion(self) -> None:
        """The log tells of a user who was deleted."""
        self._notebook.put("log", "deleted_at", time.time())

    def sent(self, element: str) -> list[list[Sent]]:
        """Return the files of a kind whose outcome is not known, oldest first."""
        return [[Sent(*row) for row in file] for file in self._notebook.chapter("sent").get(element, [])]

    def note_sent(self, element: str, files: Sequence[Sequence[Sent]]) -> None:
        """Remember these files of a kind, and no others."""
        self._notebook.put("sent", element, [[astuple(row) for row in file] for file in files])

    def items(self, element: str) -> Mapping[str, bool]:
        """Return the organisations, positions or users that were sent, and whether they are known to be there."""
        return self._notebook.chapter(f"{element}-there")

    def note_item(self, element: str, key: str, *, there: bool) -> None:
        """An organisation or a position was sent, or is known to be there like a user."""
        self._notebook.put(f"{element}-there", key, there)

    def drop_item(self, element: str, key: str) -> None:
        """An organisation or a position was refused."""
        self._notebook.drop(f"{element}-there", key)

    def modified(self, element: str, key: str, cells: Sequence[str], now: int) -> tuple[int, bool]:
        """Return the time of change for a row, and whether the very row was sent before.

        HR Import passes a row over whose time is the one it holds. So a row that comes again has the time it had, and
        what somebody changed in the LMS since, such as a suspension, is not undone by a mere repetition; every other
        row has a later one.
        """
        text = hashlib.sha256("\x1f".join(cells).encode()).hexdigest()[:32]
        before = self._notebook.chapter(element).get(key)
        if before is not None and before[0] == text:
            return int(before[1]), True
        latest = max(now, int(self._of_log("time", 0)) + 1)
        self._notebook.put("log", "time", latest)
        self._notebook.put(element, key, [text, latest])
        return latest, False

    def drop_row(self, element: str, key: str) -> None:
        """The LMS does not hold a row: it goes with a new time."""
        self._notebook.drop(element, key)

    def _of_log(self, name: str, otherwise: Any) -> Any:  # noqa: ANN401 - JSON
        return self._notebook.chapter("log").get(name, otherwise)


def of_file(path: Path) -> Entries:
    """Return the entries that a file of an earlier release stands for; none where there is no such file.

    Raises ConfigurationError when it is not one of ours.
    """
    if not path.exists():
        return {}
    try:
        held: dict[str, Any] = json.loads(path.read_text(encoding="utf-8"))
        heard = [Heard(**one) for one in held.get("heard", [])]
        log = {"last": int(held["last_log_id"]), "time": int(held["last_time"]), "heard": [*map(astuple, heard)]}
        sent = {
            f"sent/{element}": [[astuple(Sent(**row)) for row in file] for file in files]
            for element, files in held["shipments"].items()
        }
        rows = {_entry(name): [str(text), int(seconds)] for name, (text, seconds) in held["rows"].items()}
        items = {_entry(name, "-there"): bool(there) for name, there in held["items"].items()}
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        raise ConfigurationError(f"{path} is not what the driver of HR Import remembers; remove it") from None
    return {f"log/{name}": value for name, value in log.items()} | sent | rows | items


def _entry(name: str, chapter: str = "") -> str:
    """Return the entry of what an earlier release called ``<element>:<key>``."""
    element, _, key = name.partition(":")
    return f"{element}{chapter}/{key}"
