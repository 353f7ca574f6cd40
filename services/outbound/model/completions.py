"""The inputs and result of deciding a completion's next step."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import Any, Final, Literal

from services.outbound.model.esr_holdings import Amendments, EsrFeed, SentCompletion
from services.outbound.model.esr_records import NO_CONTEXT, CompletionContent, ItemContext, person_columns
from services.outbound.model.esr_state import CompletionItem
from services.outbound.model.holds import make_digest
from shared.common.basis import DOUBTS, Basis
from shared.esr.abilities import Abilities
from shared.events import Change, LmsCompletion, Person, PersonState

NO_CONTENT: Final = CompletionContent()

CompletionState = Literal[
    "waiting",
    "withheld",
    "written",
    "sent",
    "confirmed",
    "rejected",
    "unsendable",
    "held_by_esr",
    "withdrawn",
    "overdue",
    "settled",
    "worklist",
]
"""A completion's state. ``settled``: an operator abandoned it. ``worklist``: it waits for ESR's administrator."""

WaitsFor = Literal["", "answer", "person", "content", "day", "operator", "approval", "administrator"]


@dataclass(frozen=True, slots=True)
class EsrInterface:
    """ESR's abilities, and what follows from the facts that it takes. The defaults are the built-in profile's."""

    abilities: Abilities = field(default_factory=Abilities)
    tracks_references: bool = True
    """Our reference alone replaces or withdraws a record, so neither can reach any other record."""
    renews_in_place: bool = False
    """The profile shows that ESR keeps one record for each person and competence."""
    takes_held_record_id: bool = False
    takes_expiry: bool = True
    feed_has_record_ids: bool = True
    """If not, the IDs in the feed are the bridge's own, and mean nothing to ESR."""


@dataclass(frozen=True, slots=True)
class EsrTask:
    """A record that ESR's administrator has to change to ``wanted``, or else to delete. ``code`` says why."""

    reference: str
    record_id: str
    held: CompletionContent
    code: str
    wanted: CompletionContent | None = None

    @property
    def instruction(self) -> str:
        """The task in words."""
        if self.wanted is None:
            return "Delete the record."
        return f"Set Date From to {self.wanted.achieved_on} and Date To to {self.wanted.expires_on or 'blank'}."

    @property
    def amendment(self) -> CompletionContent | None:
        """What is left of the completion afterwards. A record that is changed back to other training is not ours."""
        return self.wanted if self.wanted and self.wanted.training == self.held.training else None


@dataclass(frozen=True, slots=True)
class EsrKnowledge:
    """What is known of a completion's records in ESR, apart from its own items."""

    feed: EsrFeed = field(default_factory=EsrFeed)
    others: tuple[SentCompletion, ...] = ()
    """The person's other completions that were sent as the same competence."""
    tasks: tuple[EsrTask, ...] = ()
    amendments: Amendments = field(default_factory=dict)


BUILT_IN_INTERFACE: Final = EsrInterface()
NO_KNOWLEDGE: Final = EsrKnowledge()


@dataclass(frozen=True, slots=True)
class DesiredCompletion:
    """A completion's desired state in ESR, and any operator decisions about it."""

    content: CompletionContent
    is_active: bool = True
    """Whether ESR should hold it: neither the LMS nor an operator has withdrawn it."""
    abandoned: bool = False
    resend_requested: bool = False
    """Whether an operator has asked for the last item to be resent."""
    held_by_esr: bool = False
    """ESR reported the same achievement. If nothing was sent yet, that is ESR's own record."""
    awaits_withdrawal: bool = False
    """ESR would refuse this until it withdraws another, at least as new, completion of the same competence."""
    newer_removed: int = 0
    """How often ESR has stopped holding a newer record of the competence."""
    is_outdated_history: bool = False
    """It is from before go-live, a newer one exists, and the trust sends only the newest of such history."""


