"""An outcome as a figure with its last weeks."""

from datetime import date

import pytest

from services.console.web.outcome_figures import list_bars, summarise_outcome
from shared.contracts.attention.outcomes import OutcomeFigures


def build_figures(**fields):
    return OutcomeFigures(**{"outcome": "starters-ready", "verified": True, "text": ""} | fields)


@pytest.mark.parametrize(
    ("fields", "state"),
    [
        ({"held": 5}, "held"),
        ({"held": 5, "missed": 1, "unverified": 1}, "missed"),
        ({"held": 5, "unverified": 1}, "unknown"),
        ({"held": 5, "verified": False}, "unknown"),
        ({}, "unknown"),
    ],
)
def test_only_an_outcome_that_is_known_for_everyone_is_green(fields, state):
    assert summarise_outcome(build_figures(**fields)).state == state


def test_the_oldest_week_is_first_and_one_that_is_not_known_is_a_gap():
    missed = {"2025-12-01": 900, "2026-01-18": 8, "2026-02-15": 0, "2026-02-23": 4}
    weeks = [{"day": day, "held": 9, "missed": number} for day, number in missed.items()]
    bars = list_bars(build_figures(weeks=weeks), date(2026, 3, 4))
    assert [bar.missed for bar in bars] == [8, None, None, None, 0, None, 4, None]
    assert bars[0].height == 2 * bars[6].height
