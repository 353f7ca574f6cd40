"""Finds the trusts that one trust hands accounts to, or takes them from. No I/O."""

from dataclasses import dataclass
from typing import Final

from shared.config import BridgeConfig
from shared.config.shared_sites import list_same_site


@dataclass(frozen=True, slots=True)
class MergerPartners:
    """The trusts that have a mutual merger agreement with one trust, and use the same LMS site."""

    old_trusts: tuple[str, ...] = ()
    """Those whose accounts it may take over."""
    new_trusts: tuple[str, ...] = ()
    """Those that may take over its accounts."""


NO_MERGER: Final = MergerPartners()


def find_partners(config: BridgeConfig, vpd: str) -> MergerPartners:
    """Return a trust's partners. One on another site is left out, because its LMS IDs would name other people."""
    trust = config.trust(vpd)
    same_site = list_same_site(config, trust) if trust else set()
    old_trusts, new_trusts = (
        tuple(other for other in partners if other in same_site)
        for partners in (config.list_partners(vpd, "merger", "new"), config.list_partners(vpd, "merger", "old"))
    )
    return MergerPartners(old_trusts, new_trusts)
