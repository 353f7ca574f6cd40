"""Copies, identities and removals, over several rounds of decisions."""

from datetime import date
from itertools import permutations

import pytest
from msgspec.structs import replace

from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.lms_records import REJECTED, find_removal_facts
from shared.config.mappings import MappingRow, MappingSet
from shared.events import TrainingCopy
from shared.facts import Version
from tests.support.competency.facts import FIRE_NAME, KNOWN, MOVING_NAME, completion, decide_facts, element, only
from tests.support.competency.rounds import FIRST, SECOND, THIRD, TODAY, Rounds, row


@pytest.mark.parametrize("order", list(permutations(range(3))))
def test_two_edits_end_as_one_record_in_any_order_of_arrival(order):
    original = row(FIRST, 1)
    edits = [row(THIRD, 2, replaces=SECOND), row(SECOND, 3, "removed", replaces=FIRST), row(FIRST, 4, "removed")]
    rounds = Rounds(original)
    for count in (1, 2, 3):
        rounds.decide(original, *(edits[index] for index in order[:count]))
    assert list(rounds.for_esr.values()) == [str(THIRD)]


def test_edited_completion_keeps_its_key_and_a_new_one_at_its_old_time_gets_another():
    rounds = Rounds(row(FIRST, 1))
    (key,) = rounds.for_esr
    rounds.decide(row(FIRST, 1), row(SECOND, 2, replaces=FIRST))
    assert rounds.for_esr == {key: str(SECOND)}
    rounds.decide(row(FIRST, 3), row(SECOND, 2, replaces=FIRST))
    assert rounds.for_esr.pop(key) == str(SECOND)
    assert sorted(rounds.for_esr.values()) == [str(SECOND), str(FIRST)]


def test_removed_completion_that_the_bridge_puts_back_keeps_its_key():
    rounds = Rounds(row(FIRST, 1))
    sent = rounds.for_esr
    rounds.decide(row(FIRST, 1), row(FIRST, 2, "removed"))
    assert rounds.for_esr == {}
    rounds.decide(row(FIRST, 1), row(FIRST, 2, "removed"), row(FIRST, 3, time="00:00:00", origin="bridge"))
    assert rounds.for_esr == sent


def test_row_listed_after_a_restore_does_not_revive_a_removed_completion():
    rounds = Rounds(row(FIRST, 1), row(FIRST, 2, "removed"), row(FIRST, 3, relisted="yes"))
    assert (rounds.for_esr, rounds.counted) == ({}, [])


@pytest.mark.parametrize(
    ("original", "removal"),
    [
        ([row(FIRST, 1)], row(FIRST, 2, "removed")),
        ([], completion(at="2026-03-03T10:15:42", withdrawn="yes")),
        ([completion(at="2026-03-03T10:15:42")], completion(at="2026-03-03T10:15:00", withdrawn="yes")),
    ],
    ids=["removal", "withdrawal", "withdrawal without seconds"],
)
def test_rejected_removal_counts_again_under_the_same_key(original, removal):
    removal = replace(removal, version=Version("D.csv", 9, 1))
    rounds = Rounds(*(original or [completion(at="2026-03-03T10:15:42")]))
    sent = rounds.for_esr
    rounds.decide(*original, removal)
    assert (rounds.for_esr, find_removal_facts([*original, removal], ("FIRE", FIRST))) == ({}, [removal])
    rounds.decide(*original, replace(removal, data=removal.data | {REJECTED: "yes"}))
    assert (rounds.for_esr, rounds.counted, rounds.conflicts) == (sent, [FIRST], [])


def test_no_version_of_a_copy_is_sent_back_or_counted():
    rounds = Rounds(element(day=FIRST))
    rounds.decide(element(day=SECOND))
    copies = [row(day, 1, time="00:00:00") for day in (FIRST, SECOND)]
    rounds.decide(element(day=THIRD), *copies)
    assert (rounds.for_esr, rounds.counted) == ({}, [THIRD])
    retired = rounds.active["esr", "12000001"].provenance.retired
    assert retired == (TrainingCopy("FIRE", str(SECOND)), TrainingCopy("FIRE", str(FIRST)))
    rounds.decide(*copies)
    assert (rounds.for_esr, rounds.counted) == ({}, [])


@pytest.mark.parametrize("is_settled", [True, False])
def test_copy_in_a_course_that_an_answer_maps_only_to_esr_is_from_before_it_lost_its_id_number(is_settled):
    mapping = MappingRow(competence=FIRE_NAME, certification="FIRE", direction="to-esr", settled=is_settled)
    mappings = Catalogue(KNOWN, MappingSet(mappings=(mapping,)))
    decided = decide_facts(row(FIRST, 1, time="00:00:00", origin="bridge"), mapping_catalogue=mappings)
    assert only(decided).provenance.is_left_over != is_settled


def test_learner_who_completes_on_the_day_of_a_copy_is_no_copy_and_is_not_withdrawn():
    rounds = Rounds(element(day=FIRST))
    rounds.decide(element(day=SECOND), row(FIRST, 1))
    assert list(rounds.for_esr.values()) == [str(FIRST)]
    assert rounds.active["esr", "12000001"].provenance.retired == ()


def test_copy_is_retired_when_esr_corrects_the_competence():
    rounds = Rounds(element())
    rounds.decide(element(name=MOVING_NAME))
    decision = rounds.active["esr", "12000001"]
    assert (decision.verdict, decision.provenance.retired) == ("evidence", (TrainingCopy("FIRE", str(FIRST)),))


def test_record_that_esr_ends_on_renewal_keeps_its_copy():
    rounds = Rounds(element(day=THIRD))
    rounds.decide(element(day=THIRD, date_to="2026-03-02"), element("12000002", day=FIRST))
    assert [item.verdict for item in rounds.active.values()] == ["certification", "certification"]


