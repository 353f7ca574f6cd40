"""New work in local courses changes a person's coverage as deriving them again would."""

from datetime import date

import pytest
from msgspec.structs import replace

from services.competency.training.coverage.presumption import Presumption
from services.competency.training.coverage.summary import build_coverage, update_local_passes
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.domain import PersonState, decide
from services.competency.training.translation.unsettled import UnsettledEntry
from shared.events import UnmappableWork
from shared.events.fates import FormerKey
from tests.support.competency.facts import FIRE, MAPPED, completion

TODAY = date(2026, 3, 10)
UNSETTLED = UnsettledEntry("course:9", "Fire Safety 2027", (FIRE,), ("FIRE",), unmappable_kind="course")
MAPPINGS = MAPPED.mapping_set.model_copy(update={"not_for_esr": ("course:3", "OTHER")})
PRESUMPTION = Presumption(Catalogue(MAPPED.definitions, MAPPINGS, unsettled=[UNSETTLED], all_keys={2: ["FIRE"]}), TODAY)


def derive(person, facts=()):
    decided = decide(person, facts, PRESUMPTION.catalogue, {}, TODAY).values()
    return build_coverage(person, facts, decided, PRESUMPTION, lambda *given: decide(person, *given, {}, TODAY))


def describe_person(*courses):
    return PersonState("employee", unmappable=tuple(UnmappableWork("course", key, TODAY) for key in courses))


@pytest.mark.parametrize(
    ("before", "after", "is_local"), [((1,), (2, 3), True), ((), (1,), True), ((1,), (9,), False), ((9,), (1,), False)]
)
def test_only_work_that_no_question_concerns_needs_no_decisions(before, after, is_local):
    person = replace(describe_person(*after), coverage=derive(describe_person(*before)))
    assert update_local_passes(person, PRESUMPTION) == (derive(person) if is_local else None)


def test_a_pass_under_a_certifications_own_key_needs_decisions():
    """It may be an unassigned pass that has since gone, and the coverage does not say."""
    person = replace(describe_person(1), coverage=derive(describe_person(), [completion("OTHER")]))
    assert [item.certification for item in person.coverage.passes] == ["OTHER"]
    assert update_local_passes(person, PRESUMPTION) is None


@pytest.mark.parametrize(
    ("kind", "former_keys"), [("certification", (FormerKey("certification:2", "FIRE"),)), ("course", ())]
)
def test_work_in_a_certification_that_lost_its_key_names_that_key(kind, former_keys):
    person = PersonState("employee", unmappable=(UnmappableWork(kind, 2, TODAY),), coverage=derive(describe_person()))
    assert update_local_passes(person, PRESUMPTION) == derive(person)
    assert derive(person).former_keys == former_keys
