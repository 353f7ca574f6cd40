"""What the bridge has read of Totara's assignments adds up to Totara's own report."""

import pytest

from services.competency.lms_assignments.store import load_assignments
from shared.db.engine import make_engine
from tests.acceptance.trust import account
from tests.support.embedded import keep_database_running
from tests.support.waiting import run_in_thread


def read_assignments(trust):
    async def load(url):
        engine = make_engine(url, name="test")
        async with engine.connect() as connection:
            rows = await load_assignments(connection, trust.vpd, trust.clock.today())
        await engine.dispose()
        return rows

    with keep_database_running(trust.folder) as server:
        rows = run_in_thread(load(server.url))
    assert (sum(row.is_certified for row in rows), len(rows)) == trust.lms.count_certified()
    return {(row.person_id, row.certification) for row in rows if row.is_requirement}


@pytest.mark.own_bridge
def test_requirements_follow_audiences_and_movers(trust):
    site = trust.lms
    nurse, mover = trust.employ(), trust.employ()
    trust.run_nights()
    site.add_certification("UNMAPPED")
    site.add_account("agency")
    site.set_audience("Ward", [account(nurse), account(mover), "agency"])
    site.assign_group("FIRE", "audience", "Ward")
    site.assign_group("UNMAPPED", "audience", "Theatre")
    site.run_cron()
    for person in (nurse, mover):
        site.complete(account(person), "FIRE", trust.ago(10))
    trust.run_nights()
    assert read_assignments(trust) == {(nurse, "FIRE"), (mover, "FIRE"), ("", "FIRE")}

    site.set_audience("Ward", [account(nurse), "agency"])
    site.set_audience("Theatre", [account(mover)])
    site.run_cron()
    trust.run_nights()
    assert read_assignments(trust) == {(nurse, "FIRE"), (mover, "UNMAPPED"), ("", "FIRE")}
