"""What marks a demo's folder, and how far its nights have got."""

from datetime import date, datetime, time
from pathlib import Path
from typing import Final

from shared.common.atomic_files import write_atomically
from shared.common.clock import LONDON, FixedClock

ESR_STATE: Final = "sandbox-esr.sqlite"
LMS_STATE: Final = "sandbox-totara.sqlite"
FIRST_DAY: Final = date(2026, 3, 2)
THIRD_DAY: Final = date(2026, 3, 4)

_DAY_FILE: Final = "demo-day.txt"
_AFTER_THE_NIGHT: Final = time(6, 45)


def is_demo(folder: Path) -> bool:
    """Return whether ``esrbridge demo`` made this folder."""
    return (folder / ESR_STATE).exists()


def read_day(folder: Path) -> date | None:
    """Return the day on which the last finished night ended, or None if there has been none."""
    path = folder / _DAY_FILE
    return date.fromisoformat(path.read_text("utf-8")) if path.exists() else None


def save_day(folder: Path, day: date) -> None:
    """Record that the night before ``day`` is finished."""
    write_atomically(folder / _DAY_FILE, day.isoformat().encode())


class MorningClock(FixedClock):
    """Stands just after the demo's last night. It follows the folder, so that an open console shows a further night."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        super().__init__(self.now())

    def now(self) -> datetime:
        """Return that morning's time."""
        return datetime.combine(self.today(), _AFTER_THE_NIGHT, LONDON)

    def today(self) -> date:
        """Return that morning's date."""
        return read_day(self._folder) or THIRD_DAY
