"""Events published by ``ingest``: file progress and anomalies."""

from datetime import date, datetime

import msgspec

from shared.events.terms import Event


class FileEvent(Event, frozen=True, kw_only=True):
    """Base class for file events. ``cause`` identifies the file."""

    status: str
    code: str = ""


class FileReceived(FileEvent, frozen=True, kw_only=True):
    """A file was received and archived."""


class FileQuarantined(FileEvent, frozen=True, kw_only=True):
    """A file was rejected as a whole. None of its records were applied."""


class FileHeld(FileEvent, frozen=True, kw_only=True):
    """A file is valid but is on hold until it can be applied."""


class FileSplit(FileEvent, frozen=True, kw_only=True):
    """All records of a file have been published to the broker."""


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
    """The ``file_no`` of the previous completed file in the same stream, or 0 if this is the first."""


class FileRepeated(FileEvent, frozen=True, kw_only=True):
    """An identical copy of an earlier file was received and ignored (F007)."""


class FileConfirmed(FileEvent, frozen=True, kw_only=True):
    """A file's outcome was confirmed to its sender. ``status`` is the status in the confirmation."""

    confirmation: str


class FullFilesSurplus(FileEvent, frozen=True, kw_only=True):
    """A full file was held because it exceeds the agreed number of full files (F017)."""


class FileLate(FileEvent, frozen=True, kw_only=True):
    """A day's file is overdue. ``cause`` identifies the last file received."""

    day: str


class FileEarly(FileEvent, frozen=True, kw_only=True):
    """A file arrived before its expected day or time. It is still accepted."""


class FeedSilent(FileEvent, frozen=True, kw_only=True):
    """No file has been received from ESR for several days. ``cause`` identifies the last file received."""

    days: int


class FilesRead(Event, frozen=True, kw_only=True):
    """No file from ESR or the LMS is waiting to be read, so an unseen confirmation is missing and a cut-off may run."""

    at: str
    """When this was true (ISO, with offset)."""


class PeopleAbsent(FileEvent, frozen=True, kw_only=True):
    """A full file omits people who were in earlier files. ``FullFileApplied`` decides whether they have left."""

    absent: int
    """The number of people who are newly absent."""


class SnapshotRequested(FileEvent, frozen=True, kw_only=True):
    """A full file as at ``as_at`` (UK local time) was requested from ESR."""

    as_at: str


class ListedCertification(msgspec.Struct, frozen=True, gc=False):
    """A certification as defined in the LMS. Periods use Totara's format, such as ``3 year``."""

    idnumber: str
    """What every event and record calls it: the ID number that it had when it was first listed."""
    name: str
    renewal: str
    """The basis of the next expiry: ``completion``, ``expiry`` or ``fixed``.

    Empty for an LMS without renewals, such as Moodle.
    """
    active_period: str
    window_period: str
    minimum_active_period: str = ""
    """Counts for ``fixed`` only."""
    counts_early_renewals: bool = False
    """Whether, under ``expiry``, training that the bridge records from before the window starts a new period."""
    id: int = 0
    """The LMS's own ID, or 0 if the driver gives none."""
    created: int = 0
    """When it was made, in epoch seconds. A restored or replaced LMS may give an ``id`` to something else."""
    is_hidden: bool = False
    """Whether learners cannot find or open it."""
    renamed_to: str = ""
    """Its ID number in the LMS, if that is no longer ``idnumber``."""
    content: str = ""
    """A digest of its activities, which a copy shares. Empty if the LMS gives none."""
    parts: tuple[int, ...] = ()
    """The IDs of the courses of which it is made. They are listed as entries only once they belong to nothing."""


class CertificationLink(msgspec.Struct, frozen=True, gc=False):
    """Ties a certification in the LMS to its key. ``ListedCertification`` describes ``id`` and ``created``."""

    id: int
    created: int
    idnumber: str
    """The ID number that it has in the LMS, or last had."""
    key: str = ""
    is_listed: bool = True


class UnmappableEntry(msgspec.Struct, frozen=True, gc=False):
    """Something that the LMS teaches, and that no mapping can name.

    In Totara, that is a programme, a course outside every certification and programme, or a certification without an ID
    number. In Moodle, it is a course that has no ID number or does not track completion.
    """

    kind: str
    """``certification``, ``programme`` or ``course``. IDs are unique within a kind."""
    id: int
    name: str
    idnumber: str = ""
    is_hidden: bool = False
    content: str = ""
    """As in ``ListedCertification``."""
    needs_certification: bool = False
    """Whether only a certification that contains it could be mapped, as for a course in Totara."""


