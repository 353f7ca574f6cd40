"""People in an unusual state stay in the outcomes, and are described as they are."""

from datetime import date, timedelta

from tests.acceptance.trust import FIRE

AGENCY = "bookings@agency.example"


def read_figures(trust, outcome):
    (figures,) = (item for item in trust.report["trusts"][trust.vpd]["outcomes"] if item["outcome"] == outcome)
    return figures


def list_misses(trust):
    misses = trust.run("reports outcomes", "--json")
    return {(miss["person_id"], miss["reason"], miss["cause"], miss["detail"]) for miss in misses}


def list_tasks(trust):
    tasks = trust.run("tasks list", "--json", code=None)["tasks"]
    return {(task["person_id"], task["what"], task["owner"], task["due"]) for task in tasks}


def list_recipients(trust):
    return {email.address for email in trust.lms.emails()}


def test_applicant_whose_first_day_has_come_is_a_starter_until_hired_or_withdrawn(trust):
    trust.settings["compliance"] = {"source": "lms"}
    colleague = trust.employ()
    first_day = trust.first_day + timedelta(days=2)
    unreachable, unassigned, absent = (trust.esr.add_applicant(first_day) for _ in range(3))
    trust.esr.edit_person(unreachable, office_email="", contact_email="")
    trust.run_nights()
    trust.lms.assign(trust.account(colleague), "FIRE")
    trust.run_nights(2)

    assert read_figures(trust, "starters-ready")["text"] == "0 of 3 starters are ready"
    assert list_tasks(trust) == {
        (unreachable, "cannot-sign-in", "hr", str(first_day)),
        (unassigned, "outcome-missed", "hr", str(first_day)),
        (absent, "outcome-missed", "hr", str(first_day)),
    }
    assert trust.report["exit"] == 0

    trust.esr.hire(unassigned)
    trust.lms.assign(trust.account(unassigned), "FIRE")
    trust.esr.withdraw(absent)
    trust.run_nights()
    assert list_misses(trust) == {(unreachable, "cannot-sign-in", "cannot-sign-in", "not-hired")}
    assert read_figures(trust, "starters-ready")["text"] == "1 of 2 starters are ready"


def test_address_that_was_shared_gets_no_password(trust):
    corrected, left_with_it, mistyped, owner = (trust.esr.add_employee(trust.ago(1)) for _ in range(4))
    for person in (corrected, left_with_it):
        trust.esr.edit_person(person, office_email=AGENCY)
    trust.esr.edit_person(owner, first_name="Tamsin", last_name="Vosper", office_email="t.vosper@trust.example")
    trust.esr.edit_person(mistyped, office_email="t.vosper@trust.example")
    trust.run_nights()
    trust.esr.edit_person(corrected, office_email="one@trust.example")
    trust.esr.edit_person(mistyped, office_email="two@trust.example")
    trust.run_nights()
    assert list_misses(trust) == {(left_with_it, "cannot-sign-in", "cannot-sign-in", "")}

    trust.esr.edit_person(left_with_it, office_email="three@trust.example")
    newcomer = trust.esr.add_employee(trust.clock.today())
    trust.esr.edit_person(newcomer, office_email=AGENCY.upper())
    trust.run_nights()
    assert list_misses(trust) == {(newcomer, "cannot-sign-in", "cannot-sign-in", "")}
    assert list_recipients(trust) == {f"{name}@trust.example" for name in ("one", "two", "three", "t.vosper")}


def test_starter_still_misses_if_his_password_went_to_an_address_that_turned_out_to_be_shared(trust):
    first = trust.esr.add_employee(trust.ago(1))
    trust.esr.edit_person(first, office_email=AGENCY)
    trust.run_nights()
    second = trust.esr.add_employee(trust.ago(1))
    trust.esr.edit_person(second, office_email=AGENCY)
    trust.run_nights()
    trust.esr.edit_person(second, office_email="own@trust.example")
    trust.run_nights()
    assert list_misses(trust) == {(first, "cannot-sign-in", "cannot-sign-in", "")}
    assert [email.address for email in trust.lms.emails()].count(AGENCY) == 1


