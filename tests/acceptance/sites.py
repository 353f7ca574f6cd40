"""Opens the Totara site that acceptance stories run on: the simulator, or a real site (see ``real_totara.py``)."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from shared.common.clock import Clock
from tests.acceptance.real_totara import open_real_site, wants_real_site
from tests.acceptance.simulated_totara import open_simulated_site
from tests.acceptance.site_interface import (
    NewAccount,
    Renewal,
    Site,
    SiteAccount,
    SiteEmail,
    SiteEvidence,
    SiteJob,
    SiteRecord,
)

__all__ = [
    "NewAccount",
    "Renewal",
    "Site",
    "SiteAccount",
    "SiteEmail",
    "SiteEvidence",
    "SiteJob",
    "SiteRecord",
    "open_simulated_site",
    "open_site",
    "wants_real_site",
]


@contextmanager
def open_site(folder: Path, clock: Clock | None = None) -> Iterator[Site]:
    """Yield the real site if the environment names one, and otherwise a simulator. A real site ignores ``clock``."""
    with open_real_site() if wants_real_site() else open_simulated_site(folder, clock) as site:
        yield site
