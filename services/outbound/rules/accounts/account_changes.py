"""Decides what changes in a person's account, and what the LMS's answer means.

Outbound stores desired state, not a task list. The changes follow from the person's latest state and the account as
last accepted, so retries, reordering and a rebuilt LMS are all the same case.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from itertools import takewhile
from typing import Final

from msgspec import structs

from services.outbound.model.accounts import (
    NOT_FOUND_CODES,
    AccountResult,
    AccountRow,
    MatchState,
    Suspension,
    set_values,
)
from services.outbound.model.changes import AccountChange, Change, SiteAbilities
from services.outbound.model.holds import HoldKind
from services.outbound.model.keys import make_stand_in_address
from services.outbound.model.limits import NoLimit, limit_by
from services.outbound.model.matches import StoredMatch
from services.outbound.rules.accounts.account_values import (
    build_desired_account,
    build_update,
    is_suspended_by_lms,
    list_owned_by_lms,
)
from services.outbound.rules.accounts.idnumbers import apply_idnumber_change, decide_idnumber
from services.outbound.rules.accounts.login_emails import add_revocation, list_emails, must_revoke_password
from services.outbound.rules.accounts.ownership import (
    keeps_idnumber,
    list_lms_owned,
)
from services.outbound.rules.accounts.unique_values import FIELD_BY_REFUSAL, TEMPORARY_VALUE_REFUSED, list_claims
from services.outbound.rules.desired_state import needs_directory_lookup
from services.outbound.rules.holds.dependencies import depend_on_leaver, depend_on_suspension, depend_on_updates
from services.outbound.rules.holds.updates import list_account_updates
from shared.codes import AccountCode
from shared.config import TrustConfig
from shared.lms.linking_port import AccountLink, IdnumberChange
from shared.lms.product import Capability
from shared.lms.writer_port import Account, OperationResult

KEPT_ACCOUNT_SUSPENDED: Final = "kept-account-suspended"


@dataclass(frozen=True, slots=True)
class AccountDecision:
    """The changes that bring an account to its desired state, in order. An existing account's idnumber comes first."""

    row: AccountRow
    desired: Account
    warnings: str
    steps: Sequence[AccountChange]
    idnumber: Change[IdnumberChange] | None = None

    @property
    def account(self) -> Account | None:
        """The account once every step has been taken."""
        return self.steps[-1].written if self.steps else self.row.seen


@dataclass(frozen=True, slots=True)
class AccountOutcome:
    """A step of a decision, with the LMS's answer."""

    decision: AccountDecision
    step: AccountChange
    result: OperationResult

    @property
    def row(self) -> AccountRow:
        """The person and their account before the step."""
        return self.decision.row

    @property
    def last_account(self) -> Account:
        """The account as last written."""
        return self.row.seen or self.step.written

    @property
    def is_account_lost(self) -> bool:
        """Whether the LMS did not find an account that it had."""
        return self.row.seen is not None and self.result.status == "rejected" and self.result.code in NOT_FOUND_CODES

    @property
    def may_be_back(self) -> bool:
        """Whether the account was suspended or missing, and may now accept training."""
        is_reopened = self.step.operation == "reactivate" and self.result.is_successful
        return is_reopened or self.row.refused in NOT_FOUND_CODES


def decide_account(trust: TrustConfig, row: AccountRow, abilities: SiteAbilities, day: date) -> AccountDecision:
    """Return the changes to a person's account. ``row`` of the result has the idnumber's change applied."""
    idnumber = decide_idnumber(trust, row, day) if abilities.can_link else None
    if idnumber:
        row = replace(row, seen=apply_idnumber_change(idnumber.before, idnumber.after))
    steps = []
    current = row
    while True:
        desired, warnings = build_desired_account(trust, current, day)
        step = _choose_step(trust, current, desired, day)
        if step:
            steps.append(_note_found_values(row, step, desired))
        if step is None or step.purpose == "final":
            return AccountDecision(row, desired, warnings, steps, idnumber)
        current = replace(current, seen=step.written, refused="")


def _note_found_values(row: AccountRow, step: AccountChange, desired: Account) -> AccountChange:
    """Return the step with what it really replaces, if the LMS has been read."""
    if not row.edits:
        return step
    # A rollback would take an administrator's suspension of an employee for the bridge's, and lift it.
    is_suspended = row.is_found_suspended and (desired.suspended or step.before.suspended)
    found = replace(set_values(step.before, row.edits.values_in_lms), suspended=is_suspended)
    own_values = {edit.name: edit.written for edit in row.edits.values}
    return structs.replace(step, before=found, own_values=own_values)


