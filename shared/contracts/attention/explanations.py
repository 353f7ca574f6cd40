"""HTTP contract of the explanation of one person, which is also what their page shows."""

from datetime import date
from typing import Any, Final

from pydantic import Field

from shared.contracts.attention.answers import Answer
from shared.contracts.base import TRUST, DayOrEmpty, ResponseModel
from shared.contracts.command import Argument, Command, Each
from shared.contracts.operation import Audit, Operation
from shared.contracts.reporting.requirement_source import SourceStatus
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import PERSON_HELP
from shared.contracts.staff.people import PersonProfile, ScopeQuery
from shared.formats.cstf import format_competence_name


class CountedTraining(ResponseModel):
    """Training on which a subject's status rests. Without an expiry it never expires."""

    title: str
    achieved_on: DayOrEmpty
    expires_on: DayOrEmpty


class SubjectExplanation(ResponseModel):
    """A requirement, or other training that the person has."""

    title: str
    is_required: bool
    required_by: list[str] = Field(description="The rules, records in ESR and assignments that require it.")
    status: str = Field(description="As in the compliance reports.")
    is_valid: bool
    achieved_on: DayOrEmpty
    expires_on: DayOrEmpty
    due_on: date | None = Field(description="The LMS's due date.")
    origin: str
    in_esr: str
    in_lms: str
    counting: list[CountedTraining]
    notes: list[Answer] = Field(description="Why anything is missing.")


class PersonExplanation(ResponseModel):
    """Whether a person can sign in, what they need and have, and why anything is missing."""

    person: PersonProfile
    day: date
    is_expected: bool = Field(description="Whether the subjects are required only once they are hired.")
    holder: str = Field(description="The person ID of the record that has their account.")
    username: str
    is_temporary: bool = Field(description="Whether the user name changes when they start.")
    sign_in: Answer
    notes: list[Answer] = Field(description="Problems that belong to no subject.")
    subjects: list[SubjectExplanation] = Field(description="The required ones are first.")
    exempt_until: dict[str, date] = Field(description="By the title of the requirement.")
    requirements: SourceStatus


EXPLAIN_PERSON: Final = Operation(
    "console",
    "GET",
    f"{TRUST}/people/{{person_id}}/explanation",
    ScopeQuery,
    PersonExplanation,
    Audit("viewed a person's training"),
    right=Right.TRAINING,
)

_SIGN_IN: Final = {
    "yes": "Can sign in",
    "no": "Cannot sign in",
    "not-yet": "Cannot sign in yet",
    "unknown": "Not verified",
}
_STATUSES: Final = {"compliant": "valid", "expired": "expired", "never": "missing"}


def describe_sign_in(verdict: str) -> str:
    """Return the heading for whether someone can sign in."""
    return _SIGN_IN[verdict]


def _list_account_lines(explanation: Any) -> list[str]:  # noqa: ANN401 - JSON
    username = f", as {explanation['username']}" if explanation["username"] else ""
    return [
        f"In ESR: {explanation['person']['state'].replace('_', ' ')}",
        f"LMS account: {describe_sign_in(explanation['sign_in']['verdict'])}{username}",
    ]


def _list_warnings(explanation: Any) -> list[str]:  # noqa: ANN401 - JSON
    warning = SourceStatus(**explanation["requirements"]).warning
    return [warning] if warning else []


def _list_subject_heading(subject: Any) -> list[str]:  # noqa: ANN401 - JSON
    status = _STATUSES.get(subject["status"], "due soon")
    if subject["status"] == "never" and not subject["is_required"]:
        status = "not counted"
    required = f"Required by {'; '.join(subject['required_by'])}" if subject["is_required"] else "Not required"
    return [f"{format_competence_name(subject['title'])}: {status}. {required}."]


_NOTE: Final = "  {text}[ {next}][ (in the console: {page})]"

COMMANDS: Final = (
    Command(
        "people explain",
        EXPLAIN_PERSON,
        """Say whether a person can sign in, what training they need and have, and why anything is missing.

        It shows their name, so it is audited. Their page in the console says the same.
        """,
        (Argument("person_id", PERSON_HELP, name="WHO"),),
        omit=("within",),
        text=(
            "{person.name} (person {person.person_id}[, employee number {person.employee_number}]) on {day}",
            _list_account_lines,
            "[  {sign_in.text}][ {sign_in.next}][ (in the console: {sign_in.page})]",
            Each(_NOTE, of="notes"),
            _list_warnings,
            Each(
                _list_subject_heading,
                "[  Achieved {achieved_on}][, expires {expires_on}]"
                "[. In ESR: {in_esr}. In the LMS: {in_lms}.{achieved_on!x}]",
                Each(_NOTE, of="notes"),
                of="subjects",
                empty="No training is required or recorded.",
            ),
            Each("{key}: exempt until {value}", of="exempt_until"),
        ),
    ),
)
