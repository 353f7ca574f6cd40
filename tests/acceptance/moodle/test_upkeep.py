"""Teachers and administrators work on courses for over a year, and no learner does anything."""

import os
import random

import pytest

from tests.acceptance.moodle.renewals import go_to
from tests.acceptance.moodle.site_interface import UPKEEP_ACTIONS
from tests.acceptance.trust import FIRE, account

SEEDS = os.environ.get("ESRBRIDGE_TEST_UPKEEP_SEEDS", "0").split(",")

# One course for each, because a course that needed them all would hide a false result in one.
ACTIVITIES = ["quiz", "scorm", "h5p", "workbook", "practical", "practical in gradebook", "class", "sign-off", "forum"]
COURSES = {name.upper().replace(" ", "-"): name for name in ACTIVITIES}

RESET_DAY = 337  # the learners train on day 1


@pytest.mark.parametrize("seed", SEEDS)
def test_upkeep_sends_esr_nothing_and_changes_no_date(trust, seed):
    chance = random.Random(seed)
    learners = add_learners(trust)
    first = trust.clock.today()
    trust.run_nights(2)
    assert trust.received_by_esr() == [("NEW", first)] * len(COURSES)

    done = []
    for days in sorted(chance.sample(range(100, RESET_DAY), 6) + chance.sample(range(RESET_DAY, 400), 4)):
        go_to(trust, days)
        steps = [(action, *pair) for pair in learners.items() for action in chance.sample(UPKEEP_ACTIONS, 3)]
        trust.lms.do_upkeep(steps)
        done += [(days, *step) for step in steps]
        trust.lms.run_moodle_cron()
        trust.lms.run_cron()
        for learner, course in learners.items():
            history = ", ".join(f"{day} {action}" for day, action, _, other in done if other == course)
            if course != "FORUM" or days < RESET_DAY:  # then its basis is unknown, and the bridge holds it
                assert trust.lms.completions(learner, course) == {first}, f"{course}: {history}"
                assert trust.lms.certified_on(learner, course) == (first if days < RESET_DAY else None), history
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", first)] * len(COURSES)


def add_learners(trust):
    """Return the course of each new account, which has completed it today."""
    for course, name in COURSES.items():
        trust.lms.add_course_with(course, [name])
        trust.lms.set_period(course, 12, renewal_days=30)
    trust.settings["mappings"] = [
        {"competence_id": FIRE, "certification": course, "direction": "to-esr"} for course in COURSES
    ]
    learners = {account(trust.employ()): course for course in COURSES}
    trust.run_nights()
    for learner, course in learners.items():
        trust.lms.assign(learner, course)
        trust.lms.train(learner, course, COURSES[course])
    trust.lms.run_moodle_cron()
    return learners
