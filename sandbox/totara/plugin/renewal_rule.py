"""Whether a learner's work is newer training than their last completion. No I/O."""

from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

SAME_TRAINING: Final = timedelta(days=14)


@dataclass(frozen=True, slots=True)
class LastTraining:
    """The last completion, and the day of the last one that the bridge did not write."""

    day: date
    expires_on: date
    own_day: date | None

    def is_renewed_by(self, day: date, basis: str) -> bool:
        """Whether doing the whole course on that day is a renewal."""
        if day <= self.day or (self.own_day and day <= self.own_day + SAME_TRAINING):
            return False
        if self.own_day != self.day or basis in ("attendance", "upload"):
            return True
        return day - self.day >= self.expires_on - day
