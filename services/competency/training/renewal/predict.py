"""Predicts Totara's state after an upload, a learner's own completion, or its hourly task.

The rules were observed on a Totara 17.3 site. Each function takes a state and returns the next; nothing is stored.
Totara restores an unassigned person's old record before processing an upload, so pass that record. An upload assigns a
person who was never assigned, so pass ``TotaraCertificationState()``.
"""

from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import IntEnum, StrEnum

from services.competency.training.renewal.periods import to_utc
from services.competency.training.renewal.totara_expiry import (
    CertificationDates,
    RenewalMethod,
    RenewalRules,
    dates_for_history,
    dates_for_learner,
    dates_for_upload,
)


class TotaraStatus(StrEnum):
    """A person's status for a certification."""

    ASSIGNED = "assigned"
    CERTIFIED = "certified"
    WINDOW_OPEN = "window-open"
    EXPIRED = "expired"


class UploadAction(IntEnum):
    """The import action of a completion upload, numbered as in Totara's setting."""

    HISTORY = 0
    CERTIFY_IF_NEWER = 1
    CERTIFY_UNCERTIFIED = 2


class UploadEffect(StrEnum):
    """The effect of one upload row."""

    HISTORY_ROW = "history-row"
    HISTORY_REPLACED = "history-row-replaced"
    CERTIFIED = "certified"
    ARCHIVED_AND_CERTIFIED = "archived-and-certified"
    NOTHING = "nothing"


class HourlyTransition(StrEnum):
    """A transition made by Totara's hourly task."""

    WINDOW_OPENED = "window-opened"
    EXPIRED = "expired"
    STUCK = "stuck"
    """The dates are out of order, so the window never opens and Totara logs a failure every hour."""


@dataclass(frozen=True, slots=True)
class TotaraCertificationState:
    """Totara's record for one person and certification. Timestamps are in UTC.

    ``due`` is the programme's due date, which is retained after expiry. ``history`` holds each history row's completion
    and expiry.
    """

    state: TotaraStatus = TotaraStatus.ASSIGNED
    completed: datetime | None = None
    expires: datetime | None = None
    window_opens: datetime | None = None
    baseline: datetime | None = None
    due: datetime | None = None
    history: frozenset[tuple[datetime, datetime]] = frozenset()
    suspended: bool = False

    @property
    def certified(self) -> bool:
        """Whether the learner is certified, regardless of whether the renewal window is open."""
        return self.state in (TotaraStatus.CERTIFIED, TotaraStatus.WINDOW_OPEN)

    @property
    def is_consistent(self) -> bool:
        """Whether Totara considers the record consistent. Any upload replaces an inconsistent record."""
        if not self.certified:
            return self.completed is None and self.expires is None
        if not (self.completed and self.window_opens and self.expires and self.baseline):
            return False
        return self.completed <= self.window_opens <= self.expires and self.due in (None, self.expires)

    @property
    def last_completed(self) -> datetime | None:
        """The most recent completion in the current record or the history."""
        known = [completed_at for completed_at, _ in self.history]
        if self.completed:
            known.append(self.completed)
        return max(known, default=None)


@dataclass(frozen=True, slots=True)
class UploadRow:
    """One upload row. Timestamps are midnight in the uploader's time zone; naive ones are UK time."""

    action: UploadAction
    completed: datetime
    due: datetime | None = None


@dataclass(frozen=True, slots=True)
class PredictedOutcome:
    """The resulting record, the row's effect and its reason, and the hourly task's transitions."""

    record: TotaraCertificationState
    effect: UploadEffect
    reason: str
    steps: tuple[HourlyTransition, ...] = field(default=())


def predict_state(
    record: TotaraCertificationState, renewal: RenewalRules, upload: UploadRow, now: datetime
) -> PredictedOutcome:
    """Return Totara's state after the upload and the following hourly task at ``now``."""
    outcome = after_upload(record, renewal, upload)
    next_record, steps = after_hourly_task(outcome.record, now)
    return PredictedOutcome(next_record, outcome.effect, outcome.reason, steps) if steps else outcome


