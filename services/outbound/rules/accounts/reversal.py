"""Decides what to keep before a change, and how to put it back when a link or a stage is undone."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from typing import Any

from msgspec import structs

from services.outbound.model.accounts import AccountRow, set_values
from services.outbound.model.changes import (
    AccountChange,
    Change,
    EarlierValue,
    Operation,
    Outcome,
    ReplacedBy,
    SiteAbilities,
)
from services.outbound.model.drift import Drift
from services.outbound.model.holds import make_digest
from services.outbound.model.jobs import JobsRow
from services.outbound.model.keys import is_stand_in_address, make_stand_in_address, make_unlinked_idnumber
from services.outbound.model.limits import NoLimit
from services.outbound.rules.accounts.account_values import list_owned_by_lms
from services.outbound.rules.accounts.ownership import Part
from services.outbound.rules.unknown_values import mark_cleared_account, mark_cleared_job
from shared.config import TrustConfig
from shared.lms.linking_port import AccountLink, ExistingJob, IdnumberChange
from shared.lms.writer_port import Account, Candidate, JobAssignment

_NAMES_BY_PART: dict[Part, tuple[str, ...]] = {
    "username": ("username",),
    "names": ("first_name", "middle_names", "last_name"),
    "email": ("email",),
    "suspended": ("suspended",),
}


def merge_observed(written: Account, observed: Candidate | None) -> Account:
    """Return the account as the LMS holds it, or as last written where the LMS does not say."""
    if observed is None:
        return written
    return replace(
        written,
        username=observed.username,
        first_name=observed.first_name,
        middle_names=written.middle_names if observed.middle_names is None else observed.middle_names,
        last_name=observed.last_name.rstrip(),
        email=observed.email or written.email,
        suspended=observed.suspended,
        fields=tuple(replace(field, value=observed.fields.get(field.name, "")) for field in written.fields),
        lms_id=observed.lms_id,
        own_idnumber=observed.own_idnumber,
        is_imported=observed.is_imported,
    )


def build_restored(
    current: Account, written: Account, original: Account, lms_owned: Collection[Part], esr_email: str
) -> Account:
    """Return ``current`` with the original values, except where someone else has written since the bridge did."""
    is_our_email = written.email.casefold() == esr_email.casefold() or is_stand_in_address(written.email)
    changes = {
        name: getattr(original, name)
        for part, names in _NAMES_BY_PART.items()
        for name in names
        if part not in lms_owned and _is_same(getattr(current, name), getattr(written, name))
    }
    if not (is_our_email and original.email):
        changes.pop("email", None)
    if "username" in changes and original.auth:  # a user name works only with its own method
        changes["auth"] = original.auth
    original_fields = {field.name: field for field in original.fields}
    fields = tuple(
        original_fields.get(field.name, field) if field in written.fields else field for field in current.fields
    )
    return mark_cleared_account(replace(current, fields=fields, **changes), current)


def build_retired(current: Account) -> Account:
    """Return an account that the bridge created, closed and without the values that the right account needs."""
    name = make_unlinked_idnumber(current)
    return replace(current, username=name, email=make_stand_in_address(name), suspended=True)


def build_superseded(restored: Account, lms_owned: Collection[Part], esr_email: str) -> Account:
    """Return a person's previous account, closed so that they do not train there, and without their address."""
    if "email" not in lms_owned and restored.email.casefold() == esr_email.casefold():
        restored = replace(restored, email=make_stand_in_address(make_unlinked_idnumber(restored)))
    return restored if "suspended" in lms_owned else replace(restored, suspended=True)


@dataclass(frozen=True, slots=True)
class AccountReversal:
    """An account to revert. ``original`` is None if the bridge created it."""

    row: AccountRow
    written: Account
    original: Account | None
    is_unlink: bool
    """Whether the account stops being the person's, so that it must give up their key."""
    is_own: bool = False
    """Whether it is given up for another of the person's accounts, and not as someone else's."""
    next_account: Candidate | None = None


