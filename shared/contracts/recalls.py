"""HTTP contract of ``competency`` for recalling false training."""

from datetime import date
from typing import Annotated, Literal

from pydantic import Field

from shared.contracts.base import STORABLE, RequestModel, ResponseModel, Timestamp

Origin = Literal["esr", "lms"]
RecordState = Literal["waiting", "approved", "rejected", "undone"]

Name = Annotated[str, Field(min_length=1, max_length=700, pattern=STORABLE)]
"""Never empty, so that a script's unset variable cannot widen a selection."""


class Selection(RequestModel):
    """The training to recall. It must meet every part that is given."""

    competence: Name | None = Field(default=None, description="A wrong mapping's competence, by ID or name.")
    certification: Name | None = Field(default=None, description="That mapping's certification.")
    course: Name | None = Field(default=None, description="Completions of this course or certification, by ID number.")
    file: Name | None = Field(default=None, description="The file that brought the training, or took it to ESR.")
    since: date | None = Field(default=None, description="The first day of arrival.")
    until: date | None = Field(default=None, description="The last day of arrival.")
    origin: Origin | None = Field(default=None, description="Only training that began on this side.")

    def describe(self) -> str:
        """Return the selection in words."""
        parts = {
            f"mapping of {self.competence} to {self.certification}": self.competence,
            f"course {self.course}": self.course,
            f"file {self.file}": self.file,
            f"arrived since {self.since}": self.since,
            f"until {self.until}": self.until,
            "from ESR": self.origin == "esr",
            "from the LMS": self.origin == "lms",
        }
        return ", ".join(words for words, is_given in parts.items() if is_given)


class Recall(ResponseModel):
    """A recall, with who opened it and the number of its records in each state."""

    number: int
    selection: Selection
    description: str
    who: str
    why: str
    at: Timestamp
    people: int
    waiting: int
    approved: int
    rejected: int
    undone: int
