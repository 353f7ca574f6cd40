"""Derives record outcomes and anomalies from ESR's confirmation of a whole file. No I/O."""

from collections.abc import Sequence

from services.confirmations.domain import FileConfirmation, ImpliedOutcome, ItemOutcome, RecordCounts
from shared.codes import ConfirmationCode as C
from shared.esr.abilities import AnswerDetail


def implied_outcome(headers: Sequence[FileConfirmation], detail: AnswerDetail) -> ImpliedOutcome | None:
    """Return the record outcome implied by the newest file confirmation that implies one, or None."""
    implied: ImpliedOutcome | None = None
    for header in sorted(headers, key=lambda entry: (entry.version.order, entry.version.file)):
        outcome = _header_outcome(header, detail)
        if outcome and not (implied and implied.outcome == outcome):
            implied = ImpliedOutcome(outcome, header.version)
    return implied


def _header_outcome(header: FileConfirmation, detail: AnswerDetail) -> ItemOutcome | None:
    if header.status == "FAIL":
        return ItemOutcome("rejected", header.code)
    if detail == "file_only":
        return ItemOutcome("confirmed") if header.status == "SUCCESS" else None
    if detail == "exceptions_only" and header.status in ("SUCCESS", "PARTIAL") and header.complete:
        # A line that is missing or unmatched could be the refusal of any record.
        is_counted = header.counts.refused is not None or header.counts.lines is not None
        is_doubtful = header.has_unmatched_lines or header_anomalies(header, detail, confirmed=False)
        return ItemOutcome("confirmed") if is_counted and not is_doubtful else None
    return None


def header_anomalies(header: FileConfirmation, detail: AnswerDetail, *, confirmed: bool) -> set[str]:
    """Return a file confirmation's anomaly codes. ``confirmed`` means some records were confirmed individually."""
    codes: set[str] = set()
    if header.status == "FAIL":
        return {C.C110} if confirmed else codes
    if header.status == "DUPLICATE":
        return codes
    if header.complete and _has_count_mismatch(header, detail):
        codes.add(C.C107)
    is_uncounted = detail == "file_only" or (detail == "exceptions_only" and header.counts.refused is None)
    if is_uncounted and header.status == "PARTIAL" and header.complete and not any(header.seen):
        codes.add(C.C109)
    return codes


def _has_count_mismatch(header: FileConfirmation, detail: AnswerDetail) -> bool:
    counts = header.counts
    if detail == "file_only":
        counts = RecordCounts(refused=counts.refused if any(header.seen) else None)
    elif detail == "exceptions_only":
        counts = counts._replace(loaded=None)
    return any(count not in (None, seen) for count, seen in zip(counts, header.seen, strict=True))
