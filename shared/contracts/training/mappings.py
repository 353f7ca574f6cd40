"""HTTP contract of ``competency`` for mappings between competences and certifications."""

from collections.abc import Iterator, Sequence
from datetime import date
from typing import Annotated, Any, Final, Literal

from pydantic import Field

from shared.contracts.base import (
    TRUST,
    Counts,
    Identifier,
    NoParameters,
    Reason,
    ResponseModel,
    SampleLimit,
)
from shared.contracts.command import Argument, Command, Each, Option, Table
from shared.contracts.lms.effects import Effects
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right
from shared.contracts.training.catalogue import CatalogueChange, EntryAnswer
from shared.contracts.training.competency import SampleQuery, TrainingDecision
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
    Questions,
    SavedEdits,
    UndoneVersion,
    UndoQuery,
    UndoRequest,
    VersionPreview,
    VersionRequest,
    Versions,
    describe_edits,
    describe_next_step,
)

MappingDocument = dict[str, Any]
"""A set of mappings. ``shared.config.mappings`` defines and validates the format; see docs/reference/mapping.md."""

_SubjectsConfirmed = Annotated[
    bool,
    Field(
        description="Go ahead although a mapping joins different subjects, levels or topics. A refusal names it.",
    ),
]


class ApplyMappingsRequest(ApplyRequest):
    """A request to apply the draft of the mappings. ``day`` is the effective date and defaults to today."""

    confirmed: _SubjectsConfirmed = False


class UndoMappingsRequest(UndoRequest):
    """A request to restore the previous mappings, or to cancel a scheduled version."""

    confirmed: _SubjectsConfirmed = False


Directions = Annotated[
    Sequence[str],
    Field(description="Where training really goes for each mapping: both, to-lms, to-esr or, if nowhere, empty."),
]

Answer = Literal["ended", "wrong"]


class AnswerRequest(Reason):
    """The answer to a question about a replaced mapping."""

    number: int = Field(ge=1, description="The question's number.")
    answer: Answer = Field(description="ended: its training stays. wrong: a recall of its training is opened.")


class SettleRequest(VersionRequest):
    """The answer about one entry of a change of the catalogue. It is added to the draft."""

    entry: str = Field(min_length=1, max_length=700, pattern=r"^[^\x00]*$", description="The entry's key.")
    answer: EntryAnswer = Field(description="What it is.")
    mapped: list[Identifier] = Field(
        default=[],
        max_length=100,
        description="The mapped certification that it replaces or counts for, if that is not the one suggested.",
    )
    competence: Identifier = Field(
        default="", description="For the answer 'new', the ID of its competence, if that is not the one suggested."
    )


class AnsweredQuestion(ResponseModel):
    """An answer, with the number of the recall that it opened, if there was anything to recall."""

    number: int
    answer: str
    recall: int | None


class PreviewQuery(UndoQuery):
    """Chooses what to preview, and how many person IDs to list for each change."""

    limit: SampleLimit = 10


class Mappings(Versions):
    """The active mappings, the scheduled versions and the draft."""

    directions: Directions = ()
    questions: Questions = ()
    changes: Annotated[
        Sequence[CatalogueChange],
        Field(description="The changes of the LMS's catalogue that need an answer, if any."),
    ] = ()


class UnmappedTraining(ResponseModel):
    """A competence or certification that has records but no mapping."""

    kind: str
    name: str
    competence_id: str | None
    records: int
    people: int


class RenewalWarning(TrainingDecision):
    """A training decision for which ESR and the LMS calculate different dates."""

    person_id: str
    warning: str


class RenewalWarnings(ResponseModel):
    """Warnings counted by code, with examples."""

    codes: Counts
    warnings: Annotated[list[RenewalWarning], PERSONAL] = Field(default_factory=list)


class Certification(ResponseModel):
    """A certification in the LMS, and the competences mapped to it."""

    idnumber: str
    name: str
    renewal: str
    active_period: str
    window_period: str
    minimum_active_period: str
    counts_early_renewals: bool = False
    id: int = Field(default=0, description="The LMS's own ID, or 0 if the driver gives none.")
    created: int = Field(default=0, description="When it was made, in epoch seconds, or 0.")
    is_hidden: bool = False
    renamed_to: str = Field(default="", description="Its ID number in the LMS, if that has been edited.")
    mapped: list[str]


