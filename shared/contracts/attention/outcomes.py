"""HTTP contract of ``outbound`` for the four outcomes, and the people for whom they do not hold."""

from datetime import date
from enum import StrEnum
from typing import Final, NamedTuple

from pydantic import Field

from shared.common.counts import format_count
from shared.contracts.attention.fates import FateCount
from shared.contracts.attention.issue_kinds import IssueKind
from shared.contracts.base import TRUST, Cursor, Limit, NoParameters, ResponseModel, RevealQuery, Timestamp
from shared.contracts.choices import MAX_ROWS
from shared.contracts.command import Command, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right


class Outcome(StrEnum):
    """What should be true for people."""

    STARTERS_READY = "starters-ready"
    LEAVERS_CLOSED = "leavers-closed"
    ESR_TRAINING_COUNTS = "esr-training-counts"
    LMS_TRAINING_REACHES_ESR = "lms-training-reaches-esr"

    @property
    def label(self) -> str:
        """Its subject, as a heading."""
        return _WORDING[self].label

    @property
    def is_about_training(self) -> bool:
        """Whether it compares training, and not accounts."""
        return self in (Outcome.ESR_TRAINING_COUNTS, Outcome.LMS_TRAINING_REACHES_ESR)


class MissReason(StrEnum):
    """What is wrong for a person."""

    NO_ACCOUNT = "no-account"
    SUSPENDED = "suspended"
    CANNOT_SIGN_IN = "cannot-sign-in"
    NOTHING_ASSIGNED = "nothing-assigned"
    STILL_OPEN = "still-open"
    NOT_IN_LMS = "not-in-lms"
    NOT_CARRIED_OVER = "not-carried-over"
    WRONG_VALIDITY = "wrong-validity"
    STILL_VALID = "still-valid"
    NOT_SENT = "not-sent"
    REJECTED = "rejected"
    UNANSWERED = "unanswered"

    @property
    def phrase(self) -> str:
        """The words that follow a person's name in a list."""
        return _PHRASES[self]

    @property
    def advice(self) -> str:
        """What to do if no cause is known. Empty if only the kind of task says."""
        return _ADVICE.get(self, "")


class MissDetail(StrEnum):
    """The unusual state of a person who misses."""

    NOT_HIRED = "not-hired"
    """Their first day has come, and ESR still has them as an applicant."""
    UNLINKED = "unlinked"
    """An account that is in use may be theirs, and a question about it is open."""
    FUTURE_RECORD = "future-record"
    """ESR has declined the training, because it has a record that is dated in the future."""
    EXCEPTION = "exception"
    DISMISSED = "dismissed"
    HIDDEN = "hidden"
    INACTIVE = "inactive"
    """These four say why they do not see the training that they were given, as ``BlockedAssignment`` does."""


ON_ITS_WAY: Final = "on-its-way"
"""The cause of a miss that ends by itself within days, and so is no issue."""

_PHRASES: Final = {
    MissReason.NO_ACCOUNT: "has no account",
    MissReason.SUSPENDED: "has a suspended account",
    MissReason.CANNOT_SIGN_IN: "cannot sign in",
    MissReason.NOTHING_ASSIGNED: "has no training assigned",
    MissReason.STILL_OPEN: "still has an open account",
    MissReason.NOT_IN_LMS: "has training in ESR that the LMS does not show",
    MissReason.NOT_CARRIED_OVER: "passed an earlier course, which does not count for this one yet",
    MissReason.WRONG_VALIDITY: "is valid in the LMS for longer or less long than in ESR",
    MissReason.STILL_VALID: "is valid in the LMS by training that was removed or rejected",
    MissReason.NOT_SENT: "has training that was not sent to ESR",
    MissReason.REJECTED: "has training that ESR rejected",
    MissReason.UNANSWERED: "has training that ESR has not confirmed",
}

_ADVICE: Final = {
    MissReason.NOTHING_ASSIGNED: "Check their job in the LMS, and that an audience or cohort covers it.",
    MissReason.SUSPENDED: "Reactivate the account in the LMS, or set this aside if it was suspended on purpose.",
    MissReason.CANNOT_SIGN_IN: "In the LMS, give the account an address of their own, a login method and a password.",
    MissReason.NOT_CARRIED_OVER: "ESR has not shown the pass. Record it in the new course by hand, with its own date.",
    MissReason.STILL_OPEN: "Suspend the account in the LMS, or have the leaving date corrected in ESR.",
}

_PHRASES_BY_DETAIL: Final[dict[tuple[MissReason, str], str]] = {
    (MissReason.NO_ACCOUNT, MissDetail.UNLINKED): "may be using an account that is not linked to them",
    (
        MissReason.NOT_SENT,
        MissDetail.UNLINKED,
    ): "may have training in an unlinked account that is not sent to ESR",
    (MissReason.REJECTED, MissDetail.FUTURE_RECORD): "has training that ESR declined for a record dated in the future",
    (MissReason.NOTHING_ASSIGNED, MissDetail.EXCEPTION): "has no training, because their assignment has an exception",
    (MissReason.NOTHING_ASSIGNED, MissDetail.DISMISSED): "has no training, because their assignment was dismissed",
    (MissReason.NOTHING_ASSIGNED, MissDetail.HIDDEN): "has no training, because what they were given is hidden",
    (MissReason.NOTHING_ASSIGNED, MissDetail.INACTIVE): "has no training, because their enrolment is not active",
}


def describe_miss(reason: MissReason, cause: str, detail: str = "") -> str:
    """Return the words that follow a person's name. Uncounted work is not known to be training."""
    if cause == IssueKind.RENEWAL_UNCOUNTED:
        return "did work that may have been a renewal, and renewed nothing"
    return _PHRASES_BY_DETAIL.get((reason, detail), reason.phrase)


