"""HTTP contract of ``competency`` for training decisions. See also ``mappings`` and ``compliance``."""

from collections.abc import Mapping
from typing import Annotated, Final

from pydantic import Field

from shared.contracts.base import TRUST, Counts, DayOrEmpty, NoParameters, RequestModel, ResponseModel, SampleLimit
from shared.contracts.command import Argument, Command, Each, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import PERSON_HELP


class SampleQuery(RequestModel):
    """Limits the number of examples returned."""

    limit: SampleLimit = 100


class TrainingDecision(ResponseModel):
    """The decision on an achievement or completion, with its source line. Empty values are omitted."""

    source: str
    verdict: str
    certification: str = ""
    competence_id: str = ""
    competence_name: str = ""
    achieved_on: DayOrEmpty = ""
    expires_on: DayOrEmpty = ""
    due_on: DayOrEmpty = ""
    need: str = ""
    why: str = ""
    reason: str = ""
    warnings: list[str] = Field(default_factory=list)
    file: str
    line: int
    esr_said: str = ""
    valid_until: DayOrEmpty = ""
    """The last day on which it counts, if that is earlier than ``expires_on``."""
    is_copy: bool = False
    """Whether the bridge wrote this record, as a copy of one on the other side."""


class Difference(ResponseModel):
    """A mismatch between a confirmed completion and ESR's full file. ``held`` is the value in the file."""

    person_id: str
    key: str
    reference: str
    competence_id: str
    achieved_on: DayOrEmpty
    expires_on: DayOrEmpty
    difference: str
    held: str


_Differences = list[Difference]


class Comparison(ResponseModel):
    """A comparison of the latest full file with ESR's confirmations. ``file`` is empty if none has arrived."""

    file: str
    shows: str
    compared: int
    equal: int
    differences: Counts
    list: Annotated[_Differences, PERSONAL] = Field(default_factory=list)


class ParkedRecord(ResponseModel):
    """A record that is waiting for its person or competence."""

    file: str
    line: int
    reason: str
    person_id: str
    waits_for: str


COUNT_DECISIONS: Final = Operation(
    "competency", "GET", f"{TRUST}/decisions/summary", NoParameters, Counts, right=Right.SEE
)
LIST_DECISIONS: Final = Operation(
    "competency",
    "GET",
    f"{TRUST}/people/{{person_id}}/decisions",
    NoParameters,
    list[TrainingDecision],
    Audit("viewed how a person's training was treated"),
    right=Right.PERSON,
)
GET_COMPARISON: Final = Operation("competency", "GET", f"{TRUST}/comparison", SampleQuery, Comparison, right=Right.SEE)
LIST_PARKED: Final = Operation(
    "competency", "GET", f"{TRUST}/parked", NoParameters, list[ParkedRecord], right=Right.PERSON
)

_VERDICTS: Final = {
    "certification": "Goes to the LMS as a certification.",
    "evidence": "Goes to the LMS as evidence.",
    "requirement": "A requirement of their post.",
    "mirror": "ESR's copy of what it was sent.",
    "to_esr": "Goes to ESR.",
    "held_by_esr": "ESR already has it.",
    "unmapped": "Not mapped, so it is not sent.",
    "not_staff": "Not sent, because they are not staff.",
    "parked_person": "Waits for ESR to send the person.",
    "parked_competence": "Waits for ESR to send the competence.",
    "removed": "Removed.",
}


def _describe_verdict(decision: Mapping[str, str]) -> list[str]:
    return [f"  {_VERDICTS.get(decision['verdict'], decision['verdict'])}"]


COMMANDS: Final = (
    Command(
        "mappings explain",
        LIST_DECISIONS,
        "Explain the decisions and dates for all of a person's training.",
        (Argument("person_id", PERSON_HELP, name="PERSON"),),
        text=Each(
            "[{competence_name!c}, ][certification {certification}, ]from {source}",
            _describe_verdict,
            "[  Achieved {achieved_on}.][  Expires {expires_on}.][  Counts until {valid_until}.][  Due {due_on}.]",
            "[  {why}]",
            "[  {reason}]",
            "[  ESR sent: {esr_said}]",
            "[  Warnings: {warnings}]",
            "  {file} line {line}[, a copy that the bridge wrote{is_copy!x}]",
            empty="No training is recorded for this person.",
        ),
    ),
    Command(
        "completions differences",
        GET_COMPARISON,
        "List differences between ESR's latest full file and the completions that ESR confirmed.",
        (Option("limit", "Maximum differences to list. All are counted."),),
        text=(
            "[Compared {compared:completion} with {file}.][ Equal: {equal:,}.][ Differences: {differences}.]",
            Table(
                {
                    "Person": "{person_id}",
                    "Reference": "{reference}",
                    "Achieved": "{achieved_on}",
                    "Expires": "{expires_on}",
                    "Difference": "{difference}[; ESR has {held}]",
                },
                of="list",
                is_personal=True,
                empty="There are no differences to list.",
            ),
        ),
    ),
)
