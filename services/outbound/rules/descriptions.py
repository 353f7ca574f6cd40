"""Describes changes as the items of a plan."""

from collections.abc import Iterator
from typing import Final

from services.outbound.model.accounts import list_values
from services.outbound.model.changes import Change, SiteAbilities
from services.outbound.rules.accounts import AccountDecision
from services.outbound.rules.training import TrainingChange
from shared.codes import AccountCode
from shared.config import TrustConfig
from shared.lms.linking_port import CompletionPreview, ExistingJob
from shared.lms.product import Capability
from shared.lms.writer_port import Certification, HierarchyItem, JobAssignment

Item = tuple[str, str, str, str]
"""The kind, subject and the values before and after of a ``PlannedChange``."""

ON_HOLD: Final = "waits for approval"


def describe_account(trust: TrustConfig, decision: AccountDecision, abilities: SiteAbilities) -> Iterator[Item]:
    """Yield what would happen to an account, with the e-mails that it causes."""
    row, account = decision.row, decision.account
    if (change := decision.idnumber) and change.after.idnumber != change.before.own_idnumber:
        yield "value", "idnumber", change.before.own_idnumber, change.after.idnumber
    for step in (step for step in decision.steps if not row.is_held or step.operation == "suspend"):
        after = step.after
        if step.before is None:
            yield "new-account", "", "", f"{after.first_name} {after.last_name}, {after.username}, {after.email}"
            # It is unknown what a reader of plain files does.
            if after.auth == "manual" and Capability.VALIDATES_ACCOUNTS in trust.lms.accounts_capabilities:
                yield ("email", "password", "", after.email) if step.emails else ("cannot-log-in", "", "", "")
        elif step.operation == "update_account":
            old, new = list_values(step.before), list_values(after)
            yield from (("value", name, old.get(name, ""), new[name]) for name in new if old.get(name, "") != new[name])
            yield from (("email", kind, "", after.email) for kind in step.emails if abilities.can_send)
        else:
            kind = "suspension" if step.operation == "suspend" else "reactivation"
            yield kind, "", "", ON_HOLD * row.is_held
    if account and not account.suspended:
        if decision.desired.suspended:
            yield "left-open", "", "", ""
        if AccountCode.A107 in decision.warnings:
            yield "shared-address", "", "", row.person.email


def describe_hierarchy(change: Change[HierarchyItem]) -> Item:
    """Return the change to an organisation or a position."""
    item = change.after
    return "hierarchy", f"{item.kind} {item.idnumber}", change.before.full_name if change.before else "", item.full_name


def describe_job(change: Change[JobAssignment], existing: ExistingJob | None) -> Iterator[Item]:
    """Yield a job's change. ``existing`` is the job that it would take over."""
    before = _format_job(existing.job if existing else change.before)
    after = "" if change.operation == "remove_job_assignment" else _format_job(change.after)
    if before != after:
        yield "job", change.key, before, after


def describe_training(
    change: TrainingChange, preview: CompletionPreview | None = None, *, is_held: bool = False
) -> Iterator[Item]:
    """Yield a write or a withdrawal. ``preview`` is what the LMS says that it would do with a certification."""
    record = change.after
    subject = record.certification if isinstance(record, Certification) else record.name
    if change.operation.startswith("withdraw"):
        yield "withdrawal", subject, record.completed_on, ON_HOLD * is_held
    elif preview is None:
        yield "evidence", subject, "", record.completed_on
    elif preview.outcome == "refused":
        yield "refused", subject, record.completed_on, preview.code
    elif preview.outcome != "held":
        yield "certification", subject, "", record.completed_on
        if preview.assigns:
            yield "assignment", subject, "", ""
        yield from [("email", "certification", "", subject)] * preview.emails


def _format_job(job: JobAssignment | None) -> str:
    if job is None:
        return ""
    names = ("idnumber", "start", "end", "organisation", "position", "manager")
    return "; ".join([job.full_name, *(f"{name} {value}" for name in names if (value := getattr(job, name)))])
