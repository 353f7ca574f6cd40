"""The ``compliance`` section of a trust in ``bridge.yaml``: who needs which training, and how it is reported."""

from functools import lru_cache
from typing import Annotated, Any, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, StringConstraints, field_validator, model_validator
from pydantic.json_schema import SkipJsonSchema

from shared.formats.framework.document import (
    CompetenceReference,
    FrameworkDocument,
    FrameworkLevel,
    FrameworkSubject,
    LevelName,
    SubjectKey,
)
from shared.formats.framework.meanings import Framework, index_framework, load_built_in

FilterValue = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=240)]

NonStaffKind = Literal["volunteer", "student", "bank", "honorary", "other"]

EsrRequirements = Literal["first", "added", "only", "ignored"]
"""How ESR's requirements combine with the trust's rules.

``first``: a person with ESR requirements needs only those, and others follow the rules. ``added``: both apply.
``only``: only ESR's apply, for everyone. ``ignored``: only the rules apply.
"""

RequirementSource = Literal["lms", "rules", "all"]
"""``lms``: only the LMS's assignments. ``rules``: the trust's rules and ESR's requirements. ``all``: all three."""

AUDIENCE_FIELDS: Final = (
    "staff_groups", "job_roles", "organisations", "positions", "assignment_categories", "non_staff",
)  # fmt: skip
"""The lists of a rule that say who it applies to."""

TRAINING_FIELDS: Final = ("subject", "level", "topic", "competence", "competence_id")
"""The fields of a rule that say what it requires."""


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


class SubjectLevel(_Section):
    """One way to reach a level of a subject. Several entries for the same level are alternatives."""

    level: LevelName = "1"
    """The level's name."""
    all_of: tuple[CompetenceReference, ...] = ()
    """Competences, by ID or name, that must all be valid at the same time."""
    any_of: tuple[CompetenceReference, ...] = ()
    """Competences of which one must be valid, as well as those in ``all_of``."""
    includes: tuple[LevelName, ...] = ()
    """Other levels of the subject that this one also meets."""

    @model_validator(mode="after")
    def _require_competences(self) -> Self:
        if not self.all_of and not self.any_of:
            raise ValueError("a level needs at least one competence in 'all_of' or 'any_of'")
        return self


class Subject(_Section):
    """A subject of the trust's own, or further ways to meet the framework's subject with the same key."""

    key: SubjectKey
    """The name that rules use, such as ``oliver_mcgowan``."""
    title: str = Field(default="", max_length=120)
    """The name that reports show. By default it is derived from the key."""
    levels: tuple[SubjectLevel, ...] = Field(min_length=1)
    """The ways to reach each level."""


class ComplianceRule(_Section):
    """One requirement and who it applies to: those who match its lists, or every employee if there is none.

    Matching ignores case and covers all of a person's assignments.
    """

    subject: str = ""
    """The key of a subject of the framework, such as ``fire_safety``, or of one in ``subjects``.

    A rule needs this, ``competence`` or ``competence_id``.
    """
    level: str = Field(default="", max_length=20)
    """The required level of the subject. If empty, any level is accepted."""
    topic: str = Field(default="", max_length=240)
    """The variant of the level, such as ``Adult Basic Life Support``. If empty, any is accepted."""
    competence: str = Field(default="", max_length=700)
    """The competence name exactly as it appears in ESR, including the trailing ``|``."""
    competence_id: str = Field(default="", max_length=30)
    """The competence's ESR ID in this trust."""
    positions: tuple[FilterValue, ...] = ()
    """ESR position IDs, numbers, titles or whole names."""
    organisations: tuple[FilterValue, ...] = ()
    """ESR organisation IDs or names. Each includes the organisations beneath it."""
    staff_groups: tuple[FilterValue, ...] = ()
    """Staff groups, such as ``Estates``."""
    job_roles: tuple[FilterValue, ...] = ()
    """Job roles, such as ``Staff Nurse``."""
    assignment_categories: tuple[FilterValue, ...] = ()
    """Assignment categories, such as ``Permanent``."""
    non_staff: tuple[NonStaffKind, ...] = ()
    """Kinds of non-staff. A rule with only this list does not apply to employees."""
    match: Literal["any", "all"] = "any"
    """Whether a person needs a match in any of the lists or in all of them."""

    @model_validator(mode="after")
    def _check_single_requirement(self) -> Self:
        if sum(bool(value) for value in (self.subject, self.competence, self.competence_id)) != 1:
            raise ValueError("a rule needs exactly one of 'subject', 'competence' and 'competence_id'")
        if self.level and not self.subject:
            raise ValueError("'level' needs 'subject'")
        if self.match == "all" and self.non_staff:
            raise ValueError(
                "'match: all' cannot be used with 'non_staff'. Give people who are not staff their own rule"
            )
        if self.topic and not self.level:
            raise ValueError("'topic' needs 'level'")
        return self


