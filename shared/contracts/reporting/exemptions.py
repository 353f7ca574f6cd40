"""HTTP contract of ``competency`` for exempting a person from required training.

A reason may be medical. It is therefore not a ``why``, which the audit trail would show, and keep after an erasure.
"""

from datetime import date
from typing import Annotated, Final, Literal

from pydantic import ConfigDict, Field, StringConstraints

from shared.contracts.base import (
    MAX_BIGINT,
    STORABLE,
    TRUST,
    NoParameters,
    RequestModel,
    ResponseModel,
    RevealQuery,
    Timestamp,
)
from shared.contracts.command import Argument, Command, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.reporting.compliance import Heading
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import Person, PersonOrNone

ExemptionState = Literal["scheduled", "active", "ended", "cancelled"]
"""``cancelled``: it was ended before it had covered a whole day."""

_Text = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=1000, pattern=STORABLE)]


class ExemptionAction(RequestModel):
    """Who acts. Unknown keys are rejected."""

    model_config = ConfigDict(extra="forbid", hide_input_in_errors=True)

    who: str = Field(min_length=1, max_length=100, pattern=STORABLE)


class ExemptionRequest(ExemptionAction):
    """Exempts a person from a subject, or from one of its levels."""

    person_id: Person
    subject: _Text = Field(description="A subject's key, a level such as resuscitation:2, or a competence name.")
    reason: _Text = Field(description="The reason. It is in no report, and not in the audit trail.")
    starts_on: date | None = Field(default=None, description="The first day. Default: today.")
    ends_on: date = Field(description="The last day.")


class ExemptionQuery(RevealQuery):
    """The exemptions to list."""

    person_id: PersonOrNone = None
    ended: bool = Field(default=False, description="Include those that have ended.")


class Exemption(ResponseModel):
    """An exemption, with its first and last day. ``name`` and ``reason`` are empty unless revealed."""

    number: int
    person_id: str
    employee_number: str
    name: str
    subject: str
    title: str
    reason: str
    starts_on: date
    ends_on: date
    state: ExemptionState
    who: str
    at: Timestamp
    ended_by: str


_PATH: Final = f"{TRUST}/exemptions"

LIST_EXEMPTIONS: Final = Operation(
    "competency",
    "GET",
    _PATH,
    ExemptionQuery,
    list[Exemption],
    Audit("exemptions: reveal", only_if="reveal"),
    right=Right.EXEMPT,
    reveal_right=Right.EXEMPT,
)
LIST_SUBJECTS: Final = Operation(
    "competency", "GET", f"{_PATH}/subjects", NoParameters, list[Heading], right=Right.EXEMPT
)
ADD_EXEMPTION: Final = Operation(
    "competency",
    "POST",
    _PATH,
    ExemptionRequest,
    Exemption,
    Audit("exemptions: add"),
    right=Right.EXEMPT,
)
END_EXEMPTION: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/{{number}}/end",
    ExemptionAction,
    Exemption,
    Audit("exemptions: end", "exemption {number}"),
    right=Right.EXEMPT,
)

COMMANDS: Final = (
    Command(
        "requirements exemptions add",
        ADD_EXEMPTION,
        "Exempt a person from a subject or level for a time.",
        (
            Argument("person_id"),
            Argument("subject"),
            Option("starts_on", name="--from"),
            Option("ends_on", name="--until"),
        ),
        text="Exemption {number}: person {person_id}[ (employee number {employee_number})] is exempt from {title!c}, "
        "{starts_on} to {ends_on}.",
    ),
    Command(
        "requirements exemptions list",
        LIST_EXEMPTIONS,
        "List the exemptions, those that end soonest first.",
        (Option("person_id", name="--person"), Option("reveal", "Show names and reasons.")),
        text=Table(
            {
                "Number": "{number}",
                "Person": "{person_id}",
                "Name": "[{name}]",
                "Training": "{title!c}",
                "From": "{starts_on}",
                "Until": "{ends_on}",
                "State": "{state}",
                "Reason": "[{reason}]",
            },
            empty="There are no exemptions.",
        ),
    ),
    Command(
        "requirements exemptions end",
        END_EXEMPTION,
        "Require the training again from today. An exemption still counts for earlier days, unless added today.",
        (Argument("number", "The exemption's number.", kind=Annotated[int, Field(ge=1, le=MAX_BIGINT)]),),
        text="Exemption {number} from {title!c} no longer applies.",
    ),
)
