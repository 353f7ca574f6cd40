"""Runs a part of each exhaustive sweep, chosen by the commit. ``make test-release`` runs the sweeps whole.

``@pytest.mark.sweep(4)`` runs every fourth case of a parametrised test, or in ``pytestmark`` every fourth test of a file.
"""

import os
import subprocess
import zlib
from collections import defaultdict
from functools import cache
from pathlib import Path

import pytest

VARIABLE = "ESRBRIDGE_TEST_SWEEP"
WHOLE = "all"


@cache
def get_choice():
    """Return the text that chooses the parts, or ``WHOLE``."""
    if os.environ.get(VARIABLE):
        return os.environ[VARIABLE]
    command = ["git", "rev-parse", "--short=8", "HEAD"]
    try:
        return subprocess.check_output(command, cwd=Path(__file__).parent, text=True, stderr=subprocess.DEVNULL).strip()
    except (OSError, subprocess.CalledProcessError):
        return WHOLE


def choose_part(cases, parts, name):
    """Return one of ``parts`` equal parts of a sweep's cases, and at least one case. ``name`` identifies the sweep."""
    if get_choice() == WHOLE or not cases:
        return list(cases)
    first = zlib.crc32(f"{get_choice()} {name}".encode()) % min(parts, len(cases))
    return list(cases[first::parts])


def pytest_configure(config):
    config.addinivalue_line("markers", "sweep(parts): an ordinary run has one of that many parts of the test's cases")


@pytest.hookimpl(trylast=True)  # after -m and -k have selected
def pytest_collection_modifyitems(config, items):
    if config.option.keyword or any("::" in argument for argument in config.args):  # someone has chosen cases
        return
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
    if get_choice() != WHOLE:
        repeat = f"{VARIABLE}={get_choice()} repeats this choice, and {VARIABLE}={WHOLE} runs them whole"
        terminalreporter.line(f"Only a part of each sweep ran: {repeat}.", bold=True)
