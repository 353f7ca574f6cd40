"""Real training renews a course whoever reset it, and whether or not Moodle has anything new to store."""

import pytest

from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show, train
from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.prior_learning import list_held


def list_days(trust, *people):
    return [trust.esr.days(person, FIRE) for person in people]


def test_same_mark_renews_only_when_the_assessor_says_so(trust):
    add_course(trust, "practical")
    accepted, dismissed, confirmed = people = add_trained(trust, 3, "practical")
    first = trust.clock.today()
    assessed = go_to(trust, 323)
    trust.lms.mark_again(account(accepted), COURSE)
    trust.lms.mark_again(account(dismissed), COURSE)
    trust.run_nights(2)
    assert list_days(trust, *people) == [[first]] * 3

    go_to(trust, 340)  # the reset takes the marks away, but not the question
    trust.lms.accept_renewal(account(accepted), COURSE)
    trust.lms.dismiss_renewal(account(dismissed), COURSE)
    trust.lms.confirm_renewal(account(confirmed), COURSE, assessed)
    trust.run_nights(2)
    assert list_days(trust, *people) == [[first, assessed], [first], [first, assessed]]
    assert show(trust, *people) == [assessed, None, assessed]


def test_learner_starts_a_renewal_early_and_stays_trained_meanwhile(trust):
    add_course(trust, "quiz", "sign-off")
    finisher, quitter = people = add_trained(trust, 2, "quiz", "sign-off")
    first = trust.clock.today()
    trust.run_nights()
    go_to(trust, 100)
    assert not trust.lms.start_renewal(account(finisher), COURSE)

    go_to(trust, 250)
    assert [trust.lms.start_renewal(account(person), COURSE) for person in (*people, quitter)] == [True, True, False]
    train(trust, quitter, "quiz")
    trust.run_nights()
    second = go_to(trust, 255)
    assert show(trust, *people) == [first, first]

    train(trust, finisher, "quiz", "sign-off")
    trust.run_nights(2)
    trust.lms.run_cron()
    assert (show(trust, *people), list_days(trust, *people)) == ([second, first], [[first, second], [first]])


@pytest.mark.parametrize("months", [12, 0])
def test_course_that_the_trust_has_reset_is_renewed_however_early(trust, months):
    add_course(trust, "quiz")
    trust.lms.set_period(COURSE, months, renewal_days=30)
    retaker, practiser = people = add_trained(trust, 2, "quiz")
    first = trust.clock.today()
    trust.run_nights()
    go_to(trust, 20)
    train(trust, practiser, "quiz")
    go_to(trust, 30)
    trust.lms.reset_whole_course(COURSE)
    trust.run_nights()

    second = go_to(trust, 35)
    train(trust, retaker, "quiz")
    trust.run_nights(2)
    assert list_days(trust, *people) == [[first, second], [first]]


def test_her_own_tick_renews_what_a_teacher_ticked_last_year(trust):
    add_course(trust, "tick")
    early, late, _ = people = add_trained(trust, 3)
    first = trust.clock.today()
    for person in people:
        trust.lms.override_tick(account(person), COURSE)
    trust.lms.run_moodle_cron()

    before = go_to(trust, 250)
    train(trust, early, "tick")
    after = go_to(trust, 340)
    train(trust, late, "tick")
    trust.run_nights(2)

    assert (list_days(trust, *people), list_held(trust)) == ([[first, before], [first, after], [first]], set())
