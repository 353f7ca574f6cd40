"""Events published by ``ingest``: file progress and anomalies."""

import msgspec

from shared.events.terms import Event


class FileEvent(Event, frozen=True, kw_only=True):
    """An event about a file; ``cause`` names it."""

    status: str
    code: str = ""


class FileReceived(FileEvent, frozen=True, kw_only=True):
    """A file was taken and archived."""


class FileQuarantined(FileEvent, frozen=True, kw_only=True):
    """A file is refused as a whole; nothing of it was applied."""


class FileHeld(FileEvent, frozen=True, kw_only=True):
    """A file is good but may not be applied yet; it waits."""


class FileSplit(FileEvent, frozen=True, kw_only=True):
    """Every record of a file is on the broker."""


class Told(msgspec.Struct, frozen=True, gc=False):
    """The number of events caused by a file that a service has sequenced in one shard.

    Each event carries its sequence number in the header ``told``, as ``shard.number``.
    """

    service: str
    shard: int
    count: int
    again: int = 0
    """Events up to this number were republished under later numbers and need not be received."""


class FileCompleted(FileEvent, frozen=True, kw_only=True):
    """Every record of a file has an outcome, so its effects may now be sent to external systems."""

    records: int
    mode: str = ""
    """``full``, ``changes`` or ``confirm``, from the profile; empty for files that are not from ESR."""
    shows: str = ""
    """The end of the period that the file covers (ISO, UK local time); empty if unknown."""
    told: tuple[Told, ...] = ()
    """Counts of the events caused by the file. A consumer that acts on whole files waits for all of them."""
    previous: int = 0
    """``file_no`` of the complete file before it in its stream, 0 for the first."""


class FileRepeated(FileEvent, frozen=True, kw_only=True):
    """The same file came again, byte for byte; it is ignored (F007)."""


class FileConfirmed(FileEvent, frozen=True, kw_only=True):
    """A file's outcome was confirmed to its sender. ``status`` is the status in the confirmation."""

    confirmation: str


class FullFilesSurplus(FileEvent, frozen=True, kw_only=True):
    """More full files came than were agreed; this one is held (F017)."""


class FileLate(FileEvent, frozen=True, kw_only=True):
    """The file of a day is not there although it is due. ``cause`` names the last file that came."""

    day: str


class FileEarly(FileEvent, frozen=True, kw_only=True):
    """A file came before its day or its hour; it is taken all the same."""


class FeedSilent(FileEvent, frozen=True, kw_only=True):
    """No file has come from ESR for days. ``cause`` names the last file that came."""

    days: int


class PeopleAbsent(FileEvent, frozen=True, kw_only=True):
    """A full file omits people who were in earlier files. They are not deleted."""

    absent: int
    """People left out now who were not left out before."""


class SnapshotRequested(FileEvent, frozen=True, kw_only=True):
    """A full file as at ``as_at`` (UK local time) was requested from ESR."""

    as_at: str


class ListedCertification(msgspec.Struct, frozen=True, gc=False):
    """A certification as the LMS has it. Periods are as Totara writes them: ``3 year``."""

    idnumber: str
    name: str
    renewal: str
    """The basis of the next expiry: ``completion``, ``expiry`` or ``fixed``.

    Empty for an LMS without renewals, such as Moodle.
    """
    active_period: str
    window_period: str
    minimum_active_period: str = ""
    """Counts for ``fixed`` only."""


class CertificationsListed(Event, frozen=True, kw_only=True):
    """All LMS certifications that have an ID number. Published only if the LMS can list them."""

    number: int
    """Counts up with each list that differs from the one before."""
    certifications: tuple[ListedCertification, ...]


class ArchivePurged(Event, frozen=True, kw_only=True):
    """Raw files were removed from the archive at the end of their retention."""

    files: int
    size: int
    """Bytes."""