class CertificationChoice(ResponseModel):
    """A certification that can be mapped. Name and period are empty if the LMS does not list them."""

    idnumber: str
    name: str
    period: str


class ProposedMapping(ResponseModel):
    """An unmapped competence and its best-matching certification."""

    competence_id: str
    competence: str
    subject: str
    period: str
    people: int
    direction: str
    ended: bool
    certification: str
    sure: bool
    reason: str
    others: list[str]


class Proposal(ResponseModel):
    """Proposed mappings. ``listed`` is true if the certifications come from the LMS's own list."""

    version: int
    listed: bool
    certifications: list[CertificationChoice]
    competences: list[ProposedMapping]
    has_definitions: bool = Field(default=True, description="False until ESR has sent its competences.")


class CompetenceDefinition(ResponseModel):
    """A competence in ESR. Subject, level, topic and period are null outside the CSTF."""

    competence_id: str
    competence: str
    from_: date = Field(alias="from")
    until: date | None
    subject: str | None
    level: str | None
    topic: str | None
    period: str | None


class SavedDraft(SavedEdits):
    """What was saved, and the draft's number of mappings."""

    mappings: int


class MappingFinding(ResponseModel):
    """An error or warning. ``mappings`` lists the affected row numbers, starting at 1."""

    code: str
    level: str
    mappings: list[int]
    sentence: str
    needs_confirmation: bool = False


class MappingCheck(ResponseModel):
    """The result of validating a version."""

    version: int
    errors: int
    findings: list[MappingFinding]
    directions: Directions = ()


class Preview(Effects, VersionPreview):
    """The rules that would change, and what the LMS and ESR would then receive."""

    people_looked_at: int
    declined: Annotated[
        Sequence[str],
        Field(description="What the draft newly declines to map, and whom that affects."),
    ] = ()

    def describe(self) -> list[str]:
        """Return the effects as sentences."""
        return [*super().describe(), *self.declined]


_PATH: Final = f"{TRUST}/mappings"

GET_MAPPINGS: Final = Operation("competency", "GET", _PATH, NoParameters, Mappings, right=Right.SEE)
GET_VERSION: Final = Operation(
    "competency", "GET", f"{_PATH}/versions/{{number}}", NoParameters, MappingDocument, right=Right.SEE
)
GET_BASE: Final = Operation(
    "competency", "GET", f"{_PATH}/bases/{{checksum}}", NoParameters, MappingDocument, right=Right.SEE
)
LIST_HISTORY: Final = Operation(
    "competency", "GET", f"{_PATH}/history", NoParameters, list[MappingAction], right=Right.SEE
)
LIST_UNMAPPED: Final = Operation(
    "competency", "GET", f"{_PATH}/missing", NoParameters, list[UnmappedTraining], right=Right.SEE
)
LIST_WARNINGS: Final = Operation(
    "competency", "GET", f"{_PATH}/warnings", SampleQuery, RenewalWarnings, right=Right.SEE
)
LIST_CERTIFICATIONS: Final = Operation(
    "competency", "GET", f"{_PATH}/certifications", NoParameters, list[Certification], right=Right.SEE
)
GET_PROPOSAL: Final = Operation("competency", "GET", f"{_PATH}/proposal", NoParameters, Proposal, right=Right.DRAFT)
LIST_DEFINITIONS: Final = Operation(
    "competency", "GET", f"{_PATH}/definitions", NoParameters, list[CompetenceDefinition], right=Right.SEE
)
CHECK_DRAFT: Final = Operation("competency", "GET", f"{_PATH}/check", CheckQuery, MappingCheck, right=Right.SEE)
PREVIEW_DRAFT: Final = Operation(
    "competency", "GET", f"{_PATH}/preview", PreviewQuery, Preview, slow=True, right=Right.SEE
)
SAVE_DRAFT: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/draft",
    DraftRequest,
    SavedDraft,
    Audit("mappings: draft", "draft"),
    right=Right.DRAFT,
)
DISCARD_DRAFT: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/discard",
    DiscardRequest,
    DiscardedDraft,
    Audit("mappings: discard", "draft"),
    right=Right.DRAFT,
)
APPLY_DRAFT: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/apply",
    ApplyMappingsRequest,
    AppliedVersion,
    Audit("mappings: apply", "draft"),
    202,
    right=Right.APPLY,
)
UNDO_VERSION: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/undo",
    UndoMappingsRequest,
    UndoneVersion,
    Audit("mappings: undo", "mappings"),
    202,
    right=Right.APPLY,
)
ANSWER_QUESTION: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/answer",
    AnswerRequest,
    AnsweredQuestion,
    Audit("mappings: answer", "question {number}: {answer}"),
    right=Right.APPLY,
)
SETTLE_ENTRY: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/settle",
    SettleRequest,
    SavedDraft,
    Audit("mappings: settle", "{entry}: {answer}"),
    right=Right.DRAFT,
)

