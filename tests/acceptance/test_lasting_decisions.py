"""A decision about a difference lasts while the values that it was about are the same."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, LOCAL
from tests.support.acceptance.decisions import WHY, decide, list_issues
from tests.support.acceptance.holds import show


def get_first_name(trust, person):
    return trust.lms.account(trust.account(person)).first_name


def edit_name_and_jobs(trust, person):
    """Return the number of edits."""
    account = trust.account(person)
    trust.lms.edit_account(account, firstname="Known-As")
    jobs = trust.lms.jobs(account)
    for job in jobs:
        trust.lms.edit_job(account, job.idnumber, name="Acting sister")
    return 1 + len(jobs)


@pytest.mark.parametrize("decision", ["undo", "reject"])
def test_kept_edits_outlast_a_new_post_a_full_file_and_retirement_but_not_a_new_value_in_esr(trust, decision):
    trust.settings["accounts"] = {"jobs": True}
    if decision == "reject":
        trust.settings["reconciliation"] = {"max_changes_always": 0}
    employee, applicant, learner = people = trust.employ(), trust.esr.add_applicant(trust.ago(-3)), trust.employ()
    learners_account, day = trust.account(learner), trust.ago(40)
    trust.esr.add(learner, FIRE, day)
    element = trust.esr.add(learner, LOCAL, day, day + timedelta(days=200))
    trust.run_nights()

    counts = {person: edit_name_and_jobs(trust, person) for person in (employee, applicant)} | {learner: 1}
    trust.lms.remove(learners_account, "FIRE", day)
    trust.lms.edit_evidence_expiry(learners_account, element, day + timedelta(days=900))
    trust.run_nights()
    trust.run("reconciliation accept", "--code", "copy-removed", *WHY)
    if decision == "reject":
        assert "Known-As" not in str(show(trust, "repairs"))
        assert "Known-As" in str(show(trust, "repairs", "--reveal"))
        decide(trust, "reject")
    else:
        for person, count in counts.items():
            trust.run("reconciliation undo", person, "--expected", count, *WHY)
    evidence = trust.lms.evidence(learners_account)

    trust.esr.add_second_post(employee)
    trust.esr.hire(applicant)
    trust.esr.write_full(trust.folder / trust.vpd / "from-esr", trust.clock.today())
    trust.run_nights()
    assert (get_first_name(trust, applicant), list_issues(trust)) == ("Known-As", {})

    for person in people:
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights(2)
    assert ([trust.lms.account(trust.account(person)).suspended for person in people], list_issues(trust)) == (
        [True] * 3,
        {},
    )
    assert "Acting sister" in [job.name for job in trust.lms.jobs(trust.account(employee))]

    for person in people:
        trust.esr.rehire(person)
    trust.esr.edit_person(employee, last_name="Married")
    trust.esr.edit_person(applicant, first_name="Renamed")
    trust.run_nights()

    account = trust.lms.account(trust.account(employee))
    assert (account.first_name, account.last_name, account.suspended) == ("Known-As", "Married", False)
    assert get_first_name(trust, applicant) == "Renamed"
    assert (trust.lms.completions(learners_account, "FIRE"), trust.lms.evidence(learners_account)) == (set(), evidence)
    assert list_issues(trust) == {}
