"""Derives organisations and positions on a business day from ESR's facts. No I/O."""

from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import Final

import msgspec

from services.people.derivation.slices import END_OF_TIME, Organisation, PositionSlice, parse_facts
from shared.facts import Fact, Version, newest


class OrgUnitDetails(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """An organisation or position.

    ``active`` is false outside its effective dates and after it is deleted.
    """

    name: str = ""
    parent: str = ""
    active: bool = False
    staff_group: str = ""
    job_role: str = ""

    @property
    def published_fields(self) -> tuple[str, str, bool]:
        """The fields published in hierarchy events. The others are published with the people in the unit."""
        return (self.name, self.parent, self.active)


class OrgUnit(msgspec.Struct, frozen=True, gc=False):
    """A derived item, with its newest source line and the next day on which it may change without a file."""

    item: OrgUnitDetails
    version: Version
    due: date | None = None


OrgUnits = Mapping[tuple[str, str], OrgUnit]
"""Org units by kind and key."""

NO_ORG_UNITS: Final[OrgUnits] = {}


def derive_org_unit(kind: str, facts: Sequence[Fact], day: date) -> OrgUnit:
    """Derive an organisation or a position from its live facts as of ``day``.

    Of overlapping slices, the latest to start wins. A unit that has ended keeps its name.
    """
    slices = parse_facts(facts, "position", PositionSlice) if kind == "position" else []
    organisations = parse_facts(facts, "organisation", Organisation) if kind == "organisation" else []
    spans = [(record.effective_from, record.effective_to) for record in slices]
    spans += [(record.effective_from, record.effective_to) for record in organisations]
    version, due = newest(facts), _next_change_day(spans, day)
    if slices:
        position = max(slices, key=lambda record: _rank(record.effective_from, record.effective_to, day))
        return OrgUnit(_position_details(position, day), version, due)
    if organisations:
        return OrgUnit(_organisation_details(organisations[0], day), version, due)
    return OrgUnit(OrgUnitDetails(), version, due)


def _rank(start: date, end: date, day: date) -> tuple[bool, bool, int]:
    """Rank slices: current, then ended, then future. The latest start wins, or the earliest among future ones."""
    begun = start <= day
    return (begun and day <= end, begun, start.toordinal() if begun else -start.toordinal())


def _position_details(record: PositionSlice, day: date) -> OrgUnitDetails:
    return OrgUnitDetails(
        name=record.position_name,
        parent=record.organisation_id,
        active=record.effective_from <= day <= record.effective_to,
        staff_group=record.job_staff_group,
        job_role=record.job_role,
    )


def _organisation_details(record: Organisation, day: date) -> OrgUnitDetails:
    active = record.effective_from <= day <= record.effective_to
    return OrgUnitDetails(name=record.organisation_name, parent=record.parent_organisation_id, active=active)


def _next_change_day(spans: Sequence[tuple[date, date]], day: date) -> date | None:
    days = {start for start, _ in spans} | {end + timedelta(days=1) for _, end in spans if end < END_OF_TIME}
    return min((candidate for candidate in days if candidate > day), default=None)
