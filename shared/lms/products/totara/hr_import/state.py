"""Persistent state of the HR Import driver, which gets no responses and whose files may wait for a day.

Without it, the results of an earlier process's files are never reported and the parents it sent are unknown. It
contains no names or e-mail addresses.
"""

import hashlib
import time
from collections.abc import Mapping, Sequence
from dataclasses import astuple, dataclass
from typing import Any, Final, Literal, Self

from shared.lms.driver_state import DriverState, DriverStateStorage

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
    async def load(cls, storage: DriverStateStorage) -> Self:
        """Load the stored state."""
        return cls(await DriverState.open(storage))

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
