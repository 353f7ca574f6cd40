"""HTTP contract of one person's training record: what ``competency`` counts, and what ``outbound`` has delivered."""

from datetime import date
from typing import Annotated, Final, Literal

from pydantic import Field

from shared.contracts.base import STORABLE, TRUST, DayOrEmpty, RequestModel, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.reporting.requirement_source import SourceStatus

PersonIds = Annotated[str, Field(max_length=2000, pattern=STORABLE, description="Person IDs, separated by commas.")]

TrainingState = Literal[
    "counts", "replaced", "not_accepted", "future", "removed_in_esr", "removed_in_lms", "parked_person",
    "parked_competence", "unmapped", "one_way", "undated", "recalled", "doubted", "held", "rejected",
]  # fmt: skip
"""Whether training counts for compliance, or why not. ``replaced``: other training of the same kind lasts longer."""


class TrainingRecordQuery(RequestModel):
    """Query parameters for a training record."""

    possible_duplicates: PersonIds = ""


class RecordDecision(ResponseModel):
    """The decision on one side's record of some training. docs/glossary.md lists the verdicts."""

    person_id: str
    source: str
    key: str
    verdict: str
    why: str
    is_shared: bool
    """Whether it comes from another of the person's records."""
    conflict: str


class Training(ResponseModel):
    """Training of one kind on one day, whichever systems have it. Without an expiry it never expires."""

    title: str
    achieved_on: DayOrEmpty
    expires_on: DayOrEmpty
    state: TrainingState
    origin: Literal["esr", "lms", "transfer", "other_record"]
    decisions: list[RecordDecision]


class SubjectRow(ResponseModel):
    """A requirement, or other training that the person has. ``status`` is as in the compliance reports."""

    title: str
    is_required: bool
    status: str
    expires_on: DayOrEmpty
    competences: list[str]
    """The IDs and names of the competences that can contribute."""
    certifications: list[str]
    """The LMS certifications that are mapped to them."""
    counting: list[Training]
    """The training on which the status rests."""
    not_counting: list[Training]
    """Newest first."""
    other_levels: list[Training]
    """Valid training in the same subject that does not meet the requirement."""
    missing_parts: list[str]
    """What is still needed of training in several parts that the person has begun."""
    is_met_by_duplicate: bool
    due_on: date | None = None
    """The LMS's due date."""


class TrainingRecord(ResponseModel):
    """A person's required subjects, then their other training. ``is_expected``: required once they are hired."""

    day: date
    is_expected: bool
    rows: list[SubjectRow]
    requirements: SourceStatus = Field(default_factory=SourceStatus)
    exempt_until: dict[str, date] = Field(default_factory=dict, description="By the title of the requirement.")


class DeliveryQuery(RequestModel):
    """Query parameters for a person's deliveries."""

    other_records: PersonIds = ""


class LearnerAccount(ResponseModel):
    """The account that a person uses, or is to use. ``other_trust`` manages it on a shared site."""

    person_id: str
    exists: bool
    username: str
    is_suspended: bool
    is_temporary: bool
    is_waiting: bool
    refused: str
    needs_match: bool
    may_be_duplicate: bool
    other_trust: str
    closes_on: DayOrEmpty
    warnings: list[str]
    differences: list[str]
    """The codes of the open differences that reconciliation found in the account."""


class DeliveryStatus(ResponseModel):
    """How far a decision has come on its way to the LMS or ESR."""

    person_id: str
    key: str
    state: str
    code: str
    reference: str = ""
    """For ESR, the reference under which it was last sent."""
    difference: str = ""
    """For the LMS, the code of an open difference that reconciliation found."""


class Deliveries(ResponseModel):
    """A person's account, and the training that is bound for each system."""

    account: LearnerAccount | None
    to_lms: list[DeliveryStatus]
    to_esr: list[DeliveryStatus]
    closed_stages: list[str]
    """The stages of a go-live plan that have not been applied for this person."""
    lms_error: str
    """Why calls to the LMS are paused; empty if they are not."""


_PERSON: Final = f"{TRUST}/people/{{person_id}}"

GET_TRAINING_RECORD: Final = Operation(
    "competency", "GET", f"{_PERSON}/training-record", TrainingRecordQuery, TrainingRecord
)
GET_DELIVERIES: Final = Operation("outbound", "GET", f"{_PERSON}/deliveries", DeliveryQuery, Deliveries)
