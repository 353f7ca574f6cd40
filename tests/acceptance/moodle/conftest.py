from datetime import datetime
from functools import partial

import pytest

from shared.common.clock import LONDON
from tests.acceptance.moodle.sites import open_site


@pytest.fixture
def site_opener():
    return partial(open_site, now=datetime(2026, 3, 10, 12, tzinfo=LONDON))
