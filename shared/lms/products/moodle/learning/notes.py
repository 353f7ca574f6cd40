"""Notes on competency ratings, which carry the dates and identify duplicates. No I/O here.

A rating always has its creation time and each call adds a new one, so the note carries ESR's data as JSON, with a key.
Moodle rejects a note that contains a tag, and stores anything else unchanged.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from typing import Final

from shared.lms.writer_port import Certification, Evidence

SOURCE: Final = "ESR"


@dataclass(frozen=True, slots=True)
class Note:
    """The contents of a bridge note. Dates are ISO days; ``reference`` and ``name`` apply to evidence."""

    key: str
    completed: str
    expires: str
    reference: str = ""
    name: str = ""


@dataclass(frozen=True, slots=True)
class Rating:
    """A rating to write. ``competency`` is the competency's idnumber."""

    idnumber: str
    competency: str
    note: Note


def from_certification(item: Certification) -> Note:
    """Return a certification's note, keyed by person, certification and date."""
    return Note(f"{item.idnumber}|{item.certification}|{item.completed_on}", item.completed_on, item.expires_on)


def from_evidence(item: Evidence) -> Note:
    """Return an evidence item's note, keyed by person and reference."""
    return Note(
        f"{item.idnumber}|evidence|{item.reference}", item.completed_on, item.expires_on, item.reference, item.name
    )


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
            *(payload.get(name, "") for name in ("expires", "reference", "name")),
        )
    except (ValueError, KeyError, TypeError, AttributeError):
        return None
    return Note(*values) if all(isinstance(value, str) for value in values) else None


def is_recorded(note: Note, existing: Sequence[Note]) -> bool:
    """Whether the existing notes, newest first, make this one unnecessary.

    A certification is written again if its expiry was corrected, but never once a later completion is recorded, which
    it would hide. Evidence is written once.
    """
    if note.reference:
        return any(other.key == note.key for other in existing)
    certifications = [other for other in existing if not other.reference]
    if any(other.completed > note.completed for other in certifications):
        return True
    same = [other for other in certifications if other.key == note.key]
    return bool(same) and same[0].expires == note.expires
