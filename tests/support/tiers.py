"""Divides the tests between ``make test`` and ``make test-system``. Every test is in exactly one of them."""

import pytest

MAIN, SYSTEM = "main", "system"

TIERS = {
    "tests/": MAIN,
    "tests/acceptance/": SYSTEM,
    "tests/acceptance/test_corrections_in_esr.py::test_corrected_date_replaces_the_one_in_the_lms": MAIN,
    "tests/acceptance/test_corrections_in_lms.py::test_moved_date_is_one_correction": MAIN,
    "tests/acceptance/test_restored_lms.py::test_restored_lms_is_repaired_by_the_next_night": MAIN,
    "tests/acceptance/totara_plugin/": MAIN,
    "tests/acceptance/moodle/test_training.py::test_course_is_complete_then_due_then_retaken": MAIN,
    "tests/browser/": SYSTEM,
    "tests/browser/test_journeys.py::test_edit_replay_and_read_the_history": MAIN,
    "tests/e2e/": SYSTEM,
    "tests/e2e/test_loop_embedded.py::test_sample_story": MAIN,
    "tests/e2e/test_loop_processes.py": MAIN,
    "tests/integration/": SYSTEM,
    "tests/integration/messaging/test_conformance.py": MAIN,
    "tests/service/console/dead_letters/test_killed.py": SYSTEM,
    "tests/service/month/": SYSTEM,
    "tests/service/people/test_histories.py": SYSTEM,
    "tests/service/network/transport/": SYSTEM,
    "tests/service/years/": SYSTEM,
}
"""The longest prefix of a test's id decides. A single test can also be marked with ``@pytest.mark.system``."""

OTHER_COMMANDS = {"not system": "make test-system", "system": "make test"}
"""For each tier's ``-m`` option, the command that runs the rest."""


@pytest.hookimpl(tryfirst=True)  # before -m selects
def pytest_collection_modifyitems(items):
    for item in items:
        prefix = max(filter(item.nodeid.startswith, TIERS), key=len, default="tests/")
        if TIERS[prefix] == SYSTEM:
            item.add_marker(pytest.mark.system)


def pytest_configure(config):
    config.pluginmanager.register(OtherTierReporter(config))


class OtherTierReporter:
    """Says how many tests were not run because of their tier. With workers, pytest itself does not count them."""

    def __init__(self, config):
        self._other_command = OTHER_COMMANDS.get(config.option.markexpr)
        self._is_system_run = config.option.markexpr == SYSTEM
        self._output = getattr(config, "workeroutput", {})  # xdist sends a worker's to the main process
        self._output["in_other_tier"] = 0

    def pytest_deselected(self, items):
        self._output["in_other_tier"] += sum(
            bool(item.get_closest_marker(SYSTEM)) != self._is_system_run for item in items
        )

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node):
        self._output.update(getattr(node, "workeroutput", {}))  # every worker collects all tests

    def pytest_terminal_summary(self, terminalreporter):
        if self._other_command and (count := self._output["in_other_tier"]):
            terminalreporter.line(f"{count} not run here: they belong to `{self._other_command}`", bold=True)
