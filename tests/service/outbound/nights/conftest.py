"""Adds up what the histories of all test processes covered."""

import logging
from collections import Counter

import pytest
import structlog


@pytest.fixture(autouse=True)
def _only_errors_are_logged(_logs_as_before):
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR))


def pytest_terminal_summary(terminalreporter):
    counts = Counter()
    for report in terminalreporter.getreports("passed") + terminalreporter.getreports("failed"):
        counts.update(dict(report.user_properties).get("night_counts", {}))
    for name, number in sorted(counts.items()):
        terminalreporter.write_line(f"{number:>7,} {name}")
