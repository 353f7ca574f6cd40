"""The bridge beside Moodle's own user upload."""

import pytest

from tests.acceptance.established import add_old_account, establish, read_number
from tests.acceptance.trust import account


def test_starter_keeps_the_course_that_an_upload_gave_their_second_account(trust):
    establish(trust)
    starter = trust.esr.add_applicant(trust.first_day)
    trust.run_nights()
    first = trust.lms.account(account(starter)).id
    trust.esr.hire(starter)
    number = read_number(trust, starter)
    second = add_old_account(trust, starter, username=number)
    trust.lms.assign(number, "FIRE")
    trust.run_nights()

    assert trust.lms.account(number).id == first
    assert trust.lms.account(second).suspended
    assert trust.lms.record(number, "FIRE") is not None


@pytest.mark.parametrize("owner", ["auto", "lms"])
def test_first_account_works_until_a_used_second_one_is_suspended(trust, owner):
    establish(trust)
    trust.settings["accounts"]["owners"]["username"] = owner
    trust.settings["accounts"] |= {"auth": "ldap", "applicant_auth": "manual"}
    starter = trust.esr.add_applicant(trust.first_day)
    trust.run_nights()
    first = trust.lms.account(account(starter)).id
    trust.esr.hire(starter)
    number = read_number(trust, starter)
    second = add_old_account(trust, starter, username=number, auth="ldap", last_login=trust.first_day)
    trust.run_nights()
    waiting = trust.lms.account(first)
    assert (waiting.username, waiting.auth) == (account(starter), "manual")

    trust.lms.edit_account(second, suspended=True)
    trust.run_nights()
    kept = trust.lms.account(first)
    assert (kept.idnumber, kept.username, kept.auth) == (number, number, "ldap")
    assert (trust.run("accounts matches"), trust.run("accounts waiting")) == ([], [])
