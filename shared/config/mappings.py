"""A trust's mappings between competences and certifications, and its rules for accepting training.

A trust's section of ``bridge.yaml`` and a draft have the same keys. docs/reference/mapping.md explains them.
"""

from datetime import date
from typing import Annotated, Any, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, StringConstraints, model_validator

from shared.codes import Code
from shared.common.basis import DOUBTS, Basis
from shared.common.config_types.days import Day
from shared.config.documents import parse_json, parse_yaml, write_yaml
from shared.formats.framework.meanings import Framework, load_built_in

Direction = Literal["both", "to-lms", "to-esr"]

TrainingSource = Literal["own", "brought_before_hire", "brought_after_hire"]
"""The origin of training: this trust, or another employer through Inter Authority Transfer."""

SOURCES: Final[tuple[TrainingSource, ...]] = ("own", "brought_before_hire", "brought_after_hire")

Name = Annotated[str, StringConstraints(min_length=1, max_length=700, pattern=r"^[^\x00-\x1f\x7f-\x9f\u2028\u2029]+$")]
"""A name or ID from ESR or the LMS. Control characters and line breaks are rejected, as YAML would alter them."""


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True, populate_by_name=True)


class Acceptance(_Section):
    """Which achievements count as the certification. The others become evidence."""

    sources: tuple[TrainingSource, ...] = SOURCES
    """Where accepted training may come from."""
    max_age_months: int | None = Field(default=None, ge=0, le=1200)
    """The maximum age of transferred training on the day of hire."""


class AcceptanceRule(Acceptance):
    """Acceptance settings for a subject or one of its levels. If neither is set, the rule matches everything."""

    subject: str = ""
    """A subject of the framework, such as ``fire_safety``. If empty, any competence matches."""
    level: str = ""
    """A level of the subject. If empty, any level matches."""

    @model_validator(mode="after")
    def _check_subject(self) -> Self:
        if self.level and not self.subject:
            raise ValueError("'level' needs 'subject'")
        return self


PERIOD: Final = r"^[1-9][0-9]{0,3} (day|week|month|year)s?$"

ExpirySource = Literal["lms", "esr", "local", "never"]
"""The source of the expiry sent to ESR: the LMS, the period of ESR's definition, the mapping's period, or none."""


class DateRules(_Section):
    """How dates are calculated, and which side wins where they differ."""

    when_they_differ: Literal["newest", "esr", "lms"] = "newest"
    """``newest``: the later achievement. ``esr``: ESR's, while it is valid. ``lms``: the LMS's."""
    same_within_days: int = Field(default=0, ge=0, le=31)
    """Two achievements of one competence from different routes, at most this many days apart, are the same."""
    months: Literal["last-day-stays", "shorten", "overflow"] = "last-day-stays"
    """How to handle a day of the month that the target month does not have."""
    day: Literal["same-day", "day-before"] = "same-day"
    """Whether training expires on its anniversary or the day before."""
    achieved: Literal["", "date-from", "certification-date"] = ""
    """The day of an achievement whose Certification Date is before its Date From.

    Until this is set, the Certification Date counts and such achievements need attention.
    """
    period: Literal["of-its-day", "current"] = "of-its-day"
    """When ESR changes a renewal period, whether earlier training keeps the period of its day or gets the new one."""


BasisChoice = Literal["send", "keep-back", "ask"]


class CourseBasisRules(_Section):
    """The choices for one course or certification. One that is left out is the trust's."""

    certification: Name
    """The ID number in the LMS, as in the mappings."""
    prior_learning: BasisChoice | None = None
    """Overrides the trust's choice about prior learning."""
    unknown: BasisChoice | None = None
    """Overrides the trust's choice about unexplained dates."""


class BasisRules(_Section):
    """Whether completions that may not be training are sent to ESR, kept back, or wait for approval."""

    prior_learning: BasisChoice = "ask"
    """A completion that needed recognition of prior learning (RPL), which may be a waiver."""
    unknown: BasisChoice = "ask"
    """A completion whose date nothing that the learner did explains."""
    courses: tuple[CourseBasisRules, ...] = ()
    """Other choices for single courses or certifications."""

    @model_validator(mode="after")
    def _check_unique_courses(self) -> Self:
        named = [course.certification for course in self.courses]
        if len(named) != len(set(named)):
            raise ValueError("a certification is in 'courses' more than once")
        return self

    def get_choice(self, basis: str, certification: str) -> BasisChoice:
        """Return what happens to a certification's completion with this basis."""
        if basis not in DOUBTS:
            return "send"
        own = next((course for course in self.courses if course.certification == certification), self)
        if basis == Basis.PRIOR_LEARNING:
            return own.prior_learning or self.prior_learning
        return own.unknown or self.unknown