class UnmappableWork(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """An account's assignment to an ``UnmappableEntry``, or its pass there, from the last 400 days."""

    kind: str
    """That of the entry, or ``part`` for a pass in a course of something larger, which it has not completed.

    Such a pass is ``superseded`` if ESR's training for the whole is as new. Passes that would have completed a
    certification, had it been assigned, are together one of the kind ``unassigned``, with that certification's ID.
    """
    id: int
    completed_on: date | None = None
    """None while it is still to be done."""


class CertificationsListed(Event, frozen=True, kw_only=True):
    """All LMS certifications that have an ID number. Published only if the LMS can list them."""

    number: int
    """Incremented whenever the list changes."""
    certifications: tuple[ListedCertification, ...]
    unmappable: tuple[UnmappableEntry, ...] = ()
    """The rest of the LMS's catalogue, if its plugin lists that."""
    links: tuple[CertificationLink, ...] = ()
    """The keys, also of certifications that are no longer listed. Empty if keys are simply the present ID numbers."""


class ListedAssignment(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """An account's assignment to a certification in Totara, or its enrolment in a course in Moodle."""

    id: int
    """The LMS's internal ID of the certification or course."""
    certification: str
    """Its ID number, which may be empty."""
    title: str
    assigned_on: date | None = None
    due_on: date | None = None
    """After a first completion this is the expiry. Moodle has no due dates."""
    status: str = "assigned"
    """The LMS's own verdict: ``assigned``, ``certified`` (also while the renewal window is open) or ``expired``."""
    completed_on: date | None = None
    expires_on: date | None = None
    """As the LMS shows it, including any extension."""
    is_bridge_made: bool = False
    """Whether only the bridge made it, to record training."""
    is_dismissed: bool = False
    """Whether an administrator answered Totara's exception with "Do not assign", or only a record is left."""


class BlockedAssignment(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """An assignment or enrolment that its learner does not see."""

    reason: str
    """``hidden``, ``inactive`` for an enrolment that is not in force or, in Totara, ``exception`` or ``dismissed``."""
    title: str
    certification: str = ""
    """Its ID number, if it can be mapped."""


class AssignmentsChanged(Event, frozen=True, kw_only=True):
    """All assignments of an LMS account, published when a read finds that any of them has changed."""

    number: int
    """The number of the read."""
    user_id: int
    person_id: str
    """Empty if the account is not linked to a person. When it changes, the earlier person gets an empty list."""
    name: str = ""
    """Only for an account without a person."""
    is_suspended: bool = False
    assignments: tuple[ListedAssignment, ...] = ()
    ended_on: dict[int, date] = msgspec.field(default_factory=dict)
    """The days on which assignments have ended or been dismissed since the previous read, by ``id``, if known."""
    deleted_on: date | None = None
    unmappable: tuple[UnmappableWork, ...] = ()
    """Only for an account with a person. These are no requirements, and ``assignments`` may be empty."""
    sees_training: bool | None = None
    """Whether the person finds any training in the LMS. None if ``assignments`` implies the answer."""
    blocked: tuple[BlockedAssignment, ...] = ()
    """Only for an account with a person: its unresolved exceptions and, if it shows no training, the other causes."""
    unlinked_passes: int = 0
    """The number of passes in an account without a person, if one of the last 400 days may be for ESR."""


class AssignmentsRead(Event, frozen=True, kw_only=True):
    """The LMS's assignments have been read to the end. Published once a day, and after a requested read."""

    number: int
    read_at: datetime
    """When the read began."""
    checksum: int
    """The sum of the last ``AssignmentsChanged.number`` of each user and person. A lower sum means missing events."""
    assigned: tuple[int, ...] | None = None
    """The LMS's IDs of the people's accounts that show them training, apart from what only the bridge assigned."""
    blocked: dict[int, tuple[BlockedAssignment, ...]] = msgspec.field(default_factory=dict)
    unlinked_passes: dict[int, int] = msgspec.field(default_factory=dict)
    """These two are by the LMS's user ID, for the accounts that have any. See ``AssignmentsChanged``."""


class ArchivePurged(Event, frozen=True, kw_only=True):
    """Raw files were deleted from the archive at the end of their retention period."""

    files: int
    size: int
    """Bytes."""
