"""Decides which copies of ESR's training to write to an account or withdraw from it, and what the answers mean."""

from collections.abc import Mapping
from datetime import date
from typing import Final

from msgspec.structs import replace

from services.outbound.model.changes import Change
from services.outbound.model.copies import (
    RESTORE_KEY_PREFIX,
    Delivery,
    DeliveryRow,
    Kind,
    KnownTraining,
    is_harmless,
    is_needed,
    list_days,
    record_duplicate,
    record_write,
)
from services.outbound.model.keys import make_idnumber
from services.outbound.model.limits import Limit, NoLimit
from services.outbound.rules.holds.dependencies import depend_on_certification, depend_on_withdrawal
from shared.common.control_characters import clean_value
from shared.events import TrainingCopy
from shared.lms.writer_port import Certification, Evidence, OperationResult, WithdrawalReason

EXPIRED_CODES: Final = ("run-out", "window-passed")
"""Rejection codes for a certification that would expire or reset the learner's progress within an hour."""


TrainingChange = Change[Certification | Evidence]


def is_due(row: DeliveryRow, day: date) -> bool:
    """Whether an achievement has a copy to write. Training that is dated later waits, or it would certify too early."""
    return row.delivery.state == "wanted" and not row.is_merged and row.content["achieved_on"] <= day.isoformat()


def decide_withdrawals(vpd: str, row: DeliveryRow, known: KnownTraining) -> list[TrainingChange]:
    """Return the withdrawals of an achievement's retired copies, except those that the account still needs.

    What it never wrote may be the learner's own completion, or another achievement's copy whose withdrawal is on hold.
    """
    others = row.delivery.unconfirmed_withdrawals & known.explained[row.person_id]
    on_withdrawal = depend_on_withdrawal(row.person_id, row.key)
    limit: Limit = (on_withdrawal,)
    if row.delivery.state == "wanted":  # the old copy stays while its correction waits
        limit = (on_withdrawal, depend_on_certification(row))
    changes = []
    for copy in sorted(row.delivery.withdrawals - others):
        if not is_needed(copy, row.delivery, known.needed[row.person_id]):
            name = row.content["competence_name"]
            withdrawal = build_withdrawal(vpd, row.person_id, row.key, copy, limit, name, reason=_explain(row, copy))
            changes.append(replace(withdrawal, source=_get_source(row)))
    return changes


def _explain(row: DeliveryRow, copy: TrainingCopy) -> WithdrawalReason:
    if row.delivery.ended == "withdrawn":
        return "ended" if "original_expiry" in row.content else "removed"
    return "uncounted" if copy.completed_on == row.content["achieved_on"] else "corrected"


def decide_write(
    vpd: str, row: DeliveryRow, known: KnownTraining, *, is_expired: bool = False
) -> TrainingChange | None:
    """Return the write of an achievement, or None if it is evidence of what the account has already.

    With ``is_expired``, the LMS would expire the certification at once, so it is written as evidence.
    """
    content = row.content
    delivery = row.delivery
    owner = row.person_id
    account = make_idnumber(vpd, owner)
    day = content["achieved_on"]
    expires_on = content.get("expires_on", "")
    copy = row.get_copy("certification")
    limit: Limit = NoLimit.EVIDENCE
    if delivery.kind == "certification" or delivery.withdrawals:
        limit = (depend_on_certification(row),)
    if delivery.kind == "certification" and not is_expired:
        replaces = list_days(delivery.retired - known.needed[owner], copy.certification) if delivery.retired else ()
        completion = Certification(
            account, copy.certification, day, expires_on, content.get("due_on", ""), replaces, copy in delivery.written
        )
        return Change(owner, "record_completion", completion, limit, delivery.written, row.key, source=_get_source(row))
    is_certified = copy.certification and copy in (delivery.written - delivery.retired) | known.own[owner]
    if is_certified or any(old.is_copy_of(content) for old in known.inherited[owner]):
        return None
    name = clean_value(content["competence_name"])
    evidence = Evidence(account, row.key, name, day, expires_on, list_days(delivery.retired, ""))
    return Change(owner, "add_evidence", evidence, limit, delivery.written, row.key, source=_get_source(row))


def build_withdrawal(
    vpd: str,
    person_id: str,
    key: str,
    copy: TrainingCopy,
    limit: Limit,
    name: str = "",
    *,
    reason: WithdrawalReason = "",
) -> TrainingChange:
    """Return the withdrawal of a copy. Evidence is found by its achievement's ``key``."""
    account = make_idnumber(vpd, person_id)
    if copy.certification:
        completion = Certification(account, copy.certification, copy.completed_on, "", reason=reason)
        return Change(person_id, "withdraw_completion", completion, limit, copy, key)
    evidence = Evidence(account, key, clean_value(name), copy.completed_on, "", reason=reason)
    return Change(person_id, "withdraw_evidence", evidence, limit, copy, key)


def find_refused_withdrawals(
    row: DeliveryRow, failed: Mapping[TrainingCopy, str], known: KnownTraining
) -> tuple[frozenset[TrainingCopy], str]:
    """Return the ``failed`` withdrawals that matter, and the LMS's code if one of those copies was really written."""
    day = row.content["achieved_on"]
    needed = known.needed[row.person_id]
    refused = frozenset(copy for copy in failed if not is_harmless(copy, row.delivery, day, needed))
    return refused, next((failed[copy] for copy in sorted(refused & row.delivery.written)), "")


def record_answer(
    row: DeliveryRow, change: TrainingChange | None, result: OperationResult, delivery: Delivery
) -> Delivery:
    """Return a delivery, which may be newer than ``row``, after the answer to its write. None: it needed no write."""
    revision = row.delivery.revision
    if not result.is_successful:
        return replace(delivery, state="refused", code=result.code) if revision == delivery.revision else delivery
    kind = get_written_kind(change) if change else None
    if kind is None or result.is_outdated or (kind == "certification" and row.key.startswith(RESTORE_KEY_PREFIX)):
        return record_duplicate(delivery, revision)
    return record_write(delivery, revision, row.get_copy(kind))


def get_written_kind(change: TrainingChange) -> Kind:
    """Return the kind of copy that a write leaves."""
    return "certification" if change.operation == "record_completion" else "evidence"


def _get_source(row: DeliveryRow) -> tuple[str, int]:
    cause = row.content.get("cause", {})
    return cause.get("stream", ""), cause.get("file_no", 0)
