"""Decides the idnumber that an account shows in an LMS that stores links. The link finds it whatever that is."""

from dataclasses import replace
from datetime import date
from typing import Final

from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import Change
from services.outbound.model.drift import DifferenceCode, Drift, EditedValue
from services.outbound.model.holds import Dependency, HoldKind
from services.outbound.model.keys import make_idnumber, make_unlinked_idnumber
from services.outbound.model.limits import Limit, NoLimit
from services.outbound.rules.accounts.ownership import is_working_address, keeps_idnumber, list_lms_owned
from services.outbound.rules.holds.updates import describe_renumbering, is_on_hold
from shared.config import TrustConfig
from shared.lms.linking_port import IdnumberChange
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate

_NUMBERED_STATES: Final = ("applicant", "employee")


def decide_idnumber(trust: TrustConfig, row: AccountRow, day: date) -> Change[IdnumberChange] | None:
    """Return the change that an account's idnumber needs, unless it is on hold."""
    change = propose_idnumber(trust, row, day)
    if change and any(is_on_hold(item.change, row.held_updates) for item in change.depends_on):
        return None
    return change


def propose_idnumber(trust: TrustConfig, row: AccountRow, day: date) -> Change[IdnumberChange] | None:
    """Return the change that an account's idnumber needs, even if it is on hold."""
    current = row.seen
    if current is None:
        return None
    change = _plan_takeover(trust, row, current)
    if change:
        return Change(row.person_id, "set_idnumbers", change, NoLimit.IDNUMBER_OWNER, current)
    if row.person.state not in _NUMBERED_STATES or row.is_leaver(day) or not current.lms_id:
        return None
    return _follow_convention(trust, row, current)


def gives_site_idnumber(change: Change[IdnumberChange]) -> bool:
    """Whether a change follows the site's convention. Otherwise it takes the account over for the bridge.

    Only the first kind has a ``key``, because the account must be linked by its key before it shows another idnumber.
    """
    return bool(change.key)


def apply_idnumber_change(current: Account, change: IdnumberChange) -> Account:
    """Return the account after the change."""
    own_idnumber = None if change.idnumber == current.idnumber else change.idnumber
    changed = replace(current, own_idnumber=own_idnumber, is_imported=change.is_imported)
    return replace(changed, awaits_idnumber=False, replaceable_idnumber="")


def describe_new_idnumber(trust: TrustConfig, row: AccountRow, account: Candidate) -> str:
    """Return in words what would replace an account's idnumber if an operator linked it, or else an empty text."""
    present = account.lms_idnumber
    if present in ("", make_idnumber(trust.vpd, row.person_id), build_site_idnumber(trust, row)):
        return ""
    if not keeps_idnumber(trust, is_imported=account.is_imported):
        return "the bridge's key"
    convention = row.convention
    if convention is None or not (convention.is_general and trust.lms.stores_links):
        return ""
    if row.person.state not in _NUMBERED_STATES:
        return ""
    return convention.pattern.describe().rstrip(",")


def build_site_idnumber(trust: TrustConfig, row: AccountRow) -> str:
    """Return a person's idnumber by the site's convention, or an empty text if there is none to follow."""
    if row.convention is None or trust.accounts.owners.idnumber == "bridge":
        return ""
    return row.convention.pattern.build_idnumber(row.person)


def awaits_idnumber(row: AccountRow) -> bool:
    """Whether this is a starter's account that has yet to be given the site's idnumber."""
    return _is_starter(row) and not (row.seen and row.seen.own_idnumber)


def get_site_idnumber(row: AccountRow) -> str | None:
    """Return what a written account says about the site's convention. See ``IdnumberTally.add``."""
    if row.seen is None:
        return None
    return row.seen.lms_idnumber if row.is_linked else row.seen.own_idnumber


def find_idnumber_edit(trust: TrustConfig, row: AccountRow, observed: Candidate) -> Drift | None:
    """Return the difference if someone has replaced the key in an account whose idnumber is the bridge's."""
    if row.seen is None or row.seen.own_idnumber is not None or observed.own_idnumber is None:
        return None
    if may_keep(trust, row, observed.own_idnumber, is_imported=False):
        return None
    return _describe_edit(row.person_id, observed, row.seen.idnumber)


def observe_idnumber(trust: TrustConfig, row: AccountRow, observed: Candidate | None) -> AccountRow:
    """Return the row with the idnumber and the import's flag that the LMS shows, where they are the LMS's to change."""
    last = row.seen
    if last is None or observed is None:
        return row
    has_same_idnumber = observed.own_idnumber == last.own_idnumber
    if has_same_idnumber and (observed.is_imported == last.is_imported or last.own_idnumber is None):
        return row
    was_imported = last.is_imported and last.own_idnumber is not None
    if not may_keep(trust, row, observed.lms_idnumber, is_imported=was_imported):
        return row
    seen = replace(last, own_idnumber=observed.own_idnumber, is_imported=observed.is_imported)
    # A restore brings back the key, and a merge in the LMS moves the link to an account that may have no idnumber.
    is_merged = observed.lms_id != last.lms_id and not observed.lms_idnumber
    is_restored = observed.own_idnumber is None and not row.drift
    if (is_merged or is_restored) and last.own_idnumber == build_site_idnumber(trust, row):
        seen = replace(seen, awaits_idnumber=True)
    return replace(row, seen=replace(seen, lms_id=observed.lms_id), is_refreshed=True)


