"""The results of the plugin's functions. ``lms-plugins/moodle/classes/external/base.php`` describes each value."""

from dataclasses import replace
from typing import Generic, Literal, TypeVar

import msgspec

from shared.lms.writer_port import NO_EXPIRY, Candidate, ObservedTraining, OperationResult

ItemT = TypeVar("ItemT")


class SiteField(msgspec.Struct, frozen=True):
    """A custom profile field."""

    shortname: str
    datatype: str
    hidden: bool


class Problem(msgspec.Struct, frozen=True):
    """Something that is wrong with the site or a course."""

    code: str
    course: str
    used: bool
    count: int
    detail: str
    """The name of the activity or the columns concerned. It is users' text."""


class Versioned(msgspec.Struct, frozen=True):
    """What is read of a site or a course first, because the form of the rest depends on it."""

    protocol: int = 0


class Site(msgspec.Struct, frozen=True):
    """What the site check needs to know."""

    protocol: int
    timezone: str
    maxvariables: int
    lacks: list[str]
    fields: list[SiteField]
    courses: list[str] | None
    problems: list[Problem]
    reminds: bool
    """Whether learners are reminded before their training expires."""


class Course(msgspec.Struct, frozen=True):
    """A course. Mappings can name it as a certification if it is ``mappable``."""

    idnumber: str
    name: str
    period: str
    id: int
    created: int
    visible: bool
    mappable: bool
    activities: str = ""
    parts: tuple[int, ...] = ()


class Outcome(msgspec.Struct, frozen=True, gc=False):
    """What the plugin did with a row."""

    outcome: str
    code: str
    id: int = 0
    enrols: bool = False
    emails: int = 0

    def to_result(self) -> OperationResult:
        """Return the outcome as the port's result."""
        status: Literal["applied", "rejected"] = "rejected" if self.outcome == "refused" else "applied"
        return OperationResult(status, self.code, account_exists=bool(self.id), lms_id=str(self.id or ""))


class FieldValue(msgspec.Struct, frozen=True, gc=False):
    """The value of a profile field."""

    shortname: str
    value: str


class User(msgspec.Struct, frozen=True, gc=False):
    """An account."""

    id: int
    key: str
    idnumber: str
    username: str
    firstname: str
    middlename: str
    lastname: str
    email: str
    auth: str
    suspended: bool
    lastlogin: str
    completions: int
    fields: list[FieldValue]

    def to_candidate(self) -> Candidate:
        """Return the account as the port describes it."""
        return Candidate(
            str(self.id),
            self.key,
            self.username,
            self.firstname,
            self.lastname,
            self.email,
            self.suspended,
            {field.shortname: field.value for field in self.fields},
            self.auth,
            self.middlename,
            own_idnumber=None if self.idnumber == self.key else self.idnumber,
            last_login=self.lastlogin,
            learning_records=self.completions,
        )


class UserId(msgspec.Struct, frozen=True, gc=False):
    """A reference to an account."""

    id: int


class Training(msgspec.Struct, frozen=True, gc=False):
    """A completion, a removal or an item of evidence."""

    user: str
    kind: Literal["certification", "evidence"]
    reference: str
    completed: str
    expires: str
    origin: Literal["bridge", "lms", ""]
    removed: bool
    replaces: str
    calculated: bool
    """Whether a course's period gave the expiry."""

    def to_observed(self) -> ObservedTraining:
        """Return the record as the port describes it."""
        record = ObservedTraining(
            self.user, self.kind, self.reference, self.completed, self.expires, self.origin, self.removed, self.replaces
        )
        if self.origin != "bridge" or self.removed:
            return record
        if self.kind == "certification" and self.calculated:  # the plugin takes the earlier of the two dates
            return replace(record, expires_on="", lasts_until=self.expires)
        return record if self.expires else replace(record, lasts_until=NO_EXPIRY)


class Status(msgspec.Struct, frozen=True, gc=False):
    """A row of the change feed."""

    user: str
    course: str
    status: str
    completed: str
    expires: str
    resets: str
    replaces: str
    origin: str
    relisted: bool
    basis: str
    uncounted: str
    uncountedbasis: str


class Reset(msgspec.Struct, frozen=True, gc=False):
    """A completion that is due to be reset, in the order of ``DueReset``'s fields."""

    user: str
    course: str
    completed: str


class Page(msgspec.Struct, Generic[ItemT], frozen=True):
    """A page of a listing or of the feed."""

    items: list[ItemT]
    cursor: str
    more: bool


class FeedPage(Page[Status], frozen=True):
    """A page of the change feed."""

    restarted: bool
    mappingsdigest: str
    """Of the trust's list of mappings."""