class _Wording(NamedTuple):
    label: str
    of_one: str
    of_many: str
    of_nobody: str
    earlier_one: str = ""
    earlier_many: str = ""


_WORDING: Final = {
    Outcome.STARTERS_READY: _Wording(
        "Starters",
        "{} starter is ready",
        "{} starters are ready",
        "No recent starters",
        "other employee is not ready",
        "other employees are not ready",
    ),
    Outcome.LEAVERS_CLOSED: _Wording(
        "Leavers",
        "{} leaver is closed",
        "{} leavers are closed",
        "No recent leavers to close",
        "earlier leaver is still open",
        "earlier leavers are still open",
    ),
    Outcome.ESR_TRAINING_COUNTS: _Wording(
        "ESR's training",
        "ESR's training counts for {} person",
        "ESR's training counts for {} people",
        "No training from ESR to check",
    ),
    Outcome.LMS_TRAINING_REACHES_ESR: _Wording(
        "The LMS's training",
        "The LMS's training has reached ESR for {} person",
        "The LMS's training has reached ESR for {} people",
        "No recent training is due in ESR",
    ),
}


def describe_outcome(outcome: Outcome, *, held: int, missed: int, earlier: int = 0, unverified: int = 0) -> str:
    """Return a sentence such as "41 of 43 starters are ready", without a full stop. See ``OutcomeFigures``."""
    wording = _WORDING[outcome]
    recent = held + missed - earlier
    clauses = []
    if recent:
        template = wording.of_one if recent == 1 else wording.of_many
        clauses.append(template.format(f"{held:,} of {recent:,}"))
        if unverified:
            clauses.append(f"{unverified:,} more not verified")
    elif unverified:
        clauses.append(f"{wording.label}: {format_count(unverified, 'person', 'people')} not verified")
    else:
        clauses.append(wording.of_nobody)
    if earlier:
        clauses.append(format_count(earlier, wording.earlier_one, wording.earlier_many))
    return "; ".join(clauses)


class OutcomeWeek(ResponseModel):
    """An outcome's figures on the last day of a week on which they were verified."""

    day: date
    held: int
    missed: int


class OutcomeFigures(ResponseModel):
    """For how many people an outcome holds."""

    outcome: Outcome
    verified: bool = Field(description="If false, the text says why, and all numbers are 0.")
    judged: int = Field(default=0, description="The sum of held and missed.")
    held: int = Field(default=0, description="People for whom it holds.")
    missed: int = Field(default=0, description="People for whom it does not.")
    earlier: int = Field(default=0, description="Those of the missed who started or left 30 days ago or more.")
    unverified: int = Field(default=0, description="Further people, of whom the LMS has not shown enough.")
    text: str
    judged_on: date | None = None
    known_until: date | None = Field(
        default=None, description="If it is not verified, the last day for which it was known, if there is one."
    )
    weeks: list[OutcomeWeek] = Field(default_factory=list, description="Up to eight weeks, the oldest first.")
    records: int | None = Field(
        default=None,
        description="For training, the employees' valid achievements in ESR, or all passes of staff in the LMS.",
    )
    fates: list[FateCount] | None = Field(default=None, description="They add up to records.")


class OutcomeMiss(ResponseModel):
    """A person for whom an outcome does not hold."""

    person_id: str
    name: str = Field(default="", description="Empty unless it is revealed.")
    outcome: Outcome
    subject: str = Field(description="The certification, for training.")
    reason: MissReason
    text: str
    cause: str = Field(description="The kind of issue that explains it, if one is known, or on-its-way.")
    since: Timestamp = Field(description="When it was first seen.")
    due: date = Field(description="The first day, the day on which the account should close, or that of the training.")
    is_upcoming: bool = Field(description="Whether the person has yet to start. The figures leave them out.")
    detail: str = Field(
        default="",
        description=(
            "not-hired, unlinked, future-record, exception, dismissed, hidden or inactive. An unlinked entry without a "
            "subject counts as not verified."
        ),
    )
    cursor: str


class MissQuery(RevealQuery):
    """Query parameters for a page of misses."""

    outcome: Outcome | None = None
    after: Cursor = ""
    limit: Limit = MAX_ROWS


GET_OUTCOMES: Final = Operation(
    "outbound", "GET", f"{TRUST}/outcomes", NoParameters, list[OutcomeFigures], right=Right.SEE
)
LIST_MISSES: Final = Operation(
    "outbound",
    "GET",
    f"{TRUST}/outcomes/misses",
    MissQuery,
    list[OutcomeMiss],
    Audit("outcomes: reveal", "outcomes", only_if="reveal"),
    right=Right.PERSON,
    reveal_right=Right.REVEAL,
)

COMMANDS: Final = (
    Command(
        "reports outcomes",
        LIST_MISSES,
        """List the people for whom an outcome does not hold, such as starters who cannot sign in.

        'status' has the figures, and says which outcomes are not verified.
        """,
        (
            Option("reveal", "Show names. This is audited."),
            Option("outcome", "Only this outcome."),
            Option("after", "Continue after the entry with this cursor."),
        ),
        text=Table(
            {
                "Person": "{person_id}",
                "Name": "[{name}]",
                "Problem": "{text}[ ({subject})][, before starting{is_upcoming!x}]",
                "Day": "{due}",
                "Since": "{since}",
                "Cause": "{cause}",
            },
            empty="No misses are known. 'esrbridge status' says which outcomes were verified.",
            more="--after '{cursor}'",
        ),
    ),
)
