"""What is declared about a kind of issue. No I/O here.

Status lines, notifications and the console read these declarations. ``make alerts`` writes the alert rules and the
runbook from them.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from enum import StrEnum
from functools import partial
from typing import Final, NamedTuple


class Category(StrEnum):
    """What an issue asks of people."""

    INCIDENT = "incident"
    """Work has stopped, or fails for an unusual share of people. The hosting team is told at once."""
    TASK = "task"
    """Its owner must decide or correct something."""
    NOTE = "note"
    """There is nothing to do."""


class Owner(StrEnum):
    """The team that can do a task."""

    LEARNING = "learning"
    ESR = "esr"
    HR = "hr"
    HOSTING = "hosting"

    @property
    def label(self) -> str:
        """The team's name in a list."""
        return _OWNER_LABELS[self]


_OWNER_LABELS: Final = {
    Owner.LEARNING: "Learning team",
    Owner.ESR: "ESR administrator",
    Owner.HR: "HR",
    Owner.HOSTING: "Hosting team",
}


class Topic(StrEnum):
    """A heading of the runbook, and a section of the page "Last night"."""

    FILES = "Files"
    FAILED_RECORDS = "Failed records"
    LMS = "The LMS and its accounts"
    PEOPLE = "People"
    TRAINING = "Training"
    COMPLETIONS = "Completions sent to ESR"
    RECONCILIATION = "Reconciliation"
    INSTALLATION = "The installation"


class NextCommand(NamedTuple):
    """The command that shows an issue's details."""

    words: str
    options: str = ""


class Cover(NamedTuple):
    """An issue that has the same cause as a task, and says more."""

    kind: str
    codes: tuple[str, ...] = ()
    """If there are any, it must have one of them."""
    has_same_code: bool = False


@dataclass(frozen=True, slots=True)
class Alert:
    """A Prometheus alert. Its name is also its anchor in the runbook, and people route alerts by name and labels."""

    name: str
    after: str = "1h"
    """How long the condition must last, as a Prometheus duration."""
    critical: bool = False
    """Whether it is for whoever is on call. Otherwise it is a warning."""
    by_code: bool = False
    """Whether each code raises an alert of its own."""
    query: str = ""
    """Replaces the usual condition, which is that the trust has an unacknowledged issue of this kind."""
    summary: str = ""
    """Replaces the kind's meaning, as ``advice`` and ``runbook`` replace its other texts."""
    advice: str = ""
    runbook: str = ""


@dataclass(frozen=True, slots=True)
class Declaration:
    """Everything about a kind of issue, except how a service finds it."""

    name: str
    meaning: str
    advice: str
    alert: Alert
    topic: Topic
    runbook: str
    """The runbook's entry, in Markdown. Links are relative to ``docs/``."""
    needs_decision: bool = field(kw_only=True, default=False)
    """Whether the bridge waits for someone to choose, and not for a fault to be fixed."""
    category: Category = field(kw_only=True)
    category_by_code: Mapping[str, Category] = field(default_factory=dict)
    """The codes that have another category."""
    advice_by_code: Mapping[str, str] = field(default_factory=dict)
    """The codes that have another remedy."""
    owner: Owner = Owner.LEARNING
    """Who does it if it is a task."""
    owner_by_code: Mapping[str, Owner] = field(default_factory=dict)
    """The codes that have another owner."""
    covered_by: Cover | None = None
    """While that issue is open, the list of tasks leaves this kind out."""
    is_due_at_once: bool = False
    """Whether its task cannot wait until the next morning."""
    notify_after: timedelta = timedelta(minutes=10)
    """How long a notification waits, because many issues resolve themselves."""
    page: str = ""
    """The trust's page in the console that deals with it, if there is one."""
    command: NextCommand | None = None
    """None if the status report itself shows the details."""
    escalation: Alert | None = None
    """A second alert, for an issue that has lasted too long."""


declare_approval: Final = partial(
    Declaration, category=Category.TASK, needs_decision=True, page="approvals", command=NextCommand("approvals list")
)
"""Declares a kind of task whose answer is yes or no."""
