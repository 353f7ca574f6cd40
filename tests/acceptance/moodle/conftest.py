"""Stories on Moodle run on the simulator, or on a real site if the environment names one (see ``real_site.py``)."""

from datetime import datetime

import pytest

from shared.common.clock import LONDON, FixedClock
from tests.acceptance.moodle.real_site import SiteClock, open_real_site, wants_real_site
from tests.acceptance.moodle.simulated_site import open_simulated_site
from tests.acceptance.trust import Trust
from tests.support.embedded import keep_database_running


@pytest.fixture
def trust(tmp_path):
    clock = (SiteClock if wants_real_site() else FixedClock)(datetime(2026, 3, 10, 12, tzinfo=LONDON))
    with (
        open_real_site(tmp_path) if wants_real_site() else open_simulated_site(tmp_path, clock) as site,
        keep_database_running(tmp_path / "bridge"),
    ):
        yield Trust(tmp_path, site, clock)
