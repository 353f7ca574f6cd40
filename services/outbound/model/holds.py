"""Changes that are limited per day or always need approval, and the lists in which they wait."""

import hashlib
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from enum import StrEnum
from typing import Final, Literal, NamedTuple

from shared.common.clock import LONDON, format_day
from shared.common.counts import format_count

HoldState = Literal["new", "upcoming", "unsettled", "held", "rejected", "approved", "scheduled", "withheld"]
"""A change is proposed as ``new`` (the limit decides), ``held`` (it needs approval whatever the limit), ``upcoming``
(it is not due yet) or ``unsettled`` (its file is still arriving). ``scheduled`` means approved in advance, and
``withheld`` that it was left out of such an approval, so that it is held on its day whatever the limit.
"""
Verdict = Literal["approve", "reject"]
WAITING_STATES: Final = ("held", "rejected")
"""A change in these states is not made. Only a held one needs attention, or counts towards a limit."""
Limits = Mapping[str, int]
"""The changes a day that need no approval, by group. A group that is missing has no limit."""
ALL_GROUPS: Final = ""
SUSPENDED: Final = "suspended"


TrainingAction = Literal["add", "correct", "uncertify"]
"""What a change of training does. ``uncertify`` replaces a certification with evidence."""


class HoldKind(StrEnum):
    """A kind of hold, with what each decision does. ``{actions}`` stands for what depends on its changes."""

    on_approval: str
    on_rejection: str

    def __new__(cls, value: str, on_approval: str = "", on_rejection: str = "") -> "HoldKind":
        """Create a member from its parts. Lookup uses the value alone."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.on_approval = on_approval
        member.on_rejection = on_rejection
        return member

    @property
    def page(self) -> str:
        """The hold's page in the console."""
        return f"approvals/holds/{self}"

    SUSPENSIONS = ("suspensions", "The accounts are suspended.", "The accounts and their jobs stay open.")
    UPCOMING_SUSPENSIONS = (
        "upcoming-suspensions",
        "The accounts are suspended on their day.",
        "The accounts and their jobs stay open.",
    )
    ACCOUNT_UPDATES = ("account-updates", "The accounts get the new values.", "They keep their present values.")
    JOB_UPDATES = ("job-updates", "The jobs are changed or removed as shown.", "They keep their present values.")
    ESR_COMPLETIONS = (
        "esr-completions",
        (
            "{actions} To decide once about a course's unexplained dates or prior "
            "learning, add it to 'basis.courses' in the mappings (docs/reference/prior-learning.md)."
        ),
        (
            "{actions} Rejected prior learning is taken out of the LMS overnight. The LMS shows the others until they "
            "are removed there."
        ),
    )
    LMS_COMPLETIONS = ("lms-completions", "{actions}", "{actions}")
    LMS_WITHDRAWALS = ("lms-withdrawals", "The training is removed from the LMS.", "It stays in the LMS.")
    ESR_WITHDRAWALS = (
        "esr-withdrawals",
        "The training is removed from ESR.",
        "It stays in ESR, and is written back to the LMS.",
    )
    REPAIRS = ("repairs", "The LMS gets the bridge's values.", "The LMS stays as it is.")
    PURGED_TRAINING = ("purged-training", "The training is written to the LMS again.", "It stays purged.")
    RESETS = ("resets", "The LMS archives the learners' work and resets their courses.", "They are not reset.")
    ASSIGNMENT_REMOVALS = (
        "assignment-removals",
        "The bridge's own assignments are removed from the LMS. Every completion is kept.",
        "The people stay assigned, and must renew the training.",
    )
    ERASURES = ("erasures", "The next retention step erases the people from the bridge.", "They are not erased.")
    GO_LIVE = ("go-live", "The stage is written, if a fresh plan lists the same.", "Nothing is written.")


_TITLES: Final = {
    HoldKind.SUSPENSIONS: "Account suspensions",
    HoldKind.ESR_COMPLETIONS: "Completions for ESR",
    HoldKind.LMS_COMPLETIONS: "Training for the LMS",
    HoldKind.ESR_WITHDRAWALS: "Withdrawals from ESR",
    HoldKind.LMS_WITHDRAWALS: "Withdrawals from the LMS",
    HoldKind.REPAIRS: "Repairs to the LMS",
    HoldKind.RESETS: "Course resets",
}
"""The other kinds are called by their IDs."""

