"""Decides the changes that repair a difference, or put back what a repair overwrote.

A lost account, job or copy needs none: it is recorded as lost, and the ordinary sync passes write it.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

import msgspec

from services.outbound.model.accounts import list_values, set_values
from services.outbound.model.changes import Change, Operation
from services.outbound.model.copies import make_copy
from services.outbound.model.drift import DifferenceCode, Drift
from services.outbound.model.holds import Dependency, HoldKind
from services.outbound.model.jobs import set_job_values
from services.outbound.model.keys import make_unlinked_idnumber
from services.outbound.model.limits import Limit, NoLimit
from services.outbound.rules.accounts.reversal import merge_observed
from services.outbound.rules.to_lms.training import build_withdrawal
from services.outbound.rules.unknown_values import forget_unknown_values
from shared.lms.linking_port import AccountLink, ExistingJob, IdnumberChange
from shared.lms.writer_port import Account, Candidate, Certification, Evidence, WithdrawalReason

WITHDRAWAL_CODES: Final = (
    DifferenceCode.COPY_RETIRED,
    DifferenceCode.COPY_LEFT_OVER,
    DifferenceCode.COMPLETION_RESTORED,
    DifferenceCode.COMPLETION_BACK,
    DifferenceCode.WAIVER_REJECTED,
)
WRITE_BACK_CODES: Final = (
    DifferenceCode.COMPLETION_MISSING,
    DifferenceCode.COMPLETION_REMOVED,
    DifferenceCode.COMPLETION_PURGED,
)
COPY_CODES: Final = (
    DifferenceCode.COPY_MISSING,
    DifferenceCode.COPY_REMOVED,
    DifferenceCode.COPY_REDATED,
    DifferenceCode.COPY_PURGED,
)
JOB_CODES: Final = (DifferenceCode.JOB_MISSING, DifferenceCode.JOB_CHANGED)
EDIT_CODES: Final = (
    DifferenceCode.IDNUMBER_CHANGED,
    DifferenceCode.ACCOUNT_OPEN,
    DifferenceCode.ACCOUNT_CHANGED,
    DifferenceCode.REHIRE_SUSPENDED,
    DifferenceCode.EXPIRY_CHANGED,
)
UNDOABLE_CODES: Final = (*EDIT_CODES, DifferenceCode.JOB_CHANGED)
"""Training that ESR withdrew or dated otherwise is never written back, or someone untrained could count as trained."""
_RESTORED_JOB_VALUES: Final = ("full_name", "start", "end", "organisation", "position", "manager")


def decide_repair(
    drift: Drift, written: Account, observed: Candidate | None, name: str = "", *, keeps_idnumber: bool = False
) -> Change[Any] | None:
    """Return the change that repairs a difference, if it needs one. ``name`` is that of an item of evidence."""
    person_id, code = drift.person_id, drift.code
    limit = _limit_repair(drift)
    if code in WITHDRAWAL_CODES or (code in COPY_CODES and drift.lms_completed_on and drift.kind != "evidence"):
        vpd = written.idnumber.partition("-")[0]
        copy = make_copy(drift.kind, drift.reference, drift.lms_completed_on or drift.completed_on)
        reason: WithdrawalReason = "rejected" if code is DifferenceCode.WAIVER_REJECTED else ""
        return _make_repair(drift, build_withdrawal(vpd, person_id, drift.reference, copy, limit, reason=reason))
    if code in WRITE_BACK_CODES:
        completion = Certification(written.idnumber, drift.reference, drift.completed_on, drift.expires_on)
        return _make_repair(drift, Change(person_id, "record_completion", completion, limit))
    if code is DifferenceCode.IDNUMBER_CHANGED and not drift.has_link:
        return decide_idnumber_repair(drift, written, keeps_idnumber=keeps_idnumber)
    if code in EDIT_CODES:
        values = {edit.name: edit.written for edit in drift.values}
        current = forget_unknown_values(merge_observed(written, observed), written)
        return _make_repair(drift, _build_edit(drift, current, values, name, limit))
    return None


def decide_idnumber_repair(drift: Drift, written: Account, *, keeps_idnumber: bool) -> Change[AccountLink]:
    """Return the change that makes an account known by its key again, when it has no link."""
    operation: Operation = "adopt" if written.own_idnumber is None and not keeps_idnumber else "link_accounts"
    link = AccountLink(written.idnumber, drift.lms_id)
    return _make_repair(drift, Change(drift.person_id, operation, link, _limit_repair(drift)))


def _limit_repair(drift: Drift) -> Limit:
    return (Dependency(HoldKind.REPAIRS, drift.describe()),)


def _make_repair(drift: Drift, change: Change[Any]) -> Change[Any]:
    overwrites = None if drift.code in WRITE_BACK_CODES else drift
    return msgspec.structs.replace(change, cause="drift", overwrites=overwrites)


def select_last_edits(overwritten: Sequence[Drift]) -> list[Drift]:
    """Return what to put back of these overwrites, which are oldest first: the last edit of each field or record."""
    selected: dict[str, Drift] = {}
    later_fields = defaultdict[str, set[str]](set)
    for drift in reversed(overwritten):
        if drift.code is not DifferenceCode.ACCOUNT_CHANGED:
            selected.setdefault(drift.id, drift)
            continue
        remaining = drift.narrow([edit for edit in drift.values if edit.name not in later_fields[drift.person_id]])
        later_fields[drift.person_id].update(drift.values_in_lms)
        if remaining.values:
            selected[remaining.id] = remaining
    return list(selected.values())


def decide_undo(
    drift: Drift, written: Account, current: Account | None, name: str = ""
) -> tuple[Drift, Change[Any]] | None:
    """Return the change that puts back what a repair overwrote, with the difference that it leaves.

    A value that someone else has changed since is left alone. None if nothing remains to put back.
    """
    if drift.code is DifferenceCode.ACCOUNT_CHANGED:
        ours = dict(list_values(current).items() & list_values(written).items())
        restorable = (edit for edit in drift.values if edit.name in ours and ours[edit.name] != edit.in_lms)
        drift = drift.narrow([edit._replace(written=ours[edit.name]) for edit in restorable])
    if not drift.values or (current is None and drift.kind == "account"):
        return None
    current = current or written
    if drift.has_link:
        drift = replace(drift, lms_id=current.lms_id)  # the account may have been created again since
    if drift.job and not drift.job.snapshot:
        job = set_job_values(drift.job.job, drift.values_in_lms)
        # A driver leaves an empty value as it is, unless it is named as cleared.
        job = replace(job, organisation="", position="", manager="", manager_job="", cleared=tuple(drift.values_in_lms))
        return drift, Change(drift.person_id, "put_job_assignment", job, NoLimit.REVERSAL, cause="reversal")
    if drift.job:
        earlier = replace(drift.job, keeps=_list_unedited(drift, drift.job))
        return drift, Change(drift.person_id, "restore_jobs", earlier, NoLimit.REVERSAL, cause="reversal")
    if drift.code is DifferenceCode.IDNUMBER_CHANGED and not drift.has_link:
        link = AccountLink(drift.values[0].in_lms or make_unlinked_idnumber(current), drift.lms_id)
        return drift, Change(drift.person_id, "adopt", link, NoLimit.REVERSAL, key=written.idnumber, cause="reversal")
    return drift, _build_edit(drift, current, drift.values_in_lms, name, NoLimit.REVERSAL)


def _list_unedited(drift: Drift, job: ExistingJob) -> tuple[str, ...]:
    """Return the values that were the bridge's own. An undo must not revert what ESR has said since."""
    others = {*drift.values_in_lms, *job.fills, *job.unnamed}
    if "manager_job" in others:
        others.add("manager")
    return tuple(name for name in _RESTORED_JOB_VALUES if name not in others)


