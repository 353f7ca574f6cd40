"""The ``accounts`` settings in ``bridge.yaml`` that LMS writers use: profile fields and account linking."""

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
    """Maps a source value to an LMS profile field."""

    model_config = ConfigDict(populate_by_name=True)

    source: Source = Field(alias="from")
    """The value to send."""
    to: Shortname
    """The profile field's short name in the LMS."""
    kind: Literal["text", "menu", "checkbox", "date"] = "text"
    """The profile field's type in the LMS. ``date`` is for birth date, hire date and termination date only."""
    values: dict[str, str] = Field(default_factory=dict)
    """Replacements for values, such as ``{TEMP: Temporary, PERM: Permanent}``. Other values are sent unchanged."""
    options: tuple[str, ...] = ()
    """The menu's options. Other values are not sent, because an LMS may clear the field on an unknown value."""
    applicants: bool = True
    """Whether to send the field for applicants as well as staff."""

    @model_validator(mode="after")
    def _validate_kind(self) -> Self:
        if self.kind == "date" and self.source not in _DATE_SOURCES:
            raise ValueError(f"'{self.source}' is not a date")
        if self.kind == "menu" and not self.options:
            raise ValueError("a menu field needs 'options'")
        return self


class LinkSettings(Section):
    """How existing LMS accounts are matched to people.

    ``by`` selects the evidence that may link an account without asking. ``auto`` weighs all of it. ``ni_number`` also
    requires the birth date and last name to match. ``employee_number``, ``email`` and ``directory`` also require the
    last name to match. ``nothing`` never links. In every mode, a likely account raises a question instead of a second
    account. The other settings name the profile fields that hold these values.
    """

    by: Literal["nothing", "auto", "ni_number", "employee_number", "email", "directory"] = "auto"
    """The value to match on. ``auto`` combines the available evidence; ``nothing`` turns matching off.

    A driver that cannot read the LMS's accounts links none.
    """
    ni_number_field: Shortname | None = None
    """The profile field that holds the NI number."""
    birth_date_field: Shortname | None = None
    """The profile field that holds the birth date."""
    employee_number_field: Shortname | None = None
    """Where employee numbers are kept, if not in the idnumber. Those of eight digits are found in any field."""

    @model_validator(mode="after")
    def _validate_required_fields(self) -> Self:
        if self.by == "ni_number" and not (self.ni_number_field and self.birth_date_field):
            raise ValueError("linking by ni_number needs 'ni_number_field' and 'birth_date_field'")
        return self
