"""A person keeps their account and login from one role to the next, and a wrong address keeps nothing."""

import pytest

from tests.acceptance.established import add_old_account, edit_person, read_number, read_person
from tests.acceptance.trust import account
from tests.support.acceptance.decisions import WHY, list_issues

WRONG = "stranger@trust.example"
WARD = "ward7@trust.example"
WITHOUT_PLUGIN = {
    "totara-plugin": {"driver": "totara-graphql"},
    "moodle-plugin": {"driver": "moodle-rest", "moodle": {"known_user": "known"}},
}


def add_starter(trust, address):
    person = trust.esr.add_employee(trust.ago(1))
    edit_person(trust, person, office_email=address, contact_email="")
    return person


def sign_in(trust, person):
    trust.lms.edit_account(account(person), lastaccess=int(trust.clock.now().timestamp()))


def describe_login(trust, user):
    found = trust.lms.account(user)
    return "" if found.email.endswith(".invalid") else found.email, trust.lms.password_known_to(found.id)


def list_starter_misses(trust):
    misses = trust.run("reports outcomes", "--json")
    return {miss["person_id"] for miss in misses if miss["reason"] == "cannot-sign-in"}


def test_removed_address_and_its_password_stop_working(trust):
    unused, used, established = add_starter(trust, WRONG), add_starter(trust, f"2.{WRONG}"), trust.employ()
    edit_person(trust, established, office_email="nurse@trust.example", contact_email="")
    people = (unused, used, established)
    trust.run_nights()
    sign_in(trust, used)
    sign_in(trust, established)
    for person in people:
        edit_person(trust, person, office_email="")
    trust.run_nights(2)
    logins = [describe_login(trust, account(person)) for person in people]
    assert logins == [("", ""), ("", ""), ("", "nurse@trust.example")]
    assert list_starter_misses(trust) == {unused, used}
    assert list_issues(trust) == {"cannot-sign-in": 2}

    edit_person(trust, used, office_email="own@trust.example")
    trust.run_nights()
    assert describe_login(trust, account(used)) == ("own@trust.example", "own@trust.example")
    assert list_starter_misses(trust) == {unused}


def test_corrected_address_shuts_out_whoever_used_a_newcomers_password(trust):
    at_work, at_home, moving = add_starter(trust, WRONG), add_starter(trust, ""), add_starter(trust, "own@home.example")
    edit_person(trust, at_home, contact_email="stranger@home.example")
    established = trust.employ()
    edit_person(trust, established, office_email="nurse@trust.example")
    people = (at_work, at_home, moving, established)
    trust.run_nights()
    for person in people:
        sign_in(trust, person)
    edit_person(trust, at_work, office_email="right@trust.example")
    edit_person(trust, at_home, contact_email="right@post.example")
    edit_person(trust, moving, office_email="own@trust.example")
    edit_person(trust, established, office_email="sister@trust.example")
    trust.run_nights()
    known_to = [describe_login(trust, account(person))[1] for person in people]
    assert known_to == ["right@trust.example", "right@post.example", "own@home.example", "nurse@trust.example"]
    assert (list_starter_misses(trust), list_issues(trust)) == (set(), {})


def test_shared_address_shuts_out_whoever_used_a_newcomers_password(trust):
    newcomer, established = add_starter(trust, WARD), trust.employ()
    edit_person(trust, established, office_email=f"2.{WARD}", contact_email="")
    trust.run_nights()
    for person, address in ((newcomer, WARD), (established, f"2.{WARD}")):
        sign_in(trust, person)
        add_starter(trust, address)
    trust.run_nights(2)
    logins = [describe_login(trust, account(person)) for person in (newcomer, established)]
    assert logins == [("", ""), ("", f"2.{WARD}")]
    assert list_issues(trust) == {"cannot-sign-in": 3}  # with the two who never had a password

    edit_person(trust, newcomer, office_email="own@trust.example")
    trust.run_nights()
    assert describe_login(trust, account(newcomer)) == ("own@trust.example", "own@trust.example")
    assert list_issues(trust) == {"cannot-sign-in": 2}


@pytest.mark.parametrize(("other_name", "known_to"), [("Mockford", "t.vosper@trust.example"), ("Vosper", "")])
def test_newcomer_keeps_the_password_if_a_shared_address_spells_only_their_name(trust, other_name, known_to):
    address = "t.vosper@trust.example"
    newcomer = add_starter(trust, address)
    edit_person(trust, newcomer, first_name="Tamsin", last_name="Vosper")
    trust.run_nights()
    sign_in(trust, newcomer)
    edit_person(trust, add_starter(trust, address), first_name="Tom", last_name=other_name)
    trust.run_nights()
    assert describe_login(trust, account(newcomer)) == ("", known_to)


