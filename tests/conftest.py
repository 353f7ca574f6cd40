"""Set-up for all tests. Shared fixtures are in ``tests/support``; docs/development/tests.md says how to use them."""

import gc
import os
import shutil
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

import pytest
import structlog
from hypothesis import settings
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants

pytest_plugins = [
    "pytester",
    "tests.support.prerequisites",
    "tests.support.brokers",
    "tests.support.contracts",
    "tests.support.databases",
    "tests.support.embedded",
    "tests.support.kept_sessions",
    "tests.support.kept_simulator_files",
    "tests.support.reused_servers",
    "tests.support.scheduling",
    "tests.support.shortcuts",
    "tests.support.skipped_tasks",
    "tests.support.sweeps",
    "tests.support.tiers",
]
# Otherwise a failed assertion in a helper module does not show its values.
pytest.register_assert_rewrite(
    "tests.advice", "tests.browser", "tests.e2e", "tests.integration", "tests.service", "tests.support", "tests.unit"
)

# Examples have no deadline, because a busy machine is not a bug. `make fuzz` runs many more examples, different ones
# each time; otherwise they are seeded.
settings.register_profile(
    "esrbridge",
    deadline=None,
    print_blob=True,
    derandomize="ESRBRIDGE_TEST_EXAMPLES" not in os.environ,
    max_examples=int(os.environ.get("ESRBRIDGE_TEST_EXAMPLES", "30")),
)
settings.load_profile("esrbridge")
if settings().derandomize:
    # Hypothesis also draws literals from the modules that are loaded, so the examples of one seed would change with
    # every edit, and with the tests that ran earlier in the process. It has no setting for this.
    providers._get_local_constants = Constants


MEMORY_DISK: Final = Path("/dev/shm")
MIN_MEMORY_DISK_BYTES: Final = 10 * 2**30

# By default, structlog draws each logged exception with its source and variables, which can take a second.
PLAIN_RENDERER: Final = structlog.dev.ConsoleRenderer(colors=False, exception_formatter=structlog.dev.plain_traceback)
structlog.configure(processors=[*structlog.get_config()["processors"][:-1], PLAIN_RENDERER])
DEFAULT_LOG_CONFIG: Final = structlog.get_config()


@pytest.fixture(autouse=True, scope="module")
def _logs_as_at_first() -> None:
    """Restore the default logging configuration, which other modules' fixtures change by running commands."""
    structlog.configure(**DEFAULT_LOG_CONFIG)


@pytest.fixture(autouse=True)
def _logs_as_before() -> Iterator[None]:
    """Undo a test's changes to the logging configuration, keeping those made by its module's fixtures."""
    before = structlog.get_config()
    yield
    structlog.configure(**before)


def pytest_configure() -> None:
    """Keep temporary files in memory if there is room: PostgreSQL and RabbitMQ create and sync thousands of them."""
    if MEMORY_DISK.is_dir() and shutil.disk_usage(MEMORY_DISK).free > MIN_MEMORY_DISK_BYTES:
        os.environ.setdefault("PYTEST_DEBUG_TEMPROOT", str(MEMORY_DISK))


def _avoid_preemption() -> None:
    """Tests and their servers wake each other millions of times. As batch jobs, each runs on until it has to wait."""
    if hasattr(os, "SCHED_BATCH"):  # Linux only; the processes that tests start inherit it
        with suppress(OSError):  # it only saves time
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))


def pytest_sessionstart() -> None:
    _avoid_preemption()
    gc.set_threshold(20_000)  # at the default of 700, importing and building applications triggers it constantly


def pytest_collection_finish() -> None:
    # Otherwise every full garbage collection scans all imported modules and collected tests.
    gc.collect()
    gc.freeze()
