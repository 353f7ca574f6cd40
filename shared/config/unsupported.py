"""Finds settings that are valid by themselves, but that the trust's drivers cannot honour."""

from collections.abc import Iterator
from typing import NamedTuple

from shared.config.bridge import TrustConfig
from shared.lms.product import Capability
from shared.lms.registry import get_driver


class UnsupportedSetting(NamedTuple):
    """A setting's key within the trust, why it would have no effect, and what to do."""

    key: str
    message: str
    advice: str


def find_unsupported_settings(trust: TrustConfig) -> Iterator[UnsupportedSetting]:
    """Yield the settings that would silently do nothing."""
    lms, accounts = trust.lms, trust.accounts
    if accounts.hierarchies and lms.jobs_driver and not get_driver(lms.jobs_driver).can_write_hierarchies(lms):
        yield UnsupportedSetting(
            "accounts.hierarchies",
            f"driver '{lms.jobs_driver}' cannot write organisations and positions as it is set up",
            "Route jobs to a driver that can, and name its frameworks, or set this to false. See "
            "docs/reference/lms-totara.md.",
        )
    if accounts.jobs and lms.jobs_driver is None:
        message = f"driver '{lms.driver}' does not support job assignments"
        yield UnsupportedSetting("accounts.jobs", message, "Set this to false.")
    if accounts.owners.idnumber == "lms" and not lms.stores_links:
        message = "accounts can keep their idnumbers only with the plugin for Totara or Moodle, which stores the links"
        yield UnsupportedSetting("accounts.owners.idnumber", message, "Use the plugin, or remove this setting.")
    if lms.stores_links or Capability.NEEDS_URL in lms.accounts_capabilities:
        return
    asks_for_links = "by" in accounts.link.model_fields_set and accounts.link.by != "nothing"
    needs_reading = {"link.by": asks_for_links} | {
        f"owners.{part}": getattr(accounts.owners, part) == "lms" for part in ("names", "email")
    }
    for key in (key for key, is_needed in needs_reading.items() if is_needed):
        message = f"driver '{lms.accounts_driver}' cannot read the LMS's accounts"
        yield UnsupportedSetting(f"accounts.{key}", message, "Add a driver that can, or remove this setting.")
