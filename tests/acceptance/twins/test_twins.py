"""Whatever the order of events, starters get their training, and bringing some leaves nobody worse off."""

import os

import pytest

from tests.acceptance.twins.story import VARIANTS, Story
from tests.support.sweeps import choose_part

USUAL_SEEDS = ",".join(choose_part(map(str, range(VARIANTS)), VARIANTS, "twins"))
SEEDS = [int(seed) for seed in os.environ.get("ESRBRIDGE_TEST_TWIN_SEEDS", USUAL_SEEDS).split(",")]
PAIRS = int(os.environ.get("ESRBRIDGE_TEST_TWIN_PAIRS", "12"))


@pytest.mark.parametrize("seed", SEEDS)
def test_nobody_is_worse_off_than_a_twin_who_brought_nothing(trust, seed):
    faults = Story(trust, seed, PAIRS).run()

    assert not faults, "\n".join(faults)
    assert trust.run_own_feeds(users=seed % 2 == 1) == []
    assert trust.lms.check_completions() == []
    assert trust.run("accounts matches") == []
    assert trust.run("approvals list", "--json")["holds"] == []
