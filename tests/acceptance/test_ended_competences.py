"""A completion that ESR refuses follows its mapping to the competence's next version. One that ESR loaded stays."""

from collections import Counter

import pytest

from tests.acceptance.trust import FIRE, account

SUCCESSOR = "3100901"
SAME_NAME, OTHER_NAME = "NHS|CSTF|Fire Safety - 2 Years|", "NHS|CSTF|Fire Safety - 1 Year|"


def move_mapping(trust):
    trust.settings["mappings"][0] = {"competence_id": SUCCESSOR, "certification": "FIRE"}


def replace_competence(trust):
    trust.esr.end_competence(FIRE, trust.ago(31))
    trust.esr.add_version(FIRE, SUCCESSOR, OTHER_NAME, trust.ago(30))


def list_days(trust, person):
    return trust.esr.days(person, FIRE), trust.esr.days(person, SUCCESSOR)


def test_refused_completion_goes_as_the_successor_once_the_mapping_moves(trust):
    trust.esr.accept_earlier_training()
    refused, unanswered, leaver = (trust.employ() for _ in range(3))
    days, leavers_day = {refused: trust.ago(20), unanswered: trust.ago(21)}, trust.ago(22)
    replace_competence(trust)
    trust.run_nights()

    # One completion comes from a merged record, and ESR refuses another only after the mapping has moved.
    trust.lms.complete(account(leaver), "FIRE", leavers_day)
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()
    returner = trust.esr.add_employee(trust.clock.today(), same_person_as=leaver)
    trust.run_nights()
    trust.run("people same", leaver, returner, "--why", "agreed")
    for person, day in days.items():
        trust.lms.complete(account(person), "FIRE", day)
        trust.run_nights()

    move_mapping(trust)
    trust.run_nights(esr_runs=False)
    trust.run_nights(3)

    for person, day in days.items():
        assert list_days(trust, person) == ([], [day])
        assert trust.lms.completions(account(person), "FIRE") == {day}
    sent = [record for record in trust.received_by_esr() if record != ("NEW", leavers_day)]
    assert Counter(sent) == {("NEW", day): 2 for day in days.values()}
    assert list_days(trust, returner) == ([], [leavers_day])
    assert (trust.run("tasks list", "--kind", "completions", "--json")["tasks"], trust.people_needing_attention()) == (
        [],
        set(),
    )

    for person, day in days.items():
        trust.lms.remove(account(person), "FIRE", day)
    trust.run_nights(2)

    assert [list_days(trust, person) for person in days] == [([], [])] * 2


def test_applying_the_bridges_draft_sends_what_was_refused_but_not_what_was_loaded_or_older(trust):
    trust.esr.accept_earlier_training()
    loaded, refused, with_history = (trust.employ() for _ in range(3))
    day = trust.ago(20)
    trust.run_nights()
    trust.lms.complete(account(loaded), "FIRE", day)
    trust.run_nights(2)
    replace_competence(trust)
    trust.lms.complete(account(refused), "FIRE", day)
    for completed in (trust.ago(2000), trust.ago(1200), day):
        trust.lms.complete(account(with_history), "FIRE", completed)
    trust.run_nights(2)

    trust.run("mappings apply", "--why", "agreed")
    trust.run_nights(3)

    assert list_days(trust, loaded) == ([day], [])
    assert list_days(trust, refused) == list_days(trust, with_history) == ([], [day])
    assert trust.received_by_esr() == [("NEW", day)] * 5


def test_mapping_by_name_follows_a_successor_of_the_same_name(trust):
    trust.settings["mappings"][0] = {"competence": SAME_NAME, "certification": "FIRE"}
    person, day = trust.employ(), trust.ago(20)
    trust.esr.end_competence(FIRE, trust.ago(31))
    trust.run_nights()
    trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights(2)

    trust.esr.add_version(FIRE, SUCCESSOR, SAME_NAME, trust.ago(30))
    trust.run_nights(3)

    assert list_days(trust, person) == ([], [day])
    assert trust.received_by_esr() == [("NEW", day), ("NEW", day)]


def test_refused_correction_replaces_the_loaded_record_with_the_successor(trust):
    person, wrong, right = trust.employ(), trust.ago(10), trust.ago(20)
    trust.run_nights()
    trust.lms.complete(account(person), "FIRE", wrong)
    trust.run_nights(2)
    replace_competence(trust)
    trust.lms.redate(account(person), "FIRE", wrong, right)
    trust.run_nights(2)

    move_mapping(trust)
    trust.run_nights(esr_runs=False)
    trust.lms.complete(account(person), "SGA", right)  # decides again while ESR still shows the replaced record
    trust.run_nights(esr_runs=False)
    assert trust.lms.evidence(account(person)) == []
    trust.run_nights(2)

    assert list_days(trust, person) == ([], [right])
    assert trust.received_by_esr() == [("NEW", wrong), ("CORRECTION", right), ("CORRECTION", right), ("NEW", right)]
    assert trust.lms.completions(account(person), "FIRE") == {right}


@pytest.mark.own_bridge
def test_shared_completion_follows_the_receiving_trusts_mapping_only_if_it_was_refused(trust):
    other = trust.add_trust("902")
    trust.agree(other, "shared-site")
    other.esr.accept_earlier_training()
    first, day = [trust.employ(), trust.employ()], trust.ago(20)
    trust.run_nights()
    loaded, refused = (other.esr.add_employee(trust.clock.today(), same_person_as=person) for person in first)
    trust.run_nights()
    trust.lms.complete(trust.account(first[0]), "FIRE", day)
    trust.run_nights(2)
    replace_competence(other)
    trust.lms.complete(trust.account(first[1]), "FIRE", day)
    trust.run_nights(2)

    move_mapping(other)
    trust.run_nights(3)

    assert (list_days(other, loaded), list_days(other, refused)) == (([day], []), ([], [day]))
    assert (other.received_by_esr(), trust.received_by_esr()) == ([("NEW", day)] * 3, [("NEW", day)] * 2)
    assert other.people_needing_attention() == set()
