"""Histories of a small trust, run through the real services and judged by ``oracle``. See docs/development/tests.md."""

from pprint import pformat

import pytest

from tests.service.outbound.nights.machine import open_nights
from tests.service.outbound.nights.policy import Policy
from tests.service.outbound.nights.random_histories import choose_policy, draw_history
from tests.service.outbound.nights.rare_histories import (
    ACCIDENTS,
    IN_EVERY_RUN,
    LIMIT_RULES,
    RARE_HISTORIES,
    ROUGH_WEEK,
)
from tests.support.embedded import reuse_database
from tests.support.sweeps import list_seeds


def list_named_cases():
    cases = [pytest.param(steps, Policy(), id=name) for name, steps in IN_EVERY_RUN.items()]
    for name, steps in (ACCIDENTS | RARE_HISTORIES).items():
        cases.append(pytest.param(steps, Policy(), id=name, marks=pytest.mark.release))
        if any("idnumber" in step for step in steps):
            policy = Policy(idnumber_owner="bridge")
            cases.append(pytest.param(steps, policy, id=f"{name}, the bridge's ID numbers", marks=pytest.mark.release))
    return cases


@pytest.fixture
def play(tmp_path, record_property):
    def play_history(steps, policy):
        played = []
        with reuse_database(tmp_path), open_nights(tmp_path, policy) as nights:
            try:
                for step in (*steps, ("finish",)):
                    played.append(step)
                    nights.play([step])
            except (Exception, pytest.fail.Exception) as error:
                error.add_note(f"{policy} had this history until then:\n{pformat(played)}")
                raise
            finally:
                record_property("night_counts", dict(nights.counts))

    return play_history


@pytest.mark.sweep(2)
@pytest.mark.parametrize("seed", list_seeds("3-6"))
def test_random_history_keeps_the_promises(play, seed):
    play(draw_history(seed), choose_policy(seed))


@pytest.mark.parametrize("name", LIMIT_RULES)
def test_rule_of_the_limits_holds(play, name):
    play(LIMIT_RULES[name], Policy(limit=2))


def test_lost_files_and_crashes_leave_esr_right(play):
    play(ROUGH_WEEK, Policy(limit=2))


@pytest.mark.parametrize(("steps", "policy"), list_named_cases())
def test_rare_history_keeps_the_promises(play, steps, policy):
    play(steps, policy)
