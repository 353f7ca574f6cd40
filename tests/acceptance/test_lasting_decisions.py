"""A decision about a difference lasts while the values that it was about are the same."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, LOCAL
from tests.support.acceptance.decisions import WHY, decide, list_issues

DECISIONS = ["undo", "reject"]


def keep_edits(trust, person, decision):
    """Edit a person's first name and jobs, and decide that the edits stay."""
    trust.settings["accounts"] = {"jobs": True}
    if decision == "reject":
        trust.settings["reconciliation"] = {"max_changes_always": 0}
    trust.run_nights()
    account = trust.account(person)
    trust.lms.edit_account(account, firstname="Known-As")
    jobs = trust.lms.jobs(account)
    for job in jobs:
        trust.lms.edit_job(account, job.idnumber, name="Acting sister")
    trust.run_nights()
    if decision == "reject":
        decide(trust, "reject")
    else:
        trust.run("reconciliation undo", person, "--expected", 1 + len(jobs), *WHY)


def retire(trust, person):
    trust.esr.terminate(person, trust.clock.today())
    trust.run_nights(2)
    assert (trust.lms.account(trust.account(person)).suspended, list_issues(trust)) == (True, {})


def send_full_file(trust):
    trust.esr.write_full(trust.folder / trust.vpd / "from-esr", trust.clock.today())
    trust.run_nights()


def get_first_name(trust, person):
    return trust.lms.account(trust.account(person)).first_name


@pytest.mark.parametrize("decision", DECISIONS)
def test_edits_outlast_a_second_post_a_full_file_and_retirement(trust, decision):
    person = trust.employ()
    keep_edits(trust, person, decision)
    trust.esr.add_second_post(person)
    send_full_file(trust)
    retire(trust, person)
    assert "Acting sister" in [job.name for job in trust.lms.jobs(trust.account(person))]
    trust.esr.rehire(person)
    trust.esr.edit_person(person, last_name="Married")
    trust.run_nights()
    account = trust.lms.account(trust.account(person))
    assert (account.first_name, account.last_name, account.suspended) == ("Known-As", "Married", False)
    assert list_issues(trust) == {}


@pytest.mark.parametrize("decision", DECISIONS)
def test_applicants_name_outlasts_their_hire_but_not_a_new_name_in_esr(trust, decision):
    person = trust.esr.add_applicant(trust.first_day + timedelta(days=3))
    keep_edits(trust, person, decision)
    trust.esr.hire(person)
    trust.run_nights()
    assert (get_first_name(trust, person), list_issues(trust)) == ("Known-As", {})
    retire(trust, person)
    trust.esr.rehire(person)
    trust.esr.edit_person(person, first_name="Renamed")
    trust.run_nights()
    assert (get_first_name(trust, person), list_issues(trust)) == ("Renamed", {})


def test_undo_does_not_cover_a_later_edit(trust):
    person = trust.employ()
    keep_edits(trust, person, "undo")
    trust.lms.edit_account(trust.account(person), firstname="Mistyped")
    trust.run_nights()
    assert [entry["reference"] for entry in trust.run("reconciliation list")] == ["first_name"]


def test_decisions_about_training_outlast_a_full_file_and_retirement(trust):
    person, day = trust.employ(), trust.ago(40)
    account = trust.account(person)
    trust.esr.add(person, FIRE, day)
    element = trust.esr.add(person, LOCAL, day, day + timedelta(days=200))
    trust.run_nights()
    trust.lms.remove(account, "FIRE", day)
    trust.lms.edit_evidence_expiry(account, element, day + timedelta(days=900))
    trust.run_nights()
    trust.run("reconciliation accept", "--code", "copy-removed", *WHY)
    trust.run("reconciliation undo", person, *WHY)
    edited = trust.lms.evidence(account)
    send_full_file(trust)
    retire(trust, person)
    trust.esr.rehire(person)
    trust.run_nights()
    assert (trust.lms.completions(account, "FIRE"), trust.lms.evidence(account)) == (set(), edited)
    assert list_issues(trust) == {}
