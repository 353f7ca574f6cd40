"""The four outcomes follow what the LMS holds and what ESR has confirmed."""

from datetime import timedelta

from tests.acceptance.trust import FIRE, SAFEGUARDING


def read_status(trust):
    return trust.report["trusts"][trust.vpd]


def list_sentences(trust):
    return [item["text"] for item in read_status(trust)["outcomes"]]


def list_issues(trust):
    issues = read_status(trust)["needs_somebody"]
    return {issue["what"]: issue["number"] for issue in issues if issue["what"].startswith("outcome")}


def list_misses(trust):
    return {(miss["person_id"], miss["reason"], miss["cause"]) for miss in trust.run("reports outcomes", "--json")}


def test_starters_to_whom_nothing_is_assigned_are_an_incident(trust):
    trust.settings["compliance"] = {"source": "lms"}
    colleague = trust.employ()
    trust.run_nights()
    trust.lms.assign(trust.account(colleague), "FIRE")
    starters = [trust.esr.add_employee(trust.clock.today()) for _ in range(3)]
    trust.run_nights()
    assert list_sentences(trust)[0] == "Starters: 3 people not verified"
    trust.run_nights()
    assert list_sentences(trust)[0] == "0 of 3 starters are ready"
    assert list_issues(trust) == {"outcome-failing": 3}
    first_seen = trust.clock.today().isoformat()
    for starter in starters[1:]:
        trust.lms.assign(trust.account(starter), "FIRE")
    trust.run_nights()
    assert list_issues(trust) == {"outcome-missed": 1}
    (miss,) = trust.run("reports outcomes", "--json", "--outcome", "starters-ready")
    assert (miss["person_id"], miss["reason"], miss["name"]) == (starters[0], "nothing-assigned", "")
    assert miss["since"].startswith(first_seen)
    notes = " ".join(trust.run("reports compliance", "--format", "json")["notes"])
    assert "The LMS assigns no mapped training to 1 person" in notes


def test_starters_who_cannot_sign_in_are_listed_with_their_causes(trust):
    ready, suspended, unreachable, deleted = (trust.esr.add_employee(trust.ago(1)) for _ in range(4))
    applicant = trust.esr.add_applicant(trust.first_day + timedelta(days=10))
    for person in (unreachable, applicant):
        trust.esr.edit_person(person, office_email="agency@trust.example")
    trust.run_nights()
    trust.lms.edit_account(trust.account(suspended), suspended=True)
    trust.lms.delete_account(trust.account(deleted))
    duplicate = trust.esr.add_employee(trust.ago(1), same_person_as=ready)
    trust.run_nights()
    misses = {
        (suspended, "suspended", ""),
        (deleted, "no-account", "matches"),
        (duplicate, "no-account", "duplicates"),
        (unreachable, "cannot-sign-in", "cannot-sign-in"),
        (applicant, "cannot-sign-in", "cannot-sign-in"),
    }
    assert list_misses(trust) == misses
    assert (list_sentences(trust)[0], list_issues(trust)) == ("1 of 5 starters are ready", {"outcome-missed": 1})
    trust.run_nights(lms_is_up=False)
    known = f"known up to {trust.clock.today() - timedelta(days=1)}"
    assert list_sentences(trust)[0] == f"Starters: not verified (the latest check of the LMS failed; {known})"
    assert list_misses(trust) == misses


def test_held_leavers_miss_until_their_approval_and_are_no_incident(trust):
    trust.settings["accounts"] = {"max_suspensions_always": 1}
    leavers = [trust.employ() for _ in range(3)]
    trust.run_nights()
    for leaver in leavers:
        trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()
    assert list_misses(trust) == {(leaver, "still-open", "suspensions") for leaver in leavers}
    assert (list_sentences(trust)[1], list_issues(trust)) == ("0 of 3 leavers are closed", {})
    checksum = trust.run("approvals show", "suspensions", "--json")["checksum"]
    trust.run("approvals approve", "suspensions", "--checksum", checksum, "--why", "they have left", "--json")
    assert list_misses(trust) == set()


def test_leaver_and_rehire_miss_although_the_lms_owns_suspensions(trust):
    trust.settings["accounts"] = {"owners": {"suspended": "lms"}}
    person = trust.employ()
    trust.run_nights()
    trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()
    assert list_misses(trust) == {(person, "still-open", "")}
    trust.lms.edit_account(trust.account(person), suspended=True)
    trust.run_nights()
    assert list_sentences(trust)[1] == "1 of 1 leaver is closed"
    trust.esr.rehire(person)
    trust.run_nights()
    assert list_misses(trust) == {(person, "suspended", "")}
    assert list_sentences(trust)[0] == "0 of 1 starter is ready"


def test_training_from_esr_misses_if_only_one_side_has_it(trust):
    trust.settings["on_removal"] = "report"
    people = kept, removed, deleted = [trust.employ() for _ in range(3)]
    trust.run_nights()
    for person in people:
        trust.lms.assign(trust.account(person), "FIRE")
    elements = {person: trust.esr.add(person, FIRE, trust.ago(30)) for person in people}
    trust.run_nights()
    assert list_sentences(trust)[2] == "ESR's training counts for 3 of 3 people"
    trust.lms.remove(trust.account(removed), "FIRE", trust.ago(30))
    trust.esr.delete(elements[deleted])
    trust.esr.edit(elements[kept], date_from=trust.ago(40))
    trust.run_nights()
    assert list_misses(trust) == {(removed, "not-in-lms", "differences"), (deleted, "still-valid", "differences")}


def test_training_from_the_lms_misses_until_esr_confirms_it(trust):
    trust.settings["mappings"] = [
        {"competence_id": FIRE, "certification": "FIRE"},
        {"competence_id": SAFEGUARDING, "certification": "SGA"},
        {"competence_id": "3199999", "certification": "RESUS"},
    ]
    confirmed, parked, mistyped = (trust.employ() for _ in range(3))
    rejected = trust.esr.add_employee(trust.ago(2))
    trust.run_nights()
    trust.lms.complete(trust.account(confirmed), "FIRE", trust.ago(1))
    trust.lms.complete(trust.account(rejected), "FIRE", trust.ago(200))
    trust.lms.complete(trust.account(parked), "RESUS", trust.ago(1))
    trust.lms.complete(trust.account(mistyped), "SGA", trust.ago(-365))
    trust.run_nights()
    unsent = {(parked, "not-sent", ""), (mistyped, "not-sent", "dead-letters")}
    assert list_misses(trust) == unsent
    trust.run_nights()
    assert list_misses(trust) == {*unsent, (rejected, "rejected", "esr-worklist")}
    assert list_sentences(trust)[3] == "The LMS's training has reached ESR for 1 of 4 people"


def test_nothing_is_verified_in_plan_mode(trust):
    trust.settings["mode"] = "plan"
    trust.esr.add_employee(trust.ago(1))
    trust.run_nights()
    assert [item["verified"] for item in read_status(trust)["outcomes"]] == [False] * 4