def test_password_that_a_restore_has_undone_is_sent_again(trust):
    people = unreachable, mistyped, active = [trust.esr.add_employee(trust.ago(days)) for days in (100, 1, 1)]
    trust.esr.edit_person(mistyped, office_email="typo@trust.example")
    for person in (unreachable, active):
        trust.esr.edit_person(person, office_email="", contact_email="")
    trust.run_nights()
    trust.lms.edit_account(trust.account(active), lastaccess=int(trust.clock.now().timestamp()))
    backup = trust.lms.back_up()
    for person in people:
        trust.esr.edit_person(person, office_email=f"{person}@trust.example")
    trust.run_nights()
    trust.lms.restore(backup)
    earlier = len(trust.lms.emails())
    trust.run_nights(2)
    assert sorted(email.address for email in trust.lms.emails()[earlier:]) == [
        f"{person}@trust.example" for person in (unreachable, mistyped)
    ]
    assert list_misses(trust) == set()


def test_address_that_was_shared_returns_to_the_person_for_whom_it_is_entered_in_the_lms(trust):
    def share(address, *people):
        for person in people:
            trust.esr.edit_person(person, office_email=address)

    def read_address(person):
        return trust.lms.account(trust.account(person)).email

    starter, invited, still_sharing, imported, *others = (trust.esr.add_employee(trust.ago(1)) for _ in range(9))
    nurse = trust.esr.add_employee(trust.ago(100))
    addresses = {person: f"{person}@trust.example" for person in (starter, nurse, invited, still_sharing, imported)}
    share(addresses[starter], others[0])
    share(addresses[imported], others[3])
    share(addresses[still_sharing], others[4])
    for person, address in addresses.items():
        share(address, person)
    trust.run_nights()
    trust.lms.edit_account(trust.account(nurse), lastaccess=int(trust.clock.now().timestamp()))
    share(addresses[nurse], others[1])
    share(addresses[invited], others[2])
    trust.run_nights()
    for number, other in enumerate(others[:4]):
        share(f"other{number}@trust.example", other)
    trust.run_nights()
    assert not any(read_address(person) == address for person, address in addresses.items())

    for person, address in addresses.items():
        trust.lms.edit_account(trust.account(person), email=address)  # a restore would do that to the invited one
    trust.lms.edit_account(trust.account(imported), is_imported=True)  # the trust's own import copies ESR's address
    trust.run_nights(2)
    assert [read_address(person) for person in (starter, nurse)] == [addresses[starter], addresses[nurse]]
    warned = trust.run("accounts waiting", "--warnings", "--json")
    assert {row["person_id"] for row in warned} == {invited, still_sharing, imported, others[4]}
    sent = [email.address for email in trust.lms.emails()]
    assert [sent.count(address) for address in addresses.values()] == [1, 1, 1, 0, 0]
    assert {miss[0] for miss in list_misses(trust)} == {invited, still_sharing, imported, others[4]}


def test_person_with_an_open_question_is_described_by_the_account_that_may_be_his(trust):
    trust.employ()
    trust.run_nights()
    person = trust.esr.add_employee(trust.ago(1))
    details = trust.esr.details(person)
    names = (details["first_name"], details["last_name"])
    account = trust.lms.add_account("old-7", "old7", *names, email="old7@trust.example", last_login=trust.ago(1))
    trust.lms.complete(account, "FIRE", trust.ago(50))
    trust.esr.add(person, FIRE, trust.ago(50))
    trust.run_nights()
    assert list_misses(trust) == {(person, "no-account", "matches", "unlinked")}
    assert read_figures(trust, "starters-ready")["text"] == "Starters: 1 person not verified"
    assert read_figures(trust, "esr-training-counts")["unverified"] == 1

    trust.lms.complete(account, "SGA", trust.clock.today())
    trust.run_nights()
    texts = [miss["text"] for miss in trust.run("reports outcomes", "--json")]
    assert texts == [
        "may be using an account that is not linked to them",
        "may have training in an unlinked account that is not sent to ESR",
    ]
    figures = read_figures(trust, "lms-training-reaches-esr")
    assert figures["missed"] == 1
    assert {fate["fate"]: fate["number"] for fate in figures["fates"]} == {"miss": 1, "not-verified": 1}
    assert {what for _, what, _, _ in list_tasks(trust)} == {"matches"}


