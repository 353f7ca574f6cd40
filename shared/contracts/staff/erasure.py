"""HTTP contract of erasure and retention. The console takes the requests, and asks the other services first."""

from datetime import date
from typing import Annotated, Final, Literal, Self

from pydantic import Field, model_validator
from pydantic_core import PydanticCustomError

from shared.contracts.base import (
    STORABLE,
    TRUST,
    Counts,
    Identifier,
    Reason,
    RequestModel,
    ResponseModel,
    SampleLimit,
    StrictReason,
)
from shared.contracts.command import Argument, Command
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL, Identifies
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import Person, PersonNumbers

MAX_PEOPLE: Final = 200
"""People in one request to a service."""
SET_LEAVERS_ACTION: Final = "retention: set the period for leavers"
ERASE_ACTION: Final = "people: erase"
FORCED_ERASE_ACTION: Final = "people: erase by force"
NOTICE_DAYS: Final = 30
"""Retention erases nobody sooner after the bridge learnt of their leaving, whose date may have been mistyped."""
MAX_DAYS: Final = 36_500
AWAITS_SUSPENSION: Final = "their LMS account has not been suspended yet"

Days = Annotated[int, Field(ge=1, le=MAX_DAYS)]


class PeopleQuery(RequestModel):
    """The records to erase."""

    person_ids: list[Annotated[str, Field(min_length=1, max_length=60, pattern=STORABLE)]] = Field(
        min_length=1, max_length=MAX_PEOPLE
    )


class ReasonQuery(PeopleQuery):
    """The reason that someone gives for erasing these records."""

    text: str = Field(max_length=1000)


class ReasonCheck(ResponseModel):
    """Whether a reason has a name, address, number or date of birth of the person."""

    mentions_person: bool


class ServiceCheck(ResponseModel):
    """The rows that a service would delete, by table.

    ``refusals`` and ``waits`` give reasons by person ID. A wait ends by itself, and an operator may override it.
    """

    rows: Counts
    refusals: dict[str, str]
    waits: dict[str, str]
    remains: list[str]


class PersonQuery(RequestModel):
    """One person."""

    person_id: Person


class PersonRecords(ResponseModel):
    """All of one person's records in a trust.

    ``file_numbers`` has the newest file of each, by person ID. ``ended_on`` is the day from which a retention period
    counts, and ``learnt_on`` the day on which the bridge learnt of it.
    """

    file_numbers: dict[str, int]
    numbers: PersonNumbers
    status: Literal["active", "leaver", "withdrawn applicant", "other"]
    ended_on: date | None
    learnt_on: date | None = None


class ExpiredQuery(RequestModel):
    """Selects people whose records all ended before these days. A missing day selects nobody of that kind."""

    leavers_before: date | None = None
    applicants_before: date | None = None
    after: Identifier = ""


class ExpiredPeople(ResponseModel):
    """A page of people past their retention period. ``next`` is the cursor, and is empty on the last page."""

    people: list[PersonRecords]
    next: str
    stored: int = 0
    """The number of the trust's records, on the first page."""


class RestoredQuery(RequestModel):
    """Selects stored people whom the record of erasures lists, except those who have been back since."""

    after: Identifier = ""


class RestoredPeople(ResponseModel):
    """A page of people to erase again. For all whom a record lists, the day and ``restored`` or ``rejected``."""

    people: list[PersonRecords]
    next: str
    erased_on: dict[str, date]
    states: dict[str, str]


class PreviewRequest(PersonQuery):
    """A request to preview an erasure."""

    who: str = Field(min_length=1, max_length=100)


class EraseRequest(Reason, PersonQuery):
    """A request to erase a person. ``force`` overrides the waits, but never a refusal."""

    force: bool = False
    checksum: str = Field(
        default="", max_length=64, description="The preview's. If given, nobody is erased unless it still matches."
    )


class ReadmitRequest(Reason, PersonQuery):
    """A request to accept records under an erased person's ID again."""


class ErasureProgress(ResponseModel):
    """The services that have not finished an erasure, and the day on which it finished or, until then, began."""

    erased_on: date | None
    unfinished: list[str]


class ErasureReport(ErasureProgress):
    """What an erasure deletes, by service and table, and what it leaves."""

    person_ids: list[str]
    status: str
    ended_on: date | None
    rows: dict[str, Counts]
    refusals: list[str]
    waits: list[str]
    remains: list[str]
    checksum: str = ""
    """Changes with the records that would be erased, and with the waits."""


class RetentionQuery(RequestModel):
    """Periods to try out. Each defaults to the trust's setting."""

    leavers_days: Days | None = None
    withdrawn_applicants_days: Days | None = None
    dead_letters_days: Days | None = None
    audit_days: Days | None = None
    limit: SampleLimit = 20


