"""The inputs of the answers about one person."""

from collections.abc import Sequence
from datetime import date
from typing import NamedTuple

import msgspec

from services.outbound.model.accounts import AccountRow
from services.outbound.model.outcomes import Miss, Obstacles
from shared.contracts.attention.states import CompletionState, CopyState
from shared.lms.writer_port import Candidate


class AccountFacts(NamedTuple):
    """A person's account as written and as last read, and what the last judgement found."""

    row: AccountRow
    observed: Candidate | None
    obstacles: Obstacles
    misses: Sequence[Miss]
    is_current: bool = False
    """Whether the accounts were read today, and nothing has been written since."""


class Delays(msgspec.Struct, frozen=True):
    """What keeps back all of a person's writes."""

    closed_stages: Sequence[str] = ()
    """The stages of a go-live plan that have not been applied for them."""
    lms_error: str = ""


class LocatedCopy(msgspec.Struct, frozen=True):
    """Training from ESR on its way to the LMS. ``decided_by`` is who rejected it, if that is known."""

    person_id: str
    key: str
    state: CopyState
    code: str = ""
    decided_by: str = ""
    title: str = ""
    is_correction: bool = False
    """Whether the other system already has this day's training."""


class LocatedCompletion(msgspec.Struct, frozen=True):
    """A completion on its way to ESR. ``decided_by`` is who rejected, abandoned or withdrew it, if that is known."""

    person_id: str
    key: str
    state: CompletionState
    code: str = ""
    reference: str = ""
    """The reference under which it was last sent."""
    is_active: bool = True
    is_barred: bool = False
    is_abandoned: bool = False
    is_approved: bool = False
    is_unloaded: bool = False
    """Whether its last item was delivered, and ESR has not loaded that."""
    fault_column: str = ""
    look_on: date | None = None
    decided_by: str = ""
    title: str = ""
    is_correction: bool = False
    """Whether the other system already has this day's training."""