def test_new_last_name_does_not_close_a_question_about_an_account_that_is_in_use(trust):
    trust.employ()
    trust.run_nights()
    person = trust.esr.add_employee(trust.ago(1))
    details = trust.esr.details(person)
    trust.lms.add_account("old-7", "old7", details["first_name"], details["last_name"], last_login=trust.ago(1))
    trust.run_nights()
    for last_name in ("Newname", "Thirdname"):
        trust.esr.edit_person(person, last_name=last_name)
        trust.run_nights()
        assert trust.lms.account(trust.account(person)) is None
        assert list_misses(trust) == {(person, "no-account", "matches", "unlinked")}

    trust.esr.edit_person(person, first_name="Otherfirst", preferred_name="")
    trust.run_nights()
    assert trust.lms.account(trust.account(person))


def test_renewal_that_esr_declines_for_a_record_in_the_future_misses_until_that_is_corrected(trust):
    far, near, newer = (trust.employ() for _ in range(3))
    days = {far: date(2062, 1, 5), near: trust.ago(-20), newer: trust.ago(1)}
    trust.run_nights()
    for person in days:
        trust.lms.complete(trust.account(person), "FIRE", trust.ago(2))
    trust.run_nights()
    elements = {person: trust.esr.add(person, FIRE, day) for person, day in days.items()}
    trust.run_nights()
    assert list_misses(trust) == {
        (far, "rejected", "differences", "future-record"),
        (near, "rejected", "", "future-record"),
    }
    assert {(person, owner) for person, _, owner, _ in list_tasks(trust)} == {(far, "esr"), (near, "esr")}

    trust.esr.edit(elements[far], date_from=trust.ago(400), date_to=trust.ago(-330))
    trust.esr.delete(elements[near])
    trust.esr.delete(elements[newer])
    trust.run_nights()
    assert list_misses(trust) == {(person, "rejected", "on-its-way", "") for person in days}
    trust.run_nights()
    assert (list_misses(trust), list_tasks(trust)) == (set(), set())
    assert [max(trust.esr.days(person, FIRE)) for person in (far, near)] == [trust.ago(2)] * 2


def test_pass_that_is_rejected_and_sent_again_in_one_night_misses_until_esr_has_it(trust):
    person = trust.employ()
    trust.run_nights()
    trust.lms.complete(trust.account(person), "FIRE", trust.clock.today())
    trust.run_nights()
    trust.esr.edit_person(person, last_name="Newname")
    trust.run_nights()
    assert list_misses(trust) == {(person, "rejected", "on-its-way", "")}
    assert list_tasks(trust) == set()
    trust.run_nights()
    assert list_misses(trust) == set()
    assert trust.esr.days(person, FIRE)


def test_rejected_pass_is_no_miss_once_esr_has_newer_training_from_elsewhere(trust):
    trust.esr.reject_leavers()
    people = retrained, mistyped, older = [trust.employ() for _ in range(3)]
    trust.run_nights()
    for person in people:
        trust.lms.complete(trust.account(person), "FIRE", trust.ago(2))
        trust.esr.terminate(person, trust.ago(1))
    trust.run_nights(2)
    assert {miss[:2] for miss in list_misses(trust)} == {(person, "rejected") for person in people}
    for person, days in ((retrained, 0), (mistyped, -400), (older, 30)):
        trust.esr.add(person, FIRE, trust.ago(days))
    trust.run_nights()
    assert {miss[0] for miss in list_misses(trust)} == {mistyped, older}


def test_returner_who_is_hired_without_an_offer_keeps_her_account(trust):
    retired, stranger = trust.employ(), trust.employ()
    trust.run_nights()
    trust.esr.terminate(retired, trust.clock.today())
    returned = trust.esr.add_employee(trust.ago(-4), same_person_as=retired)
    trust.esr.add_employee(trust.ago(-4))
    for _ in range(2):
        trust.run_nights()
        assert not trust.lms.account(trust.account(retired)).suspended
        assert list_tasks(trust) == set()
    assert trust.lms.account(trust.account(returned)) is None
    assert trust.lms.account(trust.account(stranger))
    trust.run_nights()
    assert not trust.lms.account(trust.account(retired)).suspended
    assert (list_misses(trust), read_figures(trust, "starters-ready")["missed"]) == (set(), 0)
