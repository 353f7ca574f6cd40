"""The result of a derivation, its cause, and the trust's rules that affect it. No I/O."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

import msgspec
from msgspec.structs import replace

from services.people.derivation.hierarchy import OrgUnits
from services.people.derivation.partners import NO_PARTNERS, Partners
from services.people.derivation.restriction import EVERYONE, Restriction
from services.people.derivation.slices import POST_ENTITY
from shared import events
from shared.facts import Fact, newest

FEED_STREAM: Final = "feed"
TRUST_STREAM: Final = "trust"
"""The streams of files for ESR's people, and for those whom a trust adds itself."""


SHORT_BREAK_DAYS: Final = 14
"""A leaver whom ESR shows returning within this many days is not suspended."""


@dataclass(frozen=True, slots=True)
class DerivationRules:
    """A trust's settings that affect a person's derived state and published fields."""

    restriction: Restriction = EVERYONE
    publish_ni_number: bool = False
    partners: Partners = NO_PARTNERS
    requires_details: bool = True
    """Whether someone whose details were removed stays out of scope. False gives their state in ESR."""
    short_break_days: int = 0
    """A return is published if it is at most this many days after the last day, or with 0 never."""
    first_day: date = date.min
    """The day on which the trust's people were first derived. Nothing that had happened by then is news."""


DEFAULT_RULES: Final = DerivationRules()


class DerivedPerson(msgspec.Struct, frozen=True, gc=False):
    """A person on a given day, with the newest source file and the next day on which they may change."""

    person: events.Person
    cause: events.Cause
    due: date | None = None
    needs_details: bool = False
    """Whether they have moved into scope, but their details were removed and ESR has not sent them again."""
    upcoming: events.Person | None = None
    """The person as an applicant, if ESR shows only a future hire. A returner's record is published like this."""
    scope_change: str = ""
    """The change that the restriction would make, and that ``person`` does not show yet; see ``scope``."""
    offered_on: date | None = None
    """The day from which an applicant has their offer."""


def latest_cause(stream: str, facts: Sequence[Fact], places: OrgUnits) -> events.Cause:
    """Return the newest source file of a person's facts or of their org units."""
    unit_versions = (
        [places[key].version for key in referenced_org_units(facts) if key in places] if stream == FEED_STREAM else []
    )
    latest = max((newest(facts), *unit_versions), key=lambda version: version.order)
    return events.Cause(stream, latest.file, latest.file_no)


def referenced_org_units(facts: Iterable[Fact]) -> Iterator[tuple[str, str]]:
    """Yield the kind and key of every position and organisation in a person's facts."""
    for fact in facts:
        if fact.entity in ("assignment", POST_ENTITY, "non_staff"):
            for kind, column in (("position", "position_id"), ("organisation", "organisation_id")):
                if key := fact.data.get(column, ""):
                    yield kind, key


def with_cause(derived: DerivedPerson, cause: events.Cause) -> DerivedPerson:
    """Return the derivation with ``cause`` if that is newer. A deletion leaves no fact to supply the cause."""
    return derived if cause.file_no <= derived.cause.file_no else replace(derived, cause=cause)
