from datetime import datetime

import pytest

from shared.common.clock import LONDON
from tests.acceptance.moodle.sites import open_site
from tests.acceptance.trust import Trust
from tests.support.embedded import keep_database_running


@pytest.fixture
def trust(tmp_path):
    with (
        open_site(tmp_path, datetime(2026, 3, 10, 12, tzinfo=LONDON)) as (site, clock),
        keep_database_running(tmp_path / "bridge"),
    ):
        yield Trust(tmp_path, site, clock)