def decide_reversal(trust: TrustConfig, reversal: AccountReversal, current: Account) -> list[Change[Account]]:
    """Return the changes that give an account, which the LMS holds as ``current``, its earlier values."""
    row, original = reversal.row, reversal.original
    if original is None:
        target = build_retired(current) if reversal.is_unlink else replace(current, suspended=True)
    else:
        lms_owned = list_owned_by_lms(trust, row)
        target = build_restored(current, reversal.written, original, lms_owned, row.person.email)
        if reversal.is_own:
            target = build_superseded(target, lms_owned, row.person.email)
    steps: list[tuple[Operation, Account]] = []
    if current.suspended and not target.suspended:
        current = replace(current, suspended=False)
        steps.append(("reactivate", current))
    updated = replace(target, suspended=current.suspended)
    if updated != current:
        steps.append(("update_account", updated))
    if target.suspended and not current.suspended:
        steps.append(("suspend", target))
    return [
        Change(row.person_id, operation, account, NoLimit.REVERSAL, cause="reversal") for operation, account in steps
    ]


def decide_idnumber_reversal(
    reversal: AccountReversal, current: Account, abilities: SiteAbilities
) -> Change[Any] | None:
    """Return the change that gives an account its earlier idnumber, or takes the person's key from it."""
    change = _plan_idnumber(reversal, current)
    if change is None:
        return None
    if abilities.can_link:
        return Change(reversal.row.person_id, "set_idnumbers", change, NoLimit.REVERSAL, cause="reversal")
    link = AccountLink(change.idnumber or make_unlinked_idnumber(current), change.lms_id)  # it cannot be empty
    return Change(reversal.row.person_id, "adopt", link, NoLimit.REVERSAL, key=current.idnumber, cause="reversal")


def decide_job_reversal(
    person_id: str, written: Mapping[str, JobAssignment], earlier: Sequence[EarlierValue]
) -> list[Change[Any]]:
    """Return the changes that restore the jobs that were there before, and remove the others in ``written``."""
    existed = {value.key for value in earlier if value.job or value.adopted_job}
    steps: list[tuple[Operation, object]] = []
    for value in earlier:
        last = written.get(value.key)
        if value.adopted_job:
            unknown = sorted(last.unknown) if last else []
            steps.append(("restore_jobs", replace(value.adopted_job, fills=tuple(unknown))))
        elif value.job:
            steps.append(("put_job_assignment", mark_cleared_job(value.job, last or value.job)))
    steps += [("remove_job_assignment", job) for key, job in written.items() if key not in existed]
    return [Change(person_id, operation, job, NoLimit.REVERSAL, cause="reversal") for operation, job in steps]


def decide_manager_jobs(
    restored: Sequence[JobAssignment], managers: Sequence[JobsRow], earlier: Mapping[str, Sequence[EarlierValue]]
) -> list[Change[Any]]:
    """Return the changes that bring back the removed jobs to which the ``restored`` ones report.

    They get their own managers when their holder is reverted, because those jobs may be missing too.
    """
    needed = {job.manager_job for job in restored}
    changes: list[Change[Any]] = []
    for row in managers:
        for value in earlier[row.person_id]:
            if value.job and value.key in needed and value.key not in row.jobs:
                job = replace(value.job, manager="", manager_job="")
                changes.append(Change(row.person_id, "put_job_assignment", job, NoLimit.REVERSAL, cause="reversal"))
    return changes


def decide_without_managers(outcomes: Sequence[Outcome[Change[Any]]]) -> list[Change[Any]]:
    """Return the refused writes of jobs again, without their managers. The job they reported to may have gone."""
    changes: list[Change[Any]] = []
    for outcome in outcomes:
        change = outcome.change
        is_refused = change.operation == "put_job_assignment" and outcome.result.status == "rejected"
        if is_refused and change.after.manager:
            job = mark_cleared_job(replace(change.after, manager="", manager_job=""), change.after)
            changes.append(Change(change.person_id, change.operation, job, NoLimit.REVERSAL, cause="reversal"))
    return changes


