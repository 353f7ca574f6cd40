"""Divides the tests between ``make test`` and ``make test-system``. Every test is in exactly one of them."""

import pytest

MAIN, SYSTEM = "main", "system"

TIERS = {
    "tests/": MAIN,
    "tests/browser/": SYSTEM,
    "tests/browser/test_journeys.py::test_editing_replaying_and_reading_what_was_done": MAIN,
    "tests/e2e/": SYSTEM,
    "tests/e2e/test_loop_embedded.py::test_the_sample_story": MAIN,
    "tests/e2e/test_loop_processes.py": MAIN,
    "tests/integration/": SYSTEM,
    "tests/integration/messaging/test_conformance.py": MAIN,
    "tests/service/console/dead_letters/test_killed.py": SYSTEM,
    "tests/service/month/": SYSTEM,
    "tests/service/people/test_histories.py": SYSTEM,
    "tests/service/transport/": SYSTEM,
    "tests/service/years/": SYSTEM,
}
"""The longest prefix of a test's id decides. A single test can also be marked with ``@pytest.mark.system``."""


@pytest.hookimpl(tryfirst=True)  # before -m selects
def pytest_collection_modifyitems(items):
    for item in items:
        prefix = max(filter(item.nodeid.startswith, TIERS), key=len, default="tests/")
        if TIERS[prefix] == SYSTEM:
            item.add_marker(pytest.mark.system)
