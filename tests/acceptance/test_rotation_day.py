"""Many people leave on one day that ESR knows in advance, and their suspensions are approved beforehand."""

from datetime import timedelta

from tests.acceptance.trust import account
from tests.support.acceptance.holds import decide, show


def test_approved_leavers_are_suspended_on_the_day_and_the_guard_holds_the_rest(trust):
    trust.settings["accounts"] = {"max_suspensions_always": 2}
    doctors, late, stays = [trust.employ() for _ in range(4)], [trust.employ() for _ in range(3)], trust.employ()
    last_day = trust.first_day + timedelta(days=3)
    day = (last_day + timedelta(days=1)).isoformat()
    for person in doctors:
        trust.esr.terminate(person, last_day)  # the date is only on the later slice

    def list_suspended():
        return [person for person in (*doctors, *late, stays) if trust.lms.account(account(person)).suspended]

    def list_issues():
        return [
            (issue["what"], issue["code"], issue["number"])
            for issue in trust.report["trusts"][trust.vpd]["needs_somebody"]
        ]

    trust.run_nights()
    assert (trust.report["exit"], list_issues()) == (0, [("upcoming-suspensions", day, 4)])
    (upcoming,) = trust.run("accounts upcoming")
    assert (upcoming["day"], upcoming["unapproved"], upcoming["allowed"], upcoming["held"]) == (day, 4, 2, True)
    assert [person["person_id"] for person in upcoming["people"]] == doctors

    approval = ("--day", day, "--why", "agreed with medical staffing")
    assert decide(trust, "approve", show(trust, f"suspensions-{day}"))["decided"] == 4
    assert trust.run("accounts revoke", *approval) == {"day": day, "revoked": 4}
    assert decide(trust, "approve", show(trust, f"suspensions-{day}"))["decided"] == 4
    trust.run_nights()
    assert (list_issues(), list_suspended()) == ([], [])

    for person in late:
        trust.esr.terminate(person, last_day)
    trust.run_nights()
    (upcoming,) = trust.run("accounts upcoming", "--day", day)
    assert (upcoming["approved"], upcoming["unapproved"], list_suspended()) == (4, 3, [])

    trust.run_nights()
    assert list_suspended() == doctors
    assert [person["person_id"] for person in show(trust, "suspensions")["changes"]] == late
