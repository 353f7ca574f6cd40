from datetime import date, datetime

import pytest

from services.console.warehouse.schedule import is_due
from services.console.warehouse.store import StoredSet
from shared.common.clock import LONDON
from shared.contracts.warehouse.sources import NightState

LATE = ["a file from ESR is late"]


def made(day, doubts=()):
    return StoredSet(date(2026, 7, day), "", datetime(2026, 7, day, tzinfo=LONDON), 5, list(doubts))


def night(*, is_checked=True, file_no=5, doubts=()):
    return NightState(file_no=file_no, is_checked=is_checked, doubts=list(doubts))


@pytest.mark.parametrize(
    ("newest", "state", "hour", "options", "expected"),
    [
        (made(9), night(), 4, {}, True),
        (made(9), night(is_checked=False), 7, {}, False),
        (made(9), night(is_checked=False), 8, {}, True),
        (None, night(is_checked=False), 1, {"is_idle": True}, True),
        (made(9), night(is_checked=False), 1, {"is_planning": True}, False),
        (made(10), night(), 9, {}, False),
        (made(10), night(doubts=LATE), 9, {}, False),
        (made(10, LATE), night(), 9, {}, True),
        (made(10), night(file_no=6), 9, {}, True),
        (made(10), night(file_no=6, is_checked=False), 9, {}, False),
        (made(10), night(file_no=6, is_checked=False), 9, {"is_planning": True}, True),
        (made(11), night(file_no=6), 9, {}, False),
    ],
)
def test_a_set_is_made_after_the_night_and_again_only_for_more_of_it(newest, state, hour, options, expected):
    assert is_due(newest, state, datetime(2026, 7, 10, hour, tzinfo=LONDON), **options) is expected
