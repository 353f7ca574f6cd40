"""Accounts that existed before the bridge keep what is good in them, and a wrong link can be taken back."""

from datetime import date

from tests.acceptance.established import (
    LINK_BY_NUMBER,
    add_old_account,
    edit_person,
    read_birth_date,
    read_number,
    read_person,
)
from tests.acceptance.site_interface import Site, SiteJob
from tests.acceptance.trust import FIRE, LOCAL, RESUSCITATION, account

BIRTH_DATE_FIELD = {"fields": [{"from": "birth_date", "to": "born", "kind": "date"}]}


def test_hr_import_keeps_its_accounts_until_the_trust_takes_them_over(trust):
    trust.settings["accounts"] = LINK_BY_NUMBER | {"jobs": True}
    stayer, leaver, day = trust.employ(), trust.employ(), trust.ago(30)
    users = {person: add_old_account(trust, person, is_imported=True) for person in (stayer, leaver)}
    before = [trust.lms.account(user) for user in users.values()]
    hr_rows = [
        {"idnumber": user.idnumber, "username": user.username, "firstname": user.first_name}
        | {"lastname": user.last_name, "email": user.email}
        for user in before
    ]
    trust.esr.add(stayer, FIRE, day)
    trust.run_nights()
    trust.esr.terminate(leaver, trust.clock.today())
    edit_person(trust, stayer, last_name="Renamed")
    for _ in range(2):
        assert trust.lms.run_own_hr_import(hr_rows) == []
        trust.run_nights()
        assert [trust.lms.account(user) for user in users.values()] == before
    assert (trust.lms.certified_on(users[stayer], "FIRE"), trust.lms.jobs(users[stayer])) == (day, [])
    assert trust.people_needing_attention() == {leaver}  # the feed has left them open

    trust.settings["accounts"]["owners"] = {"idnumber": "bridge"}
    trust.run_nights()

    taken_over = trust.lms.account(users[stayer])
    assert (taken_over.idnumber, taken_over.last_name, taken_over.is_imported) == (account(stayer), "Renamed", False)
    assert trust.lms.account(users[leaver]).suspended


def test_working_address_is_never_replaced_by_a_worse_one(trust):
    trust.settings["accounts"] = LINK_BY_NUMBER
    no_address, home_only, at_work, created = people = [trust.employ() for _ in range(4)]
    users = [add_old_account(trust, person) for person in people[:3]]
    edit_person(trust, no_address, office_email="", contact_email="")
    edit_person(trust, home_only, office_email="")
    edit_person(trust, created, office_email="", contact_email="")
    trust.run_nights()
    users.append(trust.lms.account(read_number(trust, created)).id)
    trust.lms.edit_account(users[-1], email="typed.in@trust.example")
    for person in people:
        edit_person(trust, person, last_name="Renamed")
    trust.run_nights()

    accounts = [trust.lms.account(user) for user in users]
    assert {user.last_name for user in accounts} == {"Renamed"}
    assert [user.email for user in accounts] == [
        f"old{no_address}@trust.example",
        f"old{home_only}@trust.example",
        read_person(trust, at_work)["office_email"],
        "typed.in@trust.example",
    ]


def test_people_are_told_how_to_sign_in(trust):
    unreachable, applicant = trust.employ(), trust.esr.add_applicant(trust.first_day)
    edit_person(trust, unreachable, office_email="", contact_email="")
    trust.run_nights()
    listed = trust.run("accounts waiting", "--warnings")
    assert [(entry["person_id"], entry["warnings"]) for entry in listed] == [(unreachable, ["A105"])]
    earlier = set(trust.lms.emails())

    edit_person(trust, unreachable, office_email="at.last@trust.example")
    trust.esr.hire(applicant)
    trust.run_nights(2)

    sent = [email for email in trust.lms.emails() if email not in earlier]
    at_work = read_person(trust, applicant)["office_email"]
    invited = [email.address for email in sent if "New user account" in email.subject]
    assert sorted(invited) == sorted(["at.last@trust.example", at_work])
    assert [email.address for email in sent if "user name" in email.subject] == [at_work]
    assert len(sent) == 3
    assert trust.run("accounts waiting", "--warnings") == []


def test_only_the_taken_value_is_replaced_and_only_while_it_is_taken(trust):
    corrected, freed = trust.employ(), trust.employ()
    records = [read_person(trust, person) for person in (corrected, freed)]
    holders = [trust.lms.add_account(f"x{n}", email=record["office_email"]) for n, record in enumerate(records)]
    trust.run_nights()
    for person in (corrected, freed):
        trust.run("accounts new", person, "--why", "it was a leaver's address")
    trust.run_nights()
    created = [trust.lms.account(account(person)) for person in (corrected, freed)]
    assert [user.username for user in created] == [record["employee_number"] for record in records]
    assert all(user.email.endswith("@no-mail.invalid") for user in created)

    edit_person(trust, corrected, office_email="her.own@trust.example")
    trust.lms.edit_account(holders[1], email="moved.on@trust.example")
    trust.run_nights()

    addresses = [trust.lms.account(account(person)).email for person in (corrected, freed)]
    assert addresses == ["her.own@trust.example", records[1]["office_email"]]


