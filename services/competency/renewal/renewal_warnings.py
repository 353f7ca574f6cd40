"""Warnings that ESR and the LMS would hold different dates, or that an upload would do harm.

Messages contain dates but no personal data. Rows with a code in ``WITHHOLD_CODES`` should not be sent.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Final

from services.competency.renewal.esr_expiry import Expiry
from services.competency.renewal.periods import to_utc, uk_day
from services.competency.renewal.predict import (
    HourlyTransition,
    PredictedOutcome,
    TotaraCertificationState,
    UploadAction,
    UploadEffect,
    UploadRow,
    after_upload,
    loses_anniversary,
    predict_state,
)
from services.competency.renewal.totara_expiry import RenewalMethod, RenewalRules
from shared import codes


class RenewalCode(codes.Code):
    """Renewal warning codes. The codes are stable."""

    DATES_DIFFER = (
        "RW01",
        "ESR and the LMS would show different days",
        "Choose in the mapping whose date counts, or give both the same period.",
    )
    ONE_SIDE_EXPIRES = (
        "RW02",
        "it expires in the LMS and never in ESR",
        "Give the definition a renewal period, or map it to a certification that fits.",
    )
    PAST_EXPIRY = (
        "RW03",
        "past its expiry already: certified, and expired again within the hour",
        "Not sent. Keep it in the history.",
    )
    PAST_WINDOW = (
        "RW04",
        "past the opening of its window: the learner's progress is reset within the hour",
        "Nothing, if the learner is to renew now.",
    )
    OLDER_THAN_HELD = (
        "RW05",
        "older than what the LMS holds: history only",
        "Not sent.",
    )
    HELD_ALREADY = (
        "RW06",
        "the LMS holds that completion already",
        "Not sent.",
    )
    STALE_FOR_UNCERTIFIED = (
        "RW07",
        "older than the history of a person who is not certified now: the record would move back",
        "Not sent.",
    )
    ANNIVERSARY_LOST = (
        "RW08",
        "expired, and the row has no due date: the anniversary is lost",
        "Send the last known expiry as due date.",
    )
    NEVER_OPENS = (
        "RW09",
        "the window is longer than the active period: it never opens or ends",
        "Mend the certification in the LMS.",
    )
    IN_THE_FUTURE = (
        "RW10",
        "the date is in the future; Totara takes it",
        "Look at the record in ESR.",
    )
    NOT_CERTIFYING = (
        "RW11",
        "the upload saves to history: nobody is certified",
        "Use action 1, unless that is meant.",
    )
    EXTENSION_LOST = (
        "RW12",
        "the expiry was extended by hand: the upload counts without the extension",
        "Look at the person in the LMS.",
    )
    INCONSISTENT = (
        "RW13",
        "the record in the LMS is inconsistent",
        "Not sent. Mend it in the LMS.",
    )
    SUSPENDED = (
        "RW14",
        "the account is suspended: window and expiry wait",
        "Nothing.",
    )
    BEFORE_WINDOW = (
        "RW15",
        "completed before the window opened: the expiry stays",
        "Nothing, or renew in the window.",
    )
    TWICE_IN_FILE = (
        "RW16",
        "two rows for one person and certification in a file",
        "Not sent together.",
    )
    CURRENT_IN_FILE = (
        "RW17",
        "a row repeats the date that is current: beside a newer row it destroys completions of others in the file",
        "Not sent.",
    )
    NOT_SHOWN = (
        "RW18",
        "it was written into files for the LMS, and no report shows it",
        "Read what the LMS's import said of the row, and mend that there.",
    )


# A row with one of these codes is useless or harmful in the LMS. Withhold it, or upload it as history only.
WITHHOLD_CODES: Final = frozenset(
    {
        RenewalCode.PAST_EXPIRY,
        RenewalCode.OLDER_THAN_HELD,
        RenewalCode.HELD_ALREADY,
        RenewalCode.STALE_FOR_UNCERTIFIED,
        RenewalCode.INCONSISTENT,
        RenewalCode.TWICE_IN_FILE,
        RenewalCode.CURRENT_IN_FILE,
    }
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
        results += _hourly_task_warnings(predict_state(record, renewal, upload, now))
        results += _esr_mismatch_warnings(after, esr_expiry)
    return tuple(results)


def file_warnings(
    rows: Sequence[tuple[str, str, date]], current: Mapping[tuple[str, str], date]
) -> tuple[tuple[int, RenewalWarning], ...]:
    """Return the warnings for the rows of one file, with their indexes.

    A row is a person, a certification and a UK completion date. ``current`` holds the dates now certified. A file with
    both a person's current date and a newer one aborts midway and loses other people's completions.
    """
    row_counts = Counter(row[:2] for row in rows)
    results = []
    for index, (person, certification, day) in enumerate(rows):
        if row_counts[person, certification] > 1:
            results.append(
                (
                    index,
                    RenewalWarning(RenewalCode.TWICE_IN_FILE, "The file has more than one row for this certification."),
                )
            )
        if current.get((person, certification)) == day:
            text = f"The LMS is already certified on {day}; beside a newer row this destroys completions."
            results.append((index, RenewalWarning(RenewalCode.CURRENT_IN_FILE, text)))
    return tuple(results)


def _row_warnings(record: TotaraCertificationState, upload: UploadRow, now: datetime) -> Iterator[RenewalWarning]:
    completed, day = to_utc(upload.completed), uk_day(upload.completed)
    if upload.action is UploadAction.HISTORY:
        yield RenewalWarning(RenewalCode.NOT_CERTIFYING, f"The upload saves {day} to the history and certifies nobody.")
    if completed > to_utc(now):
        yield RenewalWarning(
            RenewalCode.IN_THE_FUTURE, f"The completion date {day} is in the future; the LMS takes it all the same."
        )
    if not record.is_consistent:
        text = "The LMS's record is inconsistent; it would be replaced whatever the date. Mend it in the LMS first."
        yield RenewalWarning(RenewalCode.INCONSISTENT, text)
    elif record.completed and completed < record.completed:
        held_day = uk_day(record.completed)
        yield RenewalWarning(
            RenewalCode.OLDER_THAN_HELD, f"{day} is older than {held_day} in the LMS; it becomes history only."
        )
    elif record.completed == completed or completed in {completed_at for completed_at, _ in record.history}:
        yield RenewalWarning(
            RenewalCode.HELD_ALREADY, f"The LMS holds a completion on {day} already; sending it again adds copies."
        )
    elif not record.certified and record.last_completed and completed < record.last_completed:
        text = (
            f"{day} is older than {uk_day(record.last_completed)} in the history, yet would certify: the record moves "
            "back."
        )
        yield RenewalWarning(RenewalCode.STALE_FOR_UNCERTIFIED, text)
    if record.suspended:
        yield RenewalWarning(
            RenewalCode.SUSPENDED, "The account is suspended: window and expiry wait until it is opened again."
        )


def _date_warnings(
    record: TotaraCertificationState, renewal: RenewalRules, upload: UploadRow, after: PredictedOutcome
) -> Iterator[RenewalWarning]:
    updated = after.record
    if loses_anniversary(record, renewal, upload):
        text = "The person's certification has expired; without the old expiry as due date the LMS counts anew."
        yield RenewalWarning(RenewalCode.ANNIVERSARY_LOST, text)
    if not updated.is_consistent:
        yield RenewalWarning(
            RenewalCode.NEVER_OPENS, "The window period is longer than the active period; it never opens or expires."
        )
    if record.is_consistent and record.expires and record.baseline and record.expires > record.baseline:
        text = f"The expiry was extended to {uk_day(record.expires)}; the upload counts from {uk_day(record.baseline)}."
        yield RenewalWarning(RenewalCode.EXTENSION_LOST, text)
    before_window = record.is_consistent and record.window_opens and to_utc(upload.completed) < record.window_opens
    if renewal.method is RenewalMethod.EXPIRY and before_window and updated.expires:
        text = f"It was completed before the window opened, so the expiry stays {uk_day(updated.expires)}."
        yield RenewalWarning(RenewalCode.BEFORE_WINDOW, text)


def _hourly_task_warnings(outcome: PredictedOutcome) -> Iterator[RenewalWarning]:
    if HourlyTransition.EXPIRED in outcome.steps and outcome.record.due:
        text = f"It expired on {uk_day(outcome.record.due)} already: certified, and expired again within the hour."
        yield RenewalWarning(RenewalCode.PAST_EXPIRY, text)
    elif HourlyTransition.WINDOW_OPENED in outcome.steps and outcome.record.window_opens:
        text = (
            f"Its window opened on {uk_day(outcome.record.window_opens)} already: the learner's progress is reset "
            "within "
            "the hour."
        )
        yield RenewalWarning(RenewalCode.PAST_WINDOW, text)


def _esr_mismatch_warnings(after: PredictedOutcome, esr_expiry: Expiry | None) -> Iterator[RenewalWarning]:
    if esr_expiry is None or not esr_expiry.known or after.record.expires is None:
        return
    lms_expiry = uk_day(after.record.expires)
    if esr_expiry.day is None:
        yield RenewalWarning(
            RenewalCode.ONE_SIDE_EXPIRES, f"The LMS would expire on {lms_expiry}; in ESR it {esr_expiry.reason}."
        )
    elif esr_expiry.day != lms_expiry:
        days = abs((lms_expiry - esr_expiry.day).days)
        gap = "1 day" if days == 1 else f"{days} days"
        text = (
            f"{gap} apart: the LMS would expire on {lms_expiry} ({after.reason}), ESR on {esr_expiry.day} "
            f"({esr_expiry.reason})."
        )
        yield RenewalWarning(RenewalCode.DATES_DIFFER, text)
