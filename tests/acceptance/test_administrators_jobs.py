"""A trust assigns training by the organisations and positions that its administrators enter. The bridge leaves them."""

import asyncio
from importlib import import_module
from pathlib import Path

import asyncpg
import pytest

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account, edit_person, read_number
from tests.acceptance.site_interface import SiteJob
from tests.acceptance.trust import account
from tests.dialects.esr.records import Person
from tests.dialects.esr.system import SmallEsr
from tests.dialects.known import EXAMPLE
from tests.support.embedded import keep_database_running

LIST_EMPTIED = import_module("services.outbound.migrations.versions.0044_emptied_jobs").LIST_EMPTIED
REQUIRED = {"FIRE", "RESUS"}
WHY = ("--why", "checked")


def assign_by_job(trust):
    trust.settings["accounts"] = LINK_BY_NUMBER | {"jobs": True}
    for certification, kind, name in (("FIRE", "organisation", "WARD"), ("RESUS", "position", "NURSE")):
        trust.lms.add_hierarchy_item(kind, name)
        trust.lms.assign_group(certification, kind, name)


def enter_job(trust, user, manager=None):
    trust.lms.add_job(user, SiteJob("typed", "As typed", manager=manager))
    trust.lms.place_job(user, "typed", "WARD", "NURSE")


def run_cron(trust):
    """Return who must do what, and every e-mail so far."""
    trust.lms.run_cron()
    return trust.lms.requirements(), sorted(email.subject for email in trust.lms.emails())


def answer(trust, verdict, *people):
    (hold,) = trust.run("approvals list", "--json")["holds"]
    only = [f"--only={person}" for person in people]
    trust.run(f"approvals {verdict}", "job-updates", "--checksum", hold["checksum"], *only, *WHY, "--json")


def test_values_that_esr_lacks_stay_and_those_that_it_clears_go(trust):
    assign_by_job(trust)
    trust.settings["accounts"]["fields"] = [{"from": "preferred_name", "to": "known"}]
    trust.lms.define_field("known")
    member, manager = people = trust.employ_team()
    director = trust.lms.add_account("", "director")
    enter_job(trust, director)
    users = [add_old_account(trust, person, fields={"known": "Typed"}) for person in people]
    for user in users:
        enter_job(trust, user, director)
    edit_person(trust, member, preferred_name="Given")
    edit_person(trust, manager, preferred_name="")
    before = run_cron(trust)
    trust.run_nights()
    assert [trust.lms.jobs(user)[0].manager for user in users] == [users[1], director]

    trust.esr.edit_assignment(member, supervisor_person_id="")
    edit_person(trust, member, preferred_name="")
    edit_person(trust, manager, last_name="Renamed")
    trust.run_nights()
    trust.lms.edit_job(users[1], trust.lms.jobs(users[1])[0].idnumber, name="Edited")
    trust.lms.edit_account(users[1], last_name="Edited")
    trust.run_nights()

    assert "Edited" not in (trust.lms.jobs(users[1])[0].name, trust.lms.account(users[1]).last_name)
    assert [trust.lms.jobs(user)[0].manager for user in users] == [None, director]
    assert [trust.lms.fields(user) for user in users] == [{}, {"known": "Typed"}]
    assert trust.lms.required_of(users[0]) == REQUIRED
    assert run_cron(trust) == before
    assert trust.people_needing_attention() == set()


def test_feed_without_posts_leaves_departments_jobs_and_managers(trust):
    assign_by_job(trust)
    trust.settings["profile"] = str(Path(__file__).parents[2] / "docs/examples/example-esr.yaml")
    trust.settings["accounts"] |= {"fields": [{"from": "organisation_name", "to": "ward"}]}
    trust.lms.define_field("ward")
    esr = SmallEsr(EXAMPLE, trust.folder, trust.vpd)
    fern = esr.records.people["Fern"] = Person(1, "Fern", "Sampleton", {trust.ago(3650): "EMP"})
    director = trust.lms.add_account("", "director")
    user = trust.lms.add_account("29900001", "fern", first_name="Fern", last_name="Sampleton", fields={"ward": "Ash"})
    enter_job(trust, director)
    enter_job(trust, user, director)
    jobs = trust.lms.jobs(user)
    before = run_cron(trust)

    for last_name in ("Sampleton", "Renamed"):
        fern.last_name = last_name
        esr.send_feed(trust.clock.today())
        trust.run_nights(esr_runs=False)

    assert trust.lms.account(user).last_name == "Renamed"
    assert (trust.lms.jobs(user), trust.lms.fields(user)) == (jobs, {"ward": "Ash"})
    assert run_cron(trust) == before


