"""An achievement that waits for its competence has a fate for as long as it may be valid."""

from datetime import date

import pytest
from msgspec.structs import replace

from services.competency.training.coverage.presumption import Presumption
from services.competency.training.coverage.summary import build_coverage
from services.competency.training.translation.domain import PersonState, decide
from shared.events.fates import UncopiedAchievement
from tests.support.competency.facts import FIRE, FIRE_NAME, KNOWN, MAPPED, catalogue, element, mapped

TODAY = date(2026, 3, 10)
EMPLOYEE = PersonState("employee")
UNDEFINED = "NHS|CSTF|Fire Safety - 2 Years|"


def list_uncopied(*facts, known=MAPPED):
    decided = decide(EMPLOYEE, facts, known, {}, TODAY).values()
    presumption = Presumption(known, TODAY)
    return build_coverage(EMPLOYEE, facts, decided, presumption, lambda *_: {}).achievements


@pytest.mark.parametrize("until", ["", "2026-03-10"])
def test_achievement_of_an_undefined_competence_is_listed_with_its_dates(until):
    facts = element("1"), element("2", UNDEFINED, line=2, date_to=until)
    assert list_uncopied(*facts) == (UncopiedAchievement("2", "2026-03-03", until, "parked"),)


def test_achievement_whose_period_cannot_be_read_is_listed():
    unreadable = replace(KNOWN[FIRE], renewal_period_frequency="1", renewal_period_units="Fortnight")
    known = catalogue(mapped("FIRE", name=FIRE_NAME), known={FIRE: unreadable})
    assert [item.rule for item in list_uncopied(element(), known=known)] == ["parked"]


@pytest.mark.parametrize("values", [{"date_to": "2026-03-09"}, {"competency_status": "REQUIRED"}])
def test_what_is_no_valid_achievement_is_not_listed(values):
    assert list_uncopied(element(name=UNDEFINED, **values)) == ()
