"""An administrator merges two accounts in Moodle, and keeps the older one."""

from tests.acceptance.established import establish, read_number
from tests.acceptance.trust import FIRE, account


def assert_is_merged(trust, person, older_id, newer):
    trust.lms.complete(older_id, "FIRE", trust.ago(3))
    trust.run_nights(2)
    kept, closed = trust.lms.account(older_id), trust.lms.account(newer.id)
    assert (kept.email, kept.suspended, closed.suspended) == (newer.email, False, True)
    assert trust.esr.days(person, FIRE) == [trust.ago(3)]
    assert trust.report["trusts"][trust.vpd]["needs_somebody"] == []


def test_account_that_a_merge_closed_gives_up_its_address(trust):
    older_id = trust.lms.add_account("", username=f"old{trust.vpd}", email=f"old{trust.vpd}@home.example")
    person = trust.employ()
    trust.run_nights()
    newer = trust.lms.account(account(person))

    trust.lms.merge_accounts(newer.id, older_id)

    assert_is_merged(trust, person, older_id, newer)


def test_account_that_a_merge_closed_gives_up_the_employee_number(trust):
    establish(trust)
    older_id = trust.lms.add_account("", username=f"old{trust.vpd}", email=f"old{trust.vpd}@home.example")
    person = trust.employ()
    trust.run_nights()
    newer = trust.lms.account(read_number(trust, person))

    trust.lms.merge_accounts(newer.id, older_id)

    assert_is_merged(trust, person, older_id, newer)
    assert trust.lms.account(older_id).idnumber == newer.idnumber


def test_accounts_of_two_records_are_merged_in_moodle_and_in_the_bridge(trust):
    first = trust.employ()
    trust.run_nights()
    second = trust.esr.add_employee(trust.ago(100))
    trust.run_nights()
    older, newer = (trust.lms.account(account(person)) for person in (first, second))

    trust.lms.merge_accounts(newer.id, older.id)
    trust.run("people same", first, second, "--why", "one person", "--confirm")
    trust.run_nights()
    assert not trust.lms.account(older.id).suspended
    assert "kept-account-suspended" in str(trust.report["trusts"][trust.vpd])
    trust.run("accounts link", second, older.id, "--why", "Moodle kept this one")

    assert_is_merged(trust, second, older.id, newer)