def test_undo_reverses_a_wrong_link_in_the_lms_and_in_esr(trust):
    has_jobs = isinstance(trust.lms, Site)  # Moodle has none
    jobs = trust.lms.jobs if has_jobs else lambda _: []
    trust.settings["accounts"] = LINK_BY_NUMBER | BIRTH_DATE_FIELD | {"jobs": has_jobs}
    person, her_day, namesakes_day = trust.employ(), trust.ago(40), trust.ago(20)
    trust.lms.define_field("born", "date")
    wrong = add_old_account(trust, person, fields={"born": date(1961, 5, 6)})
    right = trust.lms.add_account("", "her.login", "Jo", "Maidenname")
    if has_jobs:
        trust.lms.add_job(wrong, SiteJob("J-17", "Porter", date(2015, 1, 5)))
    trust.lms.complete(wrong, "RESUS", namesakes_day)
    trust.esr.add(person, FIRE, her_day)
    trust.esr.add(person, LOCAL, her_day)
    before = trust.lms.account(wrong), trust.lms.fields(wrong), jobs(wrong)
    trust.run_nights()
    trust.run("accounts link", person, wrong, "--why", "the birth date is probably a typing error", "--confirm")
    trust.run_nights(2)
    assert (trust.lms.certified_on(wrong, "FIRE"), len(trust.lms.evidence(wrong))) == (her_day, 1)
    assert [job.name != "Porter" for job in jobs(wrong)] == [True] * has_jobs  # adopted, not added
    assert trust.esr.days(person, RESUSCITATION) == [namesakes_day]

    trust.run("accounts link", person, right, "--why", "the other one is a namesake", "--confirm")
    trust.run_nights(2)

    assert (trust.lms.account(wrong), trust.lms.fields(wrong), jobs(wrong)) == before
    assert (trust.lms.record(wrong, "FIRE"), trust.lms.evidence(wrong)) == (None, [])
    assert trust.lms.completions(wrong, "RESUS") == {namesakes_day}
    assert trust.lms.fields(right) == {"born": read_birth_date(trust, person)}
    assert (trust.lms.certified_on(right, "FIRE"), len(trust.lms.evidence(right))) == (her_day, 1)
    assert (trust.lms.completions(right, "RESUS"), trust.esr.days(person, RESUSCITATION)) == (set(), [])
    assert set(trust.compliance()) == {(person, FIRE)}
    assert trust.people_needing_attention() == set()


def test_second_account_is_given_up_for_the_old_one_without_losing_training(trust):
    person, from_esr, in_lms = trust.employ(), trust.ago(40), trust.ago(5)
    old = trust.lms.add_account("", "her.login", "Jo", "Maidenname")
    trust.esr.add(person, FIRE, from_esr)
    trust.run_nights()
    created = trust.lms.account(account(person))
    second = created.id
    trust.lms.complete(second, "RESUS", in_lms)
    trust.run_nights(2)

    trust.run("accounts link", person, old, "--why", "she had an account already", "--confirm")
    trust.run_nights(2)

    assert trust.lms.account(second).suspended
    assert trust.lms.account(old).email == read_person(trust, person)["office_email"]
    assert [trust.lms.certified_on(old, name) for name in ("FIRE", "RESUS")] == [from_esr, in_lms]
    assert trust.received_by_esr() == [("NEW", in_lms)]

    trust.run("accounts link", person, second, "--why", "that was a mistake")
    trust.run_nights(2)

    assert trust.lms.account(second) == created
    assert [trust.lms.certified_on(second, name) for name in ("FIRE", "RESUS")] == [from_esr, in_lms]
    assert (trust.lms.account(old).last_name, trust.lms.record(old, "FIRE")) == ("Maidenname", None)
    assert trust.received_by_esr() == [("NEW", in_lms)]


def test_training_of_unassigned_people_is_evidence_until_they_are_assigned(trust):
    trust.run_nights()
    trust.apply_mappings(unassigned="evidence")
    person, day = trust.employ(), trust.ago(30)
    trust.esr.add(person, FIRE, day)
    trust.run_nights()
    assert (trust.lms.record(account(person), "FIRE"), len(trust.lms.evidence(account(person)))) == (None, 1)
    assert set(trust.compliance()) == {(person, FIRE)}

    trust.lms.assign(account(person), "FIRE")
    trust.run_nights()
    assert (trust.lms.certified_on(account(person), "FIRE"), trust.lms.evidence(account(person))) == (day, [])

    trust.lms.unassign(account(person), "FIRE")
    trust.run_nights(2)
    assert (trust.lms.record(account(person), "FIRE"), trust.lms.completions(account(person), "FIRE")) == (None, {day})
    assert trust.received_by_esr() == []


def test_link_that_a_restore_lost_is_stored_again_without_touching_the_idnumber(trust):
    trust.settings["accounts"] = LINK_BY_NUMBER | {"owners": {"idnumber": "lms"}}
    person = trust.employ()
    user = add_old_account(trust, person)
    idnumber, backup = trust.lms.account(user).idnumber, trust.lms.back_up()
    trust.run_nights()
    trust.lms.restore(backup)

    edit_person(trust, person, last_name="Renamed")
    trust.run_nights(2)

    assert (trust.lms.account(user).idnumber, trust.lms.account(user).last_name) == (idnumber, "Renamed")
    assert trust.lms.account(account(person)) is None
