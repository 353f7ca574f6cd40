"""Events with which the services say how far their work is complete, and close a month."""

from typing import Literal

import msgspec

from shared.events.terms import Event, Person

Source = Literal["esr", "posts", "non-staff", "lms-files", "lms"]
"""``lms`` is polled by the bridge, and ``lms-files`` are sent to it."""


class SourceMark(msgspec.Struct, frozen=True, kw_only=True):
    """How far one source has been applied."""

    source: Source
    up_to: str = ""
    """The ISO time up to which its data is applied. Empty if that is not known."""
    is_busy: bool = False
    """Whether files that have arrived are still being applied."""
    rejected_files: int = 0
    """Files that are held, or were rejected and have not been replaced."""
    failed_records: dict[str, int] = {}
    """The dead letters of recent files, by the ISO day that each file reports on."""


class SourcesApplied(Event, frozen=True, kw_only=True):
    """How far each of a trust's sources is complete. It is published when that changes, and at least daily."""

    at: str
    revision: int
    marks: tuple[SourceMark, ...]
    feed_file_no: int = 0
    """The newest applied file of ESR's feed or of posts."""
    first_file_on: str = ""
    """The ISO date of ESR's first applied file."""


class LmsChecked(Event, frozen=True, kw_only=True):
    """A reconciliation has read the LMS's accounts and training, and left this many differences."""

    at: str
    number: int
    accounts: int
    training_records: int
    differences: int
    undelivered: int
    """Accounts and training records that had not reached the LMS, or were stopped on their way to ESR."""
    unconfirmed: int
    """Completions that were on their way to ESR."""


class CutOffSet(Event, frozen=True, kw_only=True):
    """ESR's data has yet to be recorded for this month end, so later files should wait briefly once it has arrived."""

    day: str


class MonthStaffRequested(Event, frozen=True, kw_only=True):
    """The staff of a month's last day are needed, to count the month."""

    day: str
    request: str


class MonthPerson(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A person's posts in a month, without names or contact details."""

    person_id: str
    working: Person | None = None
    """As on the last day. Null if they had left."""
    is_estimated: bool = False
    """Whether later details stand in, because ESR sent none for that day."""
    starts: tuple[Person, ...] = ()
    """As on each first day in the month of an employment that has ended."""


class MonthOrganisation(msgspec.Struct, frozen=True):
    """An organisation as on a month's last day."""

    key: str
    name: str
    parent: str


class MonthStaffListed(Event, frozen=True, kw_only=True):
    """A page of the response to ``MonthStaffRequested``. Only the last has the total and the organisations."""

    day: str
    request: str
    people: tuple[MonthPerson, ...] = ()
    total: int | None = None
    organisations: tuple[MonthOrganisation, ...] = ()
