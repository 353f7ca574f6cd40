"""Accounts have the ID numbers by which the site's other writers find them, and the link finds them for the bridge."""

import pytest

from tests.acceptance.established import add_old_account, edit_person, establish, read_number, read_person
from tests.acceptance.trust import FIRE, RESUSCITATION, account


def list_held(trust):
    if not any(hold["id"] == "account-updates" for hold in trust.run("approvals list", "--json")["holds"]):
        return set()
    changes = trust.run("approvals show", "account-updates", "--json")["changes"]
    return {change["person_id"] for change in changes if change["state"] == "held"}


def decide(trust, verdict, person):
    checksum = trust.run("approvals show", "account-updates", "--json")["checksum"]
    trust.run(
        f"approvals {verdict}",
        "account-updates",
        "--checksum",
        checksum,
        "--only",
        person,
        "--why",
        "checked",
        "--json",
    )


def test_starters_get_the_employee_number_as_soon_as_they_have_one(trust):
    establish(trust)
    employee, applicant = trust.employ(), trust.esr.add_applicant(trust.first_day)
    registered = trust.esr.add_employee(trust.ago(2))
    blank = add_old_account(trust, registered, email=read_person(trust, registered)["office_email"])
    trust.lms.edit_account(blank, idnumber="")
    trust.esr.add(employee, FIRE, trust.ago(30))
    trust.run_nights()
    assert trust.lms.certified_on(read_number(trust, employee), "FIRE") == trust.ago(30)
    assert trust.lms.account(blank).idnumber == read_number(trust, registered)
    user = trust.lms.account(account(applicant)).id

    trust.esr.hire(applicant)
    trust.run_nights()
    assert trust.lms.account(user).idnumber == read_number(trust, applicant)

    trust.lms.complete(user, "RESUS", trust.ago(-1))
    trust.run_nights(2)
    assert trust.esr.days(applicant, RESUSCITATION) == [trust.ago(-1)]
    assert (trust.people_needing_attention(), list_held(trust)) == (set(), set())


@pytest.mark.parametrize(
    ("defaults", "owner", "stays"), [("0.4", "lms", True), ("0.5", "auto", True), ("0.5", "bridge", False)]
)
def test_typed_idnumber_follows_its_owner_and_cuts_nobody_off(trust, defaults, owner, stays):
    trust.settings |= {"defaults": defaults, "accounts": {"owners": {"idnumber": owner}}}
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


@pytest.mark.parametrize("defaults", ["0.4", "0.5"])
def test_existing_trust_corrects_its_accounts_through_the_hold(trust, defaults):
    mistyped, *_ = establish(trust, defaults="0.4")
    approved, rejected = trust.esr.add_employee(trust.ago(2)), trust.employ()
    trust.run_nights()
    assert list_held(trust) == {approved, rejected}
    trust.lms.edit_account(read_number(trust, mistyped), idnumber="typed")
    trust.settings["defaults"] = defaults
    edit_person(trust, rejected, last_name="Renamed")
    trust.run_nights()
    assert list_held(trust) == {approved, rejected, mistyped}
    users = [trust.lms.account(idnumber).id for idnumber in (account(approved), "typed", account(rejected))]

    decide(trust, "approve", approved)
    decide(trust, "approve", mistyped)
    decide(trust, "reject", rejected)
    trust.run_nights(2)

    idnumbers = [trust.lms.account(user).idnumber for user in users]
    assert idnumbers == [read_number(trust, approved), read_number(trust, mistyped), account(rejected)]
    assert trust.lms.account(users[2]).last_name == "Renamed"
    assert (trust.people_needing_attention(), list_held(trust)) == (set(), set())