def test_esr_copy_of_a_removed_completion_needs_attention_after_a_week():
    facts = (row(FIRST, 1), element(day=FIRST), row(FIRST, 2, "removed"))
    rounds = Rounds(facts[0])
    rounds.decide(*facts)
    assert (rounds.counted, rounds.conflicts) == ([], [])
    assert rounds.active["esr", "12000001"].provenance.review_on == "2026-03-17"
    rounds.decide(*facts, day=date(2026, 3, 17))
    assert (rounds.counted, rounds.conflicts) == ([], ["still-in-esr"])


@pytest.mark.parametrize(
    ("written_as", "is_withdrawn"),
    [
        ("2026-03-03T10:15:00", True),
        ("2026-03-03T10:16:00", True),
        ("2026-03-03T10:15:42+00:00", True),
        ("2026-03-03T00:00:00", True),
        ("2026-03-03T11:15:42", False),
        ("2026-02-03T10:15:42", False),
    ],
)
def test_withdrawal_with_another_time_applies_or_needs_attention(written_as, is_withdrawn):
    original = completion(at="2026-03-03T10:15:42")
    withdrawal = replace(completion(at=written_as, withdrawn="yes"), version=Version("D.csv", 8, 1))
    rounds = Rounds(original)
    rounds.decide(original, withdrawal)
    assert (not rounds.for_esr, rounds.conflicts) == (is_withdrawn, [] if is_withdrawn else ["withdrawal-unmatched"])


def test_completion_that_was_written_back_stays_the_lms_own_through_a_mistyped_year():
    typo = date(2027, 3, 3)
    facts = [row(FIRST, 1), row(FIRST, 2, "history", time="00:00:00", origin="bridge")]
    rounds = Rounds(*facts[:1])
    (key,) = rounds.for_esr
    facts += [row(typo, 3, replaces=FIRST, origin="bridge"), row(FIRST, 4, "removed", origin="bridge")]
    rounds.decide(*facts)
    assert (rounds.for_esr, set(rounds.conflicts)) == ({key: str(FIRST)}, {"impossible-date"})
    facts += [row(SECOND, 5, replaces=typo, origin="bridge"), row(typo, 6, "removed", replaces=FIRST, origin="bridge")]
    rounds.decide(*facts)
    assert (rounds.for_esr, rounds.counted, rounds.conflicts) == ({key: str(SECOND)}, [SECOND], [])


@pytest.mark.parametrize(
    ("status", "is_edited", "today", "conflicts"),
    [
        ("certified", True, TODAY, ["not-current"]),
        ("expired", True, TODAY, ["not-current"]),
        ("gone", True, TODAY, []),
        ("certified", False, TODAY, []),
        ("certified", True, date(2028, 2, 2), []),
    ],
)
def test_valid_completion_that_an_edit_leaves_in_the_history_needs_attention(status, is_edited, today, conflicts):
    edit = {"replaces": FIRST} if is_edited else {}
    facts = [row(SECOND, 1, "history", expires_on="2028-02-02"), row(THIRD, 2, **edit)]
    rounds = Rounds()
    rounds.decide(*facts, row(THIRD, 3, status), day=today)
    assert rounds.conflicts == conflicts


def test_completion_that_a_restore_has_lost_is_not_said_to_be_in_the_history():
    assert Rounds(row(SECOND, 1, expires_on="2028-02-02"), row(THIRD, 2, replaces=FIRST)).conflicts == []


def test_expiry_before_the_date_achieved_gets_one_warning():
    rounds = Rounds(element(date_to="2025-01-01"))
    rounds.decide(element(date_to="2025-01-01"))
    assert [warning[:4] for warning in rounds.active["esr", "12000001"].warnings] == ["RW20"]


def test_written_back_completion_that_is_edited_twice_between_reads_is_still_the_lms_own():
    facts = [row(FIRST, 1)]
    rounds = Rounds(*facts)
    facts.append(row(THIRD, 2, replaces=SECOND, origin="bridge"))
    rounds.decide(*facts)
    facts += [row(SECOND, 3, "removed", replaces=FIRST, origin="bridge"), row(FIRST, 4, "removed", origin="bridge")]
    rounds.decide(*facts)
    assert (list(rounds.for_esr.values()), rounds.counted) == ([str(THIRD)], [THIRD])


EXPIRY, EXTENDED, SHORTENED = "2027-03-03", "2027-05-01", "2027-02-20"


def list_expiries(rounds):
    return [(item.expires_on, item.provenance.lms_expiry) for item in rounds.active.values()]


@pytest.mark.parametrize("order", [(1, 2), (2, 1)])
@pytest.mark.parametrize(
    ("status", "current", "expected"),
    [("window-open", EXTENDED, EXPIRY), ("window-open", SHORTENED, SHORTENED), ("certified", EXTENDED, EXTENDED)],
)
def test_expiry_does_not_depend_on_whether_the_current_row_or_the_history_is_read_last(
    order, status, current, expected
):
    rows = [row(FIRST, order[0], status, expires_on=current), row(FIRST, order[1], "history", expires_on=EXPIRY)]
    for first in rows:
        rounds = Rounds(first)
        rounds.decide(*rows)
        assert list_expiries(rounds) == [(expected, expected)]


def test_history_has_the_expiry_of_a_completion_that_is_no_longer_current():
    gone = replace(row(FIRST, 3), data=row(FIRST, 3, "gone").data | {"completed_at": None})
    rounds = Rounds(row(FIRST, 1, expires_on=EXPIRY), row(FIRST, 2, "history", expires_on=EXTENDED), gone)
    assert list_expiries(rounds) == [(EXTENDED, EXTENDED)]
