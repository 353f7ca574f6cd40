"""Training that is held or rejected counts nowhere, and only what was sent to ESR can come back from it."""

from datetime import timedelta

import pytest

from shared.common.clock import find_day_end, find_month_end
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account, add_years
from tests.support.acceptance.prior_learning import decide, list_held


def hold_every_surge(trust, size):
    trust.settings["surges"] = {"max_completions_always": 1, "max_completions_factor": 0}
    trust.settings["compliance"] = {"rules": [{"competence_id": FIRE}], "esr_requirements": "ignored"}
    people = [trust.employ() for _ in range(size)]
    trust.run_nights()
    # A new trust's first load goes unasked, so that is made of other training.
    trust.esr.add(people[0], SAFEGUARDING, trust.ago(400))
    trust.lms.complete(account(people[1]), "SGA", trust.ago(400))
    trust.run_nights(2)
    return people


def read_total(trust):
    total = trust.run("reports compliance", "--format", "json")["total"]
    return total["valid"], total["held"]


def list_misses(trust, outcome):
    misses = trust.run("reports outcomes", "--json", "--outcome", outcome)
    return {miss["person_id"]: (miss["reason"], miss["cause"]) for miss in misses}


def test_a_surge_from_the_lms_counts_only_once_it_is_approved(trust):
    trained, false, mistaken = people = hold_every_surge(trust, 3)
    day = trust.ago(1)
    for person in people:
        trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights()
    assert (list_held(trust), read_total(trust)) == (set(people), (0, 3))

    decide(trust, "approve", "--only", trained)
    decide(trust, "reject")
    trust.run_nights(2)
    assert (set(trust.compliance()), read_total(trust)) == ({(trained, FIRE)}, (1, 0))
    assert "it is rejected, and does not count" in trust.run_for_text("mappings explain", false)
    uncorrected = ("still-valid", "rejection-uncorrected")
    assert list_misses(trust, "esr-training-counts") == {false: uncorrected, mistaken: uncorrected}

    decide(trust, "approve", "--only", mistaken)
    trust.lms.remove(account(false), "FIRE", day)
    trust.run_nights(2)
    assert set(trust.compliance()) == {(trained, FIRE), (mistaken, FIRE)}
    assert list_misses(trust, "esr-training-counts") == {}


def test_a_rejection_covers_the_same_training_under_another_certification(trust):
    trust.lms.add_certification("FIRE-CLASS", 2, name="Fire Safety (classroom)")
    trust.settings["mappings"].append({"competence_id": FIRE, "certification": "FIRE-CLASS"})
    false, mistaken = people = hold_every_surge(trust, 2)
    day, earlier = trust.ago(1), trust.received_by_esr()
    for person in people:
        for certification in ("FIRE", "FIRE-CLASS"):
            trust.lms.assign(account(person), certification)
            trust.lms.complete(account(person), certification, day)
    trust.run_nights()
    decide(trust, "reject")
    trust.settings["surges"] = {}  # the rest would fit in the limit
    trust.run_nights(2)
    assert (trust.received_by_esr(), trust.compliance()) == (earlier, {})

    trust.lms.remove(account(false), "FIRE-CLASS", day)  # the one that the approver saw
    decide(trust, "approve", "--only", mistaken)
    trust.run_nights(2)
    assert (trust.received_by_esr(), set(trust.compliance())) == ([*earlier, ("NEW", day)], {(mistaken, FIRE)})
    assert list_misses(trust, "esr-training-counts") == {false: ("still-valid", "rejection-uncorrected")}


def test_a_held_write_back_does_not_outlast_its_completion(trust):
    removed, kept = people = hold_every_surge(trust, 2)
    trust.settings["reconciliation"] = {"max_changes_always": 1}
    day = trust.ago(100)
    for person in people:
        trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights()
    decide(trust, "approve")
    trust.run_nights(2)
    for person in people:
        trust.lms.remove(account(person), "FIRE", day)
    trust.run_nights()
    decide(trust, "reject", hold="esr-withdrawals")
    trust.run_nights()

    trust.lms.complete(account(removed), "FIRE", day)
    trust.run_nights()
    trust.lms.remove(account(removed), "FIRE", day)
    trust.run_nights()
    decide(trust, "approve", hold="lms-completions")
    trust.run_nights(2)
    assert [trust.lms.certified_on(account(person), "FIRE") for person in (removed, kept)] == [None, day]


def test_a_surge_from_esr_counts_only_once_it_is_approved(trust):
    trained, false, earlier = people = hold_every_surge(trust, 3)
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(1))
    trust.run_nights()
    assert read_total(trust) == (0, 3)

    decide(trust, "approve", "--only", trained, hold="lms-completions")
    decide(trust, "reject", hold="lms-completions")
    real_day = trust.ago(200)
    trust.esr.add(earlier, FIRE, real_day)
    trust.run_nights(2)

    assert trust.valid_until(false, FIRE) is None
    assert trust.valid_until(earlier, FIRE) == add_years(real_day, 2)
    assert trust.lms.certified_on(account(earlier), "FIRE") == real_day
    assert read_total(trust) == (2, 0)


