"""The ``compliance`` section of a trust in ``bridge.yaml``: who needs which training."""

from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, StringConstraints, model_validator

from shared.formats.cstf import SUBJECTS

FilterValue = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=240)]

NonStaffKind = Literal["volunteer", "student", "bank", "honorary", "other"]

EsrRequirements = Literal["first", "added", "only", "ignored"]
"""How ESR's requirements combine with the trust's rules.

``first``: a person with ESR requirements needs only those, and others follow the rules. ``added``: both apply.
``only``: only ESR's apply, for everyone. ``ignored``: only the rules apply.
"""


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True)


class ComplianceRule(_Section):
    """One requirement and who it applies to: anyone who matches any list, or every employee if there is none.

    Matching ignores case. An organisation does not include those beneath it.
    """

    subject: str = ""
    """A key of ``shared.formats.cstf.SUBJECTS``."""
    level: str = Field(default="", max_length=20)
    """The required level of the subject. If empty, any level is accepted."""
    competence: str = Field(default="", max_length=700)
    """The competence name exactly as it appears in ESR, including the trailing ``|``."""
    competence_id: str = Field(default="", max_length=30)
    """The competence's ESR ID in this trust."""
    positions: tuple[FilterValue, ...] = ()
    """ESR position IDs or names."""
    organisations: tuple[FilterValue, ...] = ()
    """ESR organisation IDs."""
    staff_groups: tuple[FilterValue, ...] = ()
    assignment_categories: tuple[FilterValue, ...] = ()
    non_staff: tuple[NonStaffKind, ...] = ()
    """Kinds of non-staff. A rule with only this list does not apply to employees."""

    @model_validator(mode="after")
    def _check_single_requirement(self) -> Self:
        if sum(bool(value) for value in (self.subject, self.competence, self.competence_id)) != 1:
            raise ValueError("a rule needs exactly one of 'subject', 'competence' and 'competence_id'")
        if self.subject not in ("", *SUBJECTS.values()):
            raise ValueError("unknown CSTF subject")
        if self.level and not self.subject:
            raise ValueError("'level' needs 'subject'")
        return self


class ComplianceSettings(_Section):
    """The training that people need, and how each requirement is met."""

    esr_requirements: EsrRequirements = "first"
    rules: tuple[ComplianceRule, ...] = ()
    """If there are no rules, every employee needs all 11 CSTF subjects, at any level."""
    higher_levels: bool = False
    """Whether a higher level of a subject satisfies a requirement for a lower level."""
    target_percent: float = Field(default=85, ge=0, le=100)
    """The target share of valid requirements, shown as a line in charts."""
