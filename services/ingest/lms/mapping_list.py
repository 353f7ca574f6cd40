"""Builds the list of mappings that a plugin shows. No I/O."""

from collections.abc import Mapping, Sequence
from typing import Final

from shared.events import CatalogueQuestion, CertificationLink, MappedCompetence
from shared.formats.cstf import format_competence_name
from shared.lms.mapping_port import MappingList, ShownMapping, ShownQuestion

_NAME_PARTS: Final = 4
_FRAMEWORK_PARTS: Final = 2


def build_mapping_list(
    mapped: Sequence[MappedCompetence],
    questions: Sequence[CatalogueQuestion],
    links: Sequence[CertificationLink],
    *,
    console: str,
) -> MappingList:
    """Name each certification by the LMS's own ID, so that its pages stay right while someone edits its ID number."""
    by_key = {link.key: link for link in links}
    mappings = tuple(_show(item, by_key.get(item.certification)) for item in mapped)
    return MappingList(mappings, tuple(_show_question(item, by_key) for item in questions), console)


def _show_question(question: CatalogueQuestion, by_key: Mapping[str, CertificationLink]) -> ShownQuestion:
    links = [by_key[key] for key in (question.key, *question.mapped) if key in by_key]
    ids = tuple(link.id for link in links if link.is_listed)
    return ShownQuestion(question.text, ids, entry="" if question.key in by_key else question.key)


def _show(item: MappedCompetence, link: CertificationLink | None) -> ShownMapping:
    unlisted = link if link and not link.is_listed else None
    return ShownMapping(
        id=link.id if link and link.is_listed else 0,
        key=item.certification,
        competence=item.competence,
        title=_format_title(item.competence),
        direction=item.direction,
        starts=item.starts,
        until=item.until,
        subject=item.subject,
        name=item.name,
        state=item.state,
        successors=item.successors,
        unlisted_id=unlisted.id if unlisted else 0,
        unlisted_created=unlisted.created if unlisted else 0,
    )


def _format_title(name: str) -> str:
    """The last of a name's four parts is usually empty, but not in ``999|LOCAL|Syringe Driver|Level 2``."""
    parts = [part.strip() for part in name.split("|")]
    if len(parts) >= _NAME_PARTS and parts[-1]:
        name = " - ".join(filter(None, parts[_FRAMEWORK_PARTS:]))
    return format_competence_name(name)
