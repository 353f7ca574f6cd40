"""Every pass in Moodle has a fate, whoever is enrolled, whichever account they used, and whoever recorded it."""

# ruff: noqa: F401

import pytest

from tests.acceptance.every_pass import count_unverified, go_live, link_second_accounts, list_questions
from tests.acceptance.moodle.real_site import wants_real_site
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained
from tests.acceptance.test_blocked_assignments import test_hidden_training_is_named_as_the_cause
from tests.acceptance.test_every_pass import (
    test_only_a_namesake_with_a_recent_pass_is_a_question_and_only_once,
)
from tests.acceptance.trust import FIRE, SAFEGUARDING
from tests.support.acceptance.catalogue import TO_ESR, count_fates, list_tasks

pytestmark = pytest.mark.timeout(1800)

ENROLMENTS = ("enrolled", "unenrolled")
RECORDERS = ("learner", "teacher")
MODULE = "Fire Safety 2027"


def test_the_fates_add_up_to_the_sites_passes(trust):
    trust.lms.add_course_with("SAFE", ["quiz"])
    trust.settings["mappings"][1]["certification"] = "SAFE"
    cases = go_live(trust, ENROLMENTS, RECORDERS)
    day = trust.clock.today()
    for case in cases:
        course = "SAFE" if case.recorder == "learner" else "FIRE"
        trust.lms.assign(case.user, course)
        if case.recorder == "learner":
            trust.lms.train(case.user, course, "quiz")
        else:
            trust.lms.complete(case.user, course, day)
        trust.lms.run_moodle_cron()
        if case.assignment == "unenrolled":
            trust.lms.unassign(case.user, course)
    trust.run_nights(2)
    if trust.lms.is_real:
        assert len(trust.lms.select("SELECT 1 FROM {course_completions} WHERE timecompleted > 0")) == len(cases)

    link_second_accounts(trust, [case for case in cases if case.is_unlinked], passes=len(cases))
    trust.run_nights(3)

    competences = {"learner": SAFEGUARDING, "teacher": FIRE}
    in_esr = {case.name: trust.esr.days(case.person, competences[case.recorder]) for case in cases}
    assert in_esr == {case.name: [day] for case in cases}
    assert count_fates(trust, TO_ESR) == {"in-esr": len(cases)}
    assert (list_questions(trust), count_unverified(trust)) == ({}, 0)


@pytest.mark.skipif(not wants_real_site(), reason="The simulator has no courses that need other courses.")
def test_a_module_has_a_fate_and_does_not_replace_its_deleted_course(trust):
    add_course(trust)
    trust.lms.add_course_with("THEORY", ["quiz"])
    trust.lms.act("require_courses", course=COURSE, modules=["THEORY"])
    trust.lms.rename("THEORY", MODULE)
    trust.lms.change_idnumber("THEORY", "")
    (nurse,) = add_trained(trust, 1)
    clerk = trust.employ()
    trust.run_nights()
    for person in (nurse, clerk):
        trust.lms.assign(trust.account(person), MODULE)
        trust.lms.train(trust.account(person), MODULE, "quiz")
    trust.lms.run_moodle_cron()
    trust.run_nights(2)
    assert count_fates(trust, TO_ESR) == {"in-esr": 1, "part": 1}

    trust.lms.delete(COURSE)
    trust.run_nights()
    (task,) = (task for task in list_tasks(trust) if task["what"] == "catalogue-changed")
    assert "is no longer in the LMS" in task["text"]
    assert "replace" not in task["text"]
