"""The interface that each product's harness, ``rig_<product>.py`` in this folder, gives the conformance suite.

``open_account_rig(driver, folder)`` is an async context manager that yields a ``Rig`` for an accounts driver.
``create_learning_site(name, folder, clock)`` returns a ``LearningSite`` for a learning driver or a feed.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import datetime
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

import httpx2
import pytest

from shared.common.clock import LONDON
from shared.config.lms import LmsSettings
from shared.lms.product import Capability
from shared.lms.registry import PRODUCTS, list_drivers
from shared.lms.writer_port import Account, Accounts, Candidate, JobAssignment, Jobs

VPD = "999"
NOW = datetime(2026, 11, 22, 6, tzinfo=LONDON)
LEARNER = Account("999-1", "fern", "Fern", "Sampleton", "fern@trust.example", "PERM")
OTHER_TRUSTS_LEARNER = "998-1"


@dataclass(frozen=True, slots=True)
class Rig:
    """A driver and its site. The callables inspect or disrupt the site without going through the driver."""

    accounts: Accounts
    jobs: Jobs | None
    """None where the LMS has no job assignments, or this driver does not send them."""
    settle: Callable[[], Awaitable[Any]]
    """Runs the site's background work: imports, and advancing time until lost replies can no longer commit."""
    seen: Callable[[str], Candidate | None]
    """Returns the stored account with this idnumber."""
    seen_jobs: Callable[[str], list[JobAssignment]]
    """Returns the job assignments of the account with this idnumber."""
    number_of_accounts: Callable[[], int]
    """Counts the site's accounts, excluding built-in ones (administrator, service account)."""
    outage: Callable[[bool], None] | None
    """Starts or ends an outage.

    None only for a driver that writes files for a later import (no ``answers_at_once``).
    """
    lose_next_reply: Callable[[], None] | None
    """Makes the next write succeed but lose its reply. Needed with ``NEEDS_TLS``."""
    answers_at_once: bool = True
    """Whether results are final. Otherwise they are "accepted", and deferred results follow after ``settle``."""


@dataclass(frozen=True, slots=True)
class LearningSite:
    """A site with certification ``FIRE`` and the account ``LEARNER``, for a learning driver or a feed."""

    lms: dict[str, Any]
    """The section ``lms`` of ``bridge.yaml``. Paths are relative to the test's folder."""
    transport: httpx2.AsyncBaseTransport | None
    list_completion_days: Callable[[], list[str]]
    """Lets the site process what it was sent, then returns the ISO days of the learner's completions."""
    outage: Callable[[bool], None] | None = None
    """Needed for a driver with ``NEEDS_URL`` and for a feed."""
    complete: Callable[[], None] | None = None
    """Has ``LEARNER`` and ``OTHER_TRUSTS_LEARNER`` complete ``FIRE`` now. Needed for a feed."""

    def load_settings(self, folder: Path) -> LmsSettings:
        return LmsSettings.model_validate(self.lms).resolve_paths(folder)


def list_driver_names(capabilities: Capability) -> list[str]:
    """Return the registered drivers that declare all of these capabilities."""
    return [driver.name for driver in list_drivers() if capabilities in driver.capabilities]


def load_harness(name: str) -> ModuleType:
    """Return the harness of the product that has this driver or feed. Fails the test if there is none."""
    (product,) = [product for product in PRODUCTS if name in [part.name for part in (*product.drivers, *product.feeds)]]
    module = f"tests.unit.shared.lms.conformance.rig_{product.name}"
    if not Path(__file__).with_name(f"rig_{product.name}.py").exists():
        pytest.fail(
            f"Product '{product.name}' has no conformance harness. Write {module}; see "
            "docs/development/adding-an-lms.md."
        )
    return import_module(module)
