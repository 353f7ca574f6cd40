"""A site that answers every call but does not work is named by ``doctor`` and by the nightly status."""

import pytest

from tests.acceptance.established import edit_person
from tests.acceptance.moodle.test_resets import list_issues

FAULTS = (
    "idnumber-missing",
    "criteria-missing",
    "criteria-recur",
    "period-missing",
    "enrolment-off",
    "task-disabled",
    "cron-stopped",
)


def list_failures(trust):
    checks = trust.run("doctor", "--json", code=None)["trusts"][trust.vpd]
    return {check["code"] for check in checks if check["status"] == "failed"}


@pytest.mark.parametrize("fault", FAULTS)
def test_broken_site_needs_attention_and_accounts_still_arrive(trust, fault):
    trust.lms.add_assessed_course("UNMAPPED")  # has no period either
    trust.employ()
    trust.run_nights()
    assert (list_failures(trust), list_issues(trust)) == (set(), {})

    trust.lms.break_site(fault, "FIRE")
    starter = trust.employ()
    trust.run_nights()

    codes = {fault, "certification-missing"} if fault == "idnumber-missing" else {fault}
    assert list_failures(trust) == codes
    assert (trust.report["exit"], set(list_issues(trust))) == (1, {("lms-unhealthy", code) for code in codes})
    assert trust.lms.account(trust.account(starter))


@pytest.mark.parametrize(("address", "code"), [("", "A105"), ("fern@localhost", "A104")])
def test_account_whose_owner_cannot_sign_in_needs_attention_until_it_has_an_address(trust, address, code):
    person = trust.employ()
    edit_person(trust, person, office_email=address, contact_email="")
    trust.run_nights()
    assert (trust.report["exit"], list_issues(trust)) == (1, {("cannot-sign-in", code): 1})

    edit_person(trust, person, office_email="at.last@trust.example")
    trust.run_nights()
    assert (trust.report["exit"], list_issues(trust)) == (0, {})
