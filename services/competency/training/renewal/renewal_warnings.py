"""Warnings that ESR and the LMS would hold different dates, or that an upload would do harm.

Messages contain dates but no personal data.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from services.competency.training.renewal.esr_expiry import Expiry
from services.competency.training.renewal.periods import to_utc, uk_day
from services.competency.training.renewal.predict import (
    HourlyTransition,
    PredictedOutcome,
    TotaraCertificationState,
    UploadAction,
    UploadEffect,
    UploadRow,
    after_hourly_task,
    after_upload,
    loses_anniversary,
)
from services.competency.training.renewal.totara_expiry import RenewalMethod, RenewalRules
from shared import codes


class RenewalCode(codes.Code):
    """Renewal warning codes. The codes are stable."""

    DATES_DIFFER = (
        "RW01",
        "ESR and the LMS would show different dates",
        "Choose which expiry date to use in the mapping, or set the same period in both systems.",
    )
    ONE_SIDE_EXPIRES = (
        "RW02",
        "it expires in the LMS but never expires in ESR",
        "Add a renewal period to the ESR definition, or map it to a matching certification.",
    )
    PAST_EXPIRY = (
        "RW03",
        "already expired: the learner would be certified, then expire again within an hour",
        "Not sent. Keep it in the history.",
    )
    PAST_WINDOW = (
        "RW04",
        "the renewal window is already open: an assigned learner's progress would be reset within an hour",
        "No action is needed if the learner should renew now.",
    )
    OLDER_THAN_HELD = (
        "RW05",
        "older than the completion in the LMS: added to the history only",
        "Not sent.",
    )
    HELD_ALREADY = (
        "RW06",
        "the LMS already has this completion",
        "Not sent.",
    )
    STALE_FOR_UNCERTIFIED = (
        "RW07",
        (
            "older than the history of a person who is not currently certified: the record would go back to an earlier "
            "date"
        ),
        "Not sent.",
    )
    ANNIVERSARY_LOST = (
        "RW08",
        "the certification has expired and the row has no due date: the anniversary date is lost",
        "Send the last known expiry date as the due date.",
    )
    NEVER_OPENS = (
        "RW09",
        "the window is longer than the active period: it never opens and the certification never expires",
        "Fix the certification in the LMS.",
    )
    IN_THE_FUTURE = (
        "RW10",
        "the date is in the future, but Totara accepts it",
        "Check the record in ESR.",
    )
    NOT_CERTIFYING = (
        "RW11",
        "the upload only saves to history: no one is certified",
        "Use action 1, unless this is intended.",
    )
    EXTENSION_LOST = (
        "RW12",
        "the expiry was extended manually: the upload ignores the extension",
        "Check the person's record in the LMS.",
    )
    INCONSISTENT = (
        "RW13",
        "the record in the LMS is inconsistent",
        "Not sent. Fix it in the LMS.",
    )
    SUSPENDED = (
        "RW14",
        "the account is suspended: the window and expiry are paused",
        "No action is needed.",
    )
    BEFORE_WINDOW = (
        "RW15",
        "completed before the window opened: the expiry date does not change",
        "Set the expiry in the completion editor. With Totara's plugin, such a renewal counts.",
    )
    TWICE_IN_FILE = (
        "RW16",
        "a file has 2 rows for the same person and certification",
        "Not raised: the bridge puts only 1 such row in a file.",
    )
    CURRENT_IN_FILE = (
        "RW17",
        (
            "a row repeats the current completion date: combined with a newer row, it destroys other people's "
            "completions in the file"
        ),
        "Not raised: the bridge never puts both rows in a file.",
    )
    NOT_SHOWN = (
        "RW18",
        "it was included in upload files for the LMS, but does not appear in any report",
        "Check the LMS's import results for the row, and fix the problem in the LMS.",
    )
    EXCEEDS_PERIOD = (
        "RW19",
        "the expiry date is more than three months beyond the renewal period",
        "Correct the expiry date at its source, or give the mapping the trust's own period.",
    )
    ENDS_BEFORE_START = ("RW20", "the expiry date is before the date achieved", "Correct the record in ESR.")
    CERTIFIED_EARLIER = (
        "RW21",
        "ESR's Certification Date is before Date From, so the day of the training is in doubt",
        "Correct the record in ESR, or say which date is the real day with 'dates.achieved' in the mappings.",
    )


@dataclass(frozen=True, slots=True)
class RenewalWarning:
    """A warning code with its message."""

    code: RenewalCode
    message: str


def upload_warnings(
    record: TotaraCertificationState,
    renewal: RenewalRules,
    upload: UploadRow,
    now: datetime,
    esr_expiry: Expiry | None = None,
) -> tuple[RenewalWarning, ...]:
    """Return warnings that an upload at ``now`` would harm the record or make ESR and the LMS differ.

    ``esr_expiry`` is ESR's expiry for the same achievement, or None to skip that comparison.
    """
    after = after_upload(record, renewal, upload)
    results = [*_row_warnings(record, upload, now)]
    if after.effect in (UploadEffect.CERTIFIED, UploadEffect.ARCHIVED_AND_CERTIFIED):
        results += _date_warnings(record, renewal, upload, after)
        results += _hourly_task_warnings(*after_hourly_task(after.record, now))
        results += _esr_mismatch_warnings(after, esr_expiry)
    return tuple(results)


def _row_warnings(record: TotaraCertificationState, upload: UploadRow, now: datetime) -> Iterator[RenewalWarning]:
    completed, day = to_utc(upload.completed), uk_day(upload.completed)
    if upload.action is UploadAction.HISTORY:
        yield RenewalWarning(
            RenewalCode.NOT_CERTIFYING, f"The upload saves {day} to the history and does not certify the person."
        )
    if completed > to_utc(now):
        yield RenewalWarning(
            RenewalCode.IN_THE_FUTURE, f"The completion date {day} is in the future, but the LMS will accept it."
        )
    if not record.is_consistent:
        text = "The LMS record is inconsistent and would be replaced regardless of the date. Fix it in the LMS first."
        yield RenewalWarning(RenewalCode.INCONSISTENT, text)
    elif record.completed and completed < record.completed:
        held_day = uk_day(record.completed)
        yield RenewalWarning(
            RenewalCode.OLDER_THAN_HELD,
            f"{day} is earlier than {held_day} in the LMS, so it is only added to the history.",
        )
    elif record.completed == completed or completed in {completed_at for completed_at, _ in record.history}:
        yield RenewalWarning(
            RenewalCode.HELD_ALREADY, f"The LMS already has a completion on {day}. Sending it again creates duplicates."
        )
    elif not record.certified and record.last_completed and completed < record.last_completed:
        text = (
            f"{day} is earlier than {uk_day(record.last_completed)} in the history, but would still certify the "
            "person. The record would go back to the earlier date."
        )
        yield RenewalWarning(RenewalCode.STALE_FOR_UNCERTIFIED, text)
    if record.suspended:
        yield RenewalWarning(
            RenewalCode.SUSPENDED, "The account is suspended. The window and expiry are paused until it is reactivated."
        )


def _date_warnings(
    record: TotaraCertificationState, renewal: RenewalRules, upload: UploadRow, after: PredictedOutcome
) -> Iterator[RenewalWarning]:
    updated = after.record
    if loses_anniversary(record, renewal, upload):
        text = (
            "The person's certification has expired. Without the old expiry as the due date, the LMS starts a new "
            "renewal cycle."
        )
        yield RenewalWarning(RenewalCode.ANNIVERSARY_LOST, text)
    if not updated.is_consistent:
        yield RenewalWarning(
            RenewalCode.NEVER_OPENS,
            "The window period is longer than the active period, so the window never opens and the certification "
            "never expires.",
        )
    if record.is_consistent and record.expires and record.baseline and record.expires > record.baseline:
        text = (
            f"The expiry was extended to {uk_day(record.expires)}, but the upload counts from "
            f"{uk_day(record.baseline)}."
        )
        yield RenewalWarning(RenewalCode.EXTENSION_LOST, text)
    before_window = record.is_consistent and record.window_opens and to_utc(upload.completed) < record.window_opens
    if (
        renewal.method is RenewalMethod.EXPIRY
        and before_window
        and updated.expires
        and not renewal.counts_early_renewals
    ):
        text = f"It was completed before the window opened, so the expiry date is still {uk_day(updated.expires)}."
        yield RenewalWarning(RenewalCode.BEFORE_WINDOW, text)


def _hourly_task_warnings(
    record: TotaraCertificationState, steps: Collection[HourlyTransition]
) -> Iterator[RenewalWarning]:
    if HourlyTransition.EXPIRED in steps and record.due:
        text = (
            f"It already expired on {uk_day(record.due)}. The learner would be certified, then expire again "
            "within an hour."
        )
        yield RenewalWarning(RenewalCode.PAST_EXPIRY, text)
    elif HourlyTransition.WINDOW_OPENED in steps and record.window_opens:
        text = (
            f"Its window already opened on {uk_day(record.window_opens)}. The learner's progress would be "
            "reset within an hour."
        )
        yield RenewalWarning(RenewalCode.PAST_WINDOW, text)


def _esr_mismatch_warnings(after: PredictedOutcome, esr_expiry: Expiry | None) -> Iterator[RenewalWarning]:
    if esr_expiry is None or not esr_expiry.known or after.record.expires is None:
        return
    lms_expiry = uk_day(after.record.expires)
    if esr_expiry.day is None:
        yield RenewalWarning(
            RenewalCode.ONE_SIDE_EXPIRES,
            f"It would expire on {lms_expiry} in the LMS, but in ESR it {esr_expiry.reason}.",
        )
    elif esr_expiry.day != lms_expiry:
        days = abs((lms_expiry - esr_expiry.day).days)
        gap = "1 day" if days == 1 else f"{days} days"
        text = (
            f"{gap} apart: it would expire on {lms_expiry} in the LMS ({after.reason}) and on {esr_expiry.day} in ESR "
            f"({esr_expiry.reason})."
        )
        yield RenewalWarning(RenewalCode.DATES_DIFFER, text)


MAX_WRITE_ATTEMPTS: Final = 3
"""How many times the same certification is written."""

NOT_SHOWN_WARNING: Final = (
    f"{RenewalCode.NOT_SHOWN} It was included in {MAX_WRITE_ATTEMPTS} upload files, but has not appeared in the LMS."
)
