"""Records when a folder's bridge last finished its work, by the business clock and by the machine's."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final, NamedTuple

from esrbridge.folder import STATE
from shared.common.clock import Clock, FixedClock

MAX_RUN_INTERVAL: Final = timedelta(hours=26)
"""A folder is run at least daily. A day may have 25 hours, and the run itself takes time."""

LONG_PAUSE: Final = timedelta(hours=2)
"""After a longer gap, the folder is evidently not run round the clock."""

_FILE: Final = Path(STATE, "last-run")


class LastRun(NamedTuple):
    """The two times differ in a rehearsal."""

    business_time: datetime
    machine_time: datetime

    def is_recent(self, clock: Clock) -> bool:
        """Whether the next run is not overdue. Without ``--now``, a rehearsal ages from when it really ran."""
        ended = self.business_time if isinstance(clock, FixedClock) else self.machine_time
        return clock.now() - ended <= MAX_RUN_INTERVAL


def record_run(folder: Path, clock: Clock) -> None:
    """Record that a run has just finished."""
    (folder / _FILE).write_text(f"{clock.now().isoformat()} {datetime.now(UTC).isoformat()}\n")


def read_last_run(folder: Path) -> LastRun | None:
    """Return the last run, or None if none is on record."""
    try:
        business_time, machine_time = map(datetime.fromisoformat, (folder / _FILE).read_text().split())
    except (FileNotFoundError, ValueError):
        return None
    return LastRun(business_time, machine_time) if business_time.tzinfo and machine_time.tzinfo else None


def is_after_pause(folder: Path, clock: Clock) -> bool:
    """Return whether the last run was some hours ago."""
    last_run = read_last_run(folder)
    return last_run is not None and clock.now() - last_run.business_time > LONG_PAUSE