def test_login_before_the_revocation_does_not_reclaim_a_shared_address(trust):
    newcomer = add_starter(trust, WARD)
    trust.run_nights()
    sign_in(trust, newcomer)
    colleague = add_starter(trust, WARD)
    trust.run_nights()
    edit_person(trust, colleague, office_email="own@trust.example")
    trust.run_nights()
    trust.lms.edit_account(account(newcomer), email=WARD)
    trust.run_nights(2)
    assert [email.address for email in trust.lms.emails()].count(WARD) == 1
    assert list_starter_misses(trust) == {newcomer}


def test_restored_lms_loses_the_removed_address_and_its_password_again(trust):
    person = add_starter(trust, WRONG)
    trust.run_nights()
    backup = trust.lms.back_up()
    edit_person(trust, person, office_email="")
    trust.run_nights()
    trust.lms.restore(backup)
    assert describe_login(trust, account(person)) == (WRONG, WRONG)
    trust.run_nights(2)
    assert describe_login(trust, account(person)) == ("", "")


def test_linked_account_gets_back_the_address_that_it_had(trust):
    trust.settings["accounts"] = {"link": {"by": "auto"}}
    person = trust.employ()
    user = add_old_account(trust, person, email="own@trust.example", last_login=trust.ago(3))
    edit_person(trust, person, office_email=WRONG, contact_email="")
    trust.run_nights()
    assert trust.lms.account(user).email == WRONG
    edit_person(trust, person, office_email="")
    trust.run_nights()
    assert trust.lms.account(user).email == "own@trust.example"


@pytest.mark.parametrize("is_shared", [False, True])
def test_driver_without_a_plugin_replaces_the_password_itself(trust, is_shared):
    trust.lms.add_account("known")
    trust.lms.lms_settings |= WITHOUT_PLUGIN[trust.lms.lms_settings["driver"]]
    person = add_starter(trust, WRONG)
    trust.run_nights()
    assert describe_login(trust, account(person)) == (WRONG, WRONG)
    if is_shared:
        sign_in(trust, person)
        add_starter(trust, WRONG)
    else:
        edit_person(trust, person, office_email="")
    trust.run_nights()
    assert describe_login(trust, account(person)) == ("", "")


def test_user_name_stays_between_retirement_and_the_next_job(trust):
    retiree = trust.employ()
    trust.run_nights()
    before = trust.lms.account(account(retiree))
    trust.esr.terminate(retiree, trust.clock.today())
    offer = trust.esr.add_applicant(trust.ago(-4), same_person_as=retiree)
    trust.run_nights(2)
    between = trust.lms.account(before.id)
    assert (between.username, between.suspended) == (before.username, False)

    trust.esr.hire(offer)
    trust.run_nights()
    assert trust.lms.account(before.id).username == read_number(trust, offer)


@pytest.mark.parametrize("is_linked", [False, True], ids=["created", "linked"])
def test_one_answer_gives_a_volunteer_the_account_that_she_had_as_staff(trust, is_linked):
    trust.settings["accounts"] = {"link": {"by": "auto"}}
    leaver, colleague = trust.employ(), trust.employ()
    edit_person(trust, leaver, office_email="morwenna@trust.example")
    user = add_old_account(trust, leaver) if is_linked else account(leaver)
    trust.run_nights()
    before = trust.lms.account(user)
    trust.esr.terminate(leaver, trust.clock.today())
    row = {name: read_person(trust, leaver)[name] for name in ("first_name", "last_name")}
    row |= {"reference": "V9", "kind": "volunteer", "start": trust.ago(-2), "email": "morwenna@trust.example"}
    trust.write_register([row])
    trust.run_nights()
    (question,) = trust.run("accounts matches")
    assert [item["lms_id"] for item in question["candidates"]] == [str(before.id)]
    (other,) = (item for item in trust.lms.accounts() if item.username == read_number(trust, colleague))
    refusal = trust.run_for_text("accounts link", "N-V9", other.id, *WHY, code=2)
    assert f"linked to person {colleague}" in refusal

    trust.run("accounts link", "N-V9", before.id, *WHY)
    assert trust.run("accounts matches") == []
    trust.run_nights()
    after = trust.lms.account(before.id)
    assert (after.username, after.suspended) == (before.username, False)
    assert (trust.run("accounts matches"), list_issues(trust)) == ([], {})
    assert trust.lms.account(account("N-V9")) is None