@pytest.mark.parametrize("origin", ["esr", "lms"])
def test_training_keeps_its_earlier_dates_while_a_correction_is_held_or_rejected(trust, origin):
    people, day, later = [trust.employ(), trust.employ()], trust.ago(100), trust.ago(20)
    trust.run_nights()
    elements = [trust.esr.add(person, FIRE, day) for person in people if origin == "esr"]
    for person in people if origin == "lms" else ():
        trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights(2)
    expected = {(person, FIRE): add_years(day, 2) for person in people}

    trust.settings["surges"] = {"max_completions_always": 1, "max_completions_factor": 0}
    for element in elements:
        trust.esr.edit(element, date_from=later, date_to=add_years(later, 2))
    for person in people if origin == "lms" else ():
        trust.lms.redate(account(person), "FIRE", day, later)
        trust.lms.edit_expiry(account(person), "FIRE", add_years(later, 2))
    trust.run_nights()
    assert trust.compliance() == expected

    hold = "lms-completions" if origin == "esr" else "esr-completions"
    decide(trust, "approve", "--only", people[0], hold=hold)
    decide(trust, "reject", hold=hold)
    trust.run_nights(2)
    assert trust.compliance() == expected | {(people[0], FIRE): add_years(later, 2)}


def test_a_completion_that_an_operator_withdraws_counts_again_only_when_that_is_undone(trust):
    person = trust.employ()
    trust.run_nights()
    trust.lms.complete(account(person), "FIRE", trust.ago(1))
    trust.run_nights(2)
    (reference,) = (line.split("~")[1] for line in read_sent(trust) if line.startswith("TCA"))

    trust.run("completions withdraw", "--reference", reference, "--why", "false", "--json")
    trust.run_nights(2)
    assert trust.compliance() == {}
    assert list_misses(trust, "esr-training-counts") == {person: ("still-valid", "rejection-uncorrected")}
    assert "rejection-uncorrected" in str(trust.report)

    trust.run("completions withdraw", "--reference", reference, "--undo", "--why", "true", "--json")
    trust.run_nights()
    assert set(trust.compliance()) == {(person, FIRE)}


def read_sent(trust):
    files = (trust.folder / trust.vpd / "to-esr").glob("*_CMP_*")
    return [line for path in files for line in path.read_text("iso-8859-1").splitlines()]


@pytest.mark.parametrize("basis", ["ask", "keep-back"])
def test_esrs_record_of_a_day_that_was_never_sent_is_its_own(trust, basis):
    trust.settings["basis"] = {"prior_learning": basis}
    removed_first, entered_first, rejected = people = [trust.employ() for _ in range(3)]
    trust.run_nights()
    day = trust.ago(20)
    for person in people:
        trust.lms.complete_course(account(person), "RESUS", day, "rpl")
    trust.run_nights()
    if basis == "ask":
        decide(trust, "reject", "--only", rejected)
    elements = [trust.esr.add(entered_first, RESUSCITATION, day)]
    trust.run_nights()
    for person in people:
        trust.lms.remove(account(person), "RESUS", day)
    trust.run_nights()

    elements += [trust.esr.add(person, RESUSCITATION, day) for person in (removed_first, rejected)]
    trust.run_nights(2)

    assert {person for person, _ in trust.compliance()} == set(people)
    assert [trust.lms.certified_on(account(person), "RESUS") for person in people] == [day] * 3
    assert (trust.received_by_esr(), list_held(trust), trust.people_needing_attention()) == ([], set(), set())

    for element in elements:
        trust.esr.delete(element)
    trust.run_nights(2)
    assert (trust.compliance(), trust.received_by_esr(), list_held(trust)) == ({}, [], set())
    assert [trust.lms.certified_on(account(person), "RESUS") for person in people] == [None] * 3


def test_esrs_record_of_a_day_that_a_held_completion_once_had_is_its_own(trust):
    redated, _ = people = hold_every_surge(trust, 2)
    day, earlier = trust.ago(5), trust.ago(90)
    for person in people:
        trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights()
    trust.lms.redate(account(redated), "FIRE", day, earlier)
    trust.run_nights()

    trust.esr.add(redated, FIRE, day)
    trust.run_nights(2)

    assert trust.valid_until(redated, FIRE) == add_years(day, 2)
    assert trust.lms.certified_on(account(redated), "FIRE") == day


@pytest.mark.own_bridge
@pytest.mark.sweep(3)
@pytest.mark.parametrize("origin", ["esr", "lms"])
def test_a_closed_month_has_no_held_or_rejected_training(trust, origin):
    trained, false, *_ = people = hold_every_surge(trust, 4)
    month_end = find_month_end(trust.clock.today() + timedelta(days=3))
    trust.clock.set(find_day_end(month_end) - timedelta(days=1, hours=12))
    for person in people:
        if origin == "esr":
            trust.esr.add(person, FIRE, trust.ago(1))
        else:
            trust.lms.complete(account(person), "FIRE", trust.ago(1))
    trust.run_nights(2)
    assert trust.run("reports months list", "--json")[0]["state"] == "provisional"
    hold = "lms-completions" if origin == "esr" else "esr-completions"
    decide(trust, "approve", "--only", trained, hold=hold)
    decide(trust, "reject", "--only", false, hold=hold)

    trust.run("reports months restate", f"{month_end:%Y-%m}", "--why", "the board meets", "--json")

    month = trust.run("reports months list", "--json")[0]
    assert (month["state"], month["percent"]) == ("closed", 25)
