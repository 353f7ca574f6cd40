"""HTTP contract of ``competency`` for a trust's training requirements. Versions work as they do for mappings."""

from collections.abc import Iterator
from typing import Any, Final

from pydantic import AwareDatetime, Field

from shared.common.counts import format_count
from shared.contracts.attention.issues import IssueKind
from shared.contracts.base import TRUST, NoParameters, Reason, ResponseModel
from shared.contracts.command import Command, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.reporting.requirement_source import SourceStatus
from shared.contracts.rights import Right
from shared.contracts.training.versions import (
    APPLIED_TEXT,
    DISCARDED_TEXT,
    HISTORY_TEXT,
    START_OPTION,
    UNDONE_TEXT,
    AppliedVersion,
    ApplyRequest,
    CheckQuery,
    DiscardedDraft,
    DiscardRequest,
    DraftRequest,
    MappingAction,
    SavedEdits,
    UndoneVersion,
    UndoQuery,
    UndoRequest,
    VersionPreview,
    Versions,
    describe_next_step,
)
from shared.formats.cstf import format_competence_name


class AcceptChangesRequest(Reason):
    """A decision that changes to the requirements are right."""

    kind: IssueKind | None = None
    latest: AwareDatetime | None = Field(default=None, description="Leaves out the changes that were found later.")


class AcceptedChanges(ResponseModel):
    """How many changes were accepted."""

    accepted: int


class RuleEffect(ResponseModel):
    """The people that a rule names. ESR's requirements or a more specific rule may take its place for some."""

    number: int
    requirement: str
    people: int
    replaced_by_esr: int
    covered: int


class RuleWarning(ResponseModel):
    """A reason why requirements may not do what was meant, and the numbers of the rules concerned."""

    code: str
    message: str
    advice: str
    rules: list[int]


class EsrRequirementEffect(ResponseModel):
    """Training that ESR requires, and of how many people."""

    requirement: str
    people: int


class RequirementCheck(ResponseModel):
    """The effect of a version on today's staff. ``esr_requirements`` counts ESR's records in force."""

    version: int
    people: int
    esr_requirements: int
    from_esr: list[EsrRequirementEffect]
    rules: list[RuleEffect]
    warnings: list[RuleWarning]
    requirements: SourceStatus = Field(default_factory=SourceStatus)


class TrainingChoice(ResponseModel):
    """Something that can be required, with the fields of a rule that requires it."""

    label: str
    rule: dict[str, str]


class AudienceChoice(ResponseModel):
    """A value for one of a rule's lists. ``depth`` is an organisation's level in the tree."""

    value: str
    label: str
    depth: int
    people: int


class RequirementChoices(ResponseModel):
    """The pick lists. ``subjects`` has titles by key, ``competences`` names by ID, and ``audiences`` is by list."""

    training: list[TrainingChoice]
    subjects: dict[str, str]
    competences: dict[str, str]
    audiences: dict[str, list[AudienceChoice]]
    default_subjects: list[str]
    """The keys of the subjects that every employee needs while there are no rules."""


class RequirementTotals(ResponseModel):
    """How many requirements there are over all people, and how many are met."""

    required: int
    valid: int
    is_known: bool = Field(default=True, description="False while ESR's staff or the LMS's assignments are awaited.")

    def describe(self) -> str:
        """Return how many are met, in words."""
        return f"{self.valid:,} of {self.required:,}" if self.is_known else "not known yet"


class RequirementChange(ResponseModel):
    """The people who would newly need a requirement, no longer need it, or still need it with another result."""

    requirement: str
    added: int
    added_lacking: int
    removed: int
    now_valid: int
    now_lacking: int


class RequirementPreview(VersionPreview):
    """The changes that applying the draft would make today. ``people`` counts those affected."""

    people: int
    before: RequirementTotals
    after: RequirementTotals
    changes: list[RequirementChange]
    notes: list[str] = Field(default_factory=list, description="Why either total cannot be relied on.")

    def describe(self) -> list[str]:
        """Return the effects as sentences."""
        sentences = [
            f"{format_competence_name(change.requirement)}: {change.added:,} newly need it, {change.removed:,} no "
            f"longer do, {change.now_valid:,} now meet it and {change.now_lacking:,} no longer meet it."
            for change in self.changes
        ]
        return [*(sentences or ["It changes nothing for today's staff."]), *self.notes]


_PATH: Final = f"{TRUST}/requirements"

