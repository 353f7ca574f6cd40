"""Decides what the full files of a stream prove by omitting a record. No I/O."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from services.ingest.domain import FeedKind
from services.ingest.source import SourceLine
from shared import records
from shared.esr.reports.numbers import find_employee_number
from shared.esr.specification.layout import RECORD_CLASSES
from shared.events.omissions import Completeness

POSTS: Final = "posts"
"""The only class of record in a staff list or a second feed."""

_READABLE_ID: Final = re.compile(r"[\w./-]{1,64}")


@dataclass(frozen=True, slots=True)
class FullFile:
    """An applied full file. ``is_whole`` means that it cannot have been cut off, and had no line of unknown type."""

    number: int
    kind: str
    is_whole: bool


@dataclass(slots=True)
class FailedRecords:
    """Who and what the failed lines were about."""

    people: set[str] = field(default_factory=set)
    numbers: set[str] = field(default_factory=set)
    ids: set[str] = field(default_factory=set)
    unidentified: set[str] = field(default_factory=set)
    """The entities of lines that could be about anybody."""

    def add(self, line: SourceLine) -> None:
        """Note a failed line, whose fields may be invalid, or may still be ESR's columns."""
        for routing, fields in records.detach_records(line.type, line.fields).items():
            entity = routing.partition(".")[0]
            key = fields.get("assignment_id" if entity == "post" else f"{entity}_id", "")
            people = _select_readable([fields.get("person_id", "")])
            ids = _select_readable([key]) if entity != "person" else set()
            numbers = _select_readable(list_numbers(fields)) if entity == "post" else set()
            self.people |= people
            self.ids |= ids
            self.numbers |= numbers
            if not (people or ids or numbers):
                self.unidentified.add(entity)

    def hides(self, record_class: str) -> bool:
        """Return whether any record of a class may have been in a failed line."""
        if record_class == POSTS:
            return "post" in self.unidentified
        return not self.unidentified.isdisjoint({"person", RECORD_CLASSES[record_class]})


def list_numbers(fields: Mapping[str, str]) -> set[str]:
    """Return the folded employee numbers in a post, which has two if its row contradicts itself."""
    names = ("employee_number", "assignment_number")
    return {find_employee_number({name: fields[name]}) for name in names if fields.get(name)}


def _select_readable(values: Iterable[str]) -> set[str]:
    return {value.strip() for value in values if _READABLE_ID.fullmatch(value.strip())}


def find_completeness(files: Sequence[FullFile], kinds: Mapping[str, FeedKind]) -> dict[str, Completeness]:
    """Return the completeness of each class of record for which the first file is complete.

    ``files`` has the last two of each kind, newest first. Where several kinds have a class, such as files of staff and
    of bank workers, a record ends only when all of them omit it.
    """
    by_kind: dict[str, Completeness] = {}
    for code in {file.kind for file in files}:
        latest, *earlier = [file for file in files if file.kind == code]
        repeated = earlier[0].number if earlier else 0
        by_kind[code] = Completeness(latest.number if latest.is_whole else repeated, repeated)
    complete_for = {}
    for record_class in sorted(kinds[files[0].kind].complete_for):
        proofs = [proof for code, proof in by_kind.items() if record_class in kinds[code].complete_for]
        file_no = min(proof.file_no for proof in proofs)
        complete_for[record_class] = Completeness(file_no, min(proof.repeated_file_no for proof in proofs))
    return complete_for
