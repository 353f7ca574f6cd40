"""The kinds of difference between the LMS and its desired state, and the runs that find them."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Final, Literal, NamedTuple

import msgspec

from services.outbound.model.holds import HeldChange, HoldState, make_digest
from shared.events import LmsCompletion, TrainingConflict, TrainingCopy, UncountedWork
from shared.events.fates import FULL_COVERAGE, TrainingCoverage
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import Candidate, JobAssignment, ObservedTraining

Treatment = Literal["pending", "repair", "ask", "repair-later", "ask-later", "note"]
"""What a difference leads to.

pending: the sync passes will write it. repair: it is repaired, once it is admitted. ask: an operator decides. The
``later`` forms apply only if a later check still finds it. note: it is only recorded.
"""

_PURGE_ADVICE: Final = "If the purge was meant, accept it. Otherwise repair it, which writes the training again."


class DifferenceCode(StrEnum):
    """A kind of difference, with its treatment, meaning and the advice for one that needs attention."""

    treatment: Treatment
    meaning: str
    advice: str

    def __new__(
        cls, value: str, treatment: Treatment = "note", meaning: str = "", advice: str = ""
    ) -> "DifferenceCode":
        """Create a member from its parts. Lookup uses the value alone."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.treatment = treatment
        member.meaning = meaning
        member.advice = advice
        return member

    ACCOUNT_PENDING = ("account-pending", "pending", "a change to the account has not been written yet")
    ACCOUNT_LOCKED = ("account-locked", "pending", "someone suspended the account in the LMS, so it is not compared")
    COPY_PENDING = ("copy-pending", "pending", "training from ESR has not been written yet")
    ACCOUNT_MISSING = ("account-missing", "repair", "the account is not in the LMS")
    ACCOUNT_DELETED = ("account-deleted", "note", "someone deleted the account in the LMS")
    ACCOUNT_UNNEEDED = ("account-unneeded", "note", "a suspended account is not in the LMS, and is not needed")
    IDNUMBER_CHANGED = ("idnumber-changed", "repair", "the account's ID number was changed in the LMS")
    ACCOUNT_OPEN = ("account-open", "repair", "the account is active, but should be suspended")
    ACCOUNT_LEFT_OVER = (
        "account-left-over",
        "ask",
        "a leaver's account is still active, and it is not the bridge's to suspend",
        (
            "Suspend it in the LMS. If your own user feed should have done so and has stopped, hand its accounts over "
            "to the bridge (docs/reference/own-import.md). A restore or an interrupted call can leave one too."
        ),
    )
    BOOKING_LOST = (
        "booking-lost",
        "ask",
        "suspending the account cancelled this seminar booking, and the person has since returned",
        "Book them again, or tell them and accept this. The LMS has sent them no message.",
    )
    ACCOUNT_CHANGED = ("account-changed", "repair", "fields that come from ESR were changed in the LMS")
    REHIRE_SUSPENDED = (
        "rehire-suspended",
        "ask",
        "the account was reactivated on rehire and is suspended again",
        "If a restore suspended it, repair it. If an administrator did, accept it.",
    )
    JOB_MISSING = ("job-missing", "repair", "a job assignment from ESR is not in the LMS")
    JOB_CHANGED = ("job-changed", "repair", "a job assignment from ESR was changed in the LMS")
    JOB_LEFT_OVER = (
        "job-left-over",
        "ask",
        "a job assignment that ESR no longer has is open in the LMS",
        "Remove it from the LMS by hand.",
    )
    EXPIRY_CHANGED = ("expiry-changed", "repair", "the expiry date of training from ESR was changed in the LMS")
    COPY_MISSING = ("copy-missing", "repair", "training from ESR is not in the LMS")
    COPY_REMOVED = (
        "copy-removed",
        "ask",
        "someone removed training from the LMS that ESR still has",
        "If ESR is wrong, correct it there. Otherwise repair it, which writes the training again.",
    )
    COPY_PURGED = (
        "copy-purged",
        "ask",
        "the person's data was purged in the LMS, including training that ESR still has",
        _PURGE_ADVICE,
    )
    COPY_REDATED = (
        "copy-redated",
        "ask",
        "someone changed the date of training in the LMS that came from ESR",
        "If ESR is wrong, correct it there. Otherwise repair it, which restores ESR's date.",
    )
    COPY_RETIRED = ("copy-retired", "repair", "training that ESR corrected or removed is in the LMS again")
    COPY_LEFT_OVER = (
        "copy-left-over",
        "ask",
        (
            "the LMS still has a copy of training that ESR does not have, because someone changed its date, the "
            "account was linked to someone else, or the bridge's database was restored"
        ),
        "If the LMS is right, enter the training in ESR. Otherwise repair it, which withdraws the record.",
    )
    COPY_KEPT = (
        "copy-kept",
        "ask",
        "ESR removed training or ended it early, but the LMS still has it",
        "Remove it from the LMS, or repair it to have it withdrawn. If it is right, enter it in ESR again.",
    )
    COPY_NOT_WITHDRAWN = (
        "copy-not-withdrawn",
        "ask",
        "ESR corrected or removed training, but the old record could not be withdrawn from the LMS",
        "Remove the record from the LMS by hand.",
    )
    COPY_GONE = ("copy-gone", "note", "training that ESR corrected or removed is no longer in the LMS")
    ECHOED_TO_ESR = (
        "echoed-to-esr",
        "ask",
        "training that came from ESR may have been sent back to it",
        (
            "It looks like the bridge's own copy of an ESR record that was corrected later. If so, remove it in the "
            "LMS; ESR then gets a withdrawal."
        ),
    )
    COMPLETION_MISSING = ("completion-missing", "repair", "the LMS has lost one of its own completions")
    COMPLETION_PURGED = (
        "completion-purged",
        "ask",
        "the person's data was purged in the LMS, including a completion that still counts",
        _PURGE_ADVICE,
    )
    COMPLETION_RESTORED = ("completion-restored", "repair", "a restore brought back a completion that was removed")
    COMPLETION_BACK = ("completion-back", "repair-later", "a completion that was removed is in the LMS again")
    WAIVER_REJECTED = ("waiver-rejected", "repair", "the LMS certifies someone by prior learning that was rejected")
    COMPLETION_REMOVED = (
        "completion-removed",
        "ask-later",
        "someone removed a completion from the LMS, but it still counts in ESR",
        "Check that the bridge reads the LMS's completions. If the removal was a mistake, repair it.",
    )


