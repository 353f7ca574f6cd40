"""Notes on competency ratings, which carry the dates and identify duplicates. No I/O here.

A rating always has its creation time and each call adds a new one, so the note carries ESR's data as JSON, with a key.
Moodle rejects a note that contains a tag, and stores anything else unchanged.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from typing import Final

from shared.lms.writer_port import Certification, Evidence, OperationResult

SOURCE: Final = "ESR"


@dataclass(frozen=True, slots=True)
class Note:
    """The contents of a bridge note. Dates are ISO days; ``reference`` and ``name`` apply to evidence."""

    key: str
    completed: str
    expires: str
    reference: str = ""
    name: str = ""
    replaces: str = ""
    """Wrong days in earlier notes that this one corrects, separated by spaces."""


@dataclass(frozen=True, slots=True)
class Rating:
    """A rating to write. ``competency`` is the competency's idnumber."""

    idnumber: str
    competency: str
    note: Note


def from_certification(item: Certification) -> Note:
    """Return a certification's note, keyed by person, certification and date."""
    key = f"{item.idnumber}|{item.certification}|{item.completed_on}"
    return Note(key, item.completed_on, item.expires_on, replaces=" ".join(item.replaces))


def from_evidence(item: Evidence) -> Note:
    """Return an evidence item's note, keyed by person and reference."""
    key = f"{item.idnumber}|evidence|{item.reference}"
    return Note(key, item.completed_on, item.expires_on, item.reference, item.name, " ".join(item.replaces))


def format_note(note: Note) -> str:
    """Serialise a note as JSON, escaping ``<`` so that Moodle does not treat it as an HTML tag."""
    payload = {name: value for name, value in asdict(note).items() if value}
    return json.dumps({**payload, "source": SOURCE}).replace("<", "\\u003c")


def parse_notes(texts: Iterable[str]) -> list[Note]:
    """Parse the bridge's notes, skipping those that people wrote."""
    return [note for text in texts if (note := _parse_note(text)) is not None]


def _parse_note(text: str) -> Note | None:
    try:
        payload = json.loads(text)
        if payload["source"] != SOURCE:
            return None
        values = (
            payload["key"],
            payload["completed"],
            *(payload.get(name, "") for name in ("expires", "reference", "name", "replaces")),
        )
    except (ValueError, KeyError, TypeError, AttributeError):
        return None
    return Note(*values) if all(isinstance(value, str) for value in values) else None


def drop_corrected(existing: Sequence[Note]) -> list[Note]:
    """Return the notes of one competency, newest first, without those that a newer note corrects."""
    valid: list[Note] = []
    corrected: set[tuple[str, str]] = set()
    for note in existing:
        if (note.reference, note.completed) not in corrected:
            valid.append(note)
        corrected |= {(note.reference, day) for day in note.replaces.split()}
    return valid


def check_recorded(note: Note, existing: Sequence[Note]) -> OperationResult | None:
    """Return the result if the existing notes, newest first, make this one unnecessary, or None if it must be written.

    A certification is written again if its expiry was corrected, but never once a later completion is recorded, which
    it would hide, unless it corrects that one. Evidence is written once for each day.
    """
    others = [other for other in drop_corrected(existing) if other.reference == note.reference]
    valid = [other for other in others if other.completed not in note.replaces.split()]
    same = [other for other in valid if (other.key, other.completed) == (note.key, note.completed)]
    if note.reference:
        is_recorded = bool(same)
    elif any(other.completed > note.completed for other in valid):
        return OperationResult("applied", is_outdated=not same)
    else:
        is_recorded = len(valid) == len(others) and bool(same) and same[0].expires == note.expires
    return OperationResult("applied") if is_recorded else None
