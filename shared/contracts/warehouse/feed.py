"""HTTP contract of one trust's feed of business events."""

from enum import StrEnum
from typing import Any, Final, Literal

from pydantic import Field

from shared.contracts.base import TRUST, Limit, ResponseModel, RevealQuery, Timestamp
from shared.contracts.choices import MAX_ROWS
from shared.contracts.command import Command, Option, Table
from shared.contracts.operation import Operation
from shared.contracts.rights import Right


class FeedEventType(StrEnum):
    """What has happened to a person since the tables were last made."""

    APPLICANT_OFFERED = "ApplicantOffered"
    """Someone has an offer. They may be a leaver who is coming back."""
    APPLICANT_WITHDRAWN = "ApplicantWithdrawn"
    """An offer was withdrawn or has lapsed. A former employee is a leaver again, and anyone else is removed."""
    EMPLOYEE_HIRED = "EmployeeHired"
    """Someone has started, or has come back. It is never sent for staff whom the bridge merely had not seen before."""
    EMPLOYEE_TERMINATED = "EmployeeTerminated"
    """An employee has left."""
    PERSON_ADDED = "PersonAdded"
    """Someone is new in the tables for any other reason: they were there at the first load, or are not staff."""
    PERSON_CHANGED = "PersonChanged"
    """Anything else has changed in their row of ``people``, or in their posts or names."""
    PERSON_REMOVED = "PersonRemoved"
    """A record was deleted at its source, or is out of scope."""
    PERSON_ERASED = "PersonErased"
    """They were erased. Delete all that you hold under this person ID, earlier tables included."""
    CERTIFICATION_COMPLETED = "CertificationCompleted"
    """Training of the last 90 days has begun to count, from either system. ``training`` has its row."""
    CERTIFICATION_WITHDRAWN = "CertificationWithdrawn"
    """Valid training was removed, rejected or recalled, or its day was corrected. ``training`` has its last row."""
    BECAME_NON_COMPLIANT = "BecameNonCompliant"
    """They lack training that they did not lack before. ``requirements`` has those rows."""
    BECAME_COMPLIANT = "BecameCompliant"
    """They lacked some training, and now meet all their requirements."""


class FeedData(ResponseModel):
    """Whom an event is about. Rows have the columns of the tables."""

    person_id: str
    person: dict[str, Any] | None = Field(description="Their row of people, or null if they no longer have one.")
    posts: list[dict[str, Any]] = Field(default_factory=list, description="All their rows of posts.")
    names: dict[str, Any] | None = Field(default=None, description="Their row of names, with reveal.")
    training: dict[str, Any] | None = None
    requirements: list[dict[str, Any]] = Field(default_factory=list)


class FeedEvent(ResponseModel):
    """A CloudEvent, in its JSON format."""

    specversion: Literal["1.0"]
    id: str = Field(description="Also the cursor.")
    source: str = Field(description="/esrbridge/ and the trust's VPD.")
    type: FeedEventType
    subject: str = Field(description="The person ID.")
    time: Timestamp
    datacontenttype: Literal["application/json"]
    data: FeedData


class FeedQuery(RevealQuery):
    """Query parameters for a page of the feed."""

    after: str = Field(default="", max_length=100, description="The id of the last event that you have.")
    limit: Limit = MAX_ROWS


READ_FEED: Final = Operation(
    "console", "GET", f"{TRUST}/feed", FeedQuery, list[FeedEvent], right=Right.TABLES, reveal_right=Right.TABLE_NAMES
)

COMMANDS: Final = (
    Command(
        "reports feed",
        READ_FEED,
        "List what has happened to the trust's people, the oldest first. With --json these are CloudEvents.",
        (Option("reveal", "Add names to the JSON. This is audited."),),
        text=Table(
            {"ID": "{id}", "Time": "{time}", "Event": "{type}", "Person": "{subject}"},
            empty="There are no further events.",
            more="--after {id}",
        ),
    ),
)
