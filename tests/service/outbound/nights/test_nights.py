"""Histories of a small trust, run through the real services and judged by ``oracle``. See docs/development/tests.md."""

import os
from pprint import pformat

import pytest

from tests.service.outbound.nights.machine import open_nights
from tests.service.outbound.nights.random_histories import draw_history
from tests.service.outbound.nights.rare_histories import ACCIDENTS, NIGHT, RARE_HISTORIES
from tests.support.embedded import reuse_database


def list_seeds():
    seeds = []
    for part in os.environ.get("ESRBRIDGE_TEST_NIGHT_SEEDS", "3,5").split(","):
        first, _, last = part.partition("-")
        seeds += range(int(first), int(last or first) + 1)
    return seeds


@pytest.fixture
def play(tmp_path, record_property):
    def play_history(steps):
        played = []
        with reuse_database(tmp_path), open_nights(tmp_path) as nights:
            try:
                for step in (*steps, NIGHT):
                    played.append(step)
                    nights.play([step])
            except Exception as error:
                error.add_note(f"The history until then:\n{pformat(played)}")
                raise
            finally:
                record_property("night_counts", dict(nights.counts))

    return play_history


@pytest.mark.sweep(2)
@pytest.mark.parametrize("seed", list_seeds())
def test_random_history_keeps_the_promises(play, seed):
    play(draw_history(seed))


@pytest.mark.release
@pytest.mark.parametrize("name", ACCIDENTS | RARE_HISTORIES)
def test_rare_history_keeps_the_promises(play, name):
    play((ACCIDENTS | RARE_HISTORIES)[name])
