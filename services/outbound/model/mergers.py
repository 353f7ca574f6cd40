"""The trusts of a merger, and the accounts that pass between them."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, NamedTuple

from services.outbound.model.copies import InheritedCopy
from services.outbound.model.keys import make_idnumber
from shared.config import BridgeConfig
from shared.config.shared_sites import list_same_site
from shared.events import Person
from shared.lms.writer_port import JobAssignment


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


@dataclass(frozen=True, slots=True)
class FormerOwner:
    """A person whose account an old trust maintains, or has handed over."""

    vpd: str
    person: Person
    has_account: bool
    lms_id: str
    """The account's ID, which some drivers learn only from a reconciliation."""
    handed_to: str
    """The key that the account has now. Empty until it is handed over."""

    @property
    def key(self) -> str:
        """The account's key in the old trust."""
        return make_idnumber(self.vpd, self.person.person_id)


class Transfer(NamedTuple):
    """An account and its people in the old and the new trust."""

    old_vpd: str
    old_person_id: str
    person_id: str
    lms_id: str

    @property
    def old_key(self) -> str:
        """The account's key in the old trust."""
        return make_idnumber(self.old_vpd, self.old_person_id)


@dataclass(frozen=True, slots=True)
class PendingHandover:
    """An account as its old trust last wrote it. ``closed_on`` is the day on which that trust last suspended it."""

    old_key: str
    closed_on: date | None
    jobs: Sequence[JobAssignment]
    training: Sequence[InheritedCopy]
