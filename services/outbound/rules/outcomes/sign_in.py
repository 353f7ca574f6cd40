"""Whether one person can sign in, by the rule that judges starters and leavers each night."""

from datetime import date
from typing import Final

from services.outbound.model.answers import AccountFacts
from services.outbound.model.holds import HoldKind
from services.outbound.rules.outcomes.accounts import find_barrier
from shared.contracts.attention.outcomes import MissReason
from shared.contracts.attention.states import AccountState
from shared.lms.writer_port import Candidate

_NEED_ACCOUNTS: Final = ("employee", "applicant", "non_staff")
_SHOWN_BY_LMS: Final = (MissReason.NO_ACCOUNT, MissReason.SUSPENDED, MissReason.STILL_OPEN)


def judge_sign_in(facts: AccountFacts, vpd: str, today: date) -> AccountState:
    """Return the state of a person's account."""
    row = facts.row
    if row.holder and row.holder.partition("-")[0] != vpd:
        return AccountState.OTHER_TRUST
    account = _choose_account(facts)
    if account is None or account.suspended:
        return _explain_closed(facts, today, has_account=account is not None)
    if row.is_leaver(today):  # an open account matters more than a missing password
        hold = facts.obstacles.holds.get(HoldKind.SUSPENSIONS)
        if hold:
            return AccountState.SUSPENSION_HELD if hold == "held" else AccountState.SUSPENSION_DECLINED
        return AccountState.CLOSING
    if barrier := find_barrier(row, account):
        return barrier
    return AccountState.OPEN if account is facts.observed else AccountState.UNVERIFIED


def has_lost_account(facts: AccountFacts) -> bool:
    """Whether the LMS no longer shows the account that was written, so that nothing is known of its training."""
    return facts.row.seen is not None and _choose_account(facts) is None


def _choose_account(facts: AccountFacts) -> Candidate | None:
    """Return the account as it was last read, unless it has been created, suspended or reactivated since."""
    written, observed = facts.row.seen, facts.observed
    is_known = facts.is_current or "account" in facts.obstacles.differences
    is_known |= any(miss.reason in _SHOWN_BY_LMS for miss in facts.misses)
    if written is None or is_known or (observed and observed.suspended == written.suspended):
        return observed
    return Candidate(written.lms_id, written.idnumber, written.username, suspended=written.suspended)


def _explain_closed(facts: AccountFacts, today: date, *, has_account: bool) -> AccountState:
    row, obstacles = facts.row, facts.obstacles
    if row.person.state not in _NEED_ACCOUNTS or row.is_leaver(today):
        is_lost = not has_account and row.seen is not None and not row.seen.suspended
        return AccountState.LOST if is_lost else AccountState.NOT_DUE
    if obstacles.has_question:
        return AccountState.QUESTION
    if row.person.same_as and not has_account:
        return AccountState.DUPLICATE
    if obstacles.refused:
        return AccountState.REFUSED
    if obstacles.is_pending or row.seen is None:
        return AccountState.WAITING
    return AccountState.SUSPENDED if has_account else AccountState.LOST
