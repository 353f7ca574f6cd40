"""The inbound port: a reader polls an LMS for changes and passes them to a store that ``ingest`` implements.

The store archives the changes as files, which then take the same path as files that an LMS exports. A reader keeps no
state between polls. It tracks its position with a cursor or, for a report that has none, with the rows seen.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Protocol

from shared.events import ListedCertification, UnmappableEntry


@dataclass(frozen=True, slots=True)
class ReadCompletion:
    """A completion read from the LMS. ``reference`` is stable across reads."""

    reference: str
    user: str
    """The account's idnumber."""
    certification: str
    completed_at: datetime
    course: str = ""


@dataclass(frozen=True, slots=True)
class ReadStatus:
    """A person's status in a certification, or a row of its history. Dates are ISO 8601 text, empty if unknown."""

    user: str
    certification: str
    status: str
    """One of ``shared.lms.files.STATUSES``, ``GONE``, ``HISTORY`` or ``REMOVED``."""
    completed_at: str = ""
    expires_on: str = ""
    window_opens_on: str = ""
    replaces: str = ""
    """The day that the completion had before a person edited it."""
    origin: str = ""
    """Who wrote the completion: ``bridge``, ``lms``, or empty if the LMS cannot tell."""
    is_relisted: bool = False
    """Whether the completion was already there after the last restore, which may have brought it back."""
    course: str = ""
    basis: str = ""
    """A value of ``shared.common.basis.Basis``, or empty if the LMS does not report one."""
    uncounted_on: str = ""
    """The day of work that may have been a renewal, and renewed nothing. Only a current status has it."""
    uncounted_basis: str = ""
    """What that work was. ``UncountedWork`` lists the values."""


@dataclass(frozen=True, slots=True)
class Changes:
    """The result of a read. It is stored in one transaction, so the cursor never runs ahead of the data."""

    cursor: str | None = None
    """The cursor for the next read. None leaves the stored cursor unchanged."""
    completions: Sequence[ReadCompletion] = ()
    statuses: Sequence[ReadStatus] = ()
    is_full: bool = False
    """Whether ``statuses`` lists everyone, so that anyone missing is no longer assigned."""
    is_relisted: bool = False
    """Whether the LMS did not recognise the cursor. If it was restored, ``statuses`` may be out of date."""
    certifications: Sequence[ListedCertification] | None = None
    """All of the site's certifications. None if they were not read."""
    unmappable: Sequence[UnmappableEntry] = ()
    """The rest of the catalogue. It counts only with ``certifications``."""


@dataclass(frozen=True, slots=True, order=True)
class ReportRow:
    """A completion in a report. ``shown`` is the displayed time, which may be in any language and time zone."""

    user: str
    course: str
    shown: str


@dataclass(frozen=True, slots=True)
class KnownCompletion:
    """A completion that has been read from a report. Times are epoch seconds."""

    row: ReportRow
    second: int
    criterion: int = 0
    """When the course's criteria were met; 0 if unknown."""
    read_at: int = 0
    """When it was read; 0 if ``second`` has not been verified."""
    is_replaced: bool = False
    """Whether its time has since been corrected."""


@dataclass(frozen=True, slots=True)
class ReportProgress:
    """The epoch second up to which a report has been read, and when it was last read in full."""

    high: int
    full_at: datetime


class ReaderStore(Protocol):
    """The storage that ``ingest`` provides for one reader of one trust."""

    async def load_cursor(self) -> str:
        """Return the trust's cursor, which is initially empty.

        If the trust has switched LMS, the cursor may come from a different product.
        """
        ...

    async def save_changes(self, changes: Changes) -> None:
        """Save the changes atomically."""
        ...

    async def load_report_progress(self, report: int) -> ReportProgress | None:
        """Return the read progress of a report, or None if it has never been read."""
        ...

    async def save_report_progress(self, report: int, progress: ReportProgress) -> None:
        """Save the read progress of a report."""
        ...

    async def load_known_completions(self, rows: Sequence[ReportRow]) -> list[KnownCompletion]:
        """Return everything that was saved for the people and courses of these rows."""
        ...

    async def save_report_rows(self, known: Sequence[KnownCompletion], changes: Changes) -> None:
        """Add or update what is known, and save the changes, in one transaction.

        The only statuses that a report may save are corrections: ``HISTORY`` with ``replaces``, and ``REMOVED``.
        """
        ...

    def count_skipped_rows(self, counts: Mapping[str, int]) -> None:
        """Log and count the rows of a report that are not the trust's completions, by reason."""
        ...


class Reader(Protocol):
    """One poll of one trust's LMS."""

    async def read(self) -> bool:
        """Save new data to the store. Return True if more is waiting, which triggers another poll immediately.

        Raises LmsUnavailableError, LmsBusyError, LmsMisconfiguredError or ConfigurationError, after which the poll is
        retried.
        """
        ...

    async def close(self) -> None:
        """Close connections."""
        ...
