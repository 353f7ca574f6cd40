"""A site that answers every call but does not work is named by ``doctor`` and by the nightly status."""

import pytest

from tests.acceptance.established import edit_person
from tests.acceptance.trust import FIRE, SAFEGUARDING
from tests.support.acceptance.moodle_steps import list_issues

FAULTS = (
    "idnumber-missing",
    "criteria-missing",
    "criteria-recur",
    "period-missing",
    "enrolment-off",
    "task-disabled",
    "cron-stopped",
)
INCIDENTS = {"completion-tracking-off", "task-disabled", "cron-stopped"}


def list_failures(trust):
    checks = trust.run("doctor", "--json", code=None)["trusts"][trust.vpd]
    return {check["code"] for check in checks if check["status"] == "failed"}


@pytest.mark.sweep(3)
@pytest.mark.parametrize("fault", FAULTS)
def test_broken_site_needs_attention_and_accounts_still_arrive(trust, fault):
    trust.lms.add_assessed_course("UNMAPPED")  # has no period either
    trust.employ()
    trust.run_nights()
    assert (list_failures(trust), list_issues(trust)) == (set(), {})

    trust.lms.break_site(fault, "FIRE")
    starter = trust.employ()
    trust.run_nights()

    missing = {"certification-missing"} if fault == "idnumber-missing" else set()
    assert list_failures(trust) == {fault, *missing}
    changed = {("catalogue-changed", "")} if missing else set()
    assert set(list_issues(trust)) == {("lms-unhealthy", fault), *changed}
    assert trust.report["exit"] == (1 if fault in INCIDENTS else 0)
    assert trust.lms.account(trust.account(starter))


def test_status_follows_the_applied_mappings_rather_than_bridge_yaml(trust):
    trust.lms.add_assessed_course("NO-PERIOD")
    trust.esr.add(trust.employ(), SAFEGUARDING, trust.ago(10))
    trust.settings["mappings"] = [{"competence_id": FIRE, "certification": "REPLACED"}]
    trust.run_nights()
    assert list_issues(trust)["certification-missing", ""] == 1

    trust.lms.break_site("enrolment-off", "NO-PERIOD")
    applied = {FIRE: "FIRE", SAFEGUARDING: "NO-PERIOD"}
    trust.apply_mappings(mappings=[{"competence_id": key, "certification": name} for key, name in applied.items()])
    trust.run_nights(2)
    assert ("certification-missing", "") not in list_issues(trust)
    assert {code for kind, code in list_issues(trust) if kind == "lms-unhealthy"} == {"enrolment-off", "period-missing"}

    trust.lms.break_site("idnumber-missing", "FIRE")
    trust.run_nights()
    assert list_issues(trust)["catalogue-changed", ""] == 1


def test_account_whose_owner_cannot_sign_in_needs_attention_until_it_has_an_address(trust):
    people = without_address, with_unusable_address = trust.employ(), trust.employ()
    edit_person(trust, without_address, office_email="", contact_email="")
    edit_person(trust, with_unusable_address, office_email="fern@localhost", contact_email="")
    trust.run_nights()
    assert list_issues(trust) == {("cannot-sign-in", "A105"): 1, ("cannot-sign-in", "A104"): 1}

    for person in people:
        edit_person(trust, person, office_email=f"at.last.{person}@trust.example")
    trust.run_nights()
    assert (trust.report["exit"], list_issues(trust)) == (0, {})
