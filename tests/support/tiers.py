"""Divides the tests between three commands. Each test is marked with exactly one tier, which ``-m`` selects."""

from collections import Counter

import pytest

MAIN, SYSTEM, RELEASE = "main", "system", "release"
COMMANDS = {MAIN: "make test", SYSTEM: "make test-system", RELEASE: "make test-release"}

JOURNEYS = (
    "tests/acceptance/test_restored_lms.py::test_restored_lms_is_repaired_by_the_next_night",
    "tests/browser/test_journeys.py::test_edit_replay_and_read_the_history",
    "tests/e2e/test_loop_embedded.py::test_sample_story_ends_in_the_expected_state_and_leaves_nothing_to_do",
    "tests/e2e/test_loop_processes.py::test_sample_story_ends_in_the_expected_state_and_its_leaver_can_be_erased",
)
"""All that `make test` runs besides the unit tests. An entry is one test function, so a growing file adds nothing."""

UNIT_FOLDER = "tests/unit/"
TIERS = {
    UNIT_FOLDER: MAIN,
    "tests/e2e/scale/": RELEASE,
    "tests/e2e/scale/test_faulty_files.py": SYSTEM,
}
"""The longest prefix of a test's id decides, unless it is marked ``system`` or ``release``. The default is SYSTEM."""


def pytest_configure(config):
    for tier, command in COMMANDS.items():
        config.addinivalue_line("markers", f"{tier}: runs in `{command}`")
    has_paths = config.args_source != pytest.Config.ArgsSource.TESTPATHS
    if config.option.markexpr == MAIN and not has_paths:
        config.pluginmanager.register(MainTierCollector())
    elif config.option.markexpr == SYSTEM and not has_paths:
        config.pluginmanager.register(SystemTierCollector())
    else:
        config.pluginmanager.register(OtherTierReporter(config))


@pytest.hookimpl(tryfirst=True)  # before -m selects
def pytest_collection_modifyitems(items):
    for item in items:
        marked_tier = _get_tier(item)
        if marked_tier == MAIN:  # `make test` might not collect its file, and no other command would run it
            raise pytest.UsageError(f"{item.nodeid} is marked `main`. Add it to JOURNEYS in {__name__} instead.")
        if marked_tier is None:
            item.add_marker(choose_tier(item.nodeid))


def choose_tier(test_id):
    function_id = test_id.partition("[")[0]
    if function_id in JOURNEYS:
        return MAIN
    prefixes = [prefix for prefix in TIERS if test_id.startswith(prefix)]
    if not prefixes:
        return SYSTEM
    return TIERS[max(prefixes, key=len)]


def _get_tier(item):
    return next((marker.name for marker in item.iter_markers() if marker.name in COMMANDS), None)


class MainTierCollector:
    """Saves every worker of `make test` from importing the files that have neither unit tests nor a journey."""

    def pytest_ignore_collect(self, collection_path, config):
        path = collection_path.relative_to(config.rootpath).as_posix()
        is_unit = f"{path}/".startswith(UNIT_FOLDER)
        has_journey = any(journey.startswith((f"{path}/", f"{path}::")) for journey in JOURNEYS)
        return None if is_unit or has_journey else True  # False would overrule pytest's own exclusions

    def pytest_terminal_summary(self, terminalreporter):
        terminalreporter.line(f"These were the unit tests and journeys. CI also runs `{COMMANDS[SYSTEM]}`.", bold=True)


class SystemTierCollector:
    """Saves every worker of `make test-system` from collecting the unit tests."""

    def pytest_ignore_collect(self, collection_path, config):
        is_unit = collection_path.is_relative_to(config.rootpath / UNIT_FOLDER)
        if not is_unit or not collection_path.match("test_*.py"):
            return None
        return None if f"mark.{SYSTEM}" in collection_path.read_text(encoding="utf-8") else True

    def pytest_terminal_summary(self, terminalreporter):
        others = f"`{COMMANDS[MAIN]}` and `{COMMANDS[RELEASE]}`"
        terminalreporter.line(f"These were the system tests. The others belong to {others}.", bold=True)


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
