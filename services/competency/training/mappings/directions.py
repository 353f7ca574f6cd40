"""Describes mappings by the direction in which training really passes, which may be less than they ask for. No I/O."""

from typing import Final

from services.competency.training.translation.catalogue import Catalogue
from shared.config.mappings import MappingRow
from shared.events import MappedCompetence

NO_DIRECTION: Final = ""


def describe_mappings(catalogue: Catalogue) -> list[MappedCompetence]:
    """Return each mapping in order. One that carries nothing has ``NO_DIRECTION``."""
    return [_describe(row, catalogue) for row in catalogue.mapping_set.mappings]


def list_directions(catalogue: Catalogue) -> list[str]:
    """Return the direction of each mapping in order."""
    return [mapped.direction for mapped in describe_mappings(catalogue)]


def _describe(row: MappingRow, catalogue: Catalogue) -> MappedCompetence:
    definition = catalogue.definition_for(row)
    to_lms = row.to_lms and (definition is None or row in catalogue.rows_for(definition))
    to_esr = row.to_esr and catalogue.is_sent_to_esr(row, definition)
    direction = _name_direction(to_lms=to_lms, to_esr=to_esr)
    return MappedCompetence(
        certification=row.certification,
        competence=definition.competence_name if definition else row.competence or row.competence_id,
        direction=NO_DIRECTION if row in catalogue.unconfirmed else direction,
        starts=row.starts.isoformat() if row.starts else "",
        until=row.until.isoformat() if row.until else "",
    )


def _name_direction(*, to_lms: bool, to_esr: bool) -> str:
    if to_lms:
        return "both" if to_esr else "to-lms"
    return "to-esr" if to_esr else NO_DIRECTION
