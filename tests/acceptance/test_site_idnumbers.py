"""Accounts have the ID numbers by which the site's other writers find them, and the link finds them for the bridge."""

import pytest

from tests.acceptance.established import add_old_account, edit_person, establish, read_number, read_person
from tests.acceptance.trust import FIRE, RESUSCITATION, account
from tests.support.acceptance import holds


def list_held(trust):
    if not any(hold["id"] == "account-updates" for hold in trust.run("approvals list", "--json")["holds"]):
        return set()
    changes = trust.run("approvals show", "account-updates", "--json")["changes"]
    return {change["person_id"] for change in changes if change["state"] == "held"}


def decide(trust, verdict, *people):
    holds.decide(trust, verdict, holds.show(trust, "account-updates"), "--only", ",".join(people))


def test_starters_get_the_employee_number_and_one_account_unless_an_uploaded_one_was_used(trust):
    establish(trust)
    employee, registered = trust.employ(), trust.esr.add_employee(trust.ago(2))
    plain, early, eager = applicants = [trust.esr.add_applicant(trust.first_day) for _ in range(3)]
    blank = add_old_account(trust, registered, email=read_person(trust, registered)["office_email"])
    trust.lms.edit_account(blank, idnumber="")
    trust.esr.add(employee, FIRE, trust.ago(30))
    trust.run_nights()
    assert trust.lms.certified_on(read_number(trust, employee), "FIRE") == trust.ago(30)
    assert trust.lms.account(blank).idnumber == read_number(trust, registered)

    # The site uploads two of the hires before the bridge hears of them.
    first, uploaded = {person: trust.lms.account(account(person)).id for person in applicants}, {}
    for person in applicants:
        trust.esr.hire(person)
    for person in (early, eager):
        login = {"username": read_number(trust, person), "email": read_person(trust, person)["office_email"]}
        uploaded[person] = add_old_account(trust, person, **login)
    trust.lms.complete(uploaded[eager], "RESUS", trust.ago(-1))
    trust.run_nights()
    assert trust.lms.account(first[plain]).idnumber == read_number(trust, plain)
    kept = trust.lms.account(first[early])
    assert (kept.idnumber, kept.username) == (read_number(trust, early),) * 2
    assert [trust.lms.account(user).suspended for user in uploaded.values()] == [True, False]
    assert [(item["person_id"], item["reason"]) for item in trust.run("accounts matches")] == [
        (eager, "second-account")
    ]

    trust.lms.complete(first[plain], "RESUS", trust.ago(-1))
    trust.run("accounts link", eager, uploaded[eager], "--why", "she uses it")
    trust.run_nights(3)

    assert [trust.esr.days(person, RESUSCITATION) for person in (plain, eager)] == [[trust.ago(-1)]] * 2
    assert (trust.run("accounts waiting"), trust.people_needing_attention(), list_held(trust)) == ([], set(), set())


@pytest.mark.parametrize(("owner", "stays"), [("auto", True), ("bridge", False)])
def test_typed_idnumber_follows_its_owner_and_cuts_nobody_off(trust, owner, stays):
    trust.settings["accounts"] = {"owners": {"idnumber": owner}}
    person = trust.employ()
    trust.run_nights()
    user = trust.lms.account(account(person)).id

    trust.lms.edit_account(user, idnumber="typed")
    trust.lms.complete(user, "RESUS", trust.ago(-1))
    edit_person(trust, person, last_name="Renamed")
    trust.run_nights(2)

    edited = trust.lms.account(user)
    assert (edited.idnumber, edited.last_name) == ("typed" if stays else account(person), "Renamed")
    assert trust.esr.days(person, RESUSCITATION) == [trust.ago(-1)]
    assert trust.people_needing_attention() == set()


def test_existing_trust_corrects_its_accounts_through_the_hold(trust):
    approved, approved_later = (trust.esr.add_employee(trust.ago(2)) for _ in range(2))
    rejected = trust.employ()
    trust.run_nights()  # the site has no convention yet, so their accounts get the key
    mistyped, mistyped_later, _ = establish(trust)
    trust.run_nights(2)
    assert list_held(trust) == {approved, approved_later, rejected}

    trust.lms.edit_account(read_number(trust, mistyped), idnumber="typed")
    edit_person(trust, rejected, last_name="Renamed")
    trust.run_nights()
    assert list_held(trust) == {approved, approved_later, rejected, mistyped}
    users = {person: trust.lms.account(account(person)).id for person in (approved, approved_later, rejected)}
    users[mistyped] = trust.lms.account("typed").id
    users[mistyped_later] = trust.lms.account(read_number(trust, mistyped_later)).id

    def list_numbered():
        return {
            person for person, user in users.items() if trust.lms.account(user).idnumber == read_number(trust, person)
        }

    decide(trust, "approve", approved, mistyped)
    assert list_numbered() == {approved, mistyped, mistyped_later}

    trust.lms.edit_account(users[mistyped_later], idnumber="typed later")
    edit_person(trust, rejected, last_name="Remarried")
    trust.run_nights()
    assert list_held(trust) == {approved_later, rejected, mistyped_later}

    decide(trust, "approve", approved_later, mistyped_later)
    decide(trust, "reject", rejected)
    trust.run_nights(2)

    assert list_numbered() == users.keys() - {rejected}
    assert trust.lms.account(account(rejected)).last_name == "Remarried"
    assert (trust.people_needing_attention(), list_held(trust)) == (set(), set())


