"""A simulated site with the plugin, for the tests of the driver ``moodle-plugin``."""

from dataclasses import replace
from pathlib import Path

from sandbox.moodle.site import SandboxMoodle
from shared.common.clock import FixedClock
from shared.lms.writer_port import Account, Certification
from tests.unit.shared.lms.conformance.rig_moodle import create_site
from tests.unit.shared.lms.conformance.rigs import LEARNER, NOW

FIRE = Certification(LEARNER.idnumber, "FIRE", "2026-10-01", "2027-10-01")
FIRE_COURSE = 1
LEARNER_ID = 5


def create_plugin_site(folder: Path, clock: FixedClock | None = None, **options) -> SandboxMoodle:
    """Return a site with the account ``LEARNER`` and the course ``FIRE``, which is valid for a year."""
    site_clock = clock or FixedClock(NOW)
    site = create_site(folder, clock=lambda: site_clock.now().timestamp(), **options)
    site.plugin.set_up()
    site.plugin.set_months(site.courses.add("FIRE"), 12)
    names = {"firstname": LEARNER.first_name, "lastname": LEARNER.last_name}
    site.add_account(idnumber=LEARNER.idnumber, username=LEARNER.username, email=LEARNER.email, **names)
    return site


def build_accounts(count: int) -> list[Account]:
    """Return accounts that the site does not have."""
    return [
        replace(LEARNER, idnumber=f"999-{number}", username=f"user{number}", email=f"user{number}@trust.example")
        for number in range(100, 100 + count)
    ]


def list_calls(site: SandboxMoodle, function: str) -> list[int]:
    """Return the number of form variables in each call of one of the plugin's functions."""
    return [variables for name, variables in site.calls if name == f"local_esrbridge_{function}"]