_ACTIONS: Final[Mapping[tuple[HoldKind, TrainingAction], Mapping[Verdict, str]]] = {
    (HoldKind.LMS_COMPLETIONS, "add"): {
        "approve": "Training is written to the LMS ({records}).",
        "reject": "New training is not written, and does not count for compliance.",
    },
    (HoldKind.LMS_COMPLETIONS, "correct"): {
        "approve": "Training that the LMS has is corrected ({records}).",
        "reject": "The LMS keeps the earlier dates, and the version that ends sooner counts for compliance.",
    },
    (HoldKind.LMS_COMPLETIONS, "uncertify"): {
        "approve": "Certifications are taken out of the LMS, and become evidence ({records}).",
        "reject": "The people whose certifications would be taken out stay certified in the LMS.",
    },
    (HoldKind.ESR_COMPLETIONS, "add"): {
        "approve": "Completions go to ESR with the next file ({records}).",
        "reject": "New completions are not sent, and do not count for compliance.",
    },
    (HoldKind.ESR_COMPLETIONS, "correct"): {
        "approve": "Records that ESR has are corrected with the next file ({records}).",
        "reject": "ESR keeps the earlier dates, and the version that ends sooner counts for compliance.",
    },
}

UPDATE_KINDS: Final = (HoldKind.ACCOUNT_UPDATES, HoldKind.JOB_UPDATES)
SURGE_KINDS: Final = (*UPDATE_KINDS, HoldKind.ESR_COMPLETIONS, HoldKind.LMS_COMPLETIONS)


@dataclass(frozen=True, slots=True)
class HeldChange:
    """One change as an operator sees it. A decision lasts while its ``fingerprint`` stays the same."""

    key: str
    person_id: str
    fingerprint: str
    subject: str = ""
    before: str = ""
    after: str = ""
    state: HoldState = "new"
    since: datetime | None = None
    group: str = field(default=ALL_GROUPS, compare=False)
    """The course or field that has a limit of its own. This and the following values are not stored."""
    is_counted: bool = field(default=True, compare=False)
    """If not, it uses up no limit, but still waits with its group."""
    revision: int = field(default=0, compare=False)
    action: TrainingAction = field(default="add", compare=False)

    @property
    def own_key(self) -> str:
        """The key without the person ID that makes it unique in the trust."""
        return self.key.removeprefix(f"{self.person_id}/")

    @property
    def held_on(self) -> date | None:
        """The day of its batch."""
        return self.since.astimezone(LONDON).date() if self.since else None

    @property
    def digest(self) -> str:
        """Identifies the change as it is now, without personal values. An earlier list cannot overrule a rejection."""
        return make_digest(self.key, self.fingerprint, str(self.state == "rejected"))


class Dependency(NamedTuple):
    """Something that a hold must release before a change is made."""

    kind: HoldKind
    change: HeldChange


@dataclass(frozen=True, slots=True)
class Hold:
    """The changes of one kind that wait for a decision, in order of key. Upcoming suspensions have a hold per day."""

    kind: HoldKind
    changes: Sequence[HeldChange]
    day: date | None = None

    @property
    def id(self) -> str:
        """The name by which an operator refers to it."""
        return f"{HoldKind.SUSPENSIONS}-{self.day}" if self.day else self.kind.value

    @property
    def title(self) -> str:
        """Its name on a page."""
        if self.day:
            return f"Suspensions on {format_day(self.day)}"
        return _TITLES.get(self.kind, self.kind.replace("-", " ").capitalize())

    @property
    def noun(self) -> str:
        """What its changes are called."""
        return self.kind.rpartition("-")[2]

    @property
    def undecided(self) -> list[HeldChange]:
        """The changes that have not been rejected."""
        return [change for change in self.changes if change.state != "rejected"]

    def describe(self, verdict: Verdict) -> str:
        """Return what a decision would do to these changes."""
        counts = Counter(change.action for change in self.undecided or self.changes) or {"add": 0}
        actions = [
            words[verdict].format(records=format_count(counts[action], "record"))
            for (kind, action), words in _ACTIONS.items()
            if kind is self.kind and action in counts
        ]
        sentence = self.kind.on_approval if verdict == "approve" else self.kind.on_rejection
        return sentence.format(actions=" ".join(actions))

    @property
    def checksum(self) -> str:
        """Identifies the list."""
        return make_digest(self.id, *(change.digest for change in self.changes))


def make_digest(*parts: str) -> str:
    """Return a short digest of some texts."""
    return hashlib.blake2b("\n".join(parts).encode(), digest_size=8).hexdigest()
