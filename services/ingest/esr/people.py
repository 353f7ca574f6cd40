"""Reads the person IDs in a feed file without decoding anything else."""

from collections.abc import Iterator
from pathlib import Path

from services.ingest.source import PersonMention
from shared.esr.lines import READ_BYTES, read_lines
from shared.esr.profile import Profile

_ACTIONS = {"person.upsert": False, "person.delete": True}


def read_person_mentions(path: Path, profile: Profile) -> Iterator[PersonMention]:
    """Yield each person record's ID in file order, skipping blank IDs (which R101 reports)."""
    delimiter = profile.delimiter.encode("ascii")
    record_types = {
        code.encode("ascii"): (_ACTIONS[routing], _id_column_index(profile, code))
        for code, routing in profile.routing.items()
        if routing in _ACTIONS
    }
    with path.open("rb", buffering=READ_BYTES) as file:
        for body, _ in read_lines(file):
            if body is None:
                continue
            record_type = record_types.get(body.partition(delimiter)[0])
            if record_type is None:
                continue
            deleted, index = record_type
            parts = body.split(delimiter, index + 1)
            person_id = parts[index].decode(profile.encoding, "replace").replace("\0", "") if index < len(parts) else ""
            if person_id.strip():
                yield PersonMention(person_id, deleted)


def _id_column_index(profile: Profile, code: str) -> int:
    layout = profile.records[code]
    return [column.name for column in layout.columns].index(layout.key[0])