class Renewal(_Section):
    """A certification's renewal settings in the LMS, used to predict its dates."""

    certification: Name
    """The certification's id number in the LMS."""
    method: Literal["completion", "expiry", "fixed"]
    """The date from which the LMS counts the next period."""
    active: str = Field(pattern=PERIOD)
    """How long the certification is valid, such as ``2 years``."""
    window: str = Field(pattern=PERIOD)
    """How long before its expiry it can be renewed."""
    minimum: str = Field(default="", pattern=rf"{PERIOD}|^$")
    """Applies to ``fixed`` only."""


class MappingRow(_Section):
    """Maps one ESR competence to one LMS certification. Several rows give one-to-many and many-to-one."""

    competence: Name | Literal[""] = ""
    """The competence name exactly as it appears in ESR, including the trailing ``|``."""
    competence_id: Annotated[Name, StringConstraints(max_length=30)] | Literal[""] = ""
    """The competence's ESR ID in this trust. Takes precedence over the name."""
    certification: Name
    """The certification's id number in the LMS."""
    direction: Direction = "both"
    """``to-lms`` turns ESR achievements into certifications; ``to-esr`` turns completions into competences."""
    starts: Day | None = Field(default=None, alias="from")
    """The first achievement or completion date that the row applies to."""
    until: Day | None = None
    """The last achievement or completion date that the row applies to."""
    accept: Acceptance | None = None
    """Overrides the trust's rules."""
    expiry: ExpirySource = "lms"
    """Which expiry is sent to ESR."""
    period: str = Field(default="", pattern=rf"{PERIOD}|^$")
    """The trust's own renewal period, which ``expiry: local`` needs."""
    confirmed: bool = False
    """The mapping is intended, although the two names show different subjects, levels or topics.

    Without this, such a mapping carries nothing.
    """
    combined: bool = False
    """The certification teaches several subjects, and ESR's training counts for it only if a person has them all."""
    settled: bool = False
    """It answers a change of the catalogue. The training that waited for it passes the limits on surges."""
    replaces: tuple[str, ...] = ()
    """The certifications whose place this one has taken. Closing or deleting them raises no task."""

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        if not (self.competence or self.competence_id):
            raise ValueError("a mapping needs 'competence' or 'competence_id'")
        if self.starts and self.until and self.until < self.starts:
            raise ValueError("'until' is before 'from'")
        if self.period and self.expiry != "local":
            raise ValueError("'period' needs 'expiry: local'")
        if self.expiry == "local" and not self.period:
            raise ValueError("'expiry: local' needs a 'period'. For training that never expires, use 'expiry: never'")
        return self

    @property
    def has_own_period(self) -> bool:
        """Whether the mapping itself says how long training lasts. An empty ``period`` then means for ever."""
        return self.expiry in ("local", "never")

    @property
    def competence_reference(self) -> str:
        """The competence ID if set, otherwise the competence name."""
        return self.competence_id or self.competence

    @property
    def to_lms(self) -> bool:
        """Whether this mapping sends ESR achievements to the LMS."""
        return self.direction != "to-esr"

    @property
    def to_esr(self) -> bool:
        """Whether this mapping sends LMS completions to ESR."""
        return self.direction != "to-lms"

    @property
    def is_winding_down(self) -> bool:
        """Whether a settled change has left it only the last passes, or the earlier training, of an old course."""
        return self.settled and (self.until is not None or not self.to_lms)

    def inherit_from(self, earlier: Self) -> Self:
        """Return an edited row with what forms and spreadsheets do not show of the ``earlier`` one."""
        is_same = (self.competence_reference, self.certification) == (
            earlier.competence_reference,
            earlier.certification,
        )
        kept: dict[str, object] = {"accept": earlier.accept, "combined": earlier.combined}
        kept |= {"settled": earlier.settled and is_same, "replaces": earlier.replaces if is_same else ()}
        # A confirmation lasts while the row joins the same training.
        fields = {"competence", "competence_id", "certification", "direction", "starts", "until"}
        kept["confirmed"] = earlier.confirmed and self.model_dump(include=fields) == earlier.model_dump(include=fields)
        return self.model_copy(update=kept)

    def is_open_on(self, day: date) -> bool:
        """Whether the row had not ended before ``day``."""
        return self.until is None or day <= self.until

    def covers(self, day: date) -> bool:
        """Whether the row applies to an achievement on ``day``."""
        return (self.starts is None or self.starts <= day) and (self.until is None or day <= self.until)


