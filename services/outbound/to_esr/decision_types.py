"""The inputs and result of deciding a completion's next step. No I/O."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import Final, Literal

from services.outbound.to_esr.content import CompletionContent
from shared.events import Change, PersonState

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