def is_renamed_by_import(trust: TrustConfig, row: AccountRow, observed: Candidate) -> bool:
    """Whether the site's import has replaced a user name that the bridge told its owner. It tells nobody itself."""
    if row.seen is None or row.is_linked or observed.username == row.seen.username:
        return False
    is_imports = observed.is_imported and "username" in list_lms_owned(trust, row.seen, is_linked=False)
    can_be_told = observed.auth == "manual" and is_working_address(observed.email) and not observed.suspended
    return is_imports and can_be_told


def may_keep(trust: TrustConfig, row: AccountRow, idnumber: str, *, is_imported: bool) -> bool:
    """Whether an account keeps this idnumber in place of its key."""
    return keeps_idnumber(trust, is_imported=is_imported) or idnumber == build_site_idnumber(trust, row) != ""


def _plan_takeover(trust: TrustConfig, row: AccountRow, current: Account) -> IdnumberChange | None:
    if current.own_idnumber is None:
        return None
    writes_by_import = Capability.IMPORTS in trust.lms.accounts_capabilities
    is_stand_in = current.own_idnumber == make_unlinked_idnumber(current)
    if is_stand_in or not may_keep(trust, row, current.own_idnumber, is_imported=current.is_imported):
        return IdnumberChange(current.lms_id, current.idnumber, writes_by_import)
    if writes_by_import and not (current.is_imported and current.own_idnumber):  # or the import would skip it
        return IdnumberChange(current.lms_id, current.own_idnumber or current.idnumber, is_imported=True)
    return None


def _follow_convention(trust: TrustConfig, row: AccountRow, current: Account) -> Change[IdnumberChange] | None:
    idnumber = build_site_idnumber(trust, row)
    if not idnumber:
        return None
    is_imported = current.is_imported or Capability.IMPORTS in trust.lms.accounts_capabilities
    has_stopped_import = trust.accounts.owners.suspended == "bridge"
    offers = row.person.state == "employee" and not (is_imported or has_stopped_import)
    change = IdnumberChange(current.lms_id, idnumber, is_imported, offers_to_import=offers)
    for_starter = Change(row.person_id, "set_idnumbers", change, NoLimit.STARTER, current, key=current.idnumber)
    if current.own_idnumber == idnumber:
        is_due = offers and current.account_type == "TEMP" and not row.is_linked and _is_starter(row)
        return for_starter if is_due else None
    # What an operator has been asked about, or has rejected, stays theirs to decide.
    is_asked = is_on_hold(describe_renumbering(row.person_id, current.lms_idnumber, idnumber), row.held_updates)
    if (awaits_idnumber(row) or _has_earlier_records_idnumber(row, current)) and (
        current.awaits_idnumber or not is_asked
    ):
        return for_starter
    # An import cannot reopen a returner's account until it matches it.
    if current.suspended and "suspended" not in list_lms_owned(trust, current, is_linked=row.is_linked):
        return None
    return _propose_correction(row, current, change)


def _has_earlier_records_idnumber(row: AccountRow, current: Account) -> bool:
    """The site's imports know a returner only by the number of their new record."""
    if row.convention is None or not current.own_idnumber:
        return False
    pattern = row.convention.pattern
    return any(pattern.build_idnumber(record) == current.own_idnumber for record in row.merged_records)


def _propose_correction(row: AccountRow, current: Account, change: IdnumberChange) -> Change[IdnumberChange] | None:
    """Other systems may rely on an established account's idnumber, so replacing it needs an approval or a link."""
    is_exception = current.own_idnumber is None or bool(row.convention and row.convention.is_general)
    if not is_exception or row.person.state != "employee":
        return None
    update = describe_renumbering(row.person_id, current.lms_idnumber, change.idnumber)
    limit: Limit = (Dependency(HoldKind.ACCOUNT_UPDATES, update),)
    if current.own_idnumber == current.replaceable_idnumber != "":
        limit = NoLimit.LINK
    return Change(
        row.person_id,
        "set_idnumbers",
        change,
        limit,
        current,
        key=current.idnumber,
        overwrites=_describe_edit(row.person_id, current, change.idnumber),
    )


def _is_starter(row: AccountRow) -> bool:
    """Whether the account is new, newly linked, an applicant's or a returner's, on a site with a convention."""
    if row.convention is None:
        return False
    current = row.seen
    if current is None or current.account_type == "TEMP":
        return True
    if current.awaits_idnumber:
        return row.convention.is_general or not row.is_linked
    return current.suspended and row.closed_on is not None


def _describe_edit(person_id: str, account: Account | Candidate, written: str) -> Drift:
    edit = EditedValue("idnumber", account.lms_idnumber, written)
    return Drift(person_id, DifferenceCode.IDNUMBER_CHANGED, lms_id=account.lms_id, values=(edit,), has_link=True)
