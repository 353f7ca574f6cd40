"""Declares the warehouse's tables. The reference and the files' headings are made from these.

Rows are stored as arrays, so add a column at the end, with a default.
"""

from dataclasses import dataclass
from datetime import date
from typing import Annotated, Final, Literal

import msgspec

TableName = Literal["people", "posts", "requirements", "training", "misses", "tasks", "names"]


class Row(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A row, without the trust, the day and the person ID, which every table begins with."""


class PersonRow(Row, frozen=True):
    """Employees, applicants with an offer, leavers and non-staff: one row for each record, with its main post."""

    main_person_id: Annotated[str, "The same for all of a person's merged records. Count these for a headcount."]
    state: Annotated[str, "`applicant`, `employee`, `leaver` or `non_staff`."]
    kind: Annotated[str, "Of non-staff: `volunteer`, `student`, `bank`, `honorary` or `other`."]
    employee_number: Annotated[str, "ESR's employee number."]
    hired_on: Annotated[date | None, "The first day, or the day on which an applicant is expected."]
    left_on: Annotated[date | None, "The last day of employment, which may be in the future."]
    is_absent: Annotated[bool, "Whether they are on extended leave from their main post."]
    organisation_id: Annotated[str, "ESR's ID of the ward or department."]
    organisation: Annotated[str, "Its name."]
    position_id: Annotated[str, "ESR's ID of the position."]
    position: Annotated[str, "Its name."]
    staff_group: Annotated[str, "ESR's staff group."]
    job_role: Annotated[str, "ESR's job role."]
    assignment_category: Annotated[str, "Such as permanent or bank."]


class PostRow(Row, frozen=True):
    """The active assignments in ESR: one row for each post that someone holds."""

    assignment_id: Annotated[str, "ESR's ID of the assignment."]
    is_primary: Annotated[bool, "Whether ESR marks it as the person's primary assignment."]
    is_absent: Annotated[bool, "Whether they are on extended leave from it."]
    organisation_id: Annotated[str, "ESR's ID of the ward or department."]
    position_id: Annotated[str, "ESR's ID of the position."]
    position: Annotated[str, "Its name."]
    manager_person_id: Annotated[str, "The manager's person ID."]
    starts_on: Annotated[date | None, "Its first day."]
    ends_on: Annotated[date | None, "Its last day, if it has one."]


class RequirementRow(Row, frozen=True):
    """What each person needs, and whether they have it. Compliance is the sum of `valid` over the sum of `required`."""

    requirement_id: Annotated[str, "The same on every day, and for everyone who needs the same."]
    requirement: Annotated[str, "Its name, with any level and topic."]
    subject_id: Annotated[str, "The subject's key."]
    subject: Annotated[str, "The subject's name."]
    level_id: Annotated[str, "The key of the subject and level, or of a subject without levels."]
    level: Annotated[str, "The level's name, as in the board pack."]
    organisation_id: Annotated[str, "The ward or department of the person's main post."]
    organisation: Annotated[str, "Its name."]
    division_id: Annotated[str, "The division that the board pack counts it in."]
    division: Annotated[str, "Its name."]
    staff_group: Annotated[str, "The staff group of the main post."]
    status: Annotated[str, "`compliant`, `due_90`, `due_60`, `due_30`, `expired` or `never`."]
    required: Annotated[int, "1, or 0 if it is left out. A row without a person can have more."]
    valid: Annotated[int, "The same as `required` if the training is compliant or due, and otherwise 0."]
    left_out: Annotated[str, "Why it is not counted: `exempt`, `absent` or `starter`."] = ""
    expires_on: Annotated[date | None, "The last valid day. Empty if it was never met, or never expires."] = None
    due_on: Annotated[date | None, "The LMS's due date, if the requirement comes from the LMS."] = None


class TrainingRow(Row, frozen=True):
    """What each person has done, and which system has it: one row for each kind of training and day."""

    training_id: Annotated[str, "The same for all versions of a competence. An unmapped course has its name."]
    achieved_on: Annotated[date | None, "The day of the training."]
    training: Annotated[str, "Its name."]
    subject_id: Annotated[str, "The subject's key, if it is in the framework."]
    competence_id: Annotated[str, "ESR's ID of the competence, if it has one."]
    expires_on: Annotated[date | None, "The last valid day. A post can require an earlier renewal."]
    state: Annotated[str, "`counts`, or why it does not, such as `replaced`, `held`, `rejected` or `unmapped`."]
    origin: Annotated[str, "`esr`, `lms`, `transfer` from an earlier employer, or a linked `other_record`."]
    in_esr: Annotated[str, "Whether ESR has it, such as `yes`, `no`, `not_yet`, `sent` or `on_hold`."]
    esr_cause: Annotated[str, "Why, if there is more to say."]
    in_lms: Annotated[str, "Whether the LMS has it, such as `yes`, `no`, `not_yet` or `as_evidence`."]
    lms_cause: Annotated[str, "Why, if there is more to say."]


class MissRow(Row, frozen=True):
    """The people for whom an [outcome](outcomes.md) does not hold."""

    outcome: Annotated[str, "The outcome, such as `starters-ready`."]
    certification: Annotated[str, "The certification, if it is about training."]
    reason: Annotated[str, "What is wrong, such as `cannot-sign-in`."]
    detail: Annotated[str, "More about the reason, such as `not-hired`."]
    cause: Annotated[str, "The kind of issue that explains it, if one is known, or `on-its-way`."]
    since: Annotated[date, "When it was first seen."]
    due_on: Annotated[date, "The first day, the day on which the account should close, or that of the training."]
    is_upcoming: Annotated[bool, "Whether the person has yet to start, so that the figures leave it out."]


class TaskRow(Row, frozen=True):
    """The [tasks](tasks.md) that wait for someone. A task has a person ID only if it is about one person."""

    task_id: Annotated[str, "Its key, as in `esrbridge tasks list`."]
    kind: Annotated[str, "The kind of issue."]
    code: Annotated[str, "Its code, if it has one."]
    owner: Annotated[str, "The team that must act."]
    text: Annotated[str, "What is wrong."]
    people: Annotated[int, "How many people it concerns."]
    records: Annotated[int, "How many records it concerns."]
    since: Annotated[date, "When it was first seen."]
    due_on: Annotated[date, "When it should be done."]
    is_set_aside: Annotated[bool, "Whether someone has set it aside."]


class NameRow(Row, frozen=True):
    """The names of those in `people`. No other table has any, and this one needs a right of its own."""

    first_name: Annotated[str, "The first name."]
    preferred_name: Annotated[str, "The name that they prefer to their first name."]
    last_name: Annotated[str, "The last name."]
    email: Annotated[str, "Their work address. A home address is left out."]


@dataclass(frozen=True, slots=True)
class Table:
    """A table. ``key`` has the columns that identify a row within a trust's day."""

    row: type[Row]
    key: tuple[str, ...]

    @property
    def headings(self) -> tuple[str, ...]:
        """The names of all its columns."""
        return ("trust", "day", "person_id", *self.row.__struct_fields__)


TABLES: Final[dict[TableName, Table]] = {
    "people": Table(PersonRow, ("person_id",)),
    "posts": Table(PostRow, ("person_id", "assignment_id")),
    "requirements": Table(RequirementRow, ("person_id", "requirement_id")),
    "training": Table(TrainingRow, ("person_id", "training_id", "achieved_on")),
    "misses": Table(MissRow, ("person_id", "outcome", "certification")),
    "tasks": Table(TaskRow, ("task_id",)),
    "names": Table(NameRow, ("person_id",)),
}

MONTH_TABLES: Final[tuple[TableName, ...]] = ("people", "posts", "requirements")
"""The tables that are counted with a closed month. Its others are those of the first night after it."""
