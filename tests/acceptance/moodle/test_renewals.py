"""A renewal is something that a learner did on a day. What Moodle recalculates is not."""

import pytest

from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show, train
from tests.acceptance.trust import FIRE, account, add_years

ASSESSMENTS = ["quiz", "scorm", "h5p", "workbook", "practical", "practical in gradebook", "class"]


@pytest.mark.sweep(3)
@pytest.mark.parametrize("name", ASSESSMENTS)
def test_assessment_renews_before_the_reset_and_after_it_but_unlocking_does_not(trust, name):
    add_course(trust, name, "page")
    early, late, failer = people = add_trained(trust, 3, name, "page")
    first = trust.clock.today()

    go_to(trust, 250)
    trust.lms.unlock_activities(COURSE)
    trust.lms.run_moodle_cron()
    assert show(trust, *people) == [first] * 3

    before = go_to(trust, 323)  # six weeks before the expiry
    train(trust, early, name)
    train(trust, failer, name, is_pass=False)
    after = go_to(trust, 340)
    assert show(trust, *people) == [before, None, None]

    train(trust, late, name, "page")
    train(trust, failer, name, "page", is_pass=False)
    trust.run_nights(2)

    assert show(trust, *people) == [before, after, None]
    assert [trust.esr.days(person, FIRE) for person in people] == [[first, before], [first, after], [first]]


def test_register_gives_the_day_of_the_class_and_an_absence_renews_nothing(trust):
    add_course(trust, "class")
    (person,) = add_trained(trust, 1)
    first = trust.clock.today()
    go_to(trust, 8)
    mark_register(trust, person, first)
    assert show(trust, person) == [first]

    mark_register(trust, person, go_to(trust, 340), has_attended=False)
    assert show(trust, person) == [None]
    trust.run_nights(2)
    assert trust.received_by_esr() == [("NEW", first)]

    second = go_to(trust, 350)
    go_to(trust, 355)
    mark_register(trust, person, second)
    trust.run_nights(2)
    assert (show(trust, person), trust.esr.days(person, FIRE)) == ([second], [first, second])

    mark_register(trust, person, second, has_attended=False)
    trust.run_nights(2)
    assert (show(trust, person), trust.valid_until(person, FIRE)) == ([None], add_years(first, 1))
    assert trust.received_by_esr()[2:] == [("WITHDRAWAL", None)]


def mark_register(trust, person, day, *, has_attended=True):
    trust.lms.mark_register(account(person), COURSE, day, has_attended=has_attended)
    trust.lms.run_moodle_cron()


def test_sign_off_over_training_from_esr_is_sent_that_night(trust):
    add_course(trust, "sign-off")
    person = trust.employ()
    trust.esr.add(person, FIRE, trust.ago(100))
    trust.run_nights()

    day = go_to(trust, 2)
    train(trust, person, "sign-off")
    trust.run_nights()
    trust.lms.run_cron()

    assert (trust.received_by_esr(), show(trust, person)) == ([("NEW", day)], [day])


def test_own_valid_completions_come_back_after_an_administrator_resets_the_course(trust):
    add_course(trust, "quiz")
    people = add_trained(trust, 2, "quiz")
    first = trust.clock.today()
    go_to(trust, 30)

    trust.lms.reset_whole_course(COURSE)
    assert show(trust, *people) == [None, None]
    trust.run_nights()

    assert (show(trust, *people), trust.received_by_esr()) == ([first] * 2, [("NEW", first)] * 2)
