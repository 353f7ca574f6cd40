"""Events with which the services say how far their work is complete, and close a month."""

import hashlib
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
    delay: str = ""
    """Why data is missing: a file is ``late`` or ``unapplied``, or most of it has ``failed``. There may be others."""
    whole_up_to: str = ""
    """With a delay, the time of the last file before the first that is unapplied or has failed."""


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
    people: tuple[str, ...] = ()
    """If given, only these are needed, in one page."""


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


HeldMatter = Literal["lms-removal", "esr-removal", "lms-grant", "esr-grant", "doubted", "leaver", "post"]
"""What a held change calls into question, and which side said it. ``doubted`` training counts once ESR has it."""


class HeldItem(msgspec.Struct, frozen=True):
    """A held change that may bear on a month."""

    matter: HeldMatter
    person_id: str
    is_rejected: bool = False
    competence: str = ""
    """Its ID, or its name where the hold has only that."""
    achieved_on: str = ""
    expires_on: str = ""
    posts: str = ""
    """For a change of post, the digest of the person's posts with it."""
    is_ended_early: bool = False
    """Whether ESR still has the removed training, but with an earlier expiry than this."""


def digest_posts(person: Person) -> str:
    """Return a short text that changes with anything by which reports group a person."""
    jobs = sorted((job.organisation_id, job.position_id) for job in person.jobs)
    main_post = (person.organisation_id, person.organisation_name, person.position_id, person.position_name)
    return hashlib.blake2b(repr((main_post, person.staff_group, jobs)).encode(), digest_size=6).hexdigest()


class MonthHoldsRequested(Event, frozen=True, kw_only=True):
    """A month is ready to close, unless a change that waits for a decision would alter it."""

    day: str
    request: str
    applied: dict[str, int]
    """By stream, the newest file that the month's count has seen."""


class MonthHoldsListed(Event, frozen=True, kw_only=True):
    """The response to ``MonthHoldsRequested``."""

    day: str
    request: str
    items: tuple[HeldItem, ...] = ()
    is_behind: bool = False
    """Whether some of those files have yet to arrive, so that nothing is listed."""
    too_many: tuple[HeldMatter, ...] = ()
    """The matters of which only the first items are listed."""


class HoldDecided(Event, frozen=True, kw_only=True):
    """An operator has approved or rejected some of a hold's changes, or their source has corrected them."""

    hold: str
    verdict: Literal["approve", "reject", "corrected"]
    held_on: str = ""
    """The ISO day since which the oldest of them had been on hold."""
