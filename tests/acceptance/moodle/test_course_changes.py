"""Administrators copy, hide and delete Moodle's courses, and edit their ID numbers."""

from datetime import timedelta

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, add_years
from tests.support.acceptance.decisions import list_issues


def test_starter_is_ready_if_they_see_any_course(trust):
    people = [trust.employ() for _ in range(3)]
    trust.lms.add_certification("", name="Ward induction")
    trust.lms.hide("SGA")
    trust.run_nights()
    for person, course in zip(people, ("FIRE", "Ward induction", "SGA"), strict=True):
        trust.lms.assign(trust.account(person), course)
    trust.run_nights(2)

    misses = trust.run("reports outcomes", "--json", "--outcome", "starters-ready", code=None)
    assert [(miss["person_id"], miss["reason"]) for miss in misses] == [(people[-1], "nothing-assigned")]


def test_passes_keep_their_dates_when_a_copy_gets_the_idnumber_later(trust):
    early, late, from_esr = people = [trust.employ() for _ in range(3)]
    trust.esr.add(from_esr, FIRE, trust.ago(40))
    trust.run_nights()
    trust.lms.complete(trust.account(early), "FIRE", trust.ago(20))
    trust.lms.copy_certification("FIRE", "", "Fire 2027")
    trust.lms.complete(trust.account(late), "Fire 2027", trust.ago(3))
    for person in people:
        trust.lms.assign(trust.account(person), "Fire 2027")
    trust.run_nights(2)
    trust.lms.run_cron()
    assert trust.received_by_esr() == [("NEW", trust.ago(20))]

    trust.lms.change_idnumber("FIRE", "")
    trust.lms.hide("FIRE training")
    trust.lms.change_idnumber("Fire 2027", "FIRE")
    trust.run_nights(2)

    days = [trust.ago(20), trust.ago(3), trust.ago(40)]
    records = [trust.lms.record(trust.account(person), "FIRE") for person in people]
    assert [(record.completed_on, record.expires_on) for record in records] == [(d, add_years(d, 2)) for d in days]
    assert (trust.received_by_esr(), list_issues(trust)) == ([("NEW", days[0]), ("NEW", days[1])], {})


def test_edited_idnumber_changes_nothing_else(trust):
    own, from_esr, later = people = [trust.employ() for _ in range(3)]
    day = trust.ago(350)
    trust.run_nights()
    trust.esr.add(from_esr, RESUSCITATION, day)
    trust.lms.complete(trust.account(own), "RESUS", day)
    for person in people:
        trust.lms.assign(trust.account(person), "RESUS")
    trust.run_nights(2)
    trust.lms.run_cron()
    before = trust.lms.checksum()

    trust.lms.change_idnumber("RESUS", "BLS")
    trust.run_nights()
    trust.lms.run_cron()
    trust.run_nights()
    assert (trust.lms.checksum(), trust.received_by_esr(), list_issues(trust)) == (before, [("NEW", day)], {})

    trust.lms.complete(trust.account(later), "BLS", trust.ago(1))
    trust.run_nights()
    assert trust.received_by_esr() == [("NEW", day), ("NEW", trust.ago(1))]

    trust.clock.set(trust.clock.now() + timedelta(days=20))
    trust.lms.run_cron()
    assert [trust.lms.certified_on(trust.account(person), "BLS") for person in people] == [None, None, trust.ago(1)]
    assert not trust.lms.is_proficient(trust.account(from_esr), "RESUS")


def test_hiding_or_deleting_a_course_withdraws_nothing(trust):
    person, day = trust.employ(), trust.ago(20)
    trust.run_nights()
    for course in ("FIRE", "SGA"):
        trust.lms.complete(trust.account(person), course, day)
    trust.run_nights(2)

    trust.lms.hide("FIRE")
    trust.lms.delete("SGA")
    trust.lms.run_cron()
    trust.run_nights(2)

    assert [trust.esr.days(person, competence) for competence in (FIRE, SAFEGUARDING)] == [[day], [day]]
    assert (trust.received_by_esr(), trust.lms.certified_on(trust.account(person), "FIRE")) == ([("NEW", day)] * 2, day)
