"""A course that is made of other courses follows their evidence."""

import pytest

from tests.acceptance.moodle.real_site import wants_real_site
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, show
from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.decisions import list_issues

pytestmark = pytest.mark.skipif(not wants_real_site(), reason="The simulator has no courses that need other courses.")

MODULES = ["THEORY", "PRACTICE"]


def add_graduates(trust, count):
    """Return people who have completed both modules today."""
    for module in MODULES:
        trust.lms.add_course_with(module, ["quiz"])
    add_course(trust)
    trust.lms.act("require_courses", course=COURSE, modules=MODULES)
    people = add_trained(trust, count)
    for person in people:
        for module in MODULES:
            trust.lms.assign(account(person), module)
        take(trust, person, *MODULES)
    trust.run_nights(2)
    return people


def take(trust, person, *modules):
    for module in modules:
        trust.lms.train(account(person), module, "quiz")
    trust.lms.run_moodle_cron()


def count_completion_messages(trust):
    return len(trust.lms.select("SELECT id FROM {notifications} WHERE eventtype = 'coursecompleted'"))


def test_module_without_an_idnumber_is_no_question_of_its_own(trust):
    add_course(trust)
    trust.lms.add_course_with("THEORY", ["quiz"])
    trust.lms.act("require_courses", course=COURSE, modules=["THEORY"])
    trust.lms.rename("THEORY", "Fire Safety 2027")
    trust.lms.change_idnumber("THEORY", "")
    (person,) = add_trained(trust, 1)
    trust.lms.assign(account(person), "Fire Safety 2027")
    take(trust, person, "Fire Safety 2027")
    trust.run_nights(2)

    assert (trust.esr.days(person, FIRE), list_issues(trust)) == ([trust.lms.certified_on(account(person), COURSE)], {})


def test_cron_does_not_complete_it_again_after_the_reset(trust):
    (person,) = add_graduates(trust, 1)
    messages = count_completion_messages(trust)
    shown = []
    for days in (370, 371, 372):
        go_to(trust, days)
        trust.lms.run_moodle_cron()
        shown += show(trust, person)
    assert (shown, messages, count_completion_messages(trust)) == ([None] * 3, 3, 3)


def test_it_is_renewed_with_its_last_module_and_withdrawn_with_a_wrong_one(trust):
    (person,) = add_graduates(trust, 1)
    first = trust.lms.certified_on(account(person), COURSE)
    for module in MODULES:
        trust.lms.set_period(module, 12, renewal_days=30)
    go_to(trust, 340)
    take(trust, person, "THEORY")
    trust.run_nights(2)
    assert (show(trust, person), trust.esr.days(person, FIRE)) == ([None], [first])

    second = go_to(trust, 345)
    take(trust, person, "PRACTICE")
    trust.run_nights(2)
    assert (show(trust, person), trust.esr.days(person, FIRE)) == ([second], [first, second])

    trust.lms.remove(account(person), "PRACTICE", second)
    trust.run_nights(2)
    trust.lms.run_moodle_cron()
    assert (show(trust, person), trust.received_by_esr()[-1]) == ([None], ("WITHDRAWAL", None))
