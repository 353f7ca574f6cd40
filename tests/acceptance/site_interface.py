"""What a story can do on a Totara site. It acts as a learner or an administrator, and reads the site's own database."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime, time
from typing import Any, Literal

from shared.common.clock import LONDON

Renewal = Literal["completion", "expiry", "fixed"]


COLUMNS = {"first_name": "firstname", "last_name": "lastname"}
"""Totara's names for the fields of ``SiteAccount``, where they differ."""


@dataclass(frozen=True)
class SiteAccount:
    idnumber: str
    username: str
    first_name: str
    last_name: str
    email: str
    suspended: bool


@dataclass(frozen=True, order=True)
class SiteEvidence:
    name: str
    """As Totara shows it: ``Completed certification : Fire Safety (until 2027-03-01)``."""
    completed_on: date


@dataclass(frozen=True)
class SiteRecord:
    """A person's current record in a certification."""

    state: str
    """``assigned``, ``certified``, ``window open`` or ``expired``."""
    completed_on: date | None
    expires_on: date | None
    due_on: date | None


class Site(ABC):
    """A Totara site with the plugin. People are named by their account's idnumber."""

    is_real: bool
    lms_settings: dict[str, Any]
    """The ``lms`` section of ``bridge.yaml``."""

    def __init__(self) -> None:
        self._certifications: list[tuple[str, int, Renewal]] = []
        self._empty_backup = self.back_up()

    def add_certification(self, idnumber: str, years: int = 1, renewal: Renewal = "completion") -> None:
        """Add a certification whose window opens a month before it expires."""
        self._certifications.append((idnumber, years, renewal))
        self._add_certification(idnumber, years, renewal)

    def add_account(
        self, idnumber: str, username: str = "", first_name: str = "Sam", last_name: str = "Sample", email: str = ""
    ) -> None:
        """Add an account by hand. With a ``username``, the idnumber may be empty."""
        username = username or f"user-{idnumber}".lower()
        values = {"idnumber": idnumber, "username": username, "firstname": first_name, "lastname": last_name}
        self._add_account(values | {"email": email or f"{username}@trust.example"})

    def edit_account(self, idnumber: str, /, **values: str | bool) -> None:
        """Change fields of ``SiteAccount``."""
        self._edit_account(idnumber, {COLUMNS.get(name, name): value for name, value in values.items()})

    def complete(self, idnumber: str, certification: str, when: date | datetime) -> None:
        """Let a learner complete a certification, at noon if ``when`` is a day.

        They are assigned if need be, and their window is opened early if they are certified. A completion that is not
        later than the current one goes into the history.
        """
        self._complete(idnumber, certification, to_timestamp(when))

    def certified_on(self, idnumber: str, certification: str) -> date | None:
        """Return the day of the current completion. An expired or unassigned person has none."""
        record = self.record(idnumber, certification)
        return record.completed_on if record else None

    def empty(self) -> None:
        """Replace the site with a new one that has the same certifications, and no accounts or training."""
        self.restore(self._empty_backup)
        for certification in self._certifications:
            self._add_certification(*certification)

    @abstractmethod
    def account(self, idnumber: str) -> SiteAccount | None: ...

    @abstractmethod
    def delete_account(self, idnumber: str) -> None: ...

    @abstractmethod
    def redate(self, idnumber: str, certification: str, old_day: date, new_day: date, rows: str = "all") -> None:
        """Move a completion to noon of another day in the completion editor, with the expiry that follows from it.

        ``rows`` is ``current``, ``history`` or ``all``; while the window is open, a completion has one of each.
        """

    @abstractmethod
    def remove(self, idnumber: str, certification: str, day: date, rows: str = "all") -> None:
        """Remove a completion in the editor. If it was current, the newest unexpired one takes its place."""

    @abstractmethod
    def remove_evidence(self, idnumber: str, reference: str) -> None: ...

    @abstractmethod
    def assign(self, idnumber: str, certification: str) -> None: ...

    @abstractmethod
    def unassign(self, idnumber: str, certification: str) -> None: ...

    @abstractmethod
    def run_cron(self, days_ahead: int = 0) -> None:
        """Open windows and expire certifications. A real site needs ``faketime`` for ``days_ahead``."""

    @abstractmethod
    def record(self, idnumber: str, certification: str) -> SiteRecord | None: ...

    @abstractmethod
    def completions(self, idnumber: str, certification: str) -> set[date]:
        """Return the days of all completions, current or history."""

    @abstractmethod
    def evidence(self, idnumber: str) -> list[SiteEvidence]: ...

    @abstractmethod
    def back_up(self) -> str:
        """Back up the database and return the backup's name."""

    @abstractmethod
    def restore(self, backup: str) -> None: ...

    @abstractmethod
    def _add_certification(self, idnumber: str, years: int, renewal: Renewal) -> None: ...

    @abstractmethod
    def _add_account(self, values: Mapping[str, str]) -> None: ...

    @abstractmethod
    def _edit_account(self, idnumber: str, values: Mapping[str, str | bool]) -> None: ...

    @abstractmethod
    def _complete(self, idnumber: str, certification: str, at: int) -> None: ...


def build_lms_settings(url: str, client_id: str, secret_file: str) -> dict[str, Any]:
    return {
        "driver": "totara-plugin",
        "url": url,
        "graphql": {"client_id": client_id, "client_secret_file": secret_file},
    }


def to_account(user: Mapping[str, Any]) -> SiteAccount:
    values = (user[name] for name in ("idnumber", "username", "firstname", "lastname", "email"))
    return SiteAccount(*values, bool(user["suspended"]))


def to_timestamp(when: date | datetime) -> int:
    return int((when if isinstance(when, datetime) else datetime.combine(when, time(12), LONDON)).timestamp())


def to_day(timestamp: int | None) -> date | None:
    return datetime.fromtimestamp(timestamp, LONDON).date() if timestamp and timestamp > 0 else None
