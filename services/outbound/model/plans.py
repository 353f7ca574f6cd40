"""Plans, their items and the stages that approve them."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final, Literal, NamedTuple

import msgspec

Stage = Literal["accounts", "training", "completions"]


class PlannedChange(NamedTuple):
    """One thing that a stage would do. ``before`` and ``after`` may be personal values."""

    stage: Stage
    person_id: str
    organisation_id: str
    kind: str
    subject: str = ""
    before: str = ""
    after: str = ""


class Approval(msgspec.Struct, frozen=True):
    """A request to approve a stage, provided that it is still as plan ``baseline`` listed it."""

    stage: Stage
    baseline: int
    organisation: str = ""
    changed: tuple[str, ...] = ()
    """The kinds of item that turned out to differ."""


@dataclass(frozen=True, slots=True)
class PlanGaps:
    """What was not known when a plan was made, and what the LMS cannot do."""

    awaiting_files: int = 0
    """People whose file was still being processed."""
    awaiting_history: int = 0
    """Linked accounts whose completions the LMS's feed had not delivered yet."""
    unreadable_history: int = 0
    """Matched accounts whose training cannot be read until the accounts stage has given them an idnumber."""
    can_withdraw_training: bool = True
    """Whether the learning driver could reverse the training stage."""
    is_withdrawing: bool = False
    """Whether a rollback of completions was waiting for ESR. They are listed again only afterwards."""
    has_only_evidence: bool = False
    """Whether ESR has training for the LMS, and none of it is a certification."""
    has_nobody: bool = False
    """Whether nobody had arrived from ESR."""
    overdue_history: int = 0
    """Linked accounts whose completions had not arrived in time. They no longer hold up an approval."""
    idnumbers: str = ""
    """A sentence on the site's convention for idnumbers."""


@dataclass(frozen=True, slots=True)
class StoredPlan:
    """A plan's request and outcome, without its items."""

    number: int
    state: Literal["requested", "matched", "ready", "approved", "stale", "incomplete", "failed"]
    requested_at: datetime
    finished_at: datetime | None
    code: str
    approval: Approval | None
    gaps: PlanGaps
    is_outdated: bool = False
    """Whether something that it depends on may have changed since its listing began."""
    is_refresh: bool = False
    """Whether it replaced an outdated plan without anyone asking for it."""


Scope = frozenset[str] | None
"""Organisation IDs, or None for everyone."""


@dataclass(frozen=True, slots=True)
class StoredStage:
    """A stage that is approved or being rolled back."""

    state: Literal["approved", "rolling-back"]
    scope: Scope

    def covers(self, scope: Scope) -> bool:
        """Whether the stage is approved for all of ``scope``."""
        return self.state == "approved" and (self.scope is None or (scope is not None and scope <= self.scope))


ADVISORY_KINDS: Final = (
    "question",
    "duplicate",
    "unmatched-account",
    "unmatched-idnumber",
    "esr-withheld",
    "over-limit",
)
"""Kinds of item for which nothing is written, so that a change to them does not make a plan stale."""