def test_plan_shows_the_convention_and_its_exceptions(trust):
    trust.settings["mode"] = "plan"
    odd, *_ = establish(trust)
    establish(trust)
    asked = trust.employ()
    student = add_old_account(trust, asked)
    trust.lms.edit_account(student, idnumber="STU42")
    trust.lms.edit_account(read_number(trust, odd), idnumber="typed", email=read_person(trust, odd)["office_email"])
    starter = trust.employ()
    trust.run_nights()

    trust.run("go-live plan", "--json", code=None)
    trust.run("accounts link", asked, student, "--why", "she was a student")
    plan = trust.run("go-live plan", "--json", code=None)
    assert "is the employee number in 5 of 7" in str(plan)
    assert "'unmatched-idnumber': 1" in str(plan)

    trust.run("go-live apply", "--stage", "accounts", "--why", "agreed", "--json", code=None)
    assert trust.lms.account(read_number(trust, starter))
    assert trust.lms.account("typed")
    assert trust.lms.account(student).idnumber == read_number(trust, asked)
    assert list_held(trust) == {odd}

    trust.run("go-live rollback", "--stage", "accounts", "--why", "not yet", "--json", code=None)
    assert trust.lms.account(read_number(trust, starter)).suspended
    assert trust.lms.account(student).idnumber == "STU42"


def test_number_in_someone_elses_account_is_foreseen(trust):
    trust.settings["mode"] = "plan"
    establish(trust)
    person = trust.employ()
    trust.lms.add_account(read_number(trust, person), "other", is_imported=True)
    trust.run_nights()
    trust.run("accounts new", person, "--why", "mistyped")
    assert "'refused': 1" in str(trust.run("go-live plan", "--json", code=None))


def test_restore_from_before_the_hire_is_repaired(trust):
    establish(trust)
    applicant = trust.esr.add_applicant(trust.first_day)
    trust.run_nights()
    backup = trust.lms.back_up()
    trust.esr.hire(applicant)
    lost = trust.employ()
    trust.run_nights()

    trust.lms.restore(backup)
    trust.run_nights()

    assert all(trust.lms.account(read_number(trust, person)) for person in (applicant, lost))
    assert (trust.people_needing_attention(), list_held(trust)) == (set(), set())


def test_typed_and_swapped_idnumbers_are_corrected_and_can_be_put_back(trust):
    mistyped, *_ = establish(trust)
    first, second, locked = establish(trust)
    establish(trust)
    trust.settings["accounts"]["owners"]["suspended"] = "lms"
    people = (first, second, locked, mistyped)
    numbers = [read_number(trust, person) for person in people]
    users = [trust.lms.account(number).id for number in numbers]
    trust.run_nights()

    trust.lms.edit_account(users[0], idnumber="")
    trust.lms.edit_account(users[1], idnumber=read_number(trust, first))
    trust.lms.edit_account(users[0], idnumber=read_number(trust, second))
    trust.lms.edit_account(users[2], idnumber="earlier", suspended=True)
    trust.lms.edit_account(users[3], idnumber="typed")
    edit_person(trust, locked, last_name="Renamed")
    trust.run_nights()
    assert list_held(trust) == set(people)

    for person in people:
        decide(trust, "approve", person)
    trust.run_nights()
    assert [trust.lms.account(user).idnumber for user in users] == numbers
    assert trust.lms.account(users[2]).suspended  # it is the import's to reopen
    assert list_held(trust) == set()

    trust.run("reconciliation undo", mistyped, "--why", "payroll needs it")
    trust.run_nights(2)
    assert trust.lms.account(users[3]).idnumber == "typed"


def test_hire_replaces_the_applicants_login_even_if_the_lms_owns_it(trust):
    establish(trust)
    trust.settings["accounts"]["owners"] |= {"username": "lms", "email": "lms"}
    plain, uploaded, _ = people = [trust.esr.add_applicant(trust.first_day) for _ in range(3)]
    trust.run_nights()
    users = [trust.lms.account(account(person)).id for person in people]
    for person in people:
        trust.esr.hire(person)
    second = add_old_account(trust, uploaded, username=read_number(trust, uploaded))
    trust.lms.edit_account(users[2], username="chosen", email="chosen@trust.example")
    trust.run_nights()

    usernames = [trust.lms.account(user).username for user in users]
    assert usernames == [read_number(trust, plain), read_number(trust, uploaded), "chosen"]
    assert trust.lms.account(second).suspended
    emails = [trust.lms.account(user).email for user in users[1:]]
    assert emails == [read_person(trust, uploaded)["office_email"], "chosen@trust.example"]
