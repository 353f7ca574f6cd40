"""Completions whose basis may not be training."""

import pytest

from services.competency.training.mappings.validation import validate_mappings
from services.competency.training.recalls.selection import Criteria, select_records
from services.competency.training.translation.domain import Catalogue, PersonState, decide
from services.competency.training.translation.history import summarise_history
from services.competency.training.translation.holdings import compute_holdings
from shared.config.mappings import BasisRules
from tests.support.competency.facts import FIRE_NAME, MAPPED, MOVING_NAME, catalogue, mapped
from tests.support.competency.rounds import FIRST, SECOND, TODAY, Rounds, row
from tests.support.competency.shared_training import export

WAIVER = row(FIRST, 2, basis="prior-learning")


def derive(facts, mappings=MAPPED, before=None, confirmed=None):
    return decide(PersonState("employee"), facts, mappings, before or {}, TODAY, None, confirmed)


@pytest.mark.parametrize(
    ("basis", "is_training"), [("", True), ("upload", True), ("prior-learning", False), ("unknown", False)]
)
def test_only_training_is_counted_shared_and_written_back(basis, is_training):
    fact = row(FIRST, 1, basis=basis)
    rounds = Rounds(fact)
    (completion,) = summarise_history(rounds.active.values()).completions
    assert [bool(rounds.counted), bool(export(fact)), completion.mapped] == [is_training] * 3


def test_a_basis_that_comes_later_withdraws_nothing_even_if_such_completions_are_kept_back():
    rules = MAPPED.mapping_set.model_copy(update={"basis": BasisRules(prior_learning="keep-back")})
    (decision,) = derive([WAIVER], Catalogue(MAPPED.definitions, rules), derive([row(FIRST, 1)])).values()
    shared = export(row(FIRST, 1))
    assert (decision.verdict, export(WAIVER, earlier=shared)) == ("to_esr", shared)


@pytest.mark.parametrize("later", [row(FIRST, 3), row(SECOND, 3, replaces=FIRST), row(FIRST, 3, time="00:00:00")])
def test_a_report_without_a_basis_does_not_make_a_waiver_training(later):
    rounds = Rounds(WAIVER)
    rounds.decide(later)
    assert rounds.counted == []


def test_a_waiver_does_not_stand_in_for_another_course_of_the_same_day():
    mappings = catalogue(mapped("FIRE", name=FIRE_NAME), mapped("WARDEN", name=FIRE_NAME))
    decided = derive([WAIVER, row(FIRST, 3, certification_idnumber="WARDEN")], mappings, derive([WAIVER], mappings))
    assert "WARDEN" in {item.certification for item in decided.values() if item.verdict == "to_esr"}
    assert len(compute_holdings(mappings, decided)) == 1


def test_a_waiver_counts_only_as_the_competence_that_esr_loaded():
    mappings = catalogue(
        mapped("FIRE", name=FIRE_NAME), mapped("FIRE", name=MOVING_NAME).model_copy(update={"confirmed": True})
    )
    before = derive([WAIVER], mappings)
    approved, _ = before.values()
    decided = derive([WAIVER], mappings, before, {approved.key: str(FIRST)})
    assert [holding.competence_id for holding in compute_holdings(mappings, decided)] == [approved.competence_id]


def test_a_choice_for_a_course_overrides_only_what_it_names():
    rules = BasisRules(prior_learning="keep-back", courses=[{"certification": "FIRE", "unknown": "send"}])
    cases = [("unknown", "FIRE"), ("prior-learning", "FIRE"), ("unknown", "WARDEN")]
    assert [rules.get_choice(*case) for case in cases] == ["send", "keep-back", "ask"]


def test_a_choice_for_a_mistyped_course_is_reported():
    rules = BasisRules(courses=[{"certification": name, "unknown": "send"} for name in ("FIRE", "FIER")])
    mappings = Catalogue(MAPPED.definitions, MAPPED.mapping_set.model_copy(update={"basis": rules}))
    (finding,) = [finding for finding in validate_mappings(mappings, TODAY) if finding.code == "MW12"]
    assert "FIER" in finding.message


@pytest.mark.parametrize(
    ("first_basis", "is_in_esr", "count"),
    [("", True, 1), ("", False, 0), ("unknown", True, 0)],
    ids=["sent", "still unsent", "approved"],
)
def test_a_recall_can_select_only_what_was_sent_unasked(first_basis, is_in_esr, count):
    decided = derive([row(FIRST, 1, basis=first_basis)])
    confirmed = {decision.key: str(FIRST) for decision in decided.values() if is_in_esr}
    for _ in range(2):
        decided = derive([row(FIRST, 2, basis="unknown")], MAPPED, decided, confirmed)
    criteria = Criteria(basis="unknown", is_sent_unasked=True)
    assert len(list(select_records("7", list(decided.values()), criteria))) == count
