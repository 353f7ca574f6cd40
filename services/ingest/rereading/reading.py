"""Reads archived files with the present profile, into a workspace. It blocks, so callers use a thread."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Final

from services.ingest.domain import FEED_STREAM, FeedKind
from services.ingest.esr.files import EsrFileSource
from services.ingest.rereading.comparison import ELEMENT_ENTITY
from services.ingest.rereading.earlier_definitions import EarlierDefinitions
from services.ingest.rereading.edits import LineEdits
from services.ingest.rereading.erased import ErasedPeople
from services.ingest.rereading.model import ArchivedFile
from services.ingest.rereading.preview import Preview
from services.ingest.rereading.workspace import Side, Workspace
from services.ingest.source import FileCheckResult, SourceLine
from shared.esr.date_slices import DETAIL_ENTITY, find_slice
from shared.esr.faults import FileCode
from shared.esr.translation.vocabulary import ALSO, PERSON, PERSON_DETAIL
from shared.facts import Fact, Version
from shared.records import detach_records

LINES_PER_STEP: Final = 5_000


@dataclass(frozen=True, slots=True)
class ReadableFile:
    """An archived file, with the result of checking it again."""

    file: ArchivedFile
    path: Path
    checked: FileCheckResult
    read_lines: bytearray = field(default_factory=bytearray)
    """If it is not whole, a flag for each line that has been read."""

    @property
    def is_whole(self) -> bool:
        """Whether all its lines have a layout that the profile still describes."""
        return not self.checked.faults

    def has_read(self, line: int) -> bool:
        """Return whether the profile describes a line's layout."""
        return self.is_whole or (line < len(self.read_lines) and bool(self.read_lines[line]))

    def mark_read(self, line: int) -> None:
        """Note that it does. Lines come in order."""
        self.read_lines.extend(bytes(line - len(self.read_lines)) + b"\x01")


def check_file(source: EsrFileSource, file: ArchivedFile, path: Path, vpd: str) -> ReadableFile | None:
    """Return None if the file has left the archive, or has a name or envelope that the profile does not accept."""
    if file.is_purged:
        return None
    try:
        checked = source.check(path, file.name, vpd)
    except FileNotFoundError:
        return None
    is_readable = checked.stream == FEED_STREAM and all(fault.code == FileCode.F010 for fault in checked.faults)
    return ReadableFile(file, path, checked) if is_readable else None


def has_full_files(readable: Sequence[ReadableFile], kinds: Mapping[str, FeedKind]) -> bool:
    """Return whether there is a whole file of every full kind, such as one of people and one of training."""
    present = [kinds[file.checked.kind] for file in readable if file.is_whole and file.checked.mode == "full"]
    return all(kind in present for kind in kinds.values() if kind.is_full)


@dataclass(frozen=True, slots=True)
class ArchiveReader:
    """Adds what the files say to a workspace. The files must be given oldest first."""

    vpd: str
    source: EsrFileSource
    workspace: Workspace
    erased: ErasedPeople
    preview: Preview
    definitions: EarlierDefinitions
    edits: LineEdits

    def open_file(self, readable: ReadableFile, *, has_gaps: bool) -> Callable[[], int]:
        """Return a function that reads the file's next lines, and returns their number.

        If the archive ``has_gaps``, a full file's training is noted, to judge the records that cannot be read again.
        """
        lists_training = has_gaps and readable.checked.mode == "full"
        lines = self.source.read_fitting_records(readable.path, readable.file.name)
        return lambda: self._read_step(readable, list(islice(lines, LINES_PER_STEP)), lists_training)

    def _read_step(self, readable: ReadableFile, lines: Sequence[SourceLine], lists_training: bool) -> int:
        records: list[tuple[Side, Fact]] = []
        failed: list[Version] = []
        for read in lines:
            line = self.edits.apply(readable.file.number, read)
            version = Version(readable.file.name, readable.file.number, line.line)
            if not readable.is_whole:
                readable.mark_read(line.line)
            if line.faults:
                failed.append(version)
                self.preview.add_failure(version, line.faults[0].code)
            elif not line.ignored:
                records += self._convert_line(line, version)
        self.workspace.add(records)
        for side, fact in records:
            if side is Side.READ and fact.entity == "competence":
                self.definitions.compare(fact)
        self.workspace.add_failed_lines(failed)
        if readable.file.failed_records:
            self.workspace.identify_dead_letters(fact for _, fact in records)
        if lists_training:
            self.workspace.add_listed_training(fact for side, fact in records if _is_achievement(side, fact))
        return len(lines)

    def _convert_line(self, line: SourceLine, version: Version) -> Iterator[tuple[Side, Fact]]:
        parts = detach_records(line.type, line.fields) if ALSO in line.fields else {line.type: line.fields}
        for routing, fields in parts.items():
            entity, _, action = routing.partition(".")
            key = fields.get(f"{entity}_id", "")
            if not key:
                continue
            if routing == PERSON:
                self.erased.notice_person(fields)
            if routing == PERSON_DETAIL:
                entity = DETAIL_ENTITY
            screened = self.erased.screen(routing, fields, version.file_no)
            if screened is None:
                # It still replaces earlier lines, which may have given the record to someone else.
                yield Side.READ_DELETION, Fact(self.vpd, entity, key, "", "", version, {})
            elif action == "delete":
                yield Side.READ_DELETION, Fact(self.vpd, entity, key, "", "", version, fields)
            else:
                yield Side.READ, Fact(self.vpd, entity, key, find_slice(entity, fields), "", version, dict(screened))


def _is_achievement(side: Side, fact: Fact) -> bool:
    return side is Side.READ and fact.entity == ELEMENT_ENTITY and "person_id" in fact.data