def _plan_idnumber(reversal: AccountReversal, current: Account) -> IdnumberChange | None:
    original = reversal.original
    convention = reversal.row.convention
    site_idnumber = convention.pattern.build_idnumber(reversal.row.person) if convention else None
    has_moved = original and reversal.next_account and reversal.next_account.lms_idnumber == original.own_idnumber != ""
    is_superseded = reversal.is_own and not current.is_imported  # an import needs the number to find its account
    if original is None or original.own_idnumber is None or has_moved or is_superseded:
        names_person = current.own_idnumber in (None, site_idnumber)
        needs_other = reversal.is_unlink and names_person and bool(current.lms_id)
        unlinked = IdnumberChange(current.lms_id, make_unlinked_idnumber(current), is_imported=False)
        return unlinked if needs_other else None
    is_ours = current.own_idnumber in (None, original.own_idnumber, site_idnumber)
    is_changed = (current.own_idnumber, current.is_imported) != (original.own_idnumber, original.is_imported)
    change = IdnumberChange(current.lms_id or original.lms_id, original.own_idnumber, original.is_imported)
    return change if is_ours and is_changed else None


def _is_same(first: str | bool, second: str | bool) -> bool:
    return str(first).strip() == str(second).strip()


def list_replaced_values(
    change: Change[Any], today: date, *, is_planning: bool
) -> Iterator[tuple[ReplacedBy, EarlierValue]]:
    """Yield what must be stored before a change is executed, so that its repair, link or stage can be reversed."""
    person_id = change.person_id
    before = change.before
    operation = change.operation
    drift = change.overwrites
    if drift:
        yield "repair", build_overwritten_value(drift, today)
    if change.cause == "link" and isinstance(before, ExistingJob):
        adopted = EarlierValue(person_id, "job", change.key, adopted_job=before)
        yield "link", adopted
        if is_planning:
            yield "accounts", adopted
    if change.cause != "esr" or not is_planning:
        return
    if isinstance(change, AccountChange) or operation == "set_idnumbers":
        own_values = change.own_values if isinstance(change, AccountChange) else {}
        yield "accounts", EarlierValue(person_id, "account", account=before, own_values=own_values)
        if operation == "suspend" and before.suspended:
            yield "accounts", EarlierValue(person_id, "account", "suspended", before)
    elif operation in ("put_job_assignment", "remove_job_assignment"):
        yield "accounts", EarlierValue(person_id, "job", change.key, job=before)
    elif operation in ("record_completion", "add_evidence"):
        yield "training", EarlierValue(person_id, "training", change.key, record_id=person_id, copies=tuple(before))


def find_earlier_account(values: Sequence[EarlierValue]) -> EarlierValue | None:
    """Return the record of an account. It stays suspended if someone else suspended it before the bridge did."""
    first = next((value for value in values if value.kind == "account"), None)
    if first and first.account and any((value.kind, value.key) == ("account", "suspended") for value in values):
        return structs.replace(first, account=replace(first.account, suspended=True))
    return first


def build_rolled_back(earlier: EarlierValue, written: Account) -> Account:
    """Return what to record as last written after a rollback. Others' edits stay theirs, so a repair lists them."""
    if earlier.account is None:
        return replace(written, suspended=True)
    return set_values(earlier.account, earlier.own_values)


def build_overwritten_value(drift: Drift, today: date) -> EarlierValue:
    """Return the record of what a repair overwrites. The same values have one record a day."""
    key = make_digest(drift.id, drift.fingerprint, today.isoformat())
    return EarlierValue(drift.person_id, "drift", key, drift=drift, overwritten_on=today)
