"""The interface to a file format. One implementation reads ESR's files and another the LMS's CSV files."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Protocol, runtime_checkable

import msgspec
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.accounting import Fate
from shared.esr.faults import Fault
from shared.esr.reports.columns import ColumnChoice


@dataclass(frozen=True, slots=True)
class FileCheckResult:
    """The result of validating a file. If ``faults`` is empty, it may be split into records."""

    stream: str
    kind: str
    mode: str
    number: int
    seq: int
    records: int
    faults: tuple[Fault, ...] = ()
    previous_run: datetime | None = None
    current_run: datetime | None = None
    warnings: tuple[Fault, ...] = ()


class FileOffset(msgspec.Struct, frozen=True, gc=False):
    """A position between two records, from which reading can resume."""

    offset: int = 0
    line: int = 0
    position: int = 0


@dataclass(frozen=True, slots=True)
class SnapshotReport:
    """A file that repeats everything each time. Only its new or changed rows are sent.

    ``name`` identifies the report format; reports of one format are compared with each other. ``current`` means it
    shows the current state, so a missing row has been removed.
    """

    name: str
    current: bool


@dataclass(frozen=True, slots=True)
class ReportRowKey:
    """The key of a report row. ``moment`` distinguishes history rows and is otherwise empty."""

    user_idnumber: str
    certification_idnumber: str
    moment: str = ""
    is_removal: bool = field(default=False, compare=False)
    """A removal is sent even if it repeats the last one: its day may have come back as the current status."""


class SourceLine(msgspec.Struct, frozen=True, gc=False):
    """One data record. ``after`` is the offset just past it.

    ``ignored`` is the outcome of a record that is not sent. ``warned`` means it has non-blocking warnings. ``key`` is
    set for a report row.
    """

    line: int
    type: str
    fields: dict[str, str]
    after: FileOffset
    faults: tuple[Fault, ...] = ()
    ignored: Fate | None = None
    warned: bool = False
    key: ReportRowKey | None = None


@dataclass(frozen=True, slots=True)
class PersonMention:
    """A person named in a record. ``deleted`` means the record deletes them."""

    person_id: str
    deleted: bool
    employee_number: str = ""
    is_employed: bool = False
    """Whether the record shows an employee without a leaving date."""


class FileSource(Protocol):
    """A file format."""

    exchange: str

    def canonical_name(self, name: str) -> str:
        """Return the name in the format's spelling. A name that does not match the format is unchanged."""
        return name

    def identify(self, name: str) -> FileCheckResult:
        """Return the details given by the name alone, for a file that could not be validated."""
        ...

    def check(self, path: Path, name: str, vpd: str) -> FileCheckResult:
        """Validate the file in one pass in bounded memory. Never raises for bad content; OSError propagates."""
        ...

    def read_people(self, path: Path, name: str) -> Iterator[PersonMention]:
        """Yield the people in a valid file's person records, in file order. Only ESR's files have any."""
        del path, name
        return iter(())

    def read_records(self, path: Path, name: str, start: FileOffset) -> Iterator[SourceLine]:
        """Yield the data records after ``start`` in a file that passed ``check``."""
        ...


@runtime_checkable
class ReportSource(Protocol):
    """A record source that supports snapshot reports."""

    def report_for(self, name: str) -> SnapshotReport | None:
        """Return the snapshot report for this file name, or None if the file contains only changes."""
        ...


@runtime_checkable
class AdjustableSource(Protocol):
    """A record source whose columns an operator chooses."""

    async def refresh(self, connection: AsyncConnection) -> ColumnChoice:
        """Load and return the current choice."""
        ...


async def refresh_source(source: FileSource, connection: AsyncConnection) -> ColumnChoice:
    """Bring a source up to date before it reads a file. Return its choice of columns, if it has one."""
    return await source.refresh(connection) if isinstance(source, AdjustableSource) else {}
