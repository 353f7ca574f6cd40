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


def of_certification(one: Certification) -> Note:
    """Return a certification's note, keyed by person, certification and date."""
    return Note(f"{one.idnumber}|{one.certification}|{one.completed_on}", one.completed_on, one.expires_on)


def of_evidence(one: Evidence) -> Note:
    """Return an evidence item's note, keyed by person and reference."""
    return Note(f"{one.idnumber}|evidence|{one.reference}", one.completed_on, one.expires_on, one.reference, one.name)


def written(note: Note) -> str:
    """Return the text of a note; a ``<`` would be taken for the beginning of a tag."""
    said = {name: value for name, value in asdict(note).items() if value}
    return json.dumps({**said, "source": SOURCE}).replace("<", "\\u003c")


def read(texts: Iterable[str]) -> list[Note]:
    """Parse the bridge's notes, skipping those that people wrote."""
    return [note for text in texts if (note := _read(text)) is not None]


def _read(text: str) -> Note | None:
    try:
        said = json.loads(text)
        if said["source"] != SOURCE:
            return None
        values = (said["key"], said["completed"], *(said.get(name, "") for name in ("expires", "reference", "name")))
    except (ValueError, KeyError, TypeError, AttributeError):
        return None
    return Note(*values) if all(isinstance(value, str) for value in values) else None


def is_told(note: Note, held: Sequence[Note]) -> bool:
    """Whether the existing notes, newest first, make this one unnecessary.

    A certification is written again if its expiry was corrected, but never once a later completion is recorded, which
    it would hide. Evidence is written once.
    """
    if note.reference:
        return any(one.key == note.key for one in held)
    certifications = [one for one in held if not one.reference]
    if any(one.completed > note.completed for one in certifications):
        return True
    same = [one for one in certifications if one.key == note.key]
    return bool(same) and same[0].expires == note.expires
