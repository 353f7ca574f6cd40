"""Derives record outcomes and anomalies from ESR's confirmation of a whole file. No I/O."""

from collections.abc import Container, Sequence

from services.confirmations.domain import ConfirmationDetail, FileConfirmation, ImpliedOutcome, ItemOutcome
from shared.codes import ConfirmationCode as C


def implied_outcome(
    headers: Sequence[FileConfirmation], detail: ConfirmationDetail, not_silent: Container[str] = ()
) -> ImpliedOutcome | None:
    """Return the record outcome implied by the newest file confirmation that implies one, or None.

    ``not_silent`` holds confirmation files that name these records, and so do not confirm them by omission.
    """
    implied: ImpliedOutcome | None = None
    applies = False
    for header in sorted(headers, key=lambda entry: (entry.version.order, entry.version.file)):
        outcome = _header_outcome(header, detail)
        if outcome is None or (implied and applies and implied.outcome == outcome):
            continue
        by_silence = detail == "exceptions_only" and outcome.state == "confirmed"
        # After a confirmation that does not apply, the next one is new for these records, as for the file's others.
        applies = not (by_silence and header.version.file in not_silent)
        if applies:
            implied = ImpliedOutcome(outcome, header.version)
    return implied


def _header_outcome(header: FileConfirmation, detail: ConfirmationDetail) -> ItemOutcome | None:
    if header.status == "FAIL":
        return ItemOutcome("rejected", header.code)
    if detail == "file_only":
        return ItemOutcome("confirmed") if header.status == "SUCCESS" else None
    if detail == "exceptions_only" and header.status in ("SUCCESS", "PARTIAL") and header.complete:
        # If a refusal line is missing, the refused record cannot be identified.
        return ItemOutcome("confirmed") if header.seen[2] == header.counts[2] else None
    return None


def header_anomalies(header: FileConfirmation, detail: ConfirmationDetail, *, confirmed: bool) -> set[str]:
    """Return a file confirmation's anomaly codes. ``confirmed`` means some records were confirmed individually."""
    codes: set[str] = set()
    if header.status == "FAIL":
        return {C.C110} if confirmed else codes
    if header.status == "DUPLICATE":
        return codes
    if header.complete and _has_count_mismatch(header, detail):
        codes.add(C.C107)
    if detail == "file_only" and header.status == "PARTIAL" and header.complete and not any(header.seen):
        codes.add(C.C109)
    return codes


def _has_count_mismatch(header: FileConfirmation, detail: ConfirmationDetail) -> bool:
    if detail == "file_only":
        return any(header.seen) and header.seen[2] != header.counts[2]
    first = 0 if detail == "every_record" else 1
    return header.seen[first:] != header.counts[first:]
