from datetime import datetime
from functools import partial

import pytest

from shared.common.clock import LONDON
from tests.acceptance.moodle.driver_rig import KEY, MoodleRig
from tests.acceptance.moodle.sites import open_site


@pytest.fixture
def site_opener():
    return partial(open_site, now=datetime(2026, 3, 10, 12, tzinfo=LONDON))


@pytest.fixture
async def rig(site_opener, tmp_path):
    with site_opener(tmp_path) as (site, clock):
        site.add_certification("FIRE")
        site.add_account(KEY)
        rig = MoodleRig(site, clock)
        yield rig
        await rig.plugin.close()
        await rig.rest.close()
