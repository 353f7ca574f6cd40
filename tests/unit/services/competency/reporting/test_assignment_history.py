"""What an account was assigned on 31 March, when the LMS was read on 29 March and then in April."""

from datetime import date

import pytest

from services.competency.reporting.lms_assignments.history import UnreadPeriod, list_assignments, list_at_end
from tests.support.lms_assignments import make_account, make_assignment

JANUARY, MARCH, APRIL = date(2026, 1, 5), date(2026, 3, 31), date(2026, 4, 1)
PERIOD = UnreadPeriod(date(2026, 3, 29), MARCH)
FIRE = make_assignment("FIRE").id
EMPTY = make_account(7, "1")


def assigned(on=JANUARY, ended=None, **values):
    return make_account(
        7, "1", make_assignment("FIRE", assigned_on=on, **values), ended_on={FIRE: ended} if ended else {}
    )


DATED_CHANGES = {
    "assigned": lambda day: (EMPTY, assigned(day)),
    "unassigned": lambda day: (assigned(), make_account(7, "1", ended_on={FIRE: day})),
    "deleted": lambda day: (assigned(), make_account(7, "1", deleted_on=day)),
    "dismissed": lambda day: (assigned(), assigned(ended=day, is_dismissed=True)),
    "taken over": lambda day: (assigned(is_bridge_made=True), assigned(day)),
    "completed": lambda day: (assigned(due_on=APRIL), assigned(status="certified", completed_on=day)),
}


@pytest.mark.parametrize("name", DATED_CHANGES)
def test_dated_change_counts_from_its_date(name):
    before, after = DATED_CHANGES[name](MARCH)
    assert list_at_end(PERIOD, before, after) == list_assignments(after)
    before, after = DATED_CHANGES[name](APRIL)
    assert list_at_end(PERIOD, before, after) == list_assignments(before)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (assigned(), EMPTY),
        (EMPTY, assigned(JANUARY)),
        (assigned(), assigned(APRIL)),
        (assigned(), assigned(due_on=APRIL)),
        (assigned(), make_account(7, "2", *assigned().assignments, is_suspended=True)),
    ],
)
def test_undated_change_counts_from_the_read_that_found_it(before, after):
    assert list_at_end(PERIOD, before, after) == list_assignments(before)


def test_gap_between_two_assignments_is_kept():
    assert list_at_end(PERIOD, assigned(), assigned(APRIL, ended=MARCH)) == []


def test_first_read_answers_for_earlier_days_without_later_training():
    after = assigned(status="certified", completed_on=APRIL)
    assert list_at_end(UnreadPeriod(date.min, MARCH), None, after) == list_assignments(assigned())
