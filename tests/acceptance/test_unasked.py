"""What has one sensible answer happens with nobody deciding it."""

from datetime import timedelta

from tests.acceptance.established import add_old_account, establish, read_number
from tests.acceptance.trust import FIRE, account


def test_returners_have_their_old_accounts_on_day_one(trust):
    establish(trust)  # these stay, and show that the site goes by employee numbers
    leavers, sister = establish(trust), trust.employ()
    for person in (*leavers, sister):
        trust.esr.add(person, FIRE, trust.ago(300))
    trust.run_nights()
    old_ids = [trust.lms.account(read_number(trust, person)).id for person in leavers]
    for person in (*leavers, sister):
        trust.esr.terminate(person, trust.clock.today() + timedelta(days=1))
    start = trust.clock.today() + timedelta(days=3)
    early = trust.esr.add_applicant(start, same_person_as=leavers[0])
    trust.run_nights(2)
    late = trust.esr.add_applicant(start, same_person_as=leavers[1])
    trust.run_nights()
    trust.esr.hire(early)
    trust.esr.hire(late)
    direct = trust.esr.add_employee(start, same_person_as=leavers[2])
    trust.esr.edit_person(trust.esr.add_employee(start, same_person_as=sister), first_name="Twin")
    trust.run_nights()

    for old_id, returner in zip(old_ids, (early, late, direct), strict=True):
        user = trust.lms.account(old_id)
        assert (user.suspended, user.idnumber) == (False, read_number(trust, returner))
        assert trust.lms.certified_on(old_id, "FIRE") == trust.ago(300)
    status = trust.report["trusts"][trust.vpd]
    assert status["accounts"] == {"permanent": 6, "merged": 3, "suspended": 1, "undecided": 1}


def test_returners_who_left_before_go_live_have_their_old_accounts(trust):
    establish(trust)
    leavers = establish(trust, suspended=True, last_login=trust.ago(400))
    old_ids = [trust.lms.account(read_number(trust, person)).id for person in leavers]
    for person in leavers:
        trust.esr.terminate(person, trust.ago(390))
    early = trust.esr.add_applicant(trust.ago(-2), same_person_as=leavers[0])
    trust.esr.add_employee(trust.ago(300), same_person_as=leavers[2])  # her suspension may have another reason
    trust.run_nights()
    trust.esr.hire(early)
    late = trust.esr.add_employee(trust.clock.today(), same_person_as=leavers[1])
    trust.run_nights()

    users = [trust.lms.account(old_id) for old_id in old_ids]
    assert [user.suspended for user in users] == [False, False, True]
    assert [user.idnumber for user in users[:2]] == [read_number(trust, early), read_number(trust, late)]
    assert trust.run("accounts matches") == []


def test_starter_passes_a_dormant_namesake_that_can_still_be_linked(trust):
    person = trust.esr.add_employee(trust.first_day)
    old_id = add_old_account(trust, person, username="student", last_login=trust.ago(400))
    trust.lms.edit_account(old_id, idnumber="", email="student@university.example")
    trust.run_nights()
    new = trust.lms.account(account(person))
    assert (new.suspended, trust.run("accounts matches")) == (False, [])

    trust.run("accounts link", person, old_id, "--why", "she trained here")
    trust.run_nights()
    assert [trust.lms.account(user).suspended for user in (old_id, new.id)] == [False, True]


def test_unused_account_is_invited_again_at_each_new_address_from_esr_or_the_lms(trust):
    people = {name: trust.esr.add_applicant(trust.ago(-30)) for name in ("only", "first", "hired", "missing")}
    for name, person in people.items():
        address = "" if name == "missing" else f"{name}@agency.example"
        trust.esr.edit_person(person, office_email="", contact_email=address)
    people["repaired"] = trust.esr.add_employee(trust.ago(5))
    changed_in_esr = trust.esr.add_applicant(trust.ago(-30))
    trust.esr.edit_person(changed_in_esr, office_email="", contact_email="desk@agency.example")
    trust.run_nights()

    for name, person in people.items():
        trust.lms.edit_account(trust.lms.account(trust.account(person)).id, email=f"{name}@home.example")
    trust.esr.edit_person(people["first"], contact_email="first@home.example")
    trust.esr.hire(people["hired"])
    trust.esr.edit_person(people["hired"], office_email="")
    for address in ("hers@own.example", "Hers@own.example"):
        trust.esr.edit_person(changed_in_esr, contact_email=address)
        trust.run_nights()
    trust.run_nights()

    emails = trust.lms.emails()
    invited = [email.address for email in emails if "@home." in email.address and "New user" in email.subject]
    assert sorted(invited) == [f"{name}@home.example" for name in ("first", "hired", "missing", "only")]
    assert [email.address for email in emails if "@own." in email.address] == ["hers@own.example"]