def after_upload(record: TotaraCertificationState, renewal: RenewalRules, upload: UploadRow) -> PredictedOutcome:
    """Return Totara's state after it processes the upload, before the next hourly task."""
    certifies, why = _would_certify(record, upload)
    if not certifies:
        dates = dates_for_history(renewal, upload.completed, upload.due)
        row = (dates.completed, dates.expires)
        effect = UploadEffect.HISTORY_REPLACED if row in record.history else UploadEffect.HISTORY_ROW
        return PredictedOutcome(replace(record, history=record.history | {row}), effect, f"history only: {why}")
    baseline = record.baseline if record.is_consistent else None
    dates = dates_for_upload(renewal, upload.completed, baseline, upload.due)
    history, effect = record.history, UploadEffect.CERTIFIED
    current_row = _current_history_row(record)
    if current_row and (record.state is TotaraStatus.CERTIFIED or not record.is_consistent):
        history |= current_row
        effect = UploadEffect.ARCHIVED_AND_CERTIFIED
    return PredictedOutcome(_certified_state(record, dates, history), effect, f"{dates.reason}; {why}")


def after_learner(record: TotaraCertificationState, renewal: RenewalRules, completed: datetime) -> PredictedOutcome:
    """Return Totara's state after the learner completes. This has no effect before the window opens."""
    if record.state is TotaraStatus.CERTIFIED:
        return PredictedOutcome(record, UploadEffect.NOTHING, "the learner is certified and the window is not open")
    dates = dates_for_learner(renewal, completed, record.expires, record.due)
    return PredictedOutcome(_certified_state(record, dates, record.history), UploadEffect.CERTIFIED, dates.reason)


def after_hourly_task(
    record: TotaraCertificationState, now: datetime
) -> tuple[TotaraCertificationState, tuple[HourlyTransition, ...]]:
    """Return Totara's state after its hourly task at ``now``, and the transitions made.

    The task opens due windows, copying the record to the history, and then expires overdue records. An old record goes
    through both at once. Suspended users are skipped until they are reactivated.
    """
    now_utc, steps = to_utc(now), []
    if record.suspended:
        return record, ()
    if record.state is TotaraStatus.CERTIFIED and record.window_opens and record.window_opens < now_utc:
        if not record.is_consistent:
            return record, (HourlyTransition.STUCK,)
        record = replace(record, state=TotaraStatus.WINDOW_OPEN, history=record.history | _current_history_row(record))
        steps.append(HourlyTransition.WINDOW_OPENED)
    if record.state is TotaraStatus.WINDOW_OPEN and record.expires and record.expires < now_utc:
        record = TotaraCertificationState(TotaraStatus.EXPIRED, due=record.expires, history=record.history)
        steps.append(HourlyTransition.EXPIRED)
    return record, tuple(steps)


def loses_anniversary(record: TotaraCertificationState, renewal: RenewalRules, upload: UploadRow) -> bool:
    """Whether the row omits the due date from which an expired person's next expiry should be counted."""
    return (
        record.state is TotaraStatus.EXPIRED and renewal.method is not RenewalMethod.COMPLETION and upload.due is None
    )


def _would_certify(record: TotaraCertificationState, upload: UploadRow) -> tuple[bool, str]:
    completed = to_utc(upload.completed)
    if upload.action is UploadAction.HISTORY:
        return False, "the upload saves to history"
    if not record.is_consistent:
        return True, "the record is inconsistent, so it is replaced regardless of the date"
    if not record.certified:
        return True, f"the person is {record.state}, so any completion date certifies them"
    if upload.action is UploadAction.CERTIFY_UNCERTIFIED:
        return False, "the person is already certified"
    if record.completed is not None and completed > record.completed:
        return True, "it is newer than the current completion"
    return False, "it is not newer than the current completion"


def _current_history_row(record: TotaraCertificationState) -> frozenset[tuple[datetime, datetime]]:
    return frozenset({(record.completed, record.expires)}) if record.completed and record.expires else frozenset()


def _certified_state(
    record: TotaraCertificationState, dates: CertificationDates, history: frozenset[tuple[datetime, datetime]]
) -> TotaraCertificationState:
    return TotaraCertificationState(
        TotaraStatus.CERTIFIED,
        completed=dates.completed,
        expires=dates.expires,
        window_opens=dates.window_opens,
        baseline=dates.expires,
        due=dates.expires,
        history=history,
        suspended=record.suspended,
    )
