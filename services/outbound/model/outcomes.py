"""The inputs and results of judging the four outcomes."""

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from datetime import date, datetime
from functools import cached_property
from typing import Final, NamedTuple

import msgspec

from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import PersonRecords
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import ON_ITS_WAY, MissDetail, MissReason, Outcome
from shared.contracts.attention.states import CompletionState, CopyState
from shared.events import BlockedAssignment
from shared.lms.writer_port import ObservedTraining

RECENT_DAYS: Final = 30
"""For how long a start, a departure or a completion is counted although nothing is wrong."""


class MissKey(NamedTuple):
    """Identifies a miss from night to night, whatever its reason."""

    person_id: str
    outcome: Outcome
    subject: str


class Miss(msgspec.Struct, frozen=True, gc=False):
    """What is wrong for a person. ``OutcomeMiss`` describes the fields."""

    person_id: str
    outcome: Outcome
    reason: MissReason
    due: date
    since: datetime
    subject: str = ""
    cause: str = ""
    is_upcoming: bool = False
    is_ordinary: bool = False
    """Whether any number of these can occur while everything works, so that they make no incident."""
    detail: str = ""

    @property
    def key(self) -> MissKey:
        """Its identity."""
        return MissKey(self.person_id, self.outcome, self.subject)

    @property
    def is_from_feed(self) -> bool:
        """Whether only the LMS's feed tells of it, so that reading the person's training again would not end it."""
        return self.cause in (IssueKind.RENEWAL_UNCOUNTED, IssueKind.CATALOGUE_CHANGED, ON_ITS_WAY)

    @property
    def is_doubtful(self) -> bool:
        """Whether the outcome may hold after all. Such a person is listed, and counted as not verified."""
        return self.detail == MissDetail.UNLINKED and not self.subject


class Verdict(msgspec.Struct, frozen=True, gc=False):
    """One outcome for one person. It holds if it is verified and has no misses."""

    outcome: Outcome
    day: date | None = None
    """When they started, were to be closed, or last passed a course."""
    misses: Sequence[Miss] = ()
    is_verified: bool = True
    is_judged: bool = True
    """False if it only carries fates."""
    fates: Mapping[str, int] = {}
    """The person's passes or achievements, by ``Fate`` or ``FateRule``."""


class CompletionProgress(msgspec.Struct, frozen=True, gc=False):
    """How far a completion has come on its way to ESR."""

    person_id: str
    certification: str
    achieved_on: date
    state: CompletionState
    code: str = ""
    is_in_esr: bool = False
    """Whether ESR has shown or confirmed this training, or newer training of the same competence."""
    written_on: date | None = None
    was_rejected: bool = False
    """Whether it is on its way again, after ESR rejected or declined the last attempt."""


class KeptBack(msgspec.Struct, frozen=True, gc=False):
    """A completion that was published for ESR, and that a ``FateRule`` has kept from it since."""

    person_id: str
    certification: str
    day: str
    rule: str


class Repair(msgspec.Struct, frozen=True, gc=False):
    """A repair by the latest reconciliation. The LMS's feeds have not shown its effects yet."""

    person_id: str
    code: str
    reference: str


class UnlinkedAccounts(NamedTuple):
    """What is known of the accounts that an open question offers for a person."""

    is_in_use: bool
    training: Sequence[ObservedTraining] = ()
    has_unread_training: bool = False
    """Whether one of them has completions that could not be read."""
    passes: int = 0
    """How many passes the LMS counts in them, read or not."""

    def list_passes(self) -> list[ObservedTraining]:
        """Return the completions that are not the bridge's copies, oldest first."""
        completions = [record for record in self.training if record.kind == "certification" and not record.is_removed]
        passes = [record for record in completions if record.origin != "bridge"]
        return sorted(passes, key=lambda record: record.completed_on)


class PersonFacts(NamedTuple):
    """What ESR says of a person, what the LMS was seen to hold, and what they missed last time."""

    row: AccountRow
    records: PersonRecords
    completions: Sequence[CompletionProgress] = ()
    earlier_misses: Sequence[Miss] = ()
    kept_back: Sequence[KeptBack] = ()
    unlinked: UnlinkedAccounts | None = None
    repairs: Sequence[Repair] = ()