PURGE_CODES: Final = (DifferenceCode.COPY_PURGED, DifferenceCode.COMPLETION_PURGED)


class EditedValue(NamedTuple):
    """A value that the LMS holds in place of the one that the bridge wrote."""

    name: str
    in_lms: str
    written: str


@dataclass(frozen=True, slots=True)
class Drift:
    """One difference in a person's account, jobs or training.

    ``reference`` is a certification's or job's idnumber, an evidence item's reference, or the names of changed fields.
    """

    person_id: str
    code: DifferenceCode
    kind: Literal["account", "job", "certification", "evidence"] = "account"
    reference: str = ""
    completed_on: str = ""
    expires_on: str = ""
    lms_completed_on: str = ""
    """The day that a person gave the record in the LMS."""
    source_person_id: str = ""
    """With ``source_key``, the delivery concerned. The person differs from ``person_id`` for a duplicate record."""
    source_key: str = ""
    lms_id: str = ""
    """The LMS's key for an account under another idnumber that is, or may be, the person's."""
    is_suspended: bool = False
    values: tuple[EditedValue, ...] = ()
    """What a repair would overwrite."""
    job: ExistingJob | None = None
    """An edited job as the LMS holds it."""
    has_link: bool = False
    """Whether an account with a changed idnumber is still found by its link."""

    @property
    def check(self) -> str:
        """The comparison that finds it. The first time that one runs in a trust, its repairs wait for approval."""
        if self.code is DifferenceCode.EXPIRY_CHANGED:
            return "expiry"
        if self.code is DifferenceCode.WAIVER_REJECTED:
            return "waivers"
        if self.kind == "account":
            return "account details" if {"middle_names", "auth"} & {value.name for value in self.values} else "accounts"
        return "jobs" if self.kind == "job" else "training"

    @property
    def subject(self) -> tuple[str, ...]:
        """The account or training record concerned."""
        if self.kind == "account":
            return (self.person_id,)
        return (self.person_id, self.kind, self.reference, self.completed_on)

    @property
    def id(self) -> str:
        """A key that is the same in every check that finds this difference."""
        return make_digest(self.person_id, self.code, self.reference, self.completed_on, self.source_key)

    @property
    def facts(self) -> str:
        """A digest of the remaining details. A decision about the difference holds only while they are the same."""
        return make_digest(self.expires_on, self.lms_completed_on, self.lms_id, str(self.is_suspended))

    @property
    def fingerprint(self) -> str:
        """A digest of everything that its repair would do."""
        return make_digest(self.facts, *(text for value in self.values for text in value))

    @property
    def values_in_lms(self) -> dict[str, str]:
        """The edited values by name."""
        return {value.name: value.in_lms for value in self.values}

    def split(
        self, held: Sequence[EditedValue], old: dict[str, str], new: dict[str, str]
    ) -> "tuple[dict[str, str], Drift | None]":
        """Return which of these edits a write from ``old`` to ``new`` values repeats, and which it overwrites.

        It repeats those whose repair is ``held``, unless ESR has news for them. ``old`` may itself hold such an edit.
        """
        edits = {edit.name: edit.in_lms for edit in held if old.get(edit.name) == edit.in_lms}
        edits |= self.values_in_lms
        kept = {}
        for edit in held:
            has_news = new.get(edit.name) not in (old.get(edit.name), edit.written)
            if edit.name in edits and not has_news:
                kept[edit.name] = edits[edit.name]
        lost = []
        for name, value in edits.items():
            if name not in kept and new.get(name, value) != value:
                lost.append(EditedValue(name, value, new[name]))
        return kept, self.narrow(lost) if lost else None

    def narrow(self, values: Sequence[EditedValue]) -> "Drift":
        """Return the same difference with other edits."""
        reference = join_names(values) if self.kind == "account" else self.reference
        return replace(self, values=tuple(values), reference=reference)

    def describe(self, state: HoldState = "new") -> HeldChange:
        """Return its repair as an operator sees it."""
        subject = " ".join(filter(None, (self.code, self.reference, self.completed_on)))
        before = "; ".join(f"{value.name}: {value.in_lms}" for value in self.values) or self.code.meaning
        after = "; ".join(f"{value.name}: {value.written}" for value in self.values) or "repaired"
        return HeldChange(self.id, self.person_id, self.fingerprint, subject, before, after, state)


