"""What the HTTP contracts of the mappings and of the requirements share: drafts, versions and their edits."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from typing import Annotated, Any, Final, Literal

from pydantic import Field

from shared.common.counts import format_count
from shared.contracts.base import MAX_BIGINT, Attributed, Identifier, Reason, RequestModel, ResponseModel, Timestamp
from shared.contracts.command import Option, Table

Document = Annotated[
    dict[str, Any],
    Field(description="Mappings or requirements, as described in docs/reference/mapping.md or requirements.md."),
]
StateChecksum = Annotated[
    str, Field(description="Changes with the active version, the scheduled versions and the draft.")
]


_CONFLICT_ADVICE: Final = (
    "To keep the draft's edits, apply with --overrule. To keep the others, use 'discard --conflicts'."
)


class VersionRequest(Reason):
    """A request to change the draft or the active version. With a checksum, it is refused if they have changed."""

    checksum: Annotated[
        Identifier | None,
        Field(description="The checksum that was shown. Nothing is done if anything has changed since."),
    ] = None


class DraftRequest(VersionRequest):
    """A request to edit the draft. Without ``based_on``, the content replaces the draft's."""

    content: Document
    based_on: Identifier | None = Field(
        default=None, description="The checksum of what was edited. Only the differences from that are saved."
    )


class DiscardRequest(VersionRequest):
    """A request to discard the draft."""

    conflicts: bool = Field(default=False, description="Discard only the edits that conflict with another version.")


class ApplyRequest(VersionRequest):
    """A request to apply the draft. ``day`` is the effective date and defaults to today."""

    day: date | None = None
    overrule: bool = Field(default=False, description="Where an edit conflicts with another version, use the draft's.")


class UndoRequest(VersionRequest):
    """A request to roll back the active version, or to cancel a scheduled one."""

    version: int | None = Field(
        default=None, ge=0, le=MAX_BIGINT, description="The active or a scheduled version. Default: the last applied."
    )


class CheckQuery(RequestModel):
    """The version to check."""

    version: int | None = Field(
        default=None, ge=0, le=MAX_BIGINT, description="Defaults to the draft, or else the active version."
    )


class UndoQuery(RequestModel):
    """Chooses what to preview."""

    undo: bool = Field(default=False, description="Preview rolling back the active version, instead of the draft.")


class RuleEdit(ResponseModel):
    """One rule before and after an edit, in words. One of the two is empty if the rule is added or removed."""

    before: str
    after: str
    conflict: str = Field(default="", description="What another version does to the same rule, if it does.")

    def describe(self) -> str:
        """Return the edit as sentences."""
        if self.before and self.after:
            sentence = f"Changes '{self.before}' to '{self.after}'."
        else:
            sentence = f"Adds '{self.after}'." if self.after else f"Removes '{self.before}'."
        return f"{sentence} Conflict: {self.conflict}." if self.conflict else sentence


RuleEdits = Annotated[Sequence[RuleEdit], Field(description="The rules that it changes.")]


class ScheduledVersion(ResponseModel):
    """A version that takes effect on a later day."""

    version: int
    from_: date = Field(alias="from")


class ScheduledEdits(ScheduledVersion):
    """A scheduled version with its edits."""

    edits: RuleEdits = ()


class Draft(ResponseModel):
    """The draft, and who last changed it. Its content is the active version with its edits."""

    version: int
    who: str
    why: str
    at: Timestamp
    content: Document
    edits: RuleEdits = ()


class Versions(ResponseModel):
    """The active version, the scheduled ones and the draft. Version 0 is ``bridge.yaml``."""

    version: int
    in_force: Document
    later: ScheduledVersion | None = Field(description="The first of the scheduled versions.")
    scheduled: Sequence[ScheduledEdits] = ()
    draft: Draft | None
    checksum: StateChecksum = ""

    @property
    def editable(self) -> dict[str, Any]:
        """What an edit starts from: the draft, or else the active version."""
        return self.draft.content if self.draft else self.in_force

    @property
    def active_base(self) -> str:
        """The ``based_on`` for an edit of the active version, whatever the draft has."""
        return f"{self.checksum}-active" if self.draft else self.checksum


class VersionPreview(ResponseModel):
    """The version that would become active, and the rules that this changes."""

    version: int
    in_place_of: int
    edits: RuleEdits = ()
    checksum: StateChecksum = ""
    action: Literal["apply", "undo"] = Field(default="apply", description="The operation that has this effect.")

    def describe_edits(self) -> list[str]:
        """Return a sentence for each edit."""
        sentences = [edit.describe() for edit in self.edits] or ["It changes no rule."]
        return [*sentences, _CONFLICT_ADVICE] if any(edit.conflict for edit in self.edits) else sentences


class MappingAction(Attributed):
    """An entry in the history of the versions."""

    at: Timestamp
    action: str
    version: int


class SavedEdits(ResponseModel):
    """The draft's version or, if nothing had to be saved and there is no draft, the active one."""

    version: int
    edits: int = Field(default=0, description="How many rules this request has added, changed or removed.")


class DiscardedDraft(ResponseModel):
    """The version that was discarded, or whose conflicting edits were."""

    discarded: int


class MappingQuestion(ResponseModel):
    """A replaced mapping that may have been wrong, with the records copied each way that no mapping covers now."""

    number: int
    competence_id: str
    competence: str
    certification: str
    to_esr: int
    to_lms: int
    at: Timestamp


Questions = Annotated[Sequence[MappingQuestion], Field(description="Replaced mappings that need an answer, if any.")]


class AppliedVersion(ScheduledVersion):
    """The applied version and the number of people to be re-derived."""

    people: int
    questions: Questions = ()


class UndoneVersion(ResponseModel):
    """The version that was undone, and the one that is active now."""

    undone: int
    version: int
    people: int
    questions: Questions = ()


def describe_edits(response: Mapping[str, Any]) -> Iterator[str]:
    """Yield a line for each of the ``edits`` of a response."""
    for edit in response.get("edits", ()):
        yield RuleEdit.model_validate(edit).describe()


def describe_saved(response: Mapping[str, Any]) -> Iterator[str]:
    """Yield what a request to edit the draft has done."""
    if response.get("edits"):
        yield f"Saved {format_count(response['edits'], 'edit')} in the draft, version {response['version']}."
    else:
        yield "This changes no rule."


def describe_next_step(noun: str) -> str:
    """Return the last line of a preview's text."""
    version = "[ --version {in_place_of}{request.undo!x}]"
    return f"next: esrbridge {noun} {{action}} {{target}}{version} --checksum {{checksum}} --why REASON"


HISTORY_TEXT: Final = Table(
    {"When": "{at}", "Action": "{action}", "Version": "{version}", "Who": "{who}", "Why": "{why}"},
    empty="Nothing has been changed.",
)
DISCARDED_TEXT: Final = "Discarded [the conflicting edits of {request.conflicts!x}]the draft, version {discarded}."
APPLIED_TEXT: Final = "Version {version} is active from {from}.[ It concerns {people:person/people}.]"
UNDONE_TEXT: Final = "Undid version {undone}. Version {version} is active.[ It concerns {people:person/people}.]"
START_OPTION: Final = Option("day", "The day on which it becomes active: today or later.", name="--from")
