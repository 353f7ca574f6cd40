"""An expiry that ESR brings forward to a day still ahead ends the training on that day, with no further news."""

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, account, add_years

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


def test_training_that_was_short_from_the_start_is_withdrawn_when_it_ends(trust):
    trust.settings["mappings"][2] = {
        "competence_id": RESUSCITATION,
        "certification": "SGA",
        "direction": "to-lms",
        "confirmed": True,
    }
    short, other_period = trust.employ(), trust.employ()
    end = trust.ago(-3)
    trust.esr.add(short, FIRE, trust.ago(400), end)
    trust.esr.add(other_period, RESUSCITATION, add_years(end, -1), end)
    trust.run_nights()
    trust.apply_mappings("--confirm")
    trust.lms.assign(account(short), "FIRE")
    trust.run_nights()
    people = {"short": short}
    assert list_uncertified(trust, people) == set()

    trust.run_nights(3)
    assert (list_uncertified(trust, people), list_codes(trust, people)) == (people.keys(), {})
    assert trust.lms.certified_on(account(other_period), "SGA")