class MappingSet(_Section):
    """The content of one version of the mappings."""

    mappings: tuple[MappingRow, ...] = ()
    """Which ESR competence corresponds to which LMS certification.

    An unmapped competence becomes evidence in the LMS. An unmapped completion is ignored, with its reason.
    """
    accept: tuple[AcceptanceRule, ...] = ()
    """Which of ESR's training counts. The first matching rule applies. Without one, everything is accepted."""
    for_esr: tuple[Name, ...] = ()
    """IDs or names of competences that the trust sends to ESR in addition to those of the framework."""
    not_for_esr: tuple[Name, ...] = ()
    """The LMS's certifications and courses that teach none of ESR's competences, whatever their names suggest."""
    not_for_lms: tuple[Name, ...] = ()
    """IDs of competences that count for no certification, although another version or a lower level is mapped."""
    dates: DateRules = DateRules()
    """How the dates of training are calculated, and which side wins where they differ."""
    renewals: tuple[Renewal, ...] = ()
    """How the LMS renews certifications. Dates are predicted only for those listed."""
    basis: BasisRules = BasisRules()
    """What happens to completions that may not be training, such as waivers."""
    on_removal: Literal["report", "withdraw"] = "withdraw"
    """Whether an achievement that ESR deletes is withdrawn from the LMS, or stays there and is reported."""
    unassigned: Literal["assign", "evidence"] = "assign"
    """For someone who is not assigned to the certification: record the training, or keep evidence until they are."""

    @model_validator(mode="after")
    def _check_unique_renewals(self) -> Self:
        named = [renewal.certification for renewal in self.renewals]
        if len(named) != len(set(named)):
            raise ValueError("a certification has more than one renewal")
        return self

    @property
    def base_framework(self) -> Framework:
        """The CSTF. A trust's settings know its own framework."""
        return load_built_in()

    def describe_unknown_subject(self, framework: Framework) -> str:
        """Return a sentence if an acceptance rule names a subject that a framework does not have."""
        for number, rule in enumerate(self.accept, start=1):
            if rule.subject and rule.subject not in framework.subjects:
                known = ", ".join(framework.subjects)
                return f"rule {number} of 'accept' has an unknown subject. Use one of: {known}"
        return ""

    def list_unlisted_competences(self) -> tuple[str, ...]:
        """Return what is mapped towards ESR and may be local, if ``for_esr`` was not given. An ID does not show."""
        if "for_esr" in self.model_fields_set:
            return ()
        read_name = self.base_framework.read_name
        rows = [row for row in self.mappings if row.to_esr and not read_name(row.competence)]
        return tuple(dict.fromkeys(row.competence_reference for row in rows))

    def with_for_esr(self, row: MappingRow) -> Self:
        """Return the set with a mapping's competence among those that ESR is sent."""
        for_esr = dict.fromkeys((*self.for_esr, row.competence_reference))
        return self.model_copy(update={"for_esr": tuple(for_esr)})

    @property
    def rules(self) -> tuple[Any, ...]:
        """The rules that affect everyone, whatever is mapped."""
        return (self.accept, self.for_esr, self.dates, self.renewals, self.basis, self.unassigned)


