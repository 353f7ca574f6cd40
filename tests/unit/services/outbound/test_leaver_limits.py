"""Both errors of the limits on unannounced leavers: the accidents that pass, and the ordinary work that waits."""

from collections import Counter
from datetime import date, timedelta
from random import Random

import pytest

from services.outbound.rules.holds.admission import compute_suspension_limit
from services.outbound.rules.holds.announced_leavers import UNANNOUNCED, compute_leaver_allowances
from services.outbound.rules.holds.batches import compute_limits_after
from shared.config.accounts import AccountPolicy

MONDAY = date(2026, 1, 5)
YEARS = 10


def list_held_days(staff, leavers_by_day):
    """Return the numbers of the days on which the leavers wait. Nobody decides."""
    allowances = compute_leaver_allowances(compute_suspension_limit(AccountPolicy(), staff), staff)
    admitted, held = {}, {}
    for number, leavers in sorted(leavers_by_day.items()):
        today = MONDAY + timedelta(days=number)
        waiting = Counter({UNANNOUNCED: sum(size for day, size in held.items() if number - day < 7)})
        if leavers > compute_limits_after(allowances, admitted, waiting, today)[UNANNOUNCED]:
            held[number] = leavers
        else:
            admitted[today] = Counter({UNANNOUNCED: leavers})
    return list(held)


@pytest.mark.parametrize("staff", [100, 250, 600, 3000])
def test_ordinary_leavers_wait_less_than_once_a_year_even_if_none_is_announced(staff):
    """15 % leave each year, half of them at a month's end, and no file comes at a weekend."""
    random = Random(staff)
    held_days = []
    for _ in range(YEARS):
        leavers_by_day = Counter()
        for _ in range(round(staff * 0.15)):
            day = random.choice((random.randrange(364), random.randrange(29, 364, 30)))
            next_monday = day + 7 - day % 7
            leavers_by_day[day if day % 7 < 5 else next_monday] += 1
        held_days += list_held_days(staff, leavers_by_day)
    assert len(held_days) < YEARS


@pytest.mark.parametrize(
    ("staff", "part", "let_through"),
    [(100, 1, 10), (100, 2, 10), (100, 5, 5), (600, 1, 24), (600, 3, 24), (600, 4, 12), (600, 10, 10), (600, 13, 0)],
)
def test_accident_in_daily_parts_is_stopped_within_twice_the_limit(staff, part, let_through):
    held_days = list_held_days(staff, dict.fromkeys(range(28), part))
    assert held_days[0] * part == let_through


def test_ordinary_leavers_pass_a_week_after_the_last_part():
    parts = dict.fromkeys(range(10), 3)
    assert list_held_days(600, parts | {15: 2}) == [8, 9]
