"""The fast ways to evaluate requirements, for many days or many people, equal the plain one."""

from datetime import date, timedelta

from hypothesis import given
from hypothesis import strategies as st

from services.competency.reporting.requirements.requirements import Requirement
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.targets import Target
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.history import count_days
from services.competency.reporting.statistics.scope import Member
from services.competency.training.translation.holdings import Holding, latest_expiries
from shared.config.compliance import ComplianceSettings

START = date(2026, 1, 1)
DAYS = [START + timedelta(days=offset) for offset in range(5, 30, 4)]
DATES = st.dates(START, START + timedelta(days=35))


def need(*options: tuple[str, ...]) -> Requirement:
    """Each option is a tuple of parts, and each letter of a part is a competence that meets it."""
    parts = tuple(tuple(frozenset(part) for part in option) for option in options)
    return Requirement(Target("s"), "s", "S", "s", "S", "S", parts, frozenset("".join(map("".join, options))))


NEEDS = (need(("ab",)), need(("a", "c")), need(("b", "c"), ("d",)), need())


@given(
    st.lists(st.builds(Holding, st.sampled_from("abcde"), DATES, st.none() | DATES), max_size=8),
    st.none() | DATES,
    st.integers(0, 10),
)
def test_counts_equal_a_daily_evaluation(holdings: list[Holding], hired: date | None, grace_days: int) -> None:
    member = Member(Individual("1", "1", (), starts_on=hired), NEEDS, None)
    expected = [
        (len(NEEDS), sum((item.valid_until(latest_expiries(holdings, day)) or date.min) >= day for item in NEEDS))
        if hired is None or day >= hired + timedelta(days=grace_days)
        else (0, 0)
        for day in DAYS
    ]
    assert count_days([member], {"1": holdings}, ComplianceSettings(starter_grace_days=grace_days), DAYS) == expected


@given(st.lists(st.dictionaries(st.sampled_from("abcde"), DATES | st.just(date.max)), max_size=4))
def test_a_table_equals_an_evaluation_of_each_person(expiries: list[dict[str, date]]) -> None:
    by_person = {str(number): own for number, own in enumerate(expiries)}
    people = [Individual(key, key, (), person_ids=(key,)) for key in by_person]
    held = []
    for competence in set().union(*expiries):
        holders = [key for key, own in by_person.items() if competence in own]
        held.append((competence, holders, [by_person[key][competence].toordinal() for key in holders]))
    expected = [[item.valid_until(own) for own in expiries] for item in NEEDS]
    assert ExpiryTable(people, held).list_valid_until(NEEDS, people) == expected
