"""Every pass in Totara has a fate, whoever was assigned, whichever account they used, and whoever recorded it."""

from datetime import timedelta

import pytest

from tests.acceptance.established import add_old_account, read_person
from tests.acceptance.every_pass import add_namesake, count_unverified, go_live, link_second_accounts, list_questions
from tests.acceptance.trust import CERTIFICATIONS, FIRE, RESUSCITATION, add_years
from tests.support.acceptance.catalogue import TO_ESR, assign, count_fates, list_misses, list_tasks, settle
from tests.support.acceptance.holds import WHY

pytestmark = pytest.mark.timeout(1800)

ASSIGNMENTS = ("assigned", "never assigned", "audience removed")
RECORDERS = ("activity", "manager", "upload", "class", "rpl")

REAL_PASSES = """
SELECT userid FROM {course_completions} WHERE timecompleted > 0 AND COALESCE(rpl, '') NOT LIKE 'Exempt%'
UNION SELECT userid FROM {certif_completion} WHERE timecompleted > 0
UNION SELECT userid FROM {certif_completion_history} WHERE timecompleted > 0
"""


def choose_competence(case):
    """A course is either a seminar or has activities."""
    return RESUSCITATION if case.recorder == "class" else FIRE


def assign_audience(trust, cases, *assignments):
    trust.lms.set_audience("ward", [case.user for case in cases if case.assignment in assignments])
    trust.lms.run_cron()


def test_the_fates_add_up_to_the_sites_passes(trust):
    cases = go_live(trust, ASSIGNMENTS, RECORDERS)
    for certification in ("FIRE", "RESUS"):
        trust.lms.assign_group(certification, "audience", "ward")
    assign_audience(trust, cases, "assigned", "audience removed")
    assign_audience(trust, cases, "assigned")
    day = trust.ago(1)
    for case in cases:
        trust.lms.study(case.user, CERTIFICATIONS[choose_competence(case)][0], day, case.recorder)
    trust.lms.run_whole_cron()
    trust.run_nights(2)
    # A waiver is no pass until it has certified someone.
    cases = [case for case in cases if case.recorder != "rpl" or case.assignment == "assigned" or not case.is_unlinked]
    if trust.lms.is_real:
        assert {row["userid"] for row in trust.lms.select(REAL_PASSES)} == {case.user for case in cases}

    link_second_accounts(trust, [case for case in cases if case.is_unlinked], passes=len(cases))
    for _ in range(3):
        trust.lms.run_whole_cron()
        trust.run_nights()

    waived = [case for case in cases if case.recorder == "rpl"]
    in_esr = {case.name: trust.esr.days(case.person, choose_competence(case)) for case in cases}
    assert in_esr == {case.name: [] if case in waived else [day] for case in cases}
    assert count_fates(trust, TO_ESR) == {"in-esr": len(cases) - len(waived), "miss": len(waived)}
    assert {miss[0] for miss in list_misses(trust) if miss[1] == TO_ESR} == {case.person for case in waived}
    assert (list_questions(trust), count_unverified(trust)) == ({}, 0)
    assert set(trust.lms.requirements()) <= {case.user for case in cases if case.assignment == "assigned"}
    if trust.lms.is_real:
        assert trust.lms.check_completions() == []


def test_an_unassigned_pass_follows_the_register_and_is_there_on_assignment(trust):
    people = absent, assigned, removed, half, late, brought = [trust.employ() for _ in range(6)]
    day = trust.ago(3)
    trust.esr.add(brought, FIRE, trust.ago(1))
    trust.run_nights()
    for person in (absent, assigned, removed):
        trust.lms.study(trust.account(person), "RESUS", day, "class")
    trust.lms.study(trust.account(late), "RESUS", trust.ago(380), "class")
    trust.lms.study(trust.account(half), "FIRE", day, "first-half")
    trust.lms.study(trust.account(brought), "FIRE", day, "activity")
    trust.run_nights(2)
    assert count_fates(trust, TO_ESR) == {"in-esr": 4, "part": 1}
    assert trust.lms.requirements() == {}

    trust.lms.study(trust.account(absent), "RESUS", day, "no-show")
    trust.lms.assign(trust.account(assigned), "RESUS")
    trust.lms.remove(trust.account(removed), "RESUS", day)
    trust.lms.run_whole_cron()
    trust.run_nights(2)
    assert [trust.esr.days(person, RESUSCITATION) for person in people] == [[], [day], [], [], [], []]
    record = trust.lms.record(trust.account(assigned), "RESUS")
    assert (record.state, record.completed_on, record.expires_on) == ("certified", day, add_years(day, 1))
    assert (list_tasks(trust), trust.people_needing_attention()) == ([], set())


