"""Decides what a month is waiting for. No I/O."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Final, Literal

from shared.common.clock import find_day_end, format_day
from shared.common.counts import format_count
from shared.events.month_ends import Source, SourceMark, SourcesApplied

ATTENTION_AFTER: Final = timedelta(days=7)
"""From a month's last day. A weekly feed has arrived by then."""

DOUBTS_LAPSE_AFTER: Final = timedelta(days=30)
"""Some doubts are never cleared, such as a file that was sent again under another name."""

MIN_FAILED_SHARE: Final = 0.01
"""Failed records for each member of staff. Every large trust has a few, so fewer are only mentioned."""

ESR_SOURCES: Final[tuple[Source, ...]] = ("esr", "posts", "non-staff")
LMS_SOURCES: Final[tuple[Source, ...]] = ("lms", "lms-files")

UNDECIDED: Final = "had not been decided"
REJECTED: Final = "had been held or rejected, and may not have been replaced."

_SENDERS: Final[dict[Source, str]] = {
    "esr": "from ESR",
    "posts": "of posts",
    "non-staff": "of non-staff",
    "lms-files": "from the LMS",
    "lms": "from the LMS",
}


@dataclass(frozen=True, slots=True)
class Gap:
    """Something that a month's figures would lack.

    ``busy`` passes by itself. ``missing`` waits for the data or an approver. ``doubt`` also lapses. ``note`` is only
    mentioned.
    """

    kind: Literal["busy", "missing", "doubt", "note"]
    sentence: str

    def is_blocking(self, waited: timedelta, *, is_forced: bool) -> bool:
        """Return whether the month has to go on waiting."""
        if self.kind == "doubt":
            return not is_forced and waited < DOUBTS_LAPSE_AFTER
        return self.kind == "busy" or (self.kind == "missing" and not is_forced)


APPLYING: Final = Gap("busy", "Files or changes are still being applied.")
NOT_REPORTED: Final = Gap("busy", "The bridge has not checked today which files have arrived.")
LISTING_STAFF: Final = Gap("busy", "The staff of its last day are being listed.")
CHECKING_HOLDS: Final = Gap("busy", "The changes that wait for approval are being checked.")
CATALOGUE_UNSETTLED: Final = Gap("doubt", "A change of the LMS's catalogue had not been settled.")
HOLDS_UNCHECKED: Final = Gap("note", "The changes that wait for approval could not be checked.")


def has_esr_file(applied: SourcesApplied, day: date) -> bool:
    """Return whether ESR's file for a day has been applied."""
    return any(mark.source == "esr" and _covers(mark, day) for mark in applied.marks)


def is_before_feed(applied: SourcesApplied, day: date) -> bool:
    """Return whether a day is before ESR's first file, which need not have the people who had left by then."""
    if applied.first_file_on:
        return date.fromisoformat(applied.first_file_on) > day
    return all(mark.source != "esr" for mark in applied.marks)


def list_gaps(applied: SourcesApplied, sources: Collection[Source], day: date, staff: int) -> list[Gap]:
    """Return what these sources lack for the month that ends on ``day``, in a trust with this many staff."""
    gaps = []
    for mark in applied.marks:
        if mark.source not in sources:
            continue
        if mark.is_busy:
            gaps.append(APPLYING)
        if not _covers(mark, day):
            gaps.append(_describe_missing(mark, day))
        if mark.rejected_files:
            files = format_count(mark.rejected_files, "file")
            gaps.append(Gap("doubt", f"{files} {_SENDERS[mark.source]} {REJECTED}"))
        failed = _count_failed(mark, day)
        if failed:
            sentence = f"{format_count(failed, 'record')} {_SENDERS[mark.source]} could not be processed."
            gaps.append(Gap("doubt" if failed >= MIN_FAILED_SHARE * staff else "note", sentence))
    return gaps


def _covers(mark: SourceMark, day: date) -> bool:
    return bool(mark.up_to) and datetime.fromisoformat(mark.up_to) >= find_day_end(day)


def _describe_missing(mark: SourceMark, day: date) -> Gap:
    if mark.source == "lms":
        return Gap("missing", "The LMS had not been read since the month ended.")
    if mark.source != "esr":
        return Gap("doubt", f"No file {_SENDERS[mark.source]} had been applied since the month ended.")
    sentence = f"ESR's file for the whole of {format_day(day)} had not been applied."
    if mark.up_to:
        sentence += f" The last was dated {format_day(datetime.fromisoformat(mark.up_to))}."
    return Gap("missing", sentence)


def _count_failed(mark: SourceMark, day: date) -> int:
    """Count the failed records that may belong to the month.

    A file from the LMS is dated by its arrival, which may be some days after the training.
    """
    first = day.replace(day=1)
    last = day + ATTENTION_AFTER if mark.source in LMS_SOURCES else day
    return sum(count for key, count in mark.failed_records.items() if first <= date.fromisoformat(key) <= last)
