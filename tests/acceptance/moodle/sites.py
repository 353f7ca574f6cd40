"""Opens the Moodle site that stories run on: the simulator, or a real site (see ``real_site.py``)."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path

from shared.common.clock import FixedClock
from tests.acceptance.moodle.real_site import SiteClock, open_real_site, wants_real_site
from tests.acceptance.moodle.simulated_site import open_simulated_site
from tests.acceptance.moodle.site_interface import MoodleSite


@contextmanager
def open_site(folder: Path, now: datetime) -> Iterator[tuple[MoodleSite, FixedClock]]:
    """Yield the real site if the environment names one, or else a simulator, with the clock that sets its time."""
    clock = (SiteClock if wants_real_site() else FixedClock)(now)
    with open_real_site(folder) if wants_real_site() else open_simulated_site(folder, clock) as site:
        yield site, clock