@dataclass(frozen=True)
class SiteFacts:
    """What is known of the whole site. Accounts are named by the LMS's user IDs."""

    vpd: str
    now: datetime
    day: date
    has_accounts: bool = True
    has_training: bool = True
    has_own_completions: bool = True
    """Whether the training that was read includes the LMS's own."""
    assigns_training: bool | None = None
    """None if that is not known."""
    assigned: Set[str] | None = None
    """The accounts to which it assigns something. None without a recent read."""
    blocked: Mapping[str, Sequence[BlockedAssignment]] = field(default_factory=dict)
    """What that read found each account to have been given, and not to show."""
    settled: Set[str] = frozenset()
    """The employees' accounts that were already open on a day before that read."""
    for_esr: Set[str] = frozenset()
    """The certifications whose completions go to ESR."""
    withholds_leavers: bool = False
    """Whether the trust sends ESR no training of people who have left."""
    has_catalogue_misses: bool = False
    """Whether the last judgement found people who miss because of a change in the catalogue."""
    has_lost_accounts: bool = False
    """Whether some have just been created again. A restored site gives their user IDs to others."""

    @cached_property
    def iso_day(self) -> str:
        """The day in the form that training records have."""
        return self.day.isoformat()

    def is_valid(self, until: str) -> bool:
        """Whether training with this last day, or with none, has not expired."""
        return not until or self.iso_day <= until


class Obstacles(msgspec.Struct, frozen=True, gc=False):
    """What the bridge knows to be in a person's way. It explains a miss, and never decides whether there is one."""

    has_question: bool = False
    awaits_address: bool = False
    """Whether HR has a task to enter an address, which the bridge would then write."""
    is_pending: bool = False
    refused: str = ""
    warnings: str = ""
    has_refused_job: bool = False
    holds: dict[str, str] = {}
    """``held`` or else ``rejected``, for each kind of hold in which they have such a change."""
    unwritten: dict[str, CopyState] = {}
    """The state of the newest training that has yet to reach the LMS, by certification."""
    differences: dict[str, str] = {}
    """The state of an open difference, by its certification, or by ``account`` or ``job``."""


class Figures(msgspec.Struct, frozen=True):
    """One outcome's numbers of people. ``OutcomeFigures`` describes them."""

    outcome: Outcome
    held: int = 0
    missed: int = 0
    earlier: int = 0
    unverified: int = 0
    failing: int = 0
    """The people who make it an incident, if it is one."""
    unreadable: str = ""
    """Why the LMS could not be read for it."""
    fates: dict[str, int] | None = None


class Week(msgspec.Struct, frozen=True):
    """An outcome's figures on the last day of a week on which they were verified."""

    outcome: Outcome
    day: date
    held: int
    missed: int


class FailedPeople(msgspec.Struct, frozen=True):
    """The lists of the latest ``FailedRecordsListed``."""

    employment: frozenset[str] = frozenset()
    esr_training: frozenset[str] = frozenset()
    lms_training: frozenset[str] = frozenset()


class Sources(msgspec.Struct, frozen=True):
    """What the latest ``SourcesApplied`` says about the inputs of the outcomes. A delay is as in ``SourceMark``."""

    reported_at: datetime | None = None
    feed_file_no: int = 0
    esr_up_to: date | None = None
    esr_delay: str = ""
    lms_up_to: date | None = None
    lms_delay: str = ""
    is_lms_polled: bool = False
    failed: FailedPeople = FailedPeople()


class Memory(msgspec.Struct, frozen=True):
    """What one judgement leaves for the next."""

    judged_on: date = date.min
    baseline_on: date = date.min
    """The last day on which something was checked for the first time, and so found old misses all at once."""
    checks: frozenset[str] = frozenset()
    """What has ever been checked: ``accounts``, ``training`` and ``assignments``."""
    settled: frozenset[str] = frozenset()
    opened: frozenset[str] = frozenset()
    """The employees' accounts that are open and not yet ``settled``."""
    weeks: tuple[Week, ...] = ()


class StoredInputs(msgspec.Struct, frozen=True):
    """What a judgement needs besides people's accounts and training."""

    memory: Memory = Memory()
    figures: Sequence[Figures] = ()
    assigned: Sequence[int] = ()
    assigned_on: date | None = None
    blocked: Mapping[str, Sequence[BlockedAssignment]] = {}
    unlinked_passes: Mapping[str, int] = {}
    misses: Sequence[Miss] = ()
    completions: Sequence[CompletionProgress] = ()
    for_esr: frozenset[str] = frozenset()
    kept_back: Sequence[KeptBack] = ()
    sources: Sources = Sources()
    has_questions: bool = False
    repairs: Sequence[Repair] = ()


class CheckState(msgspec.Struct, frozen=True):
    """A trust's last judgement, and what has happened since."""

    judged_at: datetime
    figures: Sequence[Figures] = ()
    weeks: Sequence[Week] = ()
    sources: Sources = Sources()
    has_failed: bool = False
    """Whether the latest reconciliation has failed, or waits for the LMS."""
    has_news: bool = False
    is_lms_failing: bool = False
    pending_since: datetime | None = None
    applied_file_no: int = 0
    """The newest of ESR's files whose events have all arrived."""