class LeaversAnswer(StrictReason):
    """How long leavers are kept, for a trust whose settings do not say."""

    leavers_days: int | None = Field(
        default=None, ge=NOTICE_DAYS, le=MAX_DAYS, description="Erase leavers this many days after their last day."
    )
    keep_leavers: bool = Field(default=False, description="Keep leavers until someone erases them.")

    @model_validator(mode="after")
    def _refuse_both(self) -> Self:
        if self.keep_leavers and self.leavers_days:
            raise PydanticCustomError("both", "give a number of days or keep leavers, not both")
        return self

    @property
    def is_given(self) -> bool:
        """Whether the request has an answer."""
        return self.keep_leavers or self.leavers_days is not None


class LeaversPeriod(ResponseModel):
    """The days after which leavers are erased. Null if they are kept."""

    leavers_days: int | None


class RetentionReport(ResponseModel):
    """What the retention step would remove now.

    ``person_ids`` and ``postponed`` are samples. ``unfinished`` lists the services that each earlier erasure waits for.
    ``coming`` is a sample of the ``coming_count`` people due within 30 days, with their days. ``held`` is the number of
    people who are not erased because they are too many. ``recorded`` is as ``RestoredPeople.states``.
    ``unfinished_count`` and ``restored_count`` count the erasures that have not finished, or must be applied again.
    """

    days: dict[str, int | None]
    counts: Counts
    person_ids: Annotated[list[str], PERSONAL] = Field(default_factory=list)
    postponed: Annotated[dict[str, str], PERSONAL, Identifies()] = Field(default_factory=dict)
    unfinished: Annotated[dict[str, list[str]], PERSONAL, Identifies()] = Field(default_factory=dict)
    coming: Annotated[dict[str, date], PERSONAL, Identifies()] = Field(default_factory=dict)
    coming_count: int = 0
    held: int = 0
    recorded: Annotated[dict[str, str], PERSONAL, Identifies()] = Field(default_factory=dict)
    unfinished_count: int = 0
    restored_count: int = 0


CHECK_ERASURE: Final = Operation("", "GET", f"{TRUST}/erasure/check", PeopleQuery, ServiceCheck, slow=True)
GET_RECORDS: Final = Operation("people", "GET", f"{TRUST}/erasure/records", PersonQuery, PersonRecords)
CHECK_REASON: Final = Operation("people", "POST", f"{TRUST}/erasure/reason", ReasonQuery, ReasonCheck)
LIST_EXPIRED: Final = Operation("people", "GET", f"{TRUST}/erasure/expired", ExpiredQuery, ExpiredPeople, slow=True)
LIST_RESTORED: Final = Operation("people", "GET", f"{TRUST}/erasure/restored", RestoredQuery, RestoredPeople, slow=True)
PREVIEW_ERASURE: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/erasure/preview",
    PreviewRequest,
    ErasureReport,
    Audit("people: preview erasure", is_view=True),
    right=Right.PERSON,
    is_routine=True,
)
ERASE_PERSON: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/erasure",
    EraseRequest,
    ErasureReport,
    Audit(ERASE_ACTION, has_checked_reason=True),
    right=Right.ERASE,
)
READMIT_PERSON: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/erasure/readmit",
    ReadmitRequest,
    ErasureProgress,
    Audit("people: readmit"),
    right=Right.ERASE,
)
GET_PROGRESS: Final = Operation("console", "GET", f"{TRUST}/erasure", PersonQuery, ErasureProgress, right=Right.PERSON)
PREVIEW_RETENTION: Final = Operation(
    "console", "GET", f"{TRUST}/retention", RetentionQuery, RetentionReport, slow=True, right=Right.SETTINGS
)
SET_LEAVERS_PERIOD: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/retention/leavers",
    LeaversAnswer,
    LeaversPeriod,
    Audit(SET_LEAVERS_ACTION),
    right=Right.ERASE,
)

COMMANDS: Final = (
    Command(
        "people set-retention",
        SET_LEAVERS_PERIOD,
        """Say how long leavers are kept, unless the trust's settings do.

        The nightly step then erases those whose period has ended. Try a period first with `people retention`.
        """,
        text=(
            "Saved.[ Leavers are erased {leavers_days:day} after their last day.]",
            "next: esrbridge people retention {target}",
        ),
    ),
    Command(
        "people readmit",
        READMIT_PERSON,
        """Accept records under an erased person's ID again, if they were not recognised or were erased in error.

        Whoever the records describe gets the erased person's LMS account and training. Afterwards, replay the failed
        record or request a full file.
        """,
        (Argument("person_id", "Their person ID, which is all that is kept.", name="PERSON"),),
        text=(
            "Records under the person ID are accepted again.[ Not finished in: {unfinished}.]",
            "next: esrbridge dead list {target}  # to replay the failed record",
            "  or: esrbridge files request {target} --why REASON",
        ),
    ),
)