def test_upload_before_the_hire_leaves_one_account_unless_its_own_was_used(trust):
    establish(trust)
    early, eager = people = [trust.esr.add_applicant(trust.first_day) for _ in range(2)]
    trust.run_nights()
    first = [trust.lms.account(account(person)).id for person in people]
    second = []
    for person in people:
        trust.esr.hire(person)
        login = {"username": read_number(trust, person), "email": read_person(trust, person)["office_email"]}
        second.append(add_old_account(trust, person, **login))
    trust.lms.complete(second[1], "RESUS", trust.ago(-1))
    trust.run_nights()

    kept = trust.lms.account(first[0])
    assert (kept.idnumber, kept.username) == (read_number(trust, early),) * 2
    assert [trust.lms.account(user).suspended for user in second] == [True, False]
    assert [(item["person_id"], item["reason"]) for item in trust.run("accounts matches")] == [
        (eager, "second-account")
    ]

    trust.run("accounts link", eager, second[1], "--why", "she uses it")
    trust.run_nights(3)
    assert trust.esr.days(eager, RESUSCITATION) == [trust.ago(-1)]
    assert trust.run("accounts waiting") == []


def test_plan_shows_the_convention_and_its_exceptions(trust):
    trust.settings["mode"] = "plan"
    odd, *_ = establish(trust)
    trust.lms.edit_account(read_number(trust, odd), idnumber="typed", email=read_person(trust, odd)["office_email"])
    starter = trust.employ()
    trust.run_nights()

    plan = trust.run("plan", "--json", code=None)
    assert "is the employee number in 2 of 3" in str(plan)
    assert "'unmatched-idnumber': 1" in str(plan)

    trust.run("apply", "--stage", "accounts", "--why", "agreed", "--json", code=None)
    assert trust.lms.account(read_number(trust, starter))
    assert trust.lms.account("typed")
    assert list_held(trust) == {odd}

    trust.run("rollback", "--stage", "accounts", "--why", "not yet", "--json", code=None)
    assert trust.lms.account(read_number(trust, starter)).suspended


def test_number_in_someone_elses_account_is_foreseen_and_given_once_it_is_free(trust):
    trust.settings["mode"] = "plan"
    establish(trust)
    person = trust.employ()
    other = trust.lms.add_account(read_number(trust, person), "other", is_imported=True)
    trust.run_nights()
    trust.run("accounts new", person, "--why", "mistyped")
    assert "'refused': 1" in str(trust.run("plan", "--json", code=None))

    record = read_person(trust, person)
    trust.lms.edit_account(other, first_name=record["first_name"], last_name=record["last_name"])  # even a namesake's
    trust.settings["mode"] = "live"
    trust.run_nights()
    user = trust.lms.account(account(person)).id
    assert "idnumber-taken" in str(trust.report["trusts"][trust.vpd]["needs_somebody"])

    trust.lms.edit_account(other, idnumber="corrected")
    trust.run_nights()
    assert trust.lms.account(user).idnumber == read_number(trust, person)
    assert not trust.lms.account(other).suspended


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


def test_corrected_idnumber_can_be_put_back(trust):
    person, *_ = establish(trust)
    trust.run_nights()
    trust.lms.edit_account(read_number(trust, person), idnumber="typed")
    trust.run_nights()
    decide(trust, "approve", person)
    trust.run_nights()
    assert trust.lms.account("typed") is None

    trust.run("reconciliation undo", person, "--why", "payroll needs it")
    trust.run_nights(2)
    assert trust.lms.account("typed")


def test_swapped_idnumbers_and_a_locked_out_employees_are_corrected(trust):
    establish(trust)
    first, second, locked = people = establish(trust)
    establish(trust)
    trust.settings["accounts"]["owners"]["suspended"] = "lms"
    numbers = [read_number(trust, person) for person in people]
    users = [trust.lms.account(number).id for number in numbers]
    trust.run_nights()
    trust.lms.edit_account(users[0], idnumber="")
    trust.lms.edit_account(users[1], idnumber=read_number(trust, first))
    trust.lms.edit_account(users[0], idnumber=read_number(trust, second))
    trust.lms.edit_account(users[2], idnumber="earlier", suspended=True)
    edit_person(trust, locked, last_name="Renamed")
    trust.run_nights()
    assert list_held(trust) == set(people)

    for person in people:
        decide(trust, "approve", person)
    trust.run_nights()

    assert [trust.lms.account(user).idnumber for user in users] == numbers
    assert trust.lms.account(users[2]).suspended  # it is the import's to reopen
    assert list_held(trust) == set()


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