def test_job_that_an_administrator_entered_is_adopted_or_a_question(trust):
    assign_by_job(trust)
    starter = trust.esr.add_applicant(trust.first_day)
    rehire, second_post, warden, mover = (trust.employ() for _ in range(4))
    people = (starter, rehire, second_post, warden, mover)
    trust.run_nights()
    trust.esr.terminate(rehire, trust.clock.today())
    trust.run_nights()
    for person in people[:4]:
        enter_job(trust, account(person))
    trust.lms.place_job(account(mover), trust.lms.jobs(account(mover))[0].idnumber, "WARD", "NURSE")
    trust.esr.hire(starter)
    trust.esr.rehire(rehire)
    trust.esr.add_second_post(second_post)
    trust.esr.add_second_post(warden)
    trust.esr.edit_assignment(mover, assignment_id="777")
    trust.run_nights()

    def list_typed():
        return [[job.idnumber == "typed" for job in trust.lms.jobs(account(person))] for person in people]

    assert list_typed() == [[False], [False, True], [False, True], [False, True], [False, False]]
    before = run_cron(trust)
    assert [trust.lms.required_of(account(person)) for person in people] == [REQUIRED] * 5

    trust.lms.place_job(account(mover), account("777"), "WARD", "NURSE")
    answer(trust, "reject", warden)
    answer(trust, "approve")
    trust.run_nights()

    assert list_typed() == [[False], [False], [False, False], [False, True, False], [False]]
    assert run_cron(trust) == before
    assert trust.run("approvals list", "--json")["holds"] == []


def test_managers_entered_by_hand_and_a_choice_of_jobs_are_questions(trust):
    member, esr_manager = trust.employ_team()
    managed, leader = trust.employ(), trust.employ()
    starter = trust.esr.add_applicant(trust.first_day)
    for person in (managed, leader):
        trust.esr.edit_assignment(person, supervisor_person_id="", supervisor_assignment_id="")
    trust.settings["accounts"] |= LINK_BY_NUMBER
    leader_id = add_old_account(trust, leader)
    trust.lms.add_job(leader_id, SiteJob("typed", "As typed"))
    managed_id = add_old_account(trust, managed)
    trust.lms.add_job(managed_id, SiteJob("typed", "As typed", manager=leader_id))
    trust.run_nights()
    starter_id = trust.lms.account(account(starter)).id
    for name in ("Fire warden", "Nurse"):
        trust.lms.add_job(starter_id, SiteJob(name, name))
    trust.esr.hire(starter)
    for number, person in enumerate((esr_manager, managed, leader)):
        trust.esr.edit_assignment(person, assignment_id=f"77{number}")
    trust.run_nights()

    changes = trust.run("approvals show", "job-updates", "--json")["changes"]
    assert {change["person_id"] for change in changes} == {managed, leader, starter}
    assert trust.lms.jobs(managed_id)[0].manager == leader_id
    member_id, manager_id = (trust.lms.account(read_number(trust, person)).id for person in (member, esr_manager))
    assert trust.lms.jobs(member_id)[0].manager == manager_id
    assert [job.name for job in trust.lms.jobs(starter_id)] == ["Fire warden", "Nurse"]


@pytest.mark.own_bridge
def test_what_an_earlier_release_emptied_can_be_put_back(trust):
    assign_by_job(trust)
    trust.lms.add_hierarchy_item("organisation", "OFFICE")
    users = [add_old_account(trust, trust.employ()) for _ in range(2)]
    for user in users:
        enter_job(trust, user)
    trust.run_nights()
    jobs = [trust.lms.jobs(user) for user in users]
    trust.lms.place_job(users[0], jobs[0][0].idnumber, "", "")
    trust.lms.place_job(users[1], jobs[1][0].idnumber, "OFFICE", "")

    async def migrate(url):
        connection = await asyncpg.connect(url)
        await connection.execute(LIST_EMPTIED)
        await connection.close()

    with keep_database_running(trust.folder) as server:
        asyncio.run(migrate(server.url))
    assert len(trust.run("reconciliation overwritten", "emptied-jobs")) == 2
    trust.run("reconciliation undo", "emptied-jobs", "--expected", 2, *WHY)
    trust.run_nights()

    assert run_cron(trust)[0] == {users[0]: REQUIRED, users[1]: {"RESUS"}}
    assert [trust.lms.jobs(user) for user in users] == jobs
    assert (trust.run("reconciliation overwritten"), trust.people_needing_attention()) == ([], set())
