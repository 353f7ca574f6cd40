"""The records of a recall, and those that a decision covers. No I/O."""

import hashlib
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from services.competency.training.translation.recall_rulings import RecalledRecord
from shared.contracts.training.recalls import RecordState
from shared.errors import DecisionError


@dataclass(frozen=True, slots=True)
class RecallEntry:
    """A record in a recall."""

    person_id: str
    position: int
    record: RecalledRecord
    state: RecordState = "waiting"
    is_due: bool = False

    @property
    def key(self) -> str:
        """The name by which an operator picks it. Keys sort by position, and cannot be taken for person IDs."""
        return f"record-{self.position:07}"


def compute_checksum(number: int, entries: Sequence[RecallEntry]) -> str:
    """Return the checksum of the records that wait."""
    digest = hashlib.blake2b(str(number).encode(), digest_size=8)
    for entry in entries:
        if entry.state == "waiting":
            digest.update(f"{entry.key} {entry.person_id} {entry.record.key} {entry.record.day}\n".encode())
    return digest.hexdigest()


def choose_entries(entries: Sequence[RecallEntry], state: RecordState, only: Collection[str]) -> list[RecallEntry]:
    """Return the records in a state, or ``only`` those named. Raises DecisionError if a name matches none."""
    eligible = [entry for entry in entries if entry.state == state]
    if not eligible:
        raise DecisionError(f"this recall has no {state} records. Someone may have decided already, as its page shows")
    names = set(only)
    if not names:
        return eligible
    known = {entry.person_id for entry in eligible} | {entry.key for entry in eligible}
    # A name has become a person ID by now, which an approver may not be told.
    unknown = [str(place) for place, name in enumerate(only, 1) if name not in known]
    if unknown:
        raise DecisionError(
            f"this recall has no {state} record for entry {', '.join(unknown)} of the {len(only)} that you named, so "
            "nothing was changed. Check them against its list"
        )
    return [entry for entry in eligible if entry.person_id in names or entry.key in names]
