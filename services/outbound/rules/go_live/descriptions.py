"""Describes changes as the items of a plan."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from services.outbound.model.accounts import list_values
from services.outbound.model.changes import AccountChange, Change, SiteAbilities
from services.outbound.model.jobs import set_job_values
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.accounts.account_changes import AccountDecision
from services.outbound.rules.accounts.idnumber_convention import IdnumberTally
from services.outbound.rules.accounts.idnumbers import build_site_idnumber
from services.outbound.rules.holds.job_questions import show_value
from services.outbound.rules.to_lms.training import TrainingChange, get_written_kind
from shared.codes import AccountCode
from shared.config import TrustConfig
from shared.lms.linking_port import CompletionPreview, ExistingJob
from shared.lms.product import Capability
from shared.lms.writer_port import Certification, HierarchyItem, JobAssignment

ON_HOLD: Final = "waits for approval"


class Item(NamedTuple):
    """A ``PlannedChange`` without its stage and person."""

    kind: str
    subject: str = ""
    before: str = ""
    after: str = ""


def describe_account(trust: TrustConfig, decision: AccountDecision, abilities: SiteAbilities) -> Iterator[Item]:
    """Yield what would happen to an account, with the e-mails that it causes."""
    renumbering = decision.idnumber
    if renumbering and renumbering.after.idnumber != renumbering.before.own_idnumber:
        kind = "unmatched-idnumber" if renumbering.depends_on else "value"
        yield Item(kind, "idnumber", renumbering.before.lms_idnumber, renumbering.after.idnumber)
    is_numbered = decision.row.seen is None and decision.steps and decision.desired.awaits_idnumber
    if is_numbered and (idnumber := build_site_idnumber(trust, decision.row)):
        yield Item("value", "idnumber", after=idnumber)
    for step in decision.steps:
        if not decision.row.is_held:
            yield from _describe_step(trust, step, abilities)
        elif step.operation == "suspend":
            yield Item("suspension", after=ON_HOLD)
    if decision.account and not decision.account.suspended:
        if decision.desired.suspended:
            yield Item("left-open")
        if AccountCode.A107 in decision.warnings:
            yield Item("shared-address", after=decision.row.person.email)


def describe_convention(trust: TrustConfig, tally: IdnumberTally) -> str:
    """Return what a plan says about the site's idnumbers, if the trust follows them."""
    if not (tally.accounts and trust.lms.stores_links and trust.accounts.owners.idnumber != "bridge"):
        return ""
    key_prefix = make_idnumber(trust.vpd, "")
    convention = tally.find_convention(key_prefix)
    if convention is None:
        return (
            f"The linked accounts' ID numbers follow none of ESR's numbers, so a new account gets {key_prefix} and "
            "the person ID. An import of your own may not match that (docs/reference/own-import.md)."
        )
    return (
        f"The ID number is {convention.pattern.describe()} in {tally.patterns[convention.pattern]:,} of "
        f"{tally.accounts:,} linked employees' accounts. New accounts follow that as soon as ESR has the number. "
        "Any unusual ones wait in the hold account-updates after the accounts stage."
    )


def _describe_step(trust: TrustConfig, step: AccountChange, abilities: SiteAbilities) -> Iterator[Item]:
    if step.before is None:
        yield from _describe_new_account(trust, step)
    elif step.operation == "update_account":
        yield from _describe_update(step, abilities)
    elif step.operation == "suspend":
        yield Item("suspension")
    else:
        yield Item("reactivation")


def _describe_new_account(trust: TrustConfig, step: AccountChange) -> Iterator[Item]:
    account = step.after
    yield Item("new-account", after=f"{account.first_name} {account.last_name}, {account.username}, {account.email}")
    # It is unknown what a reader of plain files does.
    if account.auth != "manual" or Capability.VALIDATES_ACCOUNTS not in trust.lms.accounts_capabilities:
        return
    if step.emails:
        yield Item("email", "password", after=account.email)
    else:
        yield Item("cannot-log-in")


def _describe_update(step: AccountChange, abilities: SiteAbilities) -> Iterator[Item]:
    old_values = list_values(step.before)
    for name, value in list_values(step.after).items():
        old_value = old_values.get(name, "")
        if old_value != value:
            yield Item("value", name, old_value, value)
    if abilities.can_send:
        for kind in step.emails:
            yield Item("cannot-log-in") if kind == "revocation" else Item("email", kind, after=step.after.email)


def describe_hierarchy(change: Change[HierarchyItem]) -> Item:
    """Return the change to an organisation or a position."""
    item = change.after
    old_name = change.before.full_name if change.before else ""
    return Item("hierarchy", f"{item.kind} {item.idnumber}", old_name, item.full_name)


def describe_job(change: Change[JobAssignment], existing: ExistingJob | None) -> Iterator[Item]:
    """Yield a job's change. ``existing`` is the job that it would take over."""
    old = change.before
    new = change.after
    if existing:
        old = set_job_values(existing.job, {name: show_value(existing, name) for name in existing.unnamed})
        new = set_job_values(new, {name: getattr(old, name) for name in new.unknown})
    before = _format_job(old)
    after = "" if change.operation == "remove_job_assignment" else _format_job(new)
    if before != after:
        yield Item("job", change.key, before, after)


def describe_training(
    change: TrainingChange, preview: CompletionPreview | None = None, *, is_held: bool = False
) -> Iterator[Item]:
    """Yield a write or a withdrawal. ``preview`` is what the LMS says that it would do with a certification."""
    record = change.after
    subject = record.certification if isinstance(record, Certification) else record.name
    if change.operation.startswith("withdraw"):
        yield Item("withdrawal", subject, record.completed_on, ON_HOLD if is_held else "")
    elif is_held:
        yield Item(get_written_kind(change), subject, record.completed_on, ON_HOLD)
    elif preview is None:
        yield Item("evidence", subject, after=record.completed_on)
    elif preview.outcome == "refused":
        yield Item("refused", subject, record.completed_on, preview.code)
    elif preview.outcome != "held":
        yield Item("certification", subject, after=record.completed_on)
        if preview.assigns:
            yield Item("assignment", subject)
        for _ in range(preview.emails):
            yield Item("email", "certification", after=subject)


def _format_job(job: JobAssignment | None) -> str:
    if job is None:
        return ""
    names = ("idnumber", "start", "end", "organisation", "position", "manager")
    values = [f"{name} {getattr(job, name)}" for name in names if getattr(job, name)]
    return "; ".join([job.full_name, *values])