_QUESTIONS_TEXT: Final = (
    Each(
        "Question {number}: did the mapping of {competence!c} to {certification} end, or was it wrong?",
        "  It leaves {to_esr:record} for ESR and {to_lms:record} for the LMS.",
        of="questions",
    ),
    "[Answer ended or wrong: esrbridge mappings answer {target} NUMBER ANSWER --why REASON{questions!x}]",
)
_MAPPING_TEXT: Final = (
    "  {row}. {certification}: [{competence!c}][ (ID {competence_id})][, only {direction}][, from {from}]"
    "[, until {until}][, expiry {expiry}][ {period}][, accepts {accept}]"
)
_LESS_THAN_ASKED: Final = {
    "": "carries nothing",
    "to-lms": "sends nothing to ESR",
    "to-esr": "writes nothing to the LMS",
}


def _describe_directions(response: dict[str, Any]) -> Iterator[str]:
    rows = zip(response["in_force"].get("mappings", ()), response.get("directions", ()), strict=False)
    for number, (row, direction) in enumerate(rows, start=1):
        if direction != row.get("direction", "both"):
            yield f"Mapping {number} {_LESS_THAN_ASKED[direction]}. 'esrbridge mappings check' says why."


def _describe_effects(response: dict[str, Any]) -> Iterator[str]:
    preview = Preview.model_validate(response)
    yield from preview.describe_edits()
    for change in preview.changes:
        yield from change.describe(with_people=True)
    yield from (*preview.notes, *preview.declined, "In all:")
    yield from (f"  {sentence}" for sentence in preview.summarise())


_CONFIRM: Final = Option(
    "confirmed", "Go ahead although a mapping joins different subjects, levels or topics.", name="--confirm"
)

