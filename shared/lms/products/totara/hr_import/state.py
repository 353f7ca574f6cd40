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
from shared.lms.driver_state import DriverState, DriverStateStorage, StateEntries

STARTED: Final = time.time()
"""The start time of this process."""


@dataclass(slots=True)
class SentRow:
    """One row of a delivered file. ``quiet`` means that it may change nothing and so not be logged."""

    key: str
    quiet: bool


@dataclass(slots=True)
class LoggedResult:
    """The logged result of one row, stored until it is acknowledged."""

    element: str
    key: str
    status: Literal["applied", "accepted", "rejected", "unknown"]
    code: str


class ImportState:
    """Delivered files with unknown outcomes, logged results, and each row's last modification time."""

    def __init__(self, state: DriverState | None = None) -> None:
        self._state = state or DriverState()

    @classmethod
    async def load(cls, storage: DriverStateStorage, legacy_path: Path) -> Self:
        """Load the stored state. ``legacy_path`` is the file that earlier releases used.

        Raises ConfigurationError if that file is needed and is invalid.
        """
        import_state = cls(await DriverState.open(storage, lambda: read_legacy_file(legacy_path)))
        import_state._backfill_users()
        return import_state

    def _backfill_users(self) -> None:
        """Mark users as existing if an earlier release, which did not track that, sent them without rejection."""
        if not self.items("user"):
            pending_keys = {entry.key for file in self.pending_files("user") for entry in file}
            for key in self._state.get_namespace("user").keys() - pending_keys:
                self.record_item("user", key, exists=True)

    async def flush(self) -> None:
        """Persist the changes."""
        await self._state.flush()

    @property
    def last_log_id(self) -> int:
        """The ID of the last log line read."""
        return int(self._log_value("last", 0))

    @last_log_id.setter
    def last_log_id(self, number: int) -> None:
        self._state.put("log", "last", number)

    @property
    def heard(self) -> list[LoggedResult]:
        """The logged results that have not been acknowledged."""
        return [LoggedResult(*entry) for entry in self._log_value("heard", [])]

    @heard.setter
    def heard(self, said: Sequence[LoggedResult]) -> None:
        self._state.put("log", "heard", [astuple(entry) for entry in said])

    @property
    def has_deleted_users(self) -> bool:
        """Whether the log reported a deleted user. A restart is taken to mean that the setting was fixed."""
        return float(self._log_value("deleted_at", 0)) > STARTED

    def record_deletion(self) -> None:
        """Record that the log reported a deleted user."""
        self._state.put("log", "deleted_at", time.time())

    def pending_files(self, element: str) -> list[list[SentRow]]:
        """Return the files of one kind whose outcome is still unknown, oldest first."""
        return [[SentRow(*row) for row in file] for file in self._state.get_namespace("sent").get(element, [])]

    def set_pending_files(self, element: str, files: Sequence[Sequence[SentRow]]) -> None:
        """Replace the list of pending files of one kind."""
        self._state.put("sent", element, [[astuple(row) for row in file] for file in files])

    def items(self, element: str) -> Mapping[str, bool]:
        """Return the organisations, positions or users that were sent, and whether each is known to exist."""
        return self._state.get_namespace(f"{element}-there")

    def record_item(self, element: str, key: str, *, exists: bool) -> None:
        """Record a sent organisation, position or user, and whether it is known to exist."""
        self._state.put(f"{element}-there", key, exists)

    def drop_item(self, element: str, key: str) -> None:
        """Remove a rejected organisation or position from the state."""
        self._state.delete(f"{element}-there", key)

    def get_account_key(self, idnumber: str) -> str:
        """Return the bridge's key for the idnumber in a user's row."""
        return str(self._state.get_namespace("user-key").get(idnumber, idnumber))

    def set_account_key(self, idnumber: str, key: str) -> None:
        """Record which account a user's row is for. A linked account's row has its own idnumber."""
        if idnumber == key:
            self._state.delete("user-key", idnumber)
        else:
            self._state.put("user-key", idnumber, key)

    def assign_modified_time(self, element: str, key: str, cells: Sequence[str], now: int) -> tuple[int, bool]:
        """Return a row's modification time, and whether the identical row was sent before.

        HR Import skips a row whose time equals the stored one. A repeated row therefore keeps its time, so that it does
        not undo a later change in the LMS, such as a suspension. Every other row gets a later time.
        """
        text = hashlib.sha256("\x1f".join(cells).encode()).hexdigest()[:32]
        previous = self._state.get_namespace(element).get(key)
        if previous is not None and previous[0] == text:
            return int(previous[1]), True
        latest = max(now, int(self._log_value("time", 0)) + 1)
        self._state.put("log", "time", latest)
        self._state.put(element, key, [text, latest])
        return latest, False

    def reserve_time(self, seconds: int) -> None:
        """Make ``assign_modified_time`` give new rows a later time than this."""
        self._state.put("log", "time", max(seconds, int(self._log_value("time", 0))))

    def drop_row(self, element: str, key: str) -> None:
        """Forget a row, so that it is resent with a new time."""
        self._state.delete(element, key)

    def _log_value(self, name: str, default: Any) -> Any:  # noqa: ANN401 - JSON
        return self._state.get_namespace("log").get(name, default)


def read_legacy_file(path: Path) -> StateEntries:
    """Read an earlier release's state file; empty if there is none.

    Raises ConfigurationError if it is invalid.
    """
    if not path.exists():
        return {}
    try:
        stored: dict[str, Any] = json.loads(path.read_text(encoding="utf-8"))
        heard = [LoggedResult(**entry) for entry in stored.get("heard", [])]
        log = {"last": int(stored["last_log_id"]), "time": int(stored["last_time"]), "heard": [*map(astuple, heard)]}
        sent = {
            f"sent/{element}": [[astuple(SentRow(**row)) for row in file] for file in files]
            for element, files in stored["shipments"].items()
        }
        rows = {_legacy_key(name): [str(text), int(seconds)] for name, (text, seconds) in stored["rows"].items()}
        items = {_legacy_key(name, "-there"): bool(exists) for name, exists in stored["items"].items()}
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        raise ConfigurationError(f"{path} is not a valid state file for the HR Import driver. Remove it") from None
    return {f"log/{name}": value for name, value in log.items()} | sent | rows | items


def _legacy_key(name: str, suffix: str = "") -> str:
    """Convert an earlier release's ``<element>:<key>`` name to the current state key."""
    element, _, key = name.partition(":")
    return f"{element}{suffix}/{key}"