def decide_with_taken_values(
    trust: TrustConfig,
    decision: AccountDecision,
    holders: Mapping[str, str],
    match: StoredMatch | None,
    abilities: SiteAbilities,
    day: date,
) -> tuple[AccountDecision, str]:
    """Return a decision once it is known that other accounts keep its ``username`` or ``email``, and any refusal.

    ``holders`` has their LMS IDs. If an operator has said that they are other people's, the person gets stand-ins.
    """
    row = decision.row
    if row.matched == MatchState.OWN or (row.seen is None and match and match.rules_out(holders.values())):
        taken = {**row.taken, **{name: getattr(decision.desired, name) for name in holders}}
        return decide_account(trust, replace(row, matched=MatchState.OWN, taken=taken), abilities, day), ""
    steps = list(takewhile(lambda step: not list_claims([step]), decision.steps))
    return replace(decision, steps=steps), f"{max(holders)}-taken"


def decide_takeover(trust: TrustConfig, person_id: str, account: Account) -> Change[AccountLink] | None:
    """Return the change by which a site without links finds a linked account. None if it must keep its idnumber."""
    if account.own_idnumber is not None and keeps_idnumber(trust, is_imported=account.is_imported):
        return None
    return Change(person_id, "adopt", AccountLink(account.idnumber, account.lms_id), NoLimit.LINK, cause="link")


def record_no_change(trust: TrustConfig, decision: AccountDecision, day: date) -> AccountResult:
    """Return the result for an account that takes no step, because it needs none or its suspension is on hold."""
    row = decision.row
    result = build_result(trust, row, None, done=True)
    result.look_on = find_next_check_day(trust, row, day)
    result.suspended_by = row.suspended_by
    result.warnings = decision.warnings
    if row.is_refreshed:
        result.account = row.seen
    if row.has_edited_address:
        result.login_messages = ("invitation",)
    if decision.steps:
        result.look_on = day + timedelta(days=1)
    if decision.desired.suspended and row.suspension is Suspension.BEFORE_LINK:
        result.closed_on = day  # it is the bridge's suspension from now on
    if row.is_only_open_account:
        result.refused = KEPT_ACCOUNT_SUSPENDED
    return result


def record_accepted(
    trust: TrustConfig, decision: AccountDecision, step: AccountChange, lms_id: str, abilities: SiteAbilities, day: date
) -> AccountResult:
    """Return the result of a step that the LMS accepted. Someone who cannot be sent a message is listed instead."""
    row = decision.row
    is_final = step.purpose == "final"
    is_suspension = step.operation == "suspend"
    account = replace(step.written, lms_id=lms_id or (row.seen.lms_id if row.seen else ""))
    # A suspension after a refusal has skipped giving up the values that another record's account needs.
    has_values_to_free = is_suspension and row.has_been_grouped and bool(row.refused)
    needs_idnumber = bool(row.convention and decide_idnumber(trust, replace(row, seen=account), day))
    result = build_result(trust, row, account, done=is_final and not (has_values_to_free or needs_idnumber))
    result.suspended_by = row.suspended_by
    result.warnings = decision.warnings
    if step.operation in ("ensure_account", "update_account"):
        result.has_failed_update = False
    if is_suspension:
        result.released = False
    if is_final:
        result.look_on = find_next_check_day(trust, row, day)
    if row.seen and step.emails:  # the LMS itself tells the owner of a new account
        if abilities.can_send:
            result.login_messages = step.emails
        elif Capability.VALIDATES_ACCOUNTS in trust.lms.accounts_capabilities:
            result.warnings = f"{decision.warnings} {AccountCode.A106}".strip()
    return result


def record_refused(
    row: AccountRow, step: AccountChange | None, result: OperationResult, look_on: date | None, day: date
) -> AccountResult:
    """Return the result of a refusal.

    An account that exists is recorded despite any error, or it would never be suspended. A suspension is retried daily,
    and does not wait for the update that was to precede it.
    """
    code = result.code or "refused"
    created = None
    if step and step.purpose == "frees-values" and code in FIELD_BY_REFUSAL:
        code = TEMPORARY_VALUE_REFUSED  # or it would be moved again at once
    if step and result.account_exists and row.seen is None:
        created = replace(step.written, email="", has_work_email=False, fields=(), lms_id=result.lms_id)
    precedes_suspension = step is not None and step.purpose == "precedes-suspension"
    if step and (step.operation == "suspend" or precedes_suspension):
        look_on = day + timedelta(days=1)
    is_done = not precedes_suspension
    return AccountResult(row.person_id, row.revision, created, refused=code, done=is_done, look_on=look_on)