COMMANDS: Final = (
    Command(
        "mappings definitions",
        LIST_DEFINITIONS,
        "List ESR's competence definitions, with subject and level.",
        text=Table(
            {
                "ID": "{competence_id}",
                "From": "{from}",
                "Until": "{until}",
                "CSTF level": "{level}",
                "Competence": "{competence!c}",
            },
            empty="ESR has not sent any competence definitions.",
        ),
    ),
    Command(
        "mappings certifications",
        LIST_CERTIFICATIONS,
        """List the LMS's certifications, if it reports them, and what is mapped to each.

        Totara reports them through its plugin, and Moodle its courses.
        """,
        text=Each(
            "{idnumber}[ (now {renamed_to})]: {name}[, active for {active_period}]",
            "[  mapped to {mapped!c}]",
            empty="The LMS has not reported any certifications.",
        ),
    ),
    Command(
        "mappings proposal",
        GET_PROPOSAL,
        """List unmapped competences, each with a suggested certification and the reason.

        If the LMS does not list its certifications, the suggestions come from those that people have completed.
        """,
        text=(
            Each(
                "{competence!c}[, ID {competence_id}]: {people:person/people}",
                "  [{sure!x}Certain. ][Suggested: {certification}. ]Reason: {reason}[. Others: {others}]",
                of="competences",
                empty="There are no unmapped competences.",
            ),
            "[next: esrbridge mappings add {target} --competence-id ID --certification ID --why REASON{competences!x}]",
        ),
    ),
    Command(
        "mappings missing",
        LIST_UNMAPPED,
        "List the received training that no mapping covers, most frequent first.",
        text=Table(
            {
                "Records": "{records:,}",
                "People": "{people:,}",
                "Kind": "{kind}",
                "ID": "{competence_id}",
                "Name": "{name!c}",
            },
            empty="All the training received is mapped.",
        ),
    ),
    Command(
        "mappings warnings",
        LIST_WARNINGS,
        "List where ESR and the LMS calculate different dates, for certifications with renewal settings.",
        (Option("limit", "Maximum warnings to list. All are counted."),),
        text=(
            Each("{key}: {value:record}", of="codes", empty="ESR and the LMS calculate the same dates."),
            Each(
                "Person {person_id}[, {certification}][, achieved {achieved_on}]",
                "  {warning}",
                of="warnings",
                is_personal=True,
            ),
        ),
    ),
    Command(
        "mappings show",
        GET_MAPPINGS,
        "Show the active mappings, the scheduled versions, the draft, and the open questions and changes.",
        text=(
            "Version {version} is active.",
            Each(_MAPPING_TEXT, of="in_force.mappings", empty="Nothing is mapped."),
            _describe_directions,
            "[Not for ESR: {in_force.not_for_esr}]",
            "[Competences that do not count: {in_force.not_for_lms}]",
            Each("Version {version} follows on {from}:", describe_edits, of="scheduled"),
            "[The draft is version {draft.version}, changed by {draft.who} on {draft.at}: {draft.why}]",
            Each(_MAPPING_TEXT, of="draft.content.mappings"),
            lambda response: describe_edits(response.get("draft") or {}),
            "[Checksum: {checksum}]",
            "With the rules for dates and renewals: esrbridge mappings export {target}",
            *_QUESTIONS_TEXT,
            Each("Change: {text}.", Each("  {key}: {text}", "    Answers: {answers}", of="entries"), of="changes"),
            "[next: esrbridge mappings settle {target} KEY ANSWER --why REASON{changes!x}]",
        ),
    ),
    Command(
        "mappings history",
        LIST_HISTORY,
        "List the changes to the mappings, newest first, with who and why.",
        text=HISTORY_TEXT,
    ),
    Command(
        "mappings discard", DISCARD_DRAFT, "Discard the draft, or only its conflicting edits.", text=DISCARDED_TEXT
    ),
    Command(
        "mappings check",
        CHECK_DRAFT,
        "Check the draft, or the active mappings if there is none. The exit code is 1 if there are errors.",
        text=(
            Each(
                "{level} {code}[ in mapping {mappings}]: {sentence!c}",
                "[  To confirm it, apply with --confirm, or give the mapping 'confirmed: true'.{needs_confirmation!x}]",
                of="findings",
            ),
            "Version {version} has {errors:error}.",
        ),
        attention_if="errors",
    ),
    Command(
        "mappings preview",
        PREVIEW_DRAFT,
        """Show the rules that the draft changes, and what the LMS and ESR would then receive. Nothing is applied.

        Applying the draft approves what its last preview showed, so the limits on surges do not hold that.
        """,
        (Option("limit", "Maximum person IDs to list per change."),),
        text=(
            "Version {version} in place of version {in_place_of}, for {people_looked_at:person/people}:",
            _describe_effects,
            describe_next_step("mappings"),
        ),
    ),
    Command(
        "mappings apply",
        APPLY_DRAFT,
        """Make the draft active, today or on a later day.

        The training of the people affected is translated again.
        """,
        (START_OPTION, _CONFIRM),
        text=(APPLIED_TEXT, *_QUESTIONS_TEXT),
    ),
    Command(
        "mappings undo",
        UNDO_VERSION,
        "Go back to the previous version, or cancel one that is not active yet.",
        (_CONFIRM,),
        text=(UNDONE_TEXT, *_QUESTIONS_TEXT),
    ),
    Command(
        "mappings settle",
        SETTLE_ENTRY,
        """Say what a new, changed or deleted course is, or whether another version of a competence counts.

        'mappings show' lists them with their keys. The answer is added to the draft, which must then be applied.
        """,
        (Argument("entry"), Argument("answer")),
        text=("The draft is version {version}, with {mappings:mapping}.", "next: esrbridge mappings preview {target}"),
    ),
    Command(
        "mappings answer",
        ANSWER_QUESTION,
        """Say whether a changed or removed mapping ended or was wrong.

        If it was wrong, a recall of the training that was copied under it is opened, and waits for approval.
        """,
        (Argument("number"), Argument("answer")),
        text=(
            "Answered question {number}: {answer}.[ Recall {recall} waits for approval.]",
            "[next: esrbridge approvals show {target} recall-{recall}]",
        ),
    ),
)
