"""An expiry that ESR brings forward to a day still ahead ends the training on that day, with no further news."""

import pytest

from tests.acceptance.trust import FIRE, LOCAL, RESUSCITATION, account, add_years
from tests.support.trust_settings import NEWEST_VERSION

LAST_NIGHT = 4
"""The last night on which the shortened training is valid."""


def list_codes(trust, people):
    codes = {entry["person_id"]: entry["code"] for entry in trust.run("reconciliation list")}
    return {case: codes[person] for case, person in people.items() if person in codes}


def list_uncertified(trust, people):
    return {case for case, person in people.items() if not trust.lms.certified_on(account(person), "FIRE")}


@pytest.mark.parametrize("on_removal", ["report", "withdraw"])
def test_shortened_training_ends_on_its_day(trust, on_removal):
    ended = {"once", "twice", "unassigned", "deleted", "lengthened late"}
    people = {case: trust.employ() for case in sorted({*ended, "lengthened", "renewed in ESR", "renewed in the LMS"})}
    day, end = trust.ago(400), trust.ago(-LAST_NIGHT)
    elements = {case: trust.esr.add(person, FIRE, day) for case, person in people.items()}
    trust.run_nights()
    trust.apply_mappings(on_removal=on_removal)
    for case, person in people.items():
        trust.esr.edit(elements[case], date_to=trust.ago(-60) if case == "twice" else end)
        if case != "unassigned":
            trust.lms.assign(account(person), "FIRE")
    trust.run_nights()
    trust.esr.edit(elements["twice"], date_to=end)
    trust.esr.edit(elements["lengthened"], date_to=None)
    trust.esr.add(people["renewed in ESR"], FIRE, trust.ago(1))
    trust.lms.complete(account(people["renewed in the LMS"]), "FIRE", trust.ago(1))
    trust.run_nights(2)
    assert (list_codes(trust, people), list_uncertified(trust, people)) == ({}, set())

    trust.esr.delete(elements["deleted"])
    for still_ended in (ended, ended - {"lengthened late"}):
        trust.run_nights()
        expected = (dict.fromkeys(still_ended, "copy-kept"), set()) if on_removal == "report" else ({}, still_ended)
        assert (list_codes(trust, people), list_uncertified(trust, people)) == expected
        trust.esr.edit(elements["lengthened late"], date_to=None)
    assert trust.received_by_esr() == [("NEW", trust.ago(1))]


def test_training_that_was_short_from_the_start_is_withdrawn_only_under_the_new_defaults(trust):
    trust.settings["defaults"] = "0.4"
    trust.settings["mappings"][2] = {"competence_id": RESUSCITATION, "certification": "SGA", "direction": "to-lms"}
    ends_before, ends_after, comes_after = (trust.employ() for _ in range(3))
    other_periods = []

    def add_training(person, last_night):
        end = trust.ago(-last_night)
        trust.esr.add(person, FIRE, trust.ago(400), end)
        other_periods.append(trust.employ())
        trust.esr.add(other_periods[-1], RESUSCITATION, add_years(end, -1), end)

    def list_entries():
        return [(entry["person_id"], entry["code"]) for entry in trust.run("reconciliation list")]

    add_training(ends_before, 2)
    add_training(ends_after, 6)
    trust.run_nights()
    trust.apply_mappings("--confirm", on_removal="withdraw")
    for person in (ends_before, ends_after, comes_after):
        trust.lms.assign(account(person), "FIRE")
    trust.run_nights(3)
    assert trust.lms.certified_on(account(ends_before), "FIRE")
    assert list_entries() == [(ends_before, "validity-differs")]

    trust.settings["defaults"] = NEWEST_VERSION
    add_training(comes_after, 6)
    trust.run_nights()
    people = {"ends after": ends_after, "comes after": comes_after}
    assert list_uncertified(trust, people) == set()

    trust.run_nights(3)
    assert (list_uncertified(trust, people), list_codes(trust, people)) == (people.keys(), {})
    assert all(trust.lms.certified_on(account(person), "SGA") for person in other_periods)
    assert {person for person, _ in list_entries()} <= {ends_before}


def test_shortening_esrs_copy_of_a_completion_is_reported_and_shortened_evidence_is_not(trust):
    people, end = {"completion": trust.employ(), "evidence": trust.employ()}, trust.ago(-LAST_NIGHT)
    evidence = trust.esr.add(people["evidence"], LOCAL, trust.ago(40), trust.ago(-300))
    trust.run_nights()
    trust.lms.complete(account(people["completion"]), "FIRE", trust.ago(40))
    trust.run_nights(2)

    for element in (evidence, *trust.esr.elements(people["completion"], FIRE)):
        trust.esr.edit(element, date_to=end)
    trust.run_nights(2)

    assert list_codes(trust, people) == {"completion": "changed-in-esr"}
    assert [str(end) in item.name for item in trust.lms.evidence(account(people["evidence"]))] == [True]
