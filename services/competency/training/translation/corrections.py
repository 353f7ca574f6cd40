"""Handles the completions that the LMS has corrected, removed or withdrawn. No I/O.

A completion counts as corrected if a later file repeats it under its reference, with another time.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from services.competency.training.translation.achievements import PersonContext
from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.lineage import Lineage
from services.competency.training.translation.lms_records import LmsRecord, LmsRecords
from services.competency.training.translation.provenance import Provenance
from shared.events import ConflictCode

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
        if len(records) < 2:
            continue
        for old, new in _find_corrections(records, lineage):
            new.earlier_days = (*new.earlier_days, old.day)
            lms.live[:] = [record for record in lms.live if not _is_same(record, old)]
            others = (*lms.live, *lms.removed)
            if old.origin != "lms" and all(record.certification_day != old.certification_day for record in others):
                lms.removed.append(LmsRecord(new.fact, old.completion, old.day))
    _remove_withdrawn_days(lms, lineage)


def _remove_withdrawn_days(lms: LmsRecords, lineage: Lineage) -> None:
    """Count a withdrawn completion's day as removed, because reconciliation may have written it to the LMS."""
    kept = {record.certification_day for record in (*lms.live, *lms.removed)}
    own_rows = (row.completion for _, row in lms.rows if row.origin == "lms")
    kept |= {(completion.certification_idnumber, completion.day) for completion in own_rows if completion}
    for record in lms.withdrawals:
        if record.certification_day not in kept and lineage.is_known(record.completion.key):
            lms.removed.append(LmsRecord(record.fact, record.completion, record.day))
            kept.add(record.certification_day)


def _is_same(record: LmsRecord, corrected: LmsRecord) -> bool:
    """Whether a record is the corrected completion, or a report's row for it.

    A report shows it if reconciliation has written it to the LMS. One that the LMS reports as its own is the learner's
    work, and is for the LMS to correct.
    """
    is_reported = not record.completion.reference and record.certification_day == corrected.certification_day
    return record is corrected or (is_reported and record.origin != "lms")


def _find_corrections(records: Sequence[LmsRecord], lineage: Lineage) -> Iterator[tuple[LmsRecord, LmsRecord]]:
    """Yield each completion with each later one that corrects it.

    Completions that already count side by side stay, because their reference may not be unique.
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


def decide_removals(lms: LmsRecords, context: PersonContext, before: PreviousDecisions) -> list[Decision]:
    """Return a decision for each withdrawal, and for each of its own days that the LMS has removed."""
    return [
        *(_decide_withdrawal(record, lms, context, before) for record in lms.withdrawals),
        *(_decide_removal(record) for record in lms.removed if not context.lineage.is_removed_copy(record)),
    ]


def _decide_removal(record: LmsRecord) -> Decision:
    account, name = record.completion.user_idnumber, record.completion.certification_idnumber
    return Decision(
        "lms",
        f"{account}|{name}|removed {record.day}",
        "withdrawn",
        record.fact.version,
        certification=name,
        why="removed",
        provenance=Provenance(day=record.day.isoformat()),
    )


def _decide_withdrawal(
    withdrawal: LmsRecord, lms: LmsRecords, context: PersonContext, before: PreviousDecisions
) -> Decision:
    key, name = withdrawal.completion.key, withdrawal.completion.certification_idnumber
    earlier = before.get(("lms", key))
    is_matched = key in lms.matched_withdrawals or context.lineage.is_known(key) or (earlier and not earlier.why)
    why, conflict = "", None
    if not is_matched:
        why, conflict = "unmatched", _describe_near_miss(withdrawal, context)
    provenance = Provenance(day=withdrawal.day.isoformat(), conflict=conflict)
    return Decision("lms", key, "withdrawn", withdrawal.fact.version, name, why=why, provenance=provenance)


def _describe_near_miss(withdrawal: LmsRecord, context: PersonContext) -> tuple[str, str] | None:
    intended = _find_intended(withdrawal, context)
    if intended is None:
        return None
    message = (
        f"The withdrawal of {_describe(withdrawal)} matches no completion, and {_describe(intended)} still counts. "
        "To withdraw that, send its certification and time exactly."
    )
    return ConflictCode.WITHDRAWAL_UNMATCHED, message


def _describe(record: LmsRecord) -> str:
    return f"{record.completion.certification_idnumber} at {record.completion.local_time:%Y-%m-%d %H:%M:%S}"


def _find_intended(withdrawal: LmsRecord, context: PersonContext) -> LmsRecord | None:
    """Return an earlier completion with the same reference or day, which the withdrawal was probably meant for."""
    reference = withdrawal.completion.reference
    for record in context.own_completions:
        is_similar = (
            record.completion.reference == reference or record.certification_day == withdrawal.certification_day
        )
        if is_similar and record.fact.version.file_no < withdrawal.fact.version.file_no:
            return record
    return None
