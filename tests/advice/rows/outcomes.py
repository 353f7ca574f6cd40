"""Advice about the four outcomes."""

from datetime import datetime
from functools import partial

from shared.common.clock import LONDON
from shared.contracts.attention.issues import IssueKind
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to
from tests.acceptance.moodle.sites import open_site
from tests.advice.table import row


def hire_without_training(case, trust, count):
    """Return starters to whom the LMS assigns nothing, though it does to their colleagues."""
    trust.settings["compliance"] = {"source": "lms"}
    (colleague,) = case.go_live()
    for person in (colleague, case.bystander):
        trust.lms.assign(trust.account(person), "FIRE")
    starters = [trust.esr.add_employee(trust.clock.today()) for _ in range(count)]
    trust.run_nights(2)
    return starters


@row(IssueKind.OUTCOME_FAILING)
def no_audience_has_the_starters(case, trust):
    starters = hire_without_training(case, trust, 3)
    case.expect(
        "Look at what these people have in common",
        code="starters-ready",
        runbook="If starters have no training, check the LMS's cron, its audiences or cohorts",
    )

    trust.lms.assign_group("FIRE")
    trust.lms.run_cron()
    trust.run_nights()
    assert all(trust.lms.required_of(trust.account(starter)) == {"FIRE"} for starter in starters)


@row(IssueKind.OUTCOME_MISSED)
def no_audience_has_one_starter(case, trust):
    (starter,) = hire_without_training(case, trust, 1)
    case.expect(
        "Check their job in the LMS, and that an audience or cohort covers it.", runbook="Correct it in the LMS"
    )

    trust.lms.assign(trust.account(starter), "FIRE")
    trust.run_nights()


@row(IssueKind.RENEWAL_UNCOUNTED, site_opener=partial(open_site, now=datetime(2026, 3, 10, 12, tzinfo=LONDON)))
def assessor_saves_the_same_mark(case, trust):
    add_course(trust, "practical")
    assessed, commented = people = add_trained(trust, 2, "practical")
    trust.run_nights(2)
    go_to(trust, 300)
    trust.run_nights()
    for person in people:
        trust.lms.mark_again(trust.account(person), COURSE)
    marked_on, sent = trust.clock.today(), trust.received_by_esr()
    trust.run_nights()
    (task,) = case.expect(
        "Where the same mark was saved again, ask the assessor",
        "open the course's page Renewals (More, Renewals), and answer 'Was it training?' for everyone.",
    )
    misses = trust.run("reports outcomes", "--json", "--outcome", "lms-training-reaches-esr")
    assert {(miss["person_id"], miss["subject"], miss["due"]) for miss in misses} == {
        (person, COURSE, str(marked_on)) for person in people
    }
    assert (task["owner"], task["people"], COURSE in task["text"]) == ("learning", 2, True)

    trust.lms.dismiss_renewal(trust.account(commented), COURSE)
    trust.run_nights()
    assert [(left["key"], left["person_id"]) for left in case.expect("Renewals")] == [(task["key"], assessed)]
    assert trust.received_by_esr() == sent

    trust.lms.confirm_renewal(trust.account(assessed), COURSE, marked_on)
    trust.run_nights()
    assert trust.received_by_esr() == [*sent, ("NEW", marked_on)]
