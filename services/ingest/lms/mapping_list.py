"""Builds the list of mappings that a plugin shows. No I/O."""

from collections.abc import Sequence

from shared.events import CertificationLink, MappedCompetence
from shared.formats.cstf import format_competence_name
from shared.lms.mapping_port import MappingList, ShownMapping


def build_mapping_list(
    mapped: Sequence[MappedCompetence], links: Sequence[CertificationLink], *, console: str, follows_ids: bool
) -> MappingList:
    """Name each certification by the LMS's own ID, so that its pages stay right while someone edits its ID number."""
    ids = {link.key: link.id for link in links if link.is_listed}
    mappings = tuple(
        ShownMapping(
            id=ids.get(item.certification, 0),
            key=item.certification,
            competence=item.competence,
            title=format_competence_name(item.competence),
            direction=item.direction,
            starts=item.starts,
            until=item.until,
        )
        for item in mapped
    )
    return MappingList(mappings, console, follows_ids)
