"""Persistent state of the HR Import driver, which gets no responses and whose files may wait for a day.

Without it, the results of an earlier process's files are never reported and the parents it sent are unknown. It
contains no names or e-mail addresses.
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
    """One row of a delivered file. ``quiet`` means that it may change nothing and so not be logged."""

    key: str
    quiet: bool


@dataclass(slots=True)
class Heard:
    """The logged result of one row, stored until it is acknowledged."""

    element: str
    key: str
    status: Literal["applied", "accepted", "rejected", "unknown"]
    code: str


class Memory:
    """Delivered files with unknown outcomes, logged results, and each row's last modification time."""

    def __init__(self, notebook: Notebook | None = None) -> None:
        self._notebook = notebook or Notebook()

    @classmethod
    async def recall(cls, storage: Storage, former: Path) -> Self:
        """Load the stored state. ``legacy_path`` is the file that earlier releases used.

        Raises ConfigurationError if that file is needed and is invalid.
        """
        memory = cls(await Notebook.open(storage, lambda: of_file(former)))
        memory._know_users()
        return memory

    def _know_users(self) -> None:
        """Mark users as existing if an earlier release, which did not track that, sent them without rejection."""
        if not self.items("user"):
            unheard = {one.key for file in self.sent("user") for one in file}
            for key in self._notebook.chapter("user").keys() - unheard:
                self.note_item("user", key, there=True)

    async def keep(self) -> None:
        """Persist the changes."""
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
        """The logged results that have not been acknowledged."""
        return [Heard(*one) for one in self._of_log("heard", [])]

    @heard.setter
    def heard(self, said: Sequence[Heard]) -> None:
        self._notebook.put("log", "heard", [astuple(one) for one in said])

    @property
    def deletes(self) -> bool:
        """Whether the log reported a deleted user. A restart is taken to mean that the setting was fixed."""
        return float(self._of_log("deleted_at", 0)) > STARTED

    def note_deletion(self) -> None:
        """Record that the log reported a deleted user."""
        self._notebook.put("log", "deleted_at", time.time())

    def sent(self, element: str) -> list[list[Sent]]:
        """Return the files of a kind whose outcome is not known, oldest first."""
        return [[Sent(*row) for row in file] for file in self._notebook.chapter("sent").get(element, [])]

    def note_sent(self, element: str, files: Sequence[Sequence[Sent]]) -> None:
        """Remember these files of a kind, and no others."""
        self._notebook.put("sent", element, [[astuple(row) for row in file] for file in files])

    def items(self, element: str) -> Mapping[str, bool]:
        """Return the organisations, positions or users that were sent, and whether each is known to exist."""
        return self._notebook.chapter(f"{element}-there")

    def note_item(self, element: str, key: str, *, there: bool) -> None:
        """Record a sent organisation, position or user, and whether it is known to exist."""
        self._notebook.put(f"{element}-there", key, there)

    def drop_item(self, element: str, key: str) -> None:
        """An organisation or a position was refused."""
        self._notebook.drop(f"{element}-there", key)

    def modified(self, element: str, key: str, cells: Sequence[str], now: int) -> tuple[int, bool]:
        """Return a row's modification time, and whether the identical row was sent before.

        HR Import skips a row whose time equals the stored one. A repeated row therefore keeps its time, so that it does
        not undo a later change in the LMS, such as a suspension. Every other row gets a later time.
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
        """Forget a row that the LMS rejected, so that it is resent with a new time."""
        self._notebook.drop(element, key)

    def _of_log(self, name: str, otherwise: Any) -> Any:  # noqa: ANN401 - JSON
        return self._notebook.chapter("log").get(name, otherwise)


def of_file(path: Path) -> Entries:
    """Read an earlier release's state file; empty if there is none.

    Raises ConfigurationError if it is invalid.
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