@dataclass(frozen=True, slots=True)
class PersonSummary:
    """The person's latest state. ``columns`` identify them in a record."""

    state: PersonState
    revision: int
    columns: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class NextStep:
    """The record to send now (``change``) or why none is sent, and the completion's resulting state.

    ``reference`` identifies the item to resend or withdraw, and is empty for a new one. ``look_on`` is the date to
    decide again even without a new event.
    """

    state: CompletionState
    change: Change | None = None
    code: str = ""
    waits_for: WaitsFor = ""
    look_on: date | None = None
    content: CompletionContent = NO_CONTENT
    reference: str = ""
    replaces: str = ""
    fault_column: str = ""
    """The invalid column that prevents the record from being sent."""
    context: ItemContext = NO_CONTEXT
    tasks: tuple[EsrTask, ...] = ()
    amendments: Amendments = field(default_factory=dict)
    overwritten: tuple[str, ...] = ()
    """The references whose records ESR has since renewed in place."""

    @classmethod
    def repeat(cls, item: CompletionItem) -> "NextStep":
        """Return the step that repeats an item. A completion is marked as a resend; a withdrawal has no such mark."""
        change: Change = "resend" if item.is_load else "withdrawal"
        return cls(
            "waiting",
            change,
            content=item.content,
            reference=item.reference,
            replaces=item.replaces,
            context=item.context,
        )


CompletionKey = tuple[str, str]
"""Identifies a completion within a trust by (person ID, key)."""


@dataclass(frozen=True, slots=True)
class CompletionCase:
    """A completion awaiting a decision, with all the inputs to it."""

    person_id: str
    key: str
    revision: int
    event_data: dict[str, Any]
    desired: DesiredCompletion
    items: tuple[CompletionItem, ...]
    person: Person | None
    barred: bool
    is_approved: bool
    """Whether this revision has been admitted."""
    state: str
    code: str
    is_rolling_back: bool = False
    """Whether it must leave ESR because the completions stage is being rolled back."""
    waits_for: str = ""
    known: EsrKnowledge = NO_KNOWLEDGE
    hold_state: str = ""
    """With ``hold_fingerprint``, its entry in the hold of completions, if it has one."""
    hold_fingerprint: str = ""
    in_history: LmsCompletion | None = None
    """Its entry in the person's training history, which says what ESR already has."""

    @property
    def fingerprint(self) -> str:
        """Identifies what ESR would be told. A decision about sending it lasts while this stays the same."""
        if self.doubtful_basis:
            # A waiver that is corrected to training is fresh news. So is the choice to send it, unless it was rejected.
            doubted = make_digest(*self.desired.content.achievement, self.doubtful_basis)
            if self.doubt or (self.hold_state == "rejected" and self.hold_fingerprint == doubted):
                return doubted
        return make_digest(*self.desired.content.achievement)

    @property
    def doubtful_basis(self) -> str:
        """Its basis, if that may not be training."""
        basis: str = self.event_data.get("basis", "")
        return basis if basis in DOUBTS else ""

    @property
    def may_be_e_learning(self) -> bool:
        """Whether it rests on an attempt, or the LMS does not say what it rests on."""
        return self.event_data.get("basis", "") in ("", Basis.ATTEMPT)

    @property
    def is_rejected(self) -> bool:
        """Whether an operator has rejected sending it as it is now."""
        return self.desired.is_active and self.hold_state == "rejected" and self.hold_fingerprint == self.fingerprint

    @property
    def is_kept_back(self) -> bool:
        """Whether the trust chose to keep back completions with its basis before it was ever sent."""
        return bool(self.event_data.get("kept_back")) and not self.items

    @property
    def doubt(self) -> str:
        """Why it needs approval whatever the limit, if it does."""
        return str(self.event_data.get("doubt", ""))

    @property
    def person_summary(self) -> PersonSummary | None:
        """The person as the rules need them, or None until ESR has sent the person."""
        if self.person is None or not self.person.last_name:
            return None
        return PersonSummary(self.person.state, self.person.revision, person_columns(self.person))


@dataclass(frozen=True, slots=True)
class EsrChange:
    """A completion with its next step."""

    case: CompletionCase
    step: NextStep

    @property
    def key(self) -> CompletionKey:
        """Identifies the completion."""
        return (self.case.person_id, self.case.key)


@dataclass(frozen=True, slots=True)
class CompletionHistory:
    """A trust's completions by course and day, its employees, and the day of its last file before today."""

    by_course: Mapping[str, Mapping[date, int]]
    staff: int
    last_sent_on: date | None
