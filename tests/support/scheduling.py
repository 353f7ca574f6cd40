"""Runs the longest files first, so that no worker is left alone with one at the end, and reports the slowest."""

import json
from collections import Counter

import pytest

DURATIONS_FILE = "tests/durations.json"
MIN_STORED_SECONDS = 5
REPORTED_FILES = 10


def pytest_addoption(parser):
    parser.addoption("--store-durations", action="store_true", help=f"update {DURATIONS_FILE} for the files that ran")


@pytest.hookimpl(tryfirst=True)  # before --random-order shuffles
def pytest_collection_modifyitems(config, items):
    durations = _read_durations(config)
    items.sort(key=lambda item: -durations.get(_get_file(item), 0))


def pytest_terminal_summary(terminalreporter, config):
    if hasattr(config, "workerinput"):
        return
    measured = Counter()
    for reports in terminalreporter.stats.values():
        for report in reports:
            if isinstance(report, pytest.TestReport):
                measured[_get_file(report)] += report.duration
    if len(measured) > REPORTED_FILES:
        terminalreporter.section(f"the {REPORTED_FILES} slowest files")
        for file, seconds in measured.most_common(REPORTED_FILES):
            terminalreporter.line(f"{seconds:4.0f} s  {file}")
    if config.getoption("store_durations"):
        _store_durations(config, measured)


def _store_durations(config, measured):
    durations = {
        file: round(seconds)
        for file, seconds in sorted({**_read_durations(config), **measured}.items())
        if seconds >= MIN_STORED_SECONDS and (config.rootpath / file).exists()
    }
    (config.rootpath / DURATIONS_FILE).write_text(json.dumps(durations, indent=2) + "\n")


def _read_durations(config):
    return json.loads((config.rootpath / DURATIONS_FILE).read_text())


def _get_file(item):
    return item.nodeid.partition("::")[0]
