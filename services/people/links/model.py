"""A pair of records in two trusts, and what the rules know about a record. No I/O."""

from collections.abc import Mapping
from datetime import datetime
from typing import Final, Literal, NamedTuple

import msgspec

from services.people.derivation.slices import NonStaff
from services.people.duplicates.rules import Identity
from shared.events import Person

RecordKey = tuple[str, str]
"""(trust, person ID)."""

Groups = Mapping[RecordKey, frozenset[RecordKey]]
"""For each record that has confirmed duplicates, all the records of its group."""

_IN_SCOPE: Final = frozenset({"applicant", "employee", "leaver", "non_staff"})


class CrossKey(NamedTuple):
    """Identifies a pair. ``first`` is the host's record in a placement, and otherwise the lower key."""

    purpose: Literal["shared-site", "placement"]
    first: RecordKey
    second: RecordKey


class CrossPair(msgspec.Struct, frozen=True):
    """The state of two records in different trusts."""

    state: Literal["open", "gone", "same", "different"] = "gone"
    agree: tuple[str, ...] = ()
    employee_number: str = ""
    """The number by which a placement was linked."""
    periods: dict[str, str] = {}
    """The last day of each placement by its first day. An empty last day is open."""
    decided_by: str = ""
    """The VPD of the trust whose operator decided last, or empty if only the rules have."""
    who: str = ""
    why: str = ""
    decided_at: datetime | None = None


NO_PAIR: Final = CrossPair()

CrossPairs = Mapping[CrossKey, CrossPair]


class LinkableRecord(NamedTuple):
    """A derived person with their identity and, for non-staff, their entry in the register."""

    person: Person
    identity: Identity
    entry: NonStaff | None

    @property
    def is_in_scope(self) -> bool:
        """Whether the record's own trust includes it."""
        return self.person.state in _IN_SCOPE


Records = Mapping[RecordKey, LinkableRecord]


def make_shared_site_key(one: RecordKey, other: RecordKey) -> CrossKey:
    """Return the key of two records on a shared site, given in either order."""
    return CrossKey("shared-site", min(one, other), max(one, other))


def get_group(groups: Groups, key: RecordKey) -> frozenset[RecordKey]:
    """Return a record and its confirmed duplicates."""
    return groups.get(key) or frozenset({key})


def may_link_anew(first: LinkableRecord, second: LinkableRecord) -> bool:
    """Return whether two records concern the agreement: both are in scope, and at least one has not left."""
    have_left = first.person.state == second.person.state == "leaver"
    return first.is_in_scope and second.is_in_scope and not have_left