def build_result(trust: TrustConfig, row: AccountRow, account: Account | None, *, done: bool) -> AccountResult:
    """Return a result that stores an account, if there is one."""
    lms_suspends = "suspended" in list_lms_owned(trust, account or row.seen, is_linked=row.is_linked)
    return AccountResult(row.person_id, row.revision, account, done=done, taken=row.taken, lms_suspends=lms_suspends)


def find_next_check_day(trust: TrustConfig, row: AccountRow, day: date) -> date | None:
    """Return the next day on which the account may need to change without any new event."""
    awaits_directory = needs_directory_lookup(row.person, trust.accounts) and not row.directory_name
    awaits_lms = not row.is_leaver(day) and bool(row.taken or is_suspended_by_lms(trust, row, day))
    if awaits_directory or awaits_lms or row.is_only_open_account or row.held_updates:
        return day + timedelta(days=1)
    return None if row.is_leaver(day) else row.closes_on


def _choose_step(trust: TrustConfig, row: AccountRow, desired: Account, day: date) -> AccountChange | None:
    """An account is never created only to be suspended. A suspended one is left as it is, unless it was shared."""
    current = row.seen
    source = (row.stream, row.file_no)
    if current is None:
        if desired.suspended or row.matched not in (MatchState.NEW, MatchState.OWN):
            return None
        emails = list_emails(trust, row, desired, day)
        return AccountChange(row.person_id, "ensure_account", desired, NoLimit.STARTER, source=source, emails=emails)
    if desired.suspended:
        return _choose_closing_step(trust, row, current, desired)
    if current.suspended:
        may_reopen = trust.accounts.reactivate_on_rehire and not is_suspended_by_lms(trust, row, day)
        reopened = replace(current, suspended=False)
        step = AccountChange(
            row.person_id, "reactivate", reopened, NoLimit.STARTER, current, source=source, purpose="reopens"
        )
        return step if may_reopen else None
    return _choose_update(trust, row, desired, day)


def _choose_update(trust: TrustConfig, row: AccountRow, desired: Account, day: date) -> AccountChange | None:
    if row.person.state == "leaver" and row.person.returns_on and not row.person.kind:
        return None  # ESR's record of a leaver lacks the address and the post that are about to come back
    # If another operation could not find the account, an update leads to a search for it.
    if desired == row.seen and row.refused not in NOT_FOUND_CODES and not row.has_failed_update:
        return None
    updates = list_account_updates(row, desired).values()
    depends_on = depend_on_updates(HoldKind.ACCOUNT_UPDATES, updates, row.reviewed_until, day)
    reason = NoLimit.REVIEWED if updates else NoLimit.ADDITION
    emails = list_emails(trust, row, desired, day)
    step = build_update(row, desired, limit_by(depends_on, otherwise=reason), emails=emails)
    return add_revocation(trust, row, step, day) if must_revoke_password(row, desired, day) else step


def _choose_closing_step(
    trust: TrustConfig, row: AccountRow, current: Account, desired: Account
) -> AccountChange | None:
    if row.is_only_open_account or (not current.suspended and "suspended" in list_owned_by_lms(trust, row)):
        return None
    # After a refusal the suspension goes ahead, because it matters more.
    if row.has_been_grouped and not row.refused:
        final = _build_final_values(trust, row, current, desired)
        if final != current:
            purpose = "final" if current.suspended else "precedes-suspension"
            return build_update(row, final, (depend_on_leaver(row.person_id),), purpose=purpose)
    if current.suspended:
        return None
    suspended = replace(current, suspended=True)
    limit = (depend_on_suspension(row.person_id),)
    return AccountChange(row.person_id, "suspend", suspended, limit, current, source=(row.stream, row.file_no))


def _build_final_values(trust: TrustConfig, row: AccountRow, current: Account, desired: Account) -> Account:
    """Return the values that a closing account is left with. It gives up those that another record's account needs."""
    has_own_values = bool(row.person.last_name) and not current.suspended
    final = replace(desired, suspended=False) if has_own_values else current
    if not row.person.same_as and (has_own_values or current.suspended):
        return final
    owned = list_owned_by_lms(trust, row)
    if "username" not in owned:
        final = replace(final, username=final.idnumber.lower())
    if "email" not in owned:
        final = replace(final, email=make_stand_in_address(final.idnumber), has_work_email=False)
    return final