class RequirementSet(_Section):
    """Who needs which training. This part can also be edited in the console, as numbered versions."""

    source: RequirementSource | None = None
    """Where requirements come from: the assignments in the ``lms``, the ``rules`` with ESR's requirements, or ``all``.

    Without it, the rules and ESR's requirements apply.
    """
    esr_requirements: EsrRequirements = "first"
    """Whether ESR's requirements come ``first``, are ``added`` to the rules, are the ``only`` ones, or are ``ignored``.
    """
    higher_levels: bool = False
    """Whether a higher level of a subject satisfies a requirement for a lower level."""
    subjects: tuple[Subject, ...] = ()
    """Additions to the framework that affect only reports: own subjects, and further ways to meet a subject."""
    rules: tuple[ComplianceRule, ...] = ()
    """The trust's requirements. Without any, every employee needs the framework's subjects, unless the LMS is a source.

    A rule without lists of people applies to every employee.
    """

    @model_validator(mode="after")
    def _check_subjects(self) -> Self:
        keys = [subject.key for subject in self.subjects]
        if len(keys) != len(set(keys)):
            raise ValueError("two subjects have the same key. List all levels of a subject under one key")
        return self

    @property
    def base_framework(self) -> Framework:
        """The CSTF. A trust's settings know its own framework."""
        return load_built_in()

    @property
    def framework(self) -> Framework:
        """The framework with the additions in ``subjects``."""
        return _add_subjects(self.base_framework, self.subjects) if self.subjects else self.base_framework

    def describe_unknown_subject(self) -> str:
        """Return a sentence if a rule names a subject that the framework does not have."""
        for number, rule in enumerate(self.rules, start=1):
            if rule.subject and rule.subject not in self.framework.subjects:
                known = ", ".join(self.framework.subjects)
                return f"rule {number} has an unknown subject. Add it to 'subjects', or use one of: {known}"
        return ""

    @property
    def uses_lms(self) -> bool:
        """Whether the LMS's assignments are requirements."""
        return self.source in ("lms", "all")

    @property
    def uses_esr(self) -> bool:
        """Whether ESR's requirements apply."""
        return self.source != "lms" and self.esr_requirements != "ignored"

    @property
    def is_assumed(self) -> bool:
        """Whether the framework's subjects apply only because nobody has chosen anything."""
        return self.source is None and not self.rules and self.esr_requirements != "only"

    @property
    def effective_rules(self) -> tuple[ComplianceRule, ...]:
        """The rules, or the framework's required subjects if there are none and the LMS is not a source."""
        if self.uses_lms:
            return self.rules if self.source == "all" else ()
        return self.rules or tuple(ComplianceRule(subject=subject) for subject in self.base_framework.required)

    def to_json(self) -> dict[str, Any]:
        """Return the requirements as JSON, omitting defaults and any report settings."""
        return self.model_dump(mode="json", include=set(RequirementSet.model_fields), exclude_defaults=True)

    def to_explicit_json(self) -> dict[str, Any]:
        """Return JSON for editing. The default subjects become rules, so that adding a rule does not drop them."""
        explicit = self.model_copy(update={"rules": self.rules or self.effective_rules}).to_json()
        return {"esr_requirements": self.esr_requirements, "rules": []} | explicit


class ComplianceSettings(RequirementSet):
    """The requirements, and the settings of the reports on them."""

    target_percent: float = Field(default=85, ge=0, le=100)
    """The target share of valid requirements, shown as a line in charts."""
    targets: dict[str, Annotated[float, Field(ge=0, le=100)]] = {}
    """Other targets, by subject key, level (such as ``resuscitation:2``), or competence name or ID."""
    exclude_absent: bool = False
    """Whether people on extended leave are left out of the figures."""
    starter_grace_days: int = Field(default=0, ge=0, le=366)
    """For how many days after their start people are left out of the figures."""
    duration_minutes: dict[str, Annotated[int, Field(ge=1, le=6000)]] = {}
    """How long training takes, by subject key or competence name. Hours saved assumes 60 minutes for any other."""
    loaded_framework: SkipJsonSchema[FrameworkDocument | None] = Field(default=None, exclude_if=lambda value: not value)
    """The content of the framework files. It is stored with the settings, so every service and month has its own."""

    @field_validator("targets")
    @classmethod
    def _refuse_fractions(cls, targets: dict[str, float]) -> dict[str, float]:
        if any(0 < percent <= 1 for percent in targets.values()):
            raise ValueError("write each target as a percentage, such as 95, not as a fraction")
        return targets

    @property
    def base_framework(self) -> Framework:
        """The trust's framework, without the additions in ``subjects``."""
        return index_framework(self.loaded_framework) if self.loaded_framework else load_built_in()

    def with_requirements(self, requirements: RequirementSet) -> Self:
        """Return these report settings with other requirements."""
        values = {name: getattr(requirements, name) for name in RequirementSet.model_fields}
        if isinstance(requirements, ComplianceSettings):
            values["loaded_framework"] = requirements.loaded_framework
        return self.model_copy(update=values)


@lru_cache(maxsize=64)
def _add_subjects(base: Framework, subjects: tuple[Subject, ...]) -> Framework:
    additions = tuple(
        FrameworkSubject.model_construct(key=subject.key, title=subject.title, levels=_convert_levels(subject))
        for subject in subjects
    )
    return index_framework(base.document.extend(FrameworkDocument(subjects=additions)))


def _convert_levels(subject: Subject) -> tuple[FrameworkLevel, ...]:
    return tuple(FrameworkLevel(**dict(level)) for level in subject.levels)


def split_target_key(key: str) -> tuple[str, str]:
    """Return the subject and the level in a key of ``targets``."""
    subject, _, level = key.casefold().partition(":")
    return subject.strip(), level.strip()
