"""The settings under ``accounts`` in ``bridge.yaml`` that writers need: profile fields and linking."""

from typing import Annotated, Literal, Self

from pydantic import ConfigDict, Field, StringConstraints, model_validator

from shared.lms.settings import Section

Shortname = Annotated[str, StringConstraints(pattern=r"^[A-Za-z0-9_-]{1,100}$")]
"""A profile field's short name in the LMS."""

Source = Literal[
    "account_type",
    "person_id",
    "employee_number",
    "applicant_number",
    "assignment_number",
    "title",
    "preferred_name",
    "birth_date",
    "ni_number",
    "hire_date",
    "termination_date",
    "position_id",
    "position_name",
    "organisation_id",
    "organisation_name",
    "location_id",
    "staff_group",
    "job_role",
    "grade",
    "payroll",
    "manager",
    "kind",
]
"""The person attributes that can fill a profile field. ``manager`` is the idnumber of the manager's account."""

_DATE_SOURCES = frozenset({"birth_date", "hire_date", "termination_date"})


class FieldMapping(Section):
    """One profile field of the LMS, and where its value comes from."""

    model_config = ConfigDict(populate_by_name=True)

    source: Source = Field(alias="from")
    to: Shortname
    kind: Literal["text", "menu", "checkbox", "date"] = "text"
    """The profile field's type in the LMS. ``date`` is for birth date, hire date and termination date only."""
    values: dict[str, str] = Field(default_factory=dict)
    """Replacements for values, such as ``{TEMP: Temporary, PERM: Permanent}``. Other values are sent unchanged."""
    options: tuple[str, ...] = ()
    """The options of a menu. A value that is none of them is not sent: an LMS may erase what it does not know."""
    applicants: bool = True
    """Whether it is sent for applicants too, or only once they are staff."""

    @model_validator(mode="after")
    def _validate_kind(self) -> Self:
        if self.kind == "date" and self.source not in _DATE_SOURCES:
            raise ValueError(f"'{self.source}' is not a date")
        if self.kind == "menu" and not self.options:
            raise ValueError("a menu field needs 'options'")
        return self


class LinkSettings(Section):
    """How an account that was in the LMS before is known to be a person's.

    ``by``: ``ni_number`` (with birth date and last name), ``employee_number``, ``email`` or ``directory`` (each with
    the last name); ``nothing``: everybody gets a new account. The others name the profile fields that hold them.
    """

    by: Literal["nothing", "ni_number", "employee_number", "email", "directory"] = "nothing"
    ni_number_field: Shortname | None = None
    birth_date_field: Shortname | None = None
    employee_number_field: Shortname | None = None
    """Empty: the account's idnumber is the employee number."""

    @model_validator(mode="after")
    def _validate_required_fields(self) -> Self:
        if self.by == "ni_number" and not (self.ni_number_field and self.birth_date_field):
            raise ValueError("linking by ni_number needs 'ni_number_field' and 'birth_date_field'")
        return self
