"""How many trusts' sync passes one process runs at once."""

import pytest

from services.outbound.rules.to_lms.capacity import PassLoad, has_room


def fill(site="", **values):
    running = []
    while has_room(load := PassLoad(site or f"lms{len(running)}.example", **values), running):
        running.append(load)
    return running


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ({}, 100),
        ({"people": 20}, 100),
        ({"people": 7_000}, 5),
        ({"people": 90_000}, 2),
        ({"site": "shared.example"}, 8),
        ({"is_failing": True}, 25),
    ],
)
def test_passes_that_fit(values, expected):
    assert len(fill(**values)) == expected


def test_a_batch_does_not_wait_for_whole_trusts():
    assert has_room(PassLoad("other.example"), fill(people=7_000))


@pytest.mark.parametrize("people", [0, 7_000, 90_000])
def test_failing_sites_leave_room_for_a_healthy_one(people):
    assert has_room(PassLoad("other.example", 90_000), fill(people=people, is_failing=True))