def _build_edit(drift: Drift, current: Account, values: Mapping[str, str], name: str, limit: Limit) -> Change[Any]:
    person_id, day = drift.person_id, drift.completed_on
    if drift.kind == "evidence":
        evidence = Evidence(current.idnumber, drift.reference, name, day, values["expires_on"], (day,))
        return Change(person_id, "add_evidence", evidence, limit, cause="reversal")
    if drift.kind == "certification":
        completion = Certification(current.idnumber, drift.reference, day, values["expires_on"], is_repeat=True)
        return Change(person_id, "record_completion", completion, limit, cause="reversal")
    if drift.code is DifferenceCode.IDNUMBER_CHANGED:
        # An import removes a flagged account whose idnumber is not in its file, unless that file is the bridge's.
        is_imported = current.is_imported and drift.values[0].written == current.idnumber
        renumbering = IdnumberChange(current.lms_id, values["idnumber"], is_imported)
        return Change(person_id, "set_idnumbers", renumbering, limit, cause="reversal")
    if drift.code is DifferenceCode.ACCOUNT_CHANGED:
        return Change(person_id, "update_account", set_values(current, values), limit, cause="reversal")
    operation: Operation = "suspend" if values["suspended"] == "yes" else "reactivate"
    return Change(person_id, operation, current, limit, cause="reversal")
