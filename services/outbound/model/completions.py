"""The inputs and result of deciding a completion's next step."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import Any, Final, Literal

from services.outbound.model.esr_records import CompletionContent, person_columns
from services.outbound.model.esr_state import CompletionItem
from shared.events import Change, Person, PersonState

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
]
"""A completion's state. ``settled`` means that an operator abandoned it."""

WaitsFor = Literal["", "answer", "person", "content", "day", "operator", "approval"]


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
    """Whether the withdrawal of this revision has been admitted."""
    state: str
    code: str
    is_rolling_back: bool = False
    """Whether it must leave ESR because the completions stage is being rolled back."""
    fault_column: str = ""

    @property
    def person_summary(self) -> PersonSummary | None:
        """The person as the rules need them, or None until ESR has sent the person."""
        if self.person is None or not self.person.last_name:
            return None
        return PersonSummary(self.person.state, self.person.revision, person_columns(self.person))
