"""What training people really have. It uses no code of the product and knows nothing of how the bridge works."""

from dataclasses import dataclass, replace
from datetime import date
from typing import Literal


@dataclass(frozen=True)
class Training:
    person: str
    competence: str
    origin: Literal["esr", "lms"]
    day: date
    element: str = ""
    """Its ID in ESR, if that is where it was entered."""


class Oracle:
    """Training is what its origin last said. A restore undoes the LMS's changes that the bridge has not read."""

    def __init__(self, years: dict[str, int]) -> None:
        self._years = years
        self.training: list[Training] = []
        self.used_days: set[tuple[str, date]] = set()
        self.contested: set[str] = set()
        """People for whom the two sides have been made to disagree, which only a person can settle."""
        self.merged: dict[str, str] = {}
        """For each record that is merged, the other record of that person."""
        self._read: list[Training] = []
        self._ever_read: set[Training] = set()
        self._backup: list[Training] = []
        self._is_read_since_backup = True
        self._unread_at_backup: set[Training] = set()
        self._is_restored = False

    def add(self, training: Training) -> None:
        self.training.append(training)
        self.used_days.add((training.person, training.day))

    def correct(self, training: Training, day: date) -> None:
        self.remove(training)
        self.add(replace(training, day=day))

    def remove(self, training: Training) -> None:
        self.training.remove(training)

    def note_lms_read(self) -> None:
        self._read = self.from_origin("lms")
        self._ever_read.update(self._read)
        self._is_read_since_backup, self._is_restored = True, False

    def note_backup(self) -> None:
        self._backup, self._is_read_since_backup = self.from_origin("lms"), False
        still_unread = self._unread_at_backup if self._is_restored else set()
        self._unread_at_backup = still_unread | (set(self._backup) - set(self._read))

    def note_restore(self) -> None:
        # What was entered before the backup and changed before the first read left no trace but in the backup.
        never_read = [training for training in self._backup if training not in self._ever_read]
        in_lms = self._read + never_read if self._is_read_since_backup else self._backup
        self.training = self.from_origin("esr") + in_lms
        self._is_restored = True

    def looks_lost_if_changed(self, training: Training) -> bool:
        """Whether a restored site has no trace of having shown it, so that nobody could tell a change from a loss."""
        return self._is_restored and training in self._unread_at_backup

    def from_origin(self, origin: str) -> list[Training]:
        return [training for training in self.training if training.origin == origin]

    def days(self, person: str, competence: str) -> set[date]:
        """Return the days of the person's training, on whichever of their records it began."""
        records = self.list_records(person)
        return {item.day for item in self.training if item.person in records and item.competence == competence}

    def list_records(self, person: str) -> list[str]:
        """Return a person's records, the current one first. All were hired on one day, so that is the lowest."""
        return sorted({person, self.merged.get(person, person)})

    def expiry(self, competence: str, day: date) -> date:
        return day.replace(year=day.year + self._years[competence])

    def newest_valid(self, competence: str, days: set[date], today: date) -> date | None:
        return max((day for day in days if self.expiry(competence, day) >= today), default=None)