def join_names(values: Iterable[EditedValue]) -> str:
    """Return the ``reference`` of an account's edits."""
    return ", ".join(value.name for value in values)


TrainingKind = Literal["certification", "evidence"]


TrainingKey = tuple[TrainingKind, str, str]
"""A training record in an account: its kind, reference and day."""


class ExpectedTraining(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An achievement from ESR, with the state of its copy in the LMS."""

    person_id: str
    key: str
    kind: TrainingKind
    certification: str
    completed_on: str
    expires_on: str
    status: Literal["pending", "written", "ended"]
    """pending: not written yet, or refused. ended: it needs no copy any more."""
    withdrawn: Sequence[TrainingCopy] | None = None
    """Earlier copies that have been withdrawn, and must not come back."""
    unwanted: Sequence[TrainingCopy] | None = None
    """Copies that were left in the LMS although ESR corrected or removed them."""
    outdated: Sequence[TrainingCopy] | None = None
    """Copies that are still true, and may stay, but are not written again."""

    def get_key(self, copy: TrainingCopy) -> TrainingKey:
        """Return the key in the LMS of one of its copies."""
        return (
            "certification" if copy.certification else "evidence",
            copy.certification or self.key,
            copy.completed_on,
        )

    @property
    def copy(self) -> TrainingKey:
        """The key of its copy in the LMS."""
        return (self.kind, self.key if self.kind == "evidence" else self.certification, self.completed_on)


class PersonRecords(msgspec.Struct, array_like=True, gc=False):
    """A person's jobs and training, and what the LMS was seen to hold. A merged record has no ``deliveries``."""

    is_disputed: bool
    jobs: dict[str, JobAssignment]
    """As written. Empty while a change to them is pending."""
    deliveries: list[ExpectedTraining]
    completions: list[LmsCompletion]
    removed: list[LmsCompletion]
    observed_account: Candidate | None
    observed_training: list[ObservedTraining]
    is_handed_over: bool = False
    """Whether the account came from another trust in a merger, so that it may hold that trust's copies."""
    conflicts: Sequence[TrainingConflict] = ()
    left_over: Sequence[LmsCompletion] = ()
    uncounted: Sequence[UncountedWork] = ()
    coverage: TrainingCoverage = FULL_COVERAGE
    """These four are as in ``TrainingHistoryChanged``."""


DifferenceState = Literal[
    "found", "held", "queued", "repaired", "watched", "conflict", "returned", "refused", "ignored", "noted", "undoing"
]
"""found: to be repaired. held: the repair waits for approval. queued: it was started, but no read has shown its effect
yet. watched: a later check decides. conflict: an operator decides. returned: it was found again after a repair.
refused: the LMS refused the repair. ignored: it refused for a reason that does not matter. noted: only recorded.
undoing: an operator has asked for the value that a repair overwrote.
"""

OUTSTANDING_STATES: Final = (
    "found", "held", "rejected", "queued", "watched", "conflict", "returned", "refused", "undoing"
)  # fmt: skip
"""While a difference is in one of these, ESR and the LMS are not known to agree."""


@dataclass(frozen=True, slots=True)
class Difference:
    """A change and its progress. ``run`` is the last run that tried to repair it, and ``refusal`` the LMS's code."""

    drift: Drift
    state: DifferenceState
    found_at: datetime
    is_approved: bool = False
    run: int = 0
    refusal: str = ""
    is_rejected: bool = False
    """Whether its held repair has been rejected. The hold stores that."""
    is_accepted: bool = False
    """Whether it has been accepted, as after an undo. The acceptances store that."""

    @property
    def is_settled(self) -> bool:
        """Whether an operator has decided that it stays."""
        return self.is_rejected or self.is_accepted


RunState = Literal["requested", "repairing", "done", "failed"]


class RunResult(msgspec.Struct, frozen=True):
    """The counts of a run. ``accounts`` and ``training`` are None, with a reason, if they were not verified."""

    accounts: int | None = None
    training: int | None = None
    accounts_reason: str = ""
    training_reason: str = ""
    limit: int = 0
    """How many repairs a day need no approval."""
    states: dict[str, int] = {}
    """The number of differences in each state."""
    codes: dict[str, int] = {}
    """The number of differences of each kind that were or are to be repaired."""

    @property
    def outstanding(self) -> int:
        """The number of differences that were left."""
        return sum(self.states.get(state, 0) for state in OUTSTANDING_STATES)

    @property
    def records(self) -> int:
        """The number of accounts and training records that were checked."""
        return (self.accounts or 0) + (self.training or 0)


@dataclass(frozen=True, slots=True)
class Run:
    """One reconciliation. ``rounds`` counts the times it has made repairs, each of which is verified by a read."""

    number: int
    is_dry_run: bool
    state: RunState
    requested_at: datetime
    finished_at: datetime | None
    rounds: int
    code: str
    result: RunResult
