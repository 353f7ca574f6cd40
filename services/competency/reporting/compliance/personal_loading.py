"""Loads the assignments and exemptions of a day."""

from collections.abc import Sequence
from datetime import date

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.lms_assignments.store import load_assignments, load_read_at
from services.competency.reporting.requirements.personal import ActiveExemption, LmsRequirements, index_due_dates
from services.competency.schema import EXEMPTIONS
from services.competency.training.store.mapping_versions import load_mappings_on
from shared.config.mappings import MappingSet


async def load_lms_requirements(
    connection: AsyncConnection,
    vpd: str,
    day: date,
    person_ids: Sequence[str] | None,
    mappings: MappingSet | None = None,
) -> LmsRequirements:
    """Return what the LMS requires of everyone, or of some people. The mappings default to those of the day."""
    assignments = await load_assignments(connection, vpd, day, person_ids)
    # A day before the first read has no assignments, even after that read.
    is_empty = person_ids is None and not assignments
    is_read = not is_empty and await load_read_at(connection, vpd) is not None
    if mappings is None:
        mappings = await load_mappings_on(connection, vpd, day)
    return LmsRequirements(index_due_dates(assignments), mappings, is_read)


async def load_exemptions(connection: AsyncConnection, vpd: str, day: date) -> list[ActiveExemption]:
    """Return the exemptions that are in force on a day."""
    columns = EXEMPTIONS.c
    query = select(columns.person_id, columns.subject, columns.competence_id, columns.ends_on)
    rows = await connection.execute(query.where(columns.vpd == vpd, columns.starts_on <= day, columns.ends_on >= day))
    return [ActiveExemption(*row) for row in rows]
