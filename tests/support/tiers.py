"""Divides the tests between three commands. Each test is marked with exactly one tier, which ``-m`` selects."""

from collections import Counter

import pytest

MAIN, SYSTEM, RELEASE = "main", "system", "release"
COMMANDS = {MAIN: "make test", SYSTEM: "make test-system", RELEASE: "make test-release"}

TIERS = {
    "tests/": MAIN,
    "tests/acceptance/": SYSTEM,
    "tests/acceptance/test_restored_lms.py::test_restored_lms_is_repaired_by_the_next_night": MAIN,
    "tests/acceptance/totara_plugin/": MAIN,
    "tests/browser/": SYSTEM,
    "tests/browser/test_journeys.py::test_edit_replay_and_read_the_history": MAIN,
    "tests/e2e/": SYSTEM,
    "tests/e2e/commands/test_check.py": MAIN,
    "tests/e2e/commands/test_starters.py": MAIN,
    "tests/e2e/scale/": RELEASE,
    "tests/e2e/scale/test_faulty_files.py": SYSTEM,
    "tests/e2e/test_loop_embedded.py::test_sample_story": MAIN,
    "tests/e2e/test_loop_processes.py": MAIN,
    "tests/integration/": SYSTEM,
    "tests/integration/db/test_completion_items.py": MAIN,
    "tests/integration/db/test_purge_trust.py": MAIN,
    "tests/integration/messaging/test_conformance.py": MAIN,
    "tests/service/console/dead_letters/test_killed.py": SYSTEM,
    "tests/service/ingest/test_completions_api.py": SYSTEM,
    "tests/service/month/": SYSTEM,
    "tests/service/test_go_live.py": SYSTEM,
    "tests/service/people/test_histories.py": SYSTEM,
    "tests/service/people/test_order_independence.py": SYSTEM,
    "tests/service/network/transport/": SYSTEM,
    "tests/service/years/": SYSTEM,
}
"""The longest prefix of a test's id decides, unless the test has a tier's marker, such as ``pytest.mark.system``."""


def pytest_configure(config):
    for tier, command in COMMANDS.items():
        config.addinivalue_line("markers", f"{tier}: runs in `{command}`")
    config.pluginmanager.register(OtherTierReporter(config))


@pytest.hookimpl(tryfirst=True)  # before -m selects
def pytest_collection_modifyitems(items):
    for item in items:
        if not _get_tier(item):
            item.add_marker(TIERS[max(filter(item.nodeid.startswith, TIERS), key=len, default="tests/")])


def _get_tier(item):
    return next((marker.name for marker in item.iter_markers() if marker.name in COMMANDS), None)


class OtherTierReporter:
    """Says how many tests were not run because of their tier. With workers, pytest itself does not count them."""

    def __init__(self, config):
        self._tier = config.option.markexpr
        self._output = getattr(config, "workeroutput", {})  # xdist sends a worker's to the main process
        self._output["deselected"] = {}

    def pytest_deselected(self, items):
        self._output["deselected"] = dict(Counter(map(_get_tier, items)) + Counter(self._output["deselected"]))

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node):
        self._output.update(getattr(node, "workeroutput", {}))  # every worker collects all tests

    def pytest_terminal_summary(self, terminalreporter):
        for tier, command in COMMANDS.items():
            if self._tier in COMMANDS and tier != self._tier and (count := self._output["deselected"].get(tier)):
                terminalreporter.line(f"{count} not run here: they belong to `{command}`", bold=True)
