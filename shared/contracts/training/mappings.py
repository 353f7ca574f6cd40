"""HTTP contract of ``competency`` for mappings between competences and certifications."""

from collections.abc import Sequence
from datetime import date
from typing import Annotated, Any, Final, Literal

from pydantic import Field

from shared.contracts.base import (
    TRUST,
    Attributed,
    Counts,
    Identifier,
    NoParameters,
    Reason,
    RequestModel,
    ResponseModel,
    SampleLimit,
    Timestamp,
)
from shared.contracts.command import Argument, Command, Each, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right
from shared.contracts.training.catalogue import CatalogueChange, EntryAnswer
from shared.contracts.training.competency import SampleQuery, TrainingDecision

MappingDocument = dict[str, Any]
"""A set of mappings. ``shared.config.mappings`` defines and validates the format; see docs/reference/mapping.md."""

_Document = Annotated[
    MappingDocument, Field(description="A set of mappings, as described in docs/reference/mapping.md.")
]


StateChecksum = Annotated[
    str, Field(description="Changes with the active version, the scheduled version and the draft.")
]


class VersionRequest(Reason):
    """A request to change the draft or the active version. With a checksum, it is refused if they have changed."""

    checksum: Annotated[
        Identifier | None,
        Field(
            description="The checksum that was shown. Nothing is done if anything has changed since.",
        ),
    ] = None


class DraftRequest(VersionRequest):
    """A request to replace the draft's entire content."""

    content: _Document


class ApplyRequest(VersionRequest):
    """A request to apply the draft. ``day`` is the effective date and defaults to today."""

    day: date | None = None


_SubjectsConfirmed = Annotated[
    bool,
    Field(
        description="Go ahead although a mapping joins different subjects, levels or topics. A refusal names it.",
    ),
]


class ApplyMappingsRequest(ApplyRequest):
    """A request to apply the draft of the mappings. ``day`` is the effective date and defaults to today."""

    confirmed: _SubjectsConfirmed = False


class UndoMappingsRequest(VersionRequest):
    """A request to restore the previous mappings, or to cancel a scheduled version."""

    confirmed: _SubjectsConfirmed = False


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


class MappingQuestion(ResponseModel):
    """A replaced mapping that may have been wrong, with the records copied each way that no mapping covers now."""

    number: int
    competence_id: str
    competence: str
    certification: str
    to_esr: int
    to_lms: int
    at: Timestamp


_Questions = Annotated[Sequence[MappingQuestion], Field(description="Replaced mappings that need an answer, if any.")]


class PreviewQuery(RequestModel):
    """Limits the number of person IDs listed for each change."""

    limit: SampleLimit = 10


class ScheduledVersion(ResponseModel):
    """A version that takes effect on a later day."""

    version: int
    from_: date = Field(alias="from")


class Draft(ResponseModel):
    """The draft, and who last changed it."""

    version: int
    who: str
    why: str
    at: Timestamp
    content: _Document


class Mappings(ResponseModel):
    """The active mappings, the scheduled version and the draft."""

    version: int
    in_force: _Document
    later: ScheduledVersion | None
    draft: Draft | None
    checksum: StateChecksum = ""
    questions: _Questions = ()
    changes: Annotated[
        Sequence[CatalogueChange],
        Field(description="The changes of the LMS's catalogue that need an answer, if any."),
    ] = ()


class MappingAction(Attributed):
    """An entry in the history of the mappings."""

    at: Timestamp
    action: str
    version: int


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


class SavedDraft(ResponseModel):
    """The draft's version, and its number of mappings."""

    version: int
    mappings: int


class DiscardedDraft(ResponseModel):
    """The version that was discarded."""

    discarded: int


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


class AffectedPeople(ResponseModel):
    """A count of affected people, with examples."""

    people: int
    person_ids: Annotated[list[str], PERSONAL] = Field(default_factory=list)


class PreviewTotals(ResponseModel):
    """The number of people who gain or lose training in one direction."""

    gain: int
    lose: int


class PreviewChange(ResponseModel):
    """The people who gain or lose training because of one mapping."""

    direction: str
    competence_id: str
    competence: str
    certification: str
    gain: AffectedPeople
    lose: AffectedPeople


class Preview(ResponseModel):
    """The changes that applying the draft would make. ``people`` is keyed by direction."""

    version: int
    in_place_of: int
    people_looked_at: int
    people: dict[str, PreviewTotals]
    changes: list[PreviewChange]
    declined: Annotated[
        Sequence[str],
        Field(description="What the draft newly declines to map, and whom that affects."),
    ] = ()
    checksum: StateChecksum = ""


class AppliedVersion(ScheduledVersion):
    """The applied version and the number of people to be re-derived."""

    people: int
    questions: _Questions = ()


class UndoneVersion(ResponseModel):
    """The version that was undone, and the one that is active now."""

    undone: int
    version: int
    people: int
    questions: _Questions = ()


_PATH: Final = f"{TRUST}/mappings"

GET_MAPPINGS: Final = Operation("competency", "GET", _PATH, NoParameters, Mappings, right=Right.SEE)
GET_VERSION: Final = Operation(
    "competency", "GET", f"{_PATH}/versions/{{number}}", NoParameters, MappingDocument, right=Right.SEE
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
CHECK_DRAFT: Final = Operation("competency", "GET", f"{_PATH}/check", NoParameters, MappingCheck, right=Right.SEE)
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
    VersionRequest,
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

HISTORY_TEXT: Final = Table(
    {"When": "{at}", "Action": "{action}", "Version": "{version}", "Who": "{who}", "Why": "{why}"},
    empty="Nothing has been changed.",
)
DISCARDED_TEXT: Final = "Discarded the draft, version {discarded}."
APPLIED_TEXT: Final = "Version {version} is active from {from}.[ It affects {people:person/people}.]"
UNDONE_TEXT: Final = "Undid version {undone}. Version {version} is active.[ It affects {people:person/people}.]"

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
        "Show the active mappings, any scheduled version, the draft, and the open questions and changes.",
        text=(
            "Version {version} is active.[ Version {later.version} follows on {later.from}.]",
            Each(_MAPPING_TEXT, of="in_force.mappings", empty="Nothing is mapped."),
            "[Not for ESR: {in_force.not_for_esr}]",
            "[Competences that do not count: {in_force.not_for_lms}]",
            "[The draft is version {draft.version}, changed by {draft.who} on {draft.at}: {draft.why}]",
            Each(_MAPPING_TEXT, of="draft.content.mappings"),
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
    Command("mappings discard", DISCARD_DRAFT, "Discard the draft.", text=DISCARDED_TEXT),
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
        "Show who would be affected by applying the draft, and how. Nothing is applied.",
        (Option("limit", "Maximum person IDs to list per change."),),
        text=(
            "Version {version} in place of version {in_place_of}, for {people_looked_at:person/people}:",
            Each(
                "{competence!c}[, certification {certification}], {direction}",
                "[  {gain.people:person gains/people gain} it][, including {gain.person_ids}]",
                "[  {lose.people:person loses/people lose} it][, including {lose.person_ids}]",
                of="changes",
                empty="Nobody's training would change.",
            ),
            "[Declined: {declined}]",
            Each("In all, {key}: {value.gain:,} gain and {value.lose:,} lose training.", of="people"),
            "[next: esrbridge mappings apply {target} --checksum {checksum} --why REASON]",
        ),
    ),
    Command(
        "mappings apply",
        APPLY_DRAFT,
        """Make the draft active, today or on a later day.

        The training of the people affected is translated again.
        """,
        (Option("day", "Business day on which it becomes active.", name="--from"), _CONFIRM),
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
