"""The route by which ``console`` asks the owner of failed lines whether their source has corrected them."""

from typing import Final

from pydantic import Field

from shared.contracts.base import TRUST, Counts, RequestModel
from shared.contracts.operation import Operation

KEY_FIELDS: Final = {
    "person": "person_id",
    "assignment": "assignment_id",
    "position": "position_id",
    "organisation": "organisation_id",
    "location": "location_id",
    "non_staff": "reference",
    "competence": "competence_id",
    "competency_element": "competency_element_id",
    "completion": "user_idnumber",
    "certification": "user_idnumber",
}
"""The entities that can be checked, each with the field that says what a record is about."""


class FailedLine(RequestModel):
    """What identifies a failed record. ``day`` is its effective start or completion date, and may be malformed."""

    file: str
    file_no: int
    line: int
    entity: str
    key: str
    day: str = ""
    certification: str = ""
    reference: str = ""
    """A completion's, by which a later row is recognised even if its person is corrected. ``key`` may then be empty."""


class FailedLines(RequestModel):
    """Lines to check."""

    lines: list[FailedLine] = Field(fail_fast=True)


CLOSE_SUPERSEDED: Final = Operation("", "POST", f"{TRUST}/failed-lines/check", FailedLines, Counts)
