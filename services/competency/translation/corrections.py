"""Treats a completion that a later file repeats under its reference, with another time, as corrected. No I/O."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from services.competency.translation.lineage import Lineage
from services.competency.translation.lms_records import LmsRecord, LmsRecords

MAX_FORWARD_CORRECTION_DAYS: Final = 183
"""A completion that is later by more is a renewal, from an LMS whose reference names the enrolment."""


def apply_corrections(lms: LmsRecords, lineage: Lineage) -> None:
    """Remove the corrected completions from ``lms.live``. Their successors inherit their days, and so identities."""
    by_reference: dict[tuple[str, str], list[LmsRecord]] = defaultdict(list)
    for record in (*lms.live, *lms.withdrawals):
        if record.completion.reference:
            reference = record.completion.reference.casefold().lstrip("0")  # as a spreadsheet or a typist leaves it
            by_reference[reference, record.completion.certification_idnumber].append(record)
    for records in by_reference.values():
        for old, new in _find_corrections(records, lineage) if len(records) > 1 else ():
            new.earlier_days = (*new.earlier_days, old.day)
            lms.live[:] = [record for record in lms.live if not _is_same(record, old)]
            others = (*lms.live, *lms.removed)
            if old.origin != "lms" and all(record.certification_day != old.certification_day for record in others):
                lms.removed.append(LmsRecord(new.fact, old.completion, old.day))


def _is_same(record: LmsRecord, corrected: LmsRecord) -> bool:
    """A report may show the corrected completion too, if reconciliation has written it to the LMS.

    One that the LMS reports as its own is the learner's work, and is for the LMS to correct.
    """
    is_reported = not record.completion.reference and record.certification_day == corrected.certification_day
    return record is corrected or (is_reported and record.origin != "lms")


def _find_corrections(records: Sequence[LmsRecord], lineage: Lineage) -> Iterator[tuple[LmsRecord, LmsRecord]]:
    """Yield each completion with each later one that corrects it.

    Completions that already count side by side stay: the reference is then not unique, or an earlier release read them.
    """
    counting = lineage.counting & {record.completion.key for record in records}
    newest_first = sorted(records, key=lambda record: record.fact.version.order, reverse=True)
    for old in newest_first:
        key = old.completion.key
        if old.completion.withdrawn or (key in counting and len(counting) > 1):
            continue
        for new in newest_first:
            # A withdrawal with a wrong time takes nothing back, and withdrawing a correction revives nothing.
            applies = not new.completion.withdrawn or (lineage.is_known(new.completion.key) and key not in counting)
            is_near = (new.day - old.day).days <= MAX_FORWARD_CORRECTION_DAYS
            if applies and is_near and new.fact.version.file_no > old.fact.version.file_no:
                yield old, new
