"""HTTP contract of one person's training record, as ``competency`` counts it."""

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


DestinationState = Literal[
    "has", "lacks", "bound", "copy", "evidence", "other_date", "other_record", "not_staff", "not_for_esr",
    "unconfirmed", "changed_in_esr",
]  # fmt: skip
"""What was decided about one system. ``outbound`` knows more in two cases.

``bound``: it is to be sent there. ``copy``: the system has shown the bridge's copy, which may since have gone.
"""


class Destination(ResponseModel):
    """How some training stands with ESR or the LMS."""

    state: DestinationState
    why: str = ""
    """Why it is only evidence."""
    records: list[tuple[str, str]]
    """The person IDs and keys under which ``outbound`` may know it."""


class Training(ResponseModel):
    """Training of one kind on one day, whichever systems have it. Without an expiry it never expires."""

    title: str
    achieved_on: DayOrEmpty
    expires_on: DayOrEmpty
    state: TrainingState
    origin: Literal["esr", "lms", "transfer", "other_record"]
    in_esr: Destination
    in_lms: Destination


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
    required_by: list[str] = Field(default_factory=list)


class TrainingRecord(ResponseModel):
    """A person's required subjects, then their other training. ``is_expected``: required once they are hired."""

    day: date
    is_expected: bool
    rows: list[SubjectRow]
    requirements: SourceStatus = Field(default_factory=SourceStatus)
    exempt_until: dict[str, date] = Field(default_factory=dict, description="By the title of the requirement.")


GET_TRAINING_RECORD: Final = Operation(
    "competency", "GET", f"{TRUST}/people/{{person_id}}/training-record", TrainingRecordQuery, TrainingRecord
)
