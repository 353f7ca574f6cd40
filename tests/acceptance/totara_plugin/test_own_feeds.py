"""What the trust's own HR Import and audiences do without the bridge, on the simulator as on a real site."""

from sandbox.own_feeds import write_own_feeds
from shared.common.clock import SystemClock
from tests.acceptance.esr import ScriptedEsr


async def test_training_follows_the_job_and_the_job_follows_the_idnumber(rig, tmp_path):
    site = rig.site
    today = SystemClock().today()
    esr = ScriptedEsr(tmp_path / "esr.sqlite", "901", SystemClock())
    people = [esr.add_employee(today) for _ in range(3)]
    for person, position in zip(people, ("610001", "610002", "610003"), strict=True):
        esr.edit_assignment(person, position_id=position)
    esr.add_applicant(today)
    site.add_certification("WARD")
    site.assign_group("WARD", "post-holders", "610001,610002")

    def run_night(*, users):
        write_own_feeds(esr.inspect(), tmp_path, today, users=users)
        errors = site.import_files(tmp_path, all_records=True)
        site.run_whole_cron()
        return errors

    assert run_night(users=True) == []
    nurse, retyped, clerk = (site.account(esr.details(person)["employee_number"]).id for person in people)
    assert [site.required_of(user) for user in (nurse, retyped, clerk)] == [{"WARD"}, {"WARD"}, set()]

    site.edit_account(retyped, idnumber="other")
    (error,) = run_night(users=False)
    assert error.startswith("Unable to match useridnumber")
    assert [len(site.jobs(user)) for user in (nurse, retyped, clerk)] == [1, 0, 1]
    assert site.required_of(retyped) == set()
    assert site.check_completions() == []
