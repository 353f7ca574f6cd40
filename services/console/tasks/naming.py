"""Puts the names of courses and competences in place of their IDs. No I/O here."""

import re
from collections.abc import Iterable, Mapping
from typing import Final

from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.tasks import OperatorTask
from shared.contracts.training.mappings import Certification, CompetenceDefinition, Mappings
from shared.formats.cstf import format_competence_name

_QUOTED: Final = re.compile(r"(?<!\w)'([^']+)'")
_SUBJECT_OF_MISS: Final = re.compile(r" \((.+)\)$")


def list_training_names(
    certifications: Iterable[Certification],
    mappings: Mappings,
    definitions: Iterable[CompetenceDefinition],
) -> dict[str, str]:
    """Return names by ID number. Where the LMS lists none, the competence that is mapped to it lends its own."""
    competences = {definition.competence_id: definition.competence for definition in definitions}
    names = {
        entry.key: entry.name for change in mappings.changes for entry in change.entries if entry.name != entry.key
    }
    for mapping in mappings.in_force.get("mappings", ()):
        competence = mapping.get("competence") or competences.get(mapping.get("competence_id", ""))
        if competence:
            names[mapping["certification"]] = format_competence_name(competence)
    return names | {entry.idnumber: entry.name for entry in certifications if entry.name not in ("", entry.idnumber)}


def name_subject(subject: str, names: Mapping[str, str]) -> str:
    """Return the name for a certification's ID number, or for ESR's full name of a competence."""
    return names.get(subject) or format_competence_name(subject)


def name_miss(consequence: str, names: Mapping[str, str]) -> str:
    """Name the training at the end of words such as ``has training that ESR rejected (FIRE-2Y)``."""
    match = _SUBJECT_OF_MISS.search(consequence)
    if not match or match[1] not in names:
        return consequence
    return f"{consequence[: match.start()]}: {names[match[1]]}"


def name_training(task: OperatorTask, names: Mapping[str, str]) -> OperatorTask:
    """Return a task in which each certification that is quoted, or is a subject, has its name."""

    def name_quoted(match: re.Match[str]) -> str:
        return f"'{names.get(match[1], match[1])}'"

    items = []
    for item in task.items:
        words = {"subject": name_subject(item.subject, names), "detail": name_miss(item.detail, names)}
        items.append(item.model_copy(update=words))
    # The catalogue's tasks quote names themselves, and may speak of an ID number that has gone to another course.
    text = task.text if task.what == IssueKind.CATALOGUE_CHANGED else _QUOTED.sub(name_quoted, task.text)
    return task.model_copy(update={"text": text, "consequence": name_miss(task.consequence, names), "items": items})
