"""Runs a part of each exhaustive sweep if ``ESRBRIDGE_TEST_SWEEP`` is set. ``make test-system`` sets it to the commit.

``@pytest.mark.sweep(4)`` runs every fourth case of a parametrised test. In ``pytestmark``, it runs every fourth test
of the file.
"""

import os
import zlib
from collections import defaultdict

import pytest

VARIABLE = "ESRBRIDGE_TEST_SWEEP"
WHOLE = "all"
CHOICE = os.environ.get(VARIABLE) or WHOLE


def choose_part(cases, parts, name):
    """Return one of ``parts`` equal parts of a sweep's cases, and at least one case. ``name`` identifies the sweep."""
    cases = list(cases)
    if CHOICE == WHOLE or not cases:
        return cases
    first = zlib.crc32(f"{CHOICE} {name}".encode()) % min(parts, len(cases))
    return cases[first::parts]


def list_seeds(default):
    """Return the seeds of the histories to run, from a list such as ``7,20-29``."""
    seeds = []
    for part in os.environ.get("ESRBRIDGE_TEST_NIGHT_SEEDS", default).split(","):
        first, _, last = part.partition("-")
        seeds += range(int(first), int(last or first) + 1)
    return seeds


def is_in_part(name, parts):
    """Return whether to run a case of a sweep whose cases are not known beforehand."""
    return 0 in choose_part(range(parts), parts, name)


def pytest_configure(config):
    config.addinivalue_line("markers", "sweep(parts): an ordinary run has one of that many parts of the test's cases")


@pytest.hookimpl(trylast=True)  # after -m and -k have selected
def pytest_collection_modifyitems(items):
    sweeps = defaultdict(list)
    for item in items:
        for node, marker in item.iter_markers_with_node("sweep"):
            sweeps[node.nodeid.partition("[")[0], marker.args[0]].append(item)
    left_out = set()
    for (name, parts), cases in sweeps.items():
        cases.sort(key=lambda item: item.nodeid)  # --random-order must not change the choice
        left_out |= set(cases) - set(choose_part(cases, parts, name))
    items[:] = [item for item in items if item not in left_out]


def pytest_terminal_summary(terminalreporter):
    if CHOICE != WHOLE:
        repeat = f"`make test-system SWEEP={CHOICE}` repeats this choice, and SWEEP={WHOLE} runs them whole"
        terminalreporter.line(f"Only a part of each sweep ran: {repeat}.", bold=True)
