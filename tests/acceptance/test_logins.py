"""People end with one account that they can sign in to, and no password goes to a shared mailbox."""

import pytest

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account, edit_person
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account
from tests.support.acceptance.erasure import copy_database

WARD = "ward7@trust.example"


def test_second_account_is_found_and_linked(trust):
    person, in_esr, in_first, in_second = trust.employ(), trust.ago(30), trust.ago(20), trust.ago(10)
    trust.esr.add(person, FIRE, in_esr)
    trust.run_nights()
    first = trust.lms.account(account(person)).id
    trust.lms.complete(first, "SGA", in_first)
    second = add_old_account(trust, person, username="from.directory", auth="ldap")
    trust.lms.complete(second, "RESUS", in_second)
    trust.run_nights()
    (question,) = trust.run("accounts matches")
    assert (question["reason"], [item["lms_id"] for item in question["candidates"]]) == (
        "second-account",
        [str(second)],
    )

    trust.run("accounts link", person, second, "--why", "the account she signs in to")
    trust.run_nights(3)

    kept = trust.lms.account(second)
    assert (kept.username, kept.auth, kept.suspended) == ("from.directory", "ldap", False)
    assert trust.lms.account(first).suspended
    assert [trust.lms.certified_on(second, name) for name in ("FIRE", "SGA")] == [in_esr, in_first]
    assert [trust.esr.days(person, key) for key in (SAFEGUARDING, RESUSCITATION)] == [[in_first], [in_second]]
    assert trust.run("accounts matches") == []


def test_invitation_waits_for_an_address_of_their_own(trust):
    trust.settings["accounts"] = LINK_BY_NUMBER
    *new, established = people = [trust.employ() for _ in range(4)]
    user = add_old_account(trust, established)
    for person, address in zip(people, (WARD, WARD.upper(), WARD, WARD), strict=True):
        edit_person(trust, person, office_email=address)
    trust.run_nights()
    listed = trust.run("accounts waiting", "--warnings")
    assert {entry["person_id"]: entry["warnings"] for entry in listed} == {person: ["A107"] for person in people}
    assert trust.lms.account(user).email == f"old{established}@trust.example"

    edit_person(trust, new[0], office_email="own@trust.example")
    trust.run_nights()

    assert [email.address for email in trust.lms.emails() if email.address.lower().endswith("@trust.example")] == [
        "own@trust.example"
    ]
    assert trust.people_needing_attention() == set()


@pytest.mark.usefixtures("own_database")
def test_restored_database_repeats_no_login_email(trust):
    trust.settings["accounts"] = {"username": "email"}
    invited, renamed = trust.employ(), trust.employ()
    edit_person(trust, invited, office_email="")
    edit_person(trust, renamed, office_email="before@trust.example")
    trust.run_nights()
    copy_database(trust, target="backup")
    edit_person(trust, invited, office_email="invited@trust.example")
    edit_person(trust, renamed, office_email="renamed@trust.example")
    edit_person(trust, trust.employ(), office_email="new@trust.example")
    trust.run_nights(2)
    emails = trust.lms.emails()
    assert {email.address.partition("@")[0] for email in emails} >= {"invited", "renamed", "new"}

    copy_database(trust, source="backup")
    trust.run("once", "--json", code=None)
    trust.run_nights()
    assert trust.lms.emails() == emails

    edit_person(trust, renamed, office_email="again@trust.example")
    trust.run_nights(2)
    sent = [email for email in trust.lms.emails() if email not in emails]
    assert [email.address for email in sent] == ["again@trust.example"] * 2
    assert sorted("New user account" in email.subject for email in sent) == [False, True]  # it was never used
