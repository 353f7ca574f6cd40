"""Derives record outcomes and anomalies from ESR's confirmation of a whole file. No I/O."""

from collections.abc import Container, Sequence

from services.confirmations.domain import Detail, FileAnswer, Outcome, Whole
from shared.codes import ConfirmationCode as C


def whole_file(heads: Sequence[FileAnswer], detail: Detail, not_silent: Container[str] = ()) -> Whole | None:
    """Return the record outcome implied by the newest file confirmation that implies one, or None.

    ``not_silent`` holds confirmation files that name these records, and so do not confirm them by omission.
    """
    found: Whole | None = None
    stands = False
    for head in sorted(heads, key=lambda one: (one.version.order, one.version.file)):
        outcome = _implied(head, detail)
        if outcome is None or (found and stands and found.outcome == outcome):
            continue
        by_silence = detail == "exceptions_only" and outcome.state == "confirmed"
        # After a confirmation that does not apply, the next one is new for these records, as for the file's others.
        stands = not (by_silence and head.version.file in not_silent)
        if stands:
            found = Whole(outcome, head.version)
    return found


def _implied(head: FileAnswer, detail: Detail) -> Outcome | None:
    if head.status == "FAIL":
        return Outcome("rejected", head.code)
    if detail == "file_only":
        return Outcome("confirmed") if head.status == "SUCCESS" else None
    if detail == "exceptions_only" and head.status in ("SUCCESS", "PARTIAL") and head.complete:
        # If a refusal line is missing, the refused record cannot be identified.
        return Outcome("confirmed") if head.seen[2] == head.counts[2] else None
    return None


def head_findings(head: FileAnswer, detail: Detail, *, confirmed: bool) -> set[str]:
    """Return a file confirmation's anomaly codes. ``confirmed`` means some records were confirmed individually."""
    found: set[str] = set()
    if head.status == "FAIL":
        return {C.C110} if confirmed else found
    if head.status == "DUPLICATE":
        return found
    if head.complete and _miscounted(head, detail):
        found.add(C.C107)
    if detail == "file_only" and head.status == "PARTIAL" and head.complete and not any(head.seen):
        found.add(C.C109)
    return found


def _miscounted(head: FileAnswer, detail: Detail) -> bool:
    if detail == "file_only":
        return any(head.seen) and head.seen[2] != head.counts[2]
    first = 0 if detail == "every_record" else 1
    return head.seen[first:] != head.counts[first:]
