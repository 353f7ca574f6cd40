"""An entry of the audit trail."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final, Literal, get_args

Outcome = Literal["done", "nothing found", "choice offered", "refused", "no answer", "failed"]

HistoryName = Literal["letters", "mappings", "requirements", "restriction", "records", "decisions", "settings"]

STATE_HISTORIES: Final = tuple(name for name in get_args(HistoryName) if name != "letters")
"""The histories that belong to a trust's state: they outlast ``audit_days``, and an import replaces them."""

ERASED_TEXT: Final = "[erased]"

BRIDGE_ACTOR: Final = "ESR Bridge"

NO_TRUST: Final = ""
"""The VPD of an entry that belongs to no trust, such as a sign-in."""


@dataclass(frozen=True, slots=True)
class Filing:
    """An entry's place in the history that a feature shows, and that its rules may read.

    The trail itself never shows it, so ``key`` and ``details`` may hold person IDs. An erasure removes it.
    """

    history: HistoryName
    key: str
    verb: str
    at: datetime
    """By the business clock, which ``--now`` can set. The entry's own time is always the real one."""
    details: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Entry:
    """Something that someone did or saw. Only ``why`` is free text, and nothing holds a record's values."""

    vpd: str
    who: str
    action: str
    outcome: Outcome = "done"
    subject: str = ""
    """What it was done to, unless that is its people."""
    why: str = ""
    person_ids: Collection[str] = ()
    """The people whom it concerns, those who were asked for first. They are stored as keyed hashes."""
    hashes: Collection[str] = ()
    """Those of its people who are known only by a hash, as in a failed record."""
    columns: Collection[str] = ()
    """The names of the columns that were seen or changed."""
    before: Mapping[str, Any] = field(default_factory=dict)
    after: Mapping[str, Any] = field(default_factory=dict)
    filing: Filing | None = None


def describe_action(action: str, outcome: str) -> str:
    """Return an action with its outcome, such as ``files: release (refused)``."""
    return action if outcome == "done" else f"{action} ({outcome})"
