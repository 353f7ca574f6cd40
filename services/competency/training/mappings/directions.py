"""Describes mappings by the direction in which training really passes, which may be less than they ask for. No I/O."""

from datetime import date
from typing import Final

from msgspec.structs import replace

from services.competency.training.translation.catalogue import Catalogue, version_family
from shared.config.mappings import MappingRow
from shared.events import MappedCompetence

NO_DIRECTION: Final = ""


def describe_mappings(catalogue: Catalogue, day: date) -> list[MappedCompetence]:
    """Return each mapping in order, with what has become of its course. One that carries nothing has no direction."""
    return [_add_state(_describe(row, catalogue), catalogue, day) for row in catalogue.mapping_set.mappings]


def list_directions(catalogue: Catalogue) -> list[str]:
    """Return the direction of each mapping in order."""
    return [_describe(row, catalogue).direction for row in catalogue.mapping_set.mappings]


def _add_state(mapped: MappedCompetence, catalogue: Catalogue, day: date) -> MappedCompetence:
    key = mapped.certification
    if catalogue.needs_listing(key, day):
        return mapped
    successors = {row.certification for row in catalogue.mapping_set.mappings if key in row.replaces}
    if successors:
        in_use = [name for name in sorted(successors) if catalogue.needs_listing(name, day)]
        return replace(mapped, state="replaced", successors=tuple(in_use))
    return replace(mapped, state="ended") if catalogue.lacks(key) else mapped


def _describe(row: MappingRow, catalogue: Catalogue) -> MappedCompetence:
    definition = catalogue.definition_for(row)
    to_lms = row.to_lms and (definition is None or row in catalogue.rows_for(definition))
    to_esr = row.to_esr and catalogue.is_sent_to_esr(row, definition)
    direction = _name_direction(to_lms=to_lms, to_esr=to_esr)
    listed = (catalogue.listed or {}).get(row.certification)
    return MappedCompetence(
        certification=row.certification,
        competence=definition.competence_name if definition else row.competence or row.competence_id,
        direction=NO_DIRECTION if row in catalogue.unconfirmed else direction,
        starts=row.starts.isoformat() if row.starts else "",
        until=row.until.isoformat() if row.until else "",
        subject="/".join(version_family(definition)) if definition else row.competence_reference,
        name=listed.name if listed else catalogue.last_names.get(row.certification, ""),
    )


def _name_direction(*, to_lms: bool, to_esr: bool) -> str:
    if to_lms:
        return "both" if to_esr else "to-lms"
    return "to-esr" if to_esr else NO_DIRECTION
