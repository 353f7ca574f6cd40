"""A completion that ESR refuses follows its mapping to the competence's next version. One that ESR loaded stays."""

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


@pytest.mark.parametrize("nights", [1, 2], ids=["before the refusal", "after the refusal"])
def test_refused_completion_goes_as_the_successor_once_the_mapping_moves(trust, nights):
    person, day = trust.employ(), trust.ago(20)
    replace_competence(trust)
    trust.run_nights()
    trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights(nights)

    move_mapping(trust)
    trust.run_nights(esr_runs=False)
    trust.run_nights(3)

    assert list_days(trust, person) == ([], [day])
    assert trust.received_by_esr() == [("NEW", day), ("NEW", day)]
    assert (trust.run("completions cases"), trust.people_needing_attention()) == ([], set())
    assert trust.lms.completions(account(person), "FIRE") == {day}

    trust.lms.remove(account(person), "FIRE", day)
    trust.run_nights(2)
    assert list_days(trust, person) == ([], [])


def test_applying_the_bridges_draft_sends_the_refused_completion_and_not_the_loaded_one(trust):
    loaded, refused, day = trust.employ(), trust.employ(), trust.ago(20)
    trust.run_nights()
    trust.lms.complete(account(loaded), "FIRE", day)
    trust.run_nights(2)
    replace_competence(trust)
    trust.lms.complete(account(refused), "FIRE", day)
    trust.run_nights(2)

    trust.run("mappings apply", "--why", "agreed")
    trust.run_nights(3)

    assert (list_days(trust, loaded), list_days(trust, refused)) == (([day], []), ([], [day]))
    assert trust.received_by_esr() == [("NEW", day)] * 3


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


def test_refused_completion_from_a_merged_record_goes_as_the_successor(trust):
    trust.esr.accept_earlier_training()
    earlier, day = trust.employ(), trust.ago(20)
    replace_competence(trust)
    trust.run_nights()
    trust.lms.complete(account(earlier), "FIRE", day)
    trust.esr.terminate(earlier, trust.clock.today())
    trust.run_nights()
    current = trust.esr.add_employee(trust.clock.today(), same_person_as=earlier)
    trust.run_nights()
    trust.run("people same", earlier, current, "--why", "agreed")
    trust.run_nights(2)

    move_mapping(trust)
    trust.run_nights(3)

    assert list_days(trust, current) == ([], [day])
    assert trust.run("completions cases") == []


def test_older_history_stays_withheld_when_the_newest_completion_moves_to_the_successor(trust):
    trust.esr.accept_earlier_training()
    person, day = trust.employ(), trust.ago(20)
    replace_competence(trust)
    trust.run_nights()
    for completed in (trust.ago(2000), trust.ago(1200), day):
        trust.lms.complete(account(person), "FIRE", completed)
    trust.run_nights(2)

    trust.run("mappings apply", "--why", "agreed")
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", day), ("NEW", day)]
    assert list_days(trust, person) == ([], [day])
