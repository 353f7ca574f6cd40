"""Record source for staff lists."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import msgspec
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import POSTS_STREAM, STAFF_LIST_KIND
from services.ingest.posts.store import load_choice, load_register
from services.ingest.source import FileCheckResult, FileOffset, FileSource, SourceLine
from shared import records
from shared.accounting import Fate
from shared.errors import FileRefusedError
from shared.esr.faults import Fault, FileCode
from shared.esr.reports.columns import STAFF_LIST, ColumnChoice, ReportRow
from shared.esr.reports.numbers import find_employee_number
from shared.esr.reports.org_units import list_members
from shared.esr.reports.posts import ListedPost, translate_rows
from shared.esr.reports.unit_ids import Members, UnitRegister
from shared.esr.translation.posts import PostShare
from shared.esr.translation.vocabulary import ADDED_FACTS, LISTED_POSTS, POST, SINCE_EVER
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.text import WINDOWS
from shared.messaging.topology import RECORDS
from shared.platform.erasure.rules import MANAGER_NUMBER

MAX_LISTED_FAULTS: Final = 100

_NO_CHOICE: Final = (
    "its columns have not been chosen yet. Run 'esrbridge people staff-list columns', or use the console"
)


@dataclass(frozen=True, slots=True)
class _TranslatedList:
    path: Path
    choice: ColumnChoice
    register: UnitRegister
    encoded_lines: list[bytes]


class StaffListSource(FileSource):
    """Reads a trust's staff lists with its choice of columns. With a ``refusal``, it quarantines every file."""

    exchange = RECORDS

    def __init__(self, vpd: str, share: PostShare, refusal: str = "", encoding: str = WINDOWS) -> None:
        self._encoding = encoding
        self._vpd = vpd
        self._share = share
        self._refusal = refusal
        self._choice: ColumnChoice = {}
        self._register: UnitRegister = {}
        self._unfinished: _TranslatedList | None = None
        """A row depends on the whole list, which would otherwise be read again for each turn of the splitter."""

    async def refresh(self, connection: AsyncConnection) -> ColumnChoice:
        """Load the trust's organisations and its current choice of columns. Return the choice."""
        self._register = await load_register(connection, self._vpd)
        self._choice = await load_choice(connection, self._vpd)
        return self._choice

    def identify(self, name: str) -> FileCheckResult:
        """Return the file kind. Every list has all staff."""
        del name
        return FileCheckResult(POSTS_STREAM, STAFF_LIST_KIND, "full", 0, 0, 0)

    def check(self, path: Path, name: str, vpd: str) -> FileCheckResult:
        """Read the whole list. The errors of single rows are its warnings."""
        del vpd
        try:
            posts = translate_rows(self._read_rows(path))
        except FileRefusedError as error:
            line = error.line if isinstance(error, UnreadableFileError) else 0
            return replace(self.identify(name), faults=(Fault(error.file_code, line, None, error.sentence),))
        faults = sorted((fault for post in posts for fault in post.faults), key=lambda fault: fault.warning)
        return replace(self.identify(name), records=len(posts), warnings=tuple(faults[:MAX_LISTED_FAULTS]))

    def read_records(self, path: Path, name: str, start: FileOffset) -> Iterator[SourceLine]:
        """Yield a post for each row."""
        del name
        translated, choice, register = self._unfinished, self._choice, self._register
        if translated is None or (translated.path, translated.choice, translated.register) != (path, choice, register):
            lines = _build_lines(translate_rows(self._read_rows(path), register), self._share)
            encoded_lines = list(map(msgspec.msgpack.encode, lines))
            translated = self._unfinished = _TranslatedList(path, choice, register, encoded_lines)
        for encoded in translated.encoded_lines[start.position :]:
            if encoded is translated.encoded_lines[-1]:
                self._unfinished = None
            yield msgspec.msgpack.decode(encoded, type=SourceLine)

    def read_members(self, path: Path) -> Members:
        """Return who is in each of a list's organisations. Raises FileRefusedError."""
        return list_members(row.values for row in self._read_rows(path))

    def _read_rows(self, path: Path) -> Iterator[ReportRow]:
        from shared.esr.reports.reading import read_report  # noqa: PLC0415 - slow, and most runs have no list

        if self._refusal or not self._choice:
            raise FileRefusedError(FileCode.F022, self._refusal or _NO_CHOICE)
        with path.open("rb") as file:
            yield from read_report(file, STAFF_LIST, self._choice, encoding=self._encoding)


def _build_lines(posts: Sequence[ListedPost], share: PostShare) -> Iterator[SourceLine]:
    """Yield the lines. A bad row is no dead letter, because the next list corrects it; its earlier post stays."""
    ids_by_person: dict[str, set[str]] = defaultdict(set)
    for post in posts:
        ids_by_person[post.employee_number].add(post.assignment.get("assignment_id", ""))
    # Their other rows would end the post whose number cannot be read.
    uncertain = {post.employee_number for post in posts if _has_unreadable_id(post)}
    uncertain |= {find_employee_number(post.assignment) for post in posts if _has_unreadable_id(post)}
    sent_units: set[tuple[str, str]] = set()
    for position, post in enumerate(posts, start=1):
        after = FileOffset(position, post.line, position)
        if post.employee_number in uncertain or not all(fault.warning for fault in post.faults):
            numbers = {
                "employee_number": post.employee_number,
                "assignment_number": post.assignment.get("assignment_number", ""),
            }
            yield SourceLine(post.line, POST, numbers, after, ignored=Fate.IGNORED_NOT_USED)
            continue
        fields = post.assignment | {"employee_number": post.employee_number}
        fields[LISTED_POSTS] = "\t".join(sorted(ids_by_person[post.employee_number]))
        if post.manager_number:
            fields[MANAGER_NUMBER] = post.manager_number
        if share.added_facts is not None:
            fields[ADDED_FACTS] = " ".join(share.added_facts)
        fields |= records.attach_records(_take_new_units(post, share, sent_units))
        yield SourceLine(post.line, POST, fields, after, warned=bool(post.faults))


def _has_unreadable_id(post: ListedPost) -> bool:
    return any(fault.column in ("assignment_id", "assignment_number") and not fault.warning for fault in post.faults)


def _take_new_units(post: ListedPost, share: PostShare, sent: set[tuple[str, str]]) -> dict[str, Mapping[str, str]]:
    """Return the records of the org units that no earlier row has carried, by routing key."""
    units = {f"organisation.level{depth}": record for depth, record in enumerate(post.organisations, start=1)}
    if post.position:
        units["position.upsert"] = post.position
    new_units: dict[str, Mapping[str, str]] = {}
    for routing, record in units.items():
        kind = routing.partition(".")[0]
        key = (kind, record[f"{kind}_id"])
        if kind in share.org_units and key not in sent:
            sent.add(key)
            new_units[routing] = record | {"effective_from": SINCE_EVER}
    return new_units
