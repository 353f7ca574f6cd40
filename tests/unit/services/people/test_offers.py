"""An offer lapses unless someone takes it up or gives it a new start."""

from datetime import date, timedelta

import pytest

from services.people.domain import derive_person
from shared.esr.translation.vocabulary import SINCE_EVER
from tests.support.people.facts import TODAY, application, assignment, iso, person


def days_ago(days: int) -> date:
    return TODAY - timedelta(days=days)


def offer(expected: date | None, **columns):
    fact = application(**columns)
    del fact.data["projected_hire_date"]
    fact.data.update({"projected_hire_date": iso(expected)} if expected else {})
    return fact


@pytest.mark.parametrize(
    ("facts", "state"),
    [
        ([person("APL"), offer(days_ago(29))], "applicant"),
        ([person("APL"), offer(days_ago(30))], "out_of_scope"),
        ([person("APL"), offer(days_ago(700), start=TODAY)], "out_of_scope"),
        ([person("APL"), offer(None, start=days_ago(365))], "applicant"),
        ([person("APL"), offer(None, start=days_ago(366))], "out_of_scope"),
        ([person("APL"), offer(days_ago(40), end=days_ago(50)), offer(None, start=days_ago(49))], "out_of_scope"),
        ([person("APL"), offer(days_ago(700)), offer(TODAY, key="9")], "applicant"),
        ([person("APL", applicant_status="Offer Accepted")], "out_of_scope"),
        ([person("APL", applicant_status="Offer Accepted"), offer(TODAY)], "applicant"),
        ([person("APL", date.fromisoformat(SINCE_EVER), applicant_status="Offer Accepted")], "applicant"),
        ([person("EX_EMP_APL", actual_termination_date="2021-01-31"), offer(days_ago(30))], "leaver"),
        ([person("APL"), offer(days_ago(40)), person("EMP", days_ago(-5)), assignment("8", days_ago(-5))], "applicant"),
    ],
)
def test_offer_lasts_for_30_days_from_its_start_or_a_year_without_one(facts, state):
    assert derive_person("1", facts, TODAY).person.state == state


def test_lapse_is_due_without_another_file():
    assert derive_person("1", [person("APL"), offer(TODAY)], TODAY).due == days_ago(-30)