class MappingCode(Code):
    """Results of checking mappings. ``ME`` codes are errors, which block applying; ``MW`` codes are warnings."""

    ME01 = ("ME01", "ESR has not sent a definition of this competence", "Check the ID or name against ESR.")
    ME02 = ("ME02", "2 identical mappings apply at the same time", "Remove one, or end one before the other starts.")
    ME03 = ("ME03", "the mappings form a loop", "Change one of the listed mappings to go in one direction only.")
    ME04 = (
        "ME04",
        "a completion would be sent to ESR as 2 versions of the same competence",
        "Set the older version to 'to-lms', or end it before the newer one starts.",
    )
    ME05 = (
        "ME05",
        "a certification is sent to ESR as different competences from the ones it is received as",
        "Set one of the competences it is received as to direction 'both', or correct the direction.",
    )
    ME06 = (
        "ME06",
        "the LMS has no certification with this ID number",
        (
            "Choose one from the list, or give it this ID number in the LMS. Totara's certifications and Moodle's "
            "courses can be mapped, but not Totara's programmes or courses: put those in a certification."
        ),
    )
    ME07 = (
        "ME07",
        "a mapping has the ID of one competence and the name of another",
        "Remove the one that you do not mean.",
    )
    MW01 = (
        "MW01",
        "a CSTF competence is not mapped to the LMS",
        "Add a mapping. Until then, it is recorded as evidence.",
    )
    MW02 = (
        "MW02",
        "a CSTF competence is not mapped to ESR",
        "Add a mapping if the trust provides this training in the LMS.",
    )
    MW03 = (
        "MW03",
        "the competence is not in the CSTF or on the trust's own list, so completions are not sent to ESR",
        (
            "To send them, list it under 'for_esr': tick 'Send this local competence to ESR' in the mapping's form, "
            "or use 'mappings add --for-esr'. Otherwise set the mapping to 'to-lms'."
        ),
    )
    MW04 = (
        "MW04",
        "ESR ended the competence and replaced it with a new version",
        "Apply the draft that maps the new version.",
    )
    MW05 = (
        "MW05",
        "the certification in an ended mapping is no longer in the LMS",
        (
            "If the achievements from that period have reached the LMS, no action is needed. Otherwise map it to "
            "another certification."
        ),
    )
    MW06 = (
        "MW06",
        "the certification's renewal settings in the LMS differ from the mappings",
        "Remove it from 'renewals'. The bridge gets these settings from the LMS.",
    )
    MW07 = (
        "MW07",
        "the LMS cannot certify anyone because the certification's periods are not usable",
        "Set an active period and a window period for it in the LMS.",
    )
    MW08 = (
        "MW08",
        "one certification stands for several subjects, so any one of them in ESR certifies a person in the LMS",
        "Compliance counts only the subject that ESR holds. To require all of them, set these mappings to 'to-esr'.",
    )
    MW09 = (
        "MW09",
        "a competence that is not in the CSTF is sent to ESR",
        "Confirm that your ESR interface accepts it. Otherwise set the mapping to 'to-lms'.",
    )
    MW10 = (
        "MW10",
        "the competence and the certification have different subjects, so untrained people would count as trained",
        "Choose a certification of the same subject. Otherwise the mapping carries nothing until it is confirmed.",
    )
    MW11 = (
        "MW11",
        "the competence and the certification have different levels or topics",
        "Choose a certification of the same level and topic. Otherwise it carries nothing until it is confirmed.",
    )
    MW12 = (
        "MW12",
        "'basis' has a choice for a course that is not mapped",
        "Write its ID number as in the mappings, or remove the choice.",
    )
    MW13 = (
        "MW13",
        "the framework does not know a national name, or the subject of an acceptance rule",
        "Add it to your framework file, or list the name there under 'ignore' (docs/reference/framework.md).",
    )
    MW14 = (
        "MW14",
        "ESR gave a competence the name of other training, and it keeps its earlier meaning",
        "In your framework file, list its ID under the 'competences' of the right level (docs/reference/framework.md).",
    )
    MW15 = (
        "MW15",
        "a competence's level is an assumption",
        "If the level is wrong, give the name another one in your framework file (docs/reference/framework.md).",
    )
    MW16 = (
        "MW16",
        "ESR changed a renewal period, and earlier training keeps the period of its day",
        "To apply the new period to all training, set 'dates.period' to 'current'.",
    )
    MW17 = (
        "MW17",
        "ESR has not sent its competences yet, so the mappings wait for its first full file",
        "You can apply them now. Check them again after that file, which shows any mistyped competence.",
    )
    MW18 = (
        "MW18",
        "a mapped certification has been deleted from the LMS",
        "Say what replaces it, or that it has ended (docs/reference/catalogue.md).",
    )
    MW19 = (
        "MW19",
        "a competence is mapped both by name and by ID, and only its mappings by ID write to the LMS",
        "If both should apply, give this mapping the competence's ID too.",
    )


def mappings_from_config(trust: MappingSet | None) -> MappingSet:
    """Return the mappings among a trust's settings."""
    if trust is None:
        return MappingSet()
    return MappingSet(**{name: getattr(trust, name) for name in MappingSet.model_fields})


def mappings_to_json(mapping_set: MappingSet) -> dict[str, Any]:
    """Return a set as JSON, omitting the defaults."""
    return mapping_set.model_dump(mode="json", by_alias=True, exclude_defaults=True)


def mappings_to_yaml(mapping_set: MappingSet) -> str:
    """Return a set as YAML that ``mappings_from_yaml`` can read."""
    document = mappings_to_json(mapping_set)
    if mapping_set.mappings:
        document.setdefault("for_esr", [])  # so that the text means the same in any bridge.yaml
    return write_yaml(document)


def mappings_from_yaml(text: str) -> MappingSet:
    """Parse a set from YAML. Raises DecisionError with line and key."""
    return parse_yaml(MappingSet, text, "mappings")


def mappings_from_json(data: object) -> MappingSet:
    """Parse a set from JSON. Raises DecisionError naming each invalid key."""
    return parse_json(MappingSet, data, "mappings")
