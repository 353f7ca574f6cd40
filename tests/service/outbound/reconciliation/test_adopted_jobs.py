"""An organisation that an administrator entered is replaced only by a decision."""

import pytest
from sqlalchemy import text

from shared import events
from shared.contracts.lms import approvals
from tests.acceptance.site_interface import SiteJob
from tests.service.outbound.bench import FEED, VPD
from tests.service.outbound.decisions import decide
from tests.service.outbound.reconciliation.conftest import IDNUMBER

AS_IF_IMPORTED = """UPDATE outbound.hierarchy SET refused = '',
seen = jsonb_build_object('kind', kind, 'idnumber', '999-7', 'full_name', 'Ward 7')"""


@pytest.mark.parametrize(("verdict", "required"), [("approve", set()), ("reject", {"FIRE"})])
async def test_another_organisation_waits_for_a_decision(start, verdict, required):
    outbound = await start(accounts={"jobs": True, "hierarchies": True})
    site = outbound.site
    for name in ("WARD", "999-7"):
        site.add_hierarchy_item("organisation", name)
    site.assign_group("FIRE", "organisation", "WARD")
    ward = events.HierarchyChanged(vpd=VPD, cause=FEED, kind="organisation", key="7", name="Ward 7", revision=1)
    await outbound.receive(ward, outbound.person(jobs=()))
    async with outbound.work.engine.begin() as connection:
        await connection.execute(text(AS_IF_IMPORTED))
    site.add_job(IDNUMBER, SiteJob("typed", "As typed"))
    site.place_job(IDNUMBER, "typed", "WARD", "")

    await outbound.receive(outbound.person(jobs=(events.Job("41", "29000001", organisation_id="7"),)))
    await outbound.next_night()
    site.run_cron()
    assert [(job.idnumber, job.name) for job in site.jobs(IDNUMBER)] == [("999-41", "As typed")]
    assert (site.required_of(IDNUMBER), await outbound.issues()) == ({"FIRE"}, {("job-updates", 1, "")})

    await decide(outbound, "job-updates", verdict)
    await outbound.next_night()
    site.run_cron()
    assert (site.required_of(IDNUMBER), await outbound.issues()) == (required, set())


async def test_bridges_own_team_is_no_local_value_while_its_managers_move_waits(start):
    outbound = await start(accounts={"jobs": True}, surges={"max_updates_always": 1})
    managers = ("9000002", "9000003")
    await outbound.receive(*(outbound.person(person, jobs=(events.Job(f"1{person}"),)) for person in managers))
    await outbound.receive(outbound.person(jobs=(events.Job("41", manager_person_id=managers[0]),)))
    await outbound.receive(*(outbound.person(person, jobs=(events.Job(f"2{person}"),)) for person in managers))
    hold = await outbound.client.call(approvals.GET_HOLD.at(VPD, "job-updates"))
    assert [change.subject for change in hold.changes] == ["job replaced"] * 2