def test_someone_who_has_lost_their_assignment_still_renews(trust):
    people = due, expired = trust.employ(), trust.employ()
    trust.run_nights()
    for person, age in zip(people, (340, 370), strict=True):
        trust.lms.complete_course(trust.account(person), "RESUS", trust.ago(age), "activity")
    trust.lms.run_cron()
    day = trust.clock.today() - timedelta(days=1)
    for person in people:
        trust.lms.unassign(trust.account(person), "RESUS")
        trust.lms.study(trust.account(person), "RESUS", day, "activity")
    trust.run_nights(2)
    assert [max(trust.esr.days(person, RESUSCITATION)) for person in people] == [day, day]

    trust.lms.assign(trust.account(due), "RESUS")
    trust.lms.assign(trust.account(expired), "RESUS")
    trust.lms.run_whole_cron()
    records = [trust.lms.record(trust.account(person), "RESUS") for person in people]
    assert {(record.state, record.completed_on) for record in records} == {("certified", day)}


def test_only_a_namesake_with_a_recent_pass_is_a_question_and_only_once(trust):
    trust.settings["accounts"] = {"link": {"by": "auto"}, "owners": {"idnumber": "lms"}}
    people = stranger, closed_later, unused, long_ago, numbered, closed, relative = [trust.employ() for _ in range(7)]
    for person in people:
        add_old_account(trust, person)
    trust.run_nights()
    details = {
        numbered: {"idnumber": "87654321"},
        closed: {"suspended": True},
        relative: {"first_name": "Zebedee"},
        closed_later: {"last_name": read_person(trust, closed_later)["last_name"].upper()},
    }
    users = {person: add_namesake(trust, person, **details.get(person, {})) for person in people}
    for person in set(people) - {unused}:
        trust.lms.complete(users[person], "FIRE", trust.ago(500 if person == long_ago else 2))
    trust.run_nights()
    assert list_questions(trust) == {person: [users[person]] for person in (stranger, closed_later)}
    assert count_unverified(trust) == 2

    trust.run("accounts new", stranger, *WHY, code=None)
    trust.lms.edit_account(users[closed_later], suspended=True)
    trust.lms.complete(users[stranger], "RESUS", trust.ago(1))
    trust.run_nights()
    assert list(list_questions(trust)) == [closed_later]
    assert (count_unverified(trust), trust.received_by_esr()) == (1, [])


def test_a_former_name_and_a_recent_leaver_are_asked_about_too(trust):
    people = renamed, leaver = trust.employ(), trust.employ()
    trust.run_nights()
    users = {person: add_namesake(trust, person) for person in people}
    former_name = read_person(trust, renamed)["last_name"]
    trust.esr.edit_person(renamed, last_name="Quinhurst", previous_last_name=former_name)
    trust.esr.terminate(leaver, trust.ago(0))
    trust.run_nights(2)
    for user in users.values():
        trust.lms.complete(user, "FIRE", trust.ago(1))
    trust.run_nights()
    assert list_questions(trust) == {person: [user] for person, user in users.items()}
    assert count_fates(trust, TO_ESR) == {"not-verified": 2}
    assert all("second account" in task["text"] for task in list_tasks(trust))

    for person, user in users.items():
        trust.run("accounts link", person, user, *WHY, code=None)
    trust.run_nights(3)
    assert [trust.esr.days(person, FIRE) for person in people] == [[trust.ago(1)]] * 2
    assert (trust.lms.account(users[leaver]).suspended, list_tasks(trust)) == (True, [])


def test_an_unassigned_pass_in_a_successor_is_a_miss_until_that_is_settled(trust):
    clerk, *nurses = people = [trust.employ() for _ in range(4)]
    trust.lms.add_certification("WASTE", name="Waste handling")
    trust.run_nights()
    assign(trust, people, "RESUS")
    assign(trust, nurses, "FIRE")
    trust.run_nights()
    trust.lms.add_certification("C0412", 2, name="Fire Safety 2027")
    assign(trust, nurses, "C0412")
    for certification in ("C0412", "WASTE"):
        trust.lms.study(trust.account(clerk), certification, trust.ago(1), "activity")
    trust.run_nights()
    assert list_misses(trust) == {(clerk, TO_ESR, "C0412", "catalogue-changed")}
    assert count_fates(trust, TO_ESR) == {"local": 1, "miss": 1}

    settle(trust, "C0412 replaces")
    trust.run_nights(3)
    assert (trust.esr.days(clerk, FIRE), list_misses(trust)) == ([trust.ago(1)], set())
    assert count_fates(trust, TO_ESR) == {"in-esr": 1, "local": 1}