GET_REQUIREMENTS: Final = Operation("competency", "GET", _PATH, NoParameters, Versions, right=Right.SEE)
GET_VERSION: Final = Operation(
    "competency", "GET", f"{_PATH}/versions/{{number}}", NoParameters, dict[str, Any], right=Right.SEE
)
GET_BASE: Final = Operation(
    "competency", "GET", f"{_PATH}/bases/{{checksum}}", NoParameters, dict[str, Any], right=Right.SEE
)
LIST_HISTORY: Final = Operation(
    "competency", "GET", f"{_PATH}/history", NoParameters, list[MappingAction], right=Right.SEE
)
CHECK: Final = Operation("competency", "GET", f"{_PATH}/check", CheckQuery, RequirementCheck, right=Right.SEE)
LIST_CHOICES: Final = Operation(
    "competency", "GET", f"{_PATH}/choices", NoParameters, RequirementChoices, right=Right.SEE
)
PREVIEW_DRAFT: Final = Operation(
    "competency", "GET", f"{_PATH}/preview", UndoQuery, RequirementPreview, slow=True, right=Right.SEE
)
ACCEPT_CHANGES: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/accept",
    AcceptChangesRequest,
    AcceptedChanges,
    Audit("requirements: accept", "{kind}"),
    right=Right.RESOLVE,
)
SAVE_DRAFT: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/draft",
    DraftRequest,
    SavedEdits,
    Audit("requirements: draft", "draft"),
    right=Right.DRAFT,
)
DISCARD_DRAFT: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/discard",
    DiscardRequest,
    DiscardedDraft,
    Audit("requirements: discard", "draft"),
    right=Right.DRAFT,
)
APPLY_DRAFT: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/apply",
    ApplyRequest,
    AppliedVersion,
    Audit("requirements: apply", "draft"),
    right=Right.APPLY,
)
UNDO_VERSION: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/undo",
    UndoRequest,
    UndoneVersion,
    Audit("requirements: undo", "requirements"),
    right=Right.APPLY,
)


def _describe_check(check: dict[str, Any]) -> Iterator[str]:
    yield f"Version {check['version']}" if check["version"] else "From bridge.yaml"
    source = SourceStatus.model_validate(check.get("requirements", {}))
    if source.uses_lms:
        yield "The LMS's assignments are requirements."
    if source.warning:
        yield source.warning
    for rule in check["rules"]:
        replaced = f", replaced by ESR's requirements: {rule['replaced_by_esr']:,}" if rule["replaced_by_esr"] else ""
        people = rule["people"] - rule["replaced_by_esr"]
        yield f"{rule['number']:>3}. {format_competence_name(rule['requirement'])} (people: {people:,}{replaced})"
    for warning in check["warnings"]:
        yield f"warning {warning['code']}: {warning['message']} {warning['advice']}"
    yield f"rules: {len(check['rules'])}, warnings: {len(check['warnings'])}"


def _describe_totals(response: dict[str, Any]) -> Iterator[str]:
    preview = RequirementPreview.model_validate(response)
    people = format_count(preview.people, "person", "people")
    effect = f"affects {people}" if preview.after.is_known else "can be applied, but its effect is not known yet"
    yield f"Version {preview.version} in place of version {preview.in_place_of} {effect}."
    yield from preview.describe_edits()
    yield f"Requirements met: {preview.before.describe()}{' now' if preview.before.is_known else ''}."
    yield f"Afterwards: {preview.after.describe()}."


COMMANDS: Final = (
    Command(
        "requirements check",
        CHECK,
        """Show how many people each rule applies to, and warn of rules and ESR requirements without effect.

        Warnings do not change the exit code.
        """,
        text=_describe_check,
        pipes_text=True,
    ),
    Command(
        "requirements history",
        LIST_HISTORY,
        "List the changes to the requirements, newest first, with who and why.",
        text=HISTORY_TEXT,
    ),
    Command(
        "requirements discard", DISCARD_DRAFT, "Discard the draft, or only its conflicting edits.", text=DISCARDED_TEXT
    ),
    Command(
        "requirements preview",
        PREVIEW_DRAFT,
        "Show the rules that the draft changes, and how that changes what people need. Nothing is applied.",
        text=(
            _describe_totals,
            lambda preview: preview.get("notes", ()),
            Table(
                {
                    "Added": "{added:,}",
                    "Added, not met": "{added_lacking:,}",
                    "Removed": "{removed:,}",
                    "Now met": "{now_valid:,}",
                    "Now not met": "{now_lacking:,}",
                    "Requirement": "{requirement!c}",
                },
                of="changes",
            ),
            describe_next_step("requirements"),
        ),
    ),
    Command(
        "requirements apply",
        APPLY_DRAFT,
        "Make the draft active, today or on a later day.",
        (START_OPTION,),
        text=APPLIED_TEXT,
    ),
    Command(
        "requirements accept",
        ACCEPT_CHANGES,
        "Accept the changes that `requirements check` warns of, so that a month can close. This cannot be undone.",
        (Option("kind", "Only the changes of this kind of task, such as requirements-jump.", kind=str),),
        omit=("latest",),
        text="Accepted {accepted:change}.",
    ),
    Command(
        "requirements undo",
        UNDO_VERSION,
        "Go back to the previous version, or cancel one that is not active yet.",
        text=UNDONE_TEXT,
    ),
)
