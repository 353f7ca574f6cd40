"""Follows an account through the steps that the sync pass would take, and describes each. No I/O."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import date
from typing import NamedTuple

from services.outbound.accounts import ownership, steps
from services.outbound.accounts.driver_calls import CANNOT_KEEP_IDNUMBER
from services.outbound.accounts.pending import AccountRow
from services.outbound.domain import AccountStep
from services.outbound.mergers.preview import PendingHandover
from shared.codes import AccountCode
from shared.config import TrustConfig
from shared.lms.product import Capability
from shared.lms.writer_port import Account, JobAssignment

_VALUE_NAMES = ("username", "first_name", "middle_names", "last_name", "email", "auth")


class Item(NamedTuple):
    """A change for one person. See ``previews.PlannedChange``."""

    kind: str
    subject: str = ""
    before: str = ""
    after: str = ""


@dataclass(frozen=True, slots=True)
class AccountForecast:
    """The changes to a person's account, and the resulting account. None if they would have none."""

    row: AccountRow
    items: tuple[Item, ...] = ()
    account: Account | None = None
    lms_owns_jobs: bool = False
    handover: PendingHandover | None = None


def forecast_account(
    trust: TrustConfig, row: AccountRow, day: date, *, can_link: bool, can_send: bool
) -> AccountForecast:
    """Return what would happen to an account. For a link, ``row.seen`` is the existing account."""
    items: list[Item] = []
    current = row.seen
    if current is None and row.matched not in ("new", "own"):
        return AccountForecast(row)
    if current is not None and current.own_idnumber is not None:
        if not can_link and ownership.keeps_idnumber(trust, is_imported=current.is_imported):
            return AccountForecast(row, (Item("refused", "account", after=CANNOT_KEEP_IDNUMBER.code),))
        if change := ownership.plan_idnumber_change(trust, current):
            if change.idnumber != current.own_idnumber:
                items.append(Item("value", "idnumber", current.own_idnumber, change.idnumber))
            row = replace(row, seen=ownership.apply_idnumber_change(current, change))
    is_final = False
    while not is_final:
        desired, warnings = steps.build_desired_account(trust, row, row.directory_name, day)
        if (step := steps.choose_step(trust, row, desired)) is None:
            break
        items += _describe_step(trust, row, step, warnings, can_send=can_send)
        row, is_final = replace(row, seen=step.account), step.is_final
    if row.seen is not None and desired.suspended and not row.seen.suspended:
        items.append(Item("left-open"))
    if AccountCode.A107 in warnings and row.seen is not None and not row.seen.suspended:
        items.append(Item("shared-address", after=row.person.email))
    return AccountForecast(row, tuple(items), row.seen, "jobs" in steps.list_lms_owned(trust, row))


def describe_job(job: JobAssignment | None) -> str:
    """Return a job's values as one line, or an empty string for no job."""
    if job is None:
        return ""
    names = ("idnumber", "start", "end", "organisation", "position", "manager")
    return "; ".join([job.full_name, *(f"{name} {value}" for name in names if (value := getattr(job, name)))])


def _describe_step(
    trust: TrustConfig, row: AccountRow, step: AccountStep, warnings: str, *, can_send: bool
) -> Iterator[Item]:
    before, after = row.seen, step.account
    if before is None:
        yield Item("new-account", after=f"{after.first_name} {after.last_name}, {after.username}, {after.email}")
        # It is unknown what a reader of plain files does.
        if after.auth == "manual" and Capability.VALIDATES_ACCOUNTS in trust.lms.accounts_capabilities:
            is_unreachable = any(code in warnings for code in (AccountCode.A104, AccountCode.A105, AccountCode.A107))
            yield Item("cannot-log-in") if is_unreachable else Item("email", "password", after=after.email)
    elif step.operation in ("suspend", "reactivate"):
        yield Item("suspension" if step.operation == "suspend" else "reactivation")
    else:
        old, new = _list_values(before), _list_values(after)
        yield from (Item("value", name, old.get(name, ""), new[name]) for name in new if old.get(name, "") != new[name])
        if can_send:
            yield from (Item("email", kind, after=after.email) for kind in steps.list_login_messages(row, after))


def _list_values(account: Account) -> dict[str, str]:
    return {name: getattr(account, name) for name in _VALUE_NAMES} | {item.name: item.value for item in account.fields}
