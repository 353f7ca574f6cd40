"""Whether a starter is ready, and whether a leaver is closed."""

from datetime import date
from typing import Final

from msgspec.structs import replace

from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import DifferenceCode
from services.outbound.model.keys import is_stand_in_address, make_idnumber
from services.outbound.model.outcomes import RECENT_DAYS, Miss, PersonFacts, SiteFacts, Verdict
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import MissDetail, MissReason, Outcome
from shared.contracts.attention.states import AccountState
from shared.events import Person
from shared.lms.writer_port import Candidate

UPCOMING_DAYS: Final = 14

_JOB_REPAIRS: Final = (DifferenceCode.JOB_MISSING, DifferenceCode.JOB_CHANGED)


def has_other_holder(row: AccountRow, vpd: str) -> bool:
    """Whether another of the person's records holds their account. A suspected duplicate has no account at all."""
    return bool(row.holder) and row.holder != make_idnumber(vpd, row.person_id)


def judge_starter(facts: PersonFacts, site: SiteFacts) -> Verdict | None:
    """Judge an employee, or an applicant whose first day is near or has come."""
    person = facts.row.person
    if person.state == "applicant":
        return _judge_applicant(facts, site)
    if person.state != "employee":
        return None
    first_day = _parse_day(person.hire_date)
    if person.paused and not is_recent(first_day, site.day):
        return None
    miss = _find_sign_in_miss(facts, site, first_day or site.day)
    if miss:
        return Verdict(Outcome.STARTERS_READY, first_day, [miss])
    return _judge_assignments(facts, site, first_day)


def judge_leaver(facts: PersonFacts, site: SiteFacts) -> Verdict | None:
    """Judge someone who has left, from the day on which the trust wants their account closed."""
    row = facts.row
    if row.person.state != "leaver" or row.person.same_as or not row.is_leaver(site.day):
        return None
    closes_on = row.closes_on if row.person.termination_date else row.closed_on
    account = facts.records.observed_account
    if account is None:
        if row.seen is None:
            return None
        return Verdict(Outcome.LEAVERS_CLOSED, closes_on, is_verified=False)  # it may have another idnumber
    if account.suspended:
        return Verdict(Outcome.LEAVERS_CLOSED, closes_on)
    miss = Miss(row.person_id, Outcome.LEAVERS_CLOSED, MissReason.STILL_OPEN, closes_on or site.day, site.now)
    return Verdict(Outcome.LEAVERS_CLOSED, closes_on, [miss])


def is_recent(day: date | None, today: date) -> bool:
    """Whether something that happened on a day is still counted."""
    return day is not None and (today - day).days < RECENT_DAYS


def has_started(person: Person, today: date) -> bool:
    """Whether someone is at work, or is an applicant whose first day has come."""
    if person.state != "applicant":
        return person.state == "employee"
    first_day = _find_expected_start(person, today)
    return first_day is not None and first_day <= today


def _find_expected_start(applicant: Person, today: date) -> date | None:
    # A former employee who applies again still has the old hire date.
    is_hired = applicant.hire_date > today.isoformat()
    return _parse_day(applicant.hire_date if is_hired else applicant.projected_hire_date)


def _judge_applicant(facts: PersonFacts, site: SiteFacts) -> Verdict | None:
    first_day = _find_expected_start(facts.row.person, site.day)
    if first_day is None:
        return None
    miss = _find_sign_in_miss(facts, site, first_day)
    if has_started(facts.row.person, site.day):
        verdict = Verdict(miss.outcome, first_day, [miss]) if miss else _judge_assignments(facts, site, first_day)
        misses = [
            replace(miss, is_ordinary=True, detail=miss.detail or MissDetail.NOT_HIRED) for miss in verdict.misses
        ]
        return replace(verdict, misses=misses)
    if miss is None or not 0 < (first_day - site.day).days <= UPCOMING_DAYS:
        return None
    return Verdict(Outcome.STARTERS_READY, first_day, [replace(miss, is_upcoming=True)])


def _find_sign_in_miss(facts: PersonFacts, site: SiteFacts, first_day: date) -> Miss | None:
    row = facts.row
    account = facts.records.observed_account
    miss = Miss(row.person_id, Outcome.STARTERS_READY, MissReason.NO_ACCOUNT, first_day, site.now)
    if account is None:
        if row.person.same_as:
            return replace(miss, cause=IssueKind.DUPLICATES, is_ordinary=True)
        may_have_one = facts.unlinked is not None and facts.unlinked.is_in_use
        return replace(miss, detail=MissDetail.UNLINKED if may_have_one else "")
    barrier = find_barrier(row, account)
    if barrier is AccountState.SUSPENDED:
        # It was suspended before they came: a rehire whom the trust reopens itself, or a former student.
        was_suspended = row.closed_on is not None or (row.seen is not None and row.seen.suspended)
        return replace(miss, reason=MissReason.SUSPENDED, is_ordinary=was_suspended)
    if barrier:
        return replace(miss, reason=MissReason.CANNOT_SIGN_IN, is_ordinary=barrier is AccountState.NO_PASSWORD)
    return None


def find_barrier(row: AccountRow, account: Candidate) -> AccountState | None:
    """Return what keeps someone from signing in to their account, if anything does."""
    if account.suspended:
        return AccountState.SUSPENDED
    if account.auth == "nologin":
        return AccountState.NO_LOGIN_METHOD
    return AccountState.NO_PASSWORD if _lacks_password(row, account) else None


def _lacks_password(row: AccountRow, account: Candidate) -> bool:
    """Whether the account needs a password that cannot have been sent to its owner."""
    written = row.seen or account  # stands in for the values that a site hides
    if row.has_been_used(account.last_login) or (account.auth or written.auth) != "manual":
        return False
    address = (account.email or written.email).strip().lower()
    is_shared = row.has_shared_address and address == row.person.email.strip().lower()
    is_withdrawn = address in {*row.former_emails} - {row.person.email.lower(), row.linked_email.lower()}
    return not address or is_shared or is_withdrawn or is_stand_in_address(address)


def _judge_assignments(facts: PersonFacts, site: SiteFacts, first_day: date | None) -> Verdict:
    verdict = Verdict(Outcome.STARTERS_READY, first_day)
    account = facts.records.observed_account
    known = [miss for miss in facts.earlier_misses if miss.reason is MissReason.NOTHING_ASSIGNED]
    if site.assigned is None or account is None:
        return replace(verdict, misses=[_name_block(miss, account, site) for miss in known], is_verified=False)
    if account.lms_id in site.assigned or site.assigns_training is False:
        return verdict
    # The LMS assigns an account or a job that has been put back as late as a new one.
    is_rebuilt = site.has_lost_accounts or any(repair.code in _JOB_REPAIRS for repair in facts.repairs)
    if site.assigns_training is None or account.lms_id not in site.settled or (is_rebuilt and not known):
        return replace(verdict, is_verified=False)
    miss = Miss(facts.row.person_id, verdict.outcome, MissReason.NOTHING_ASSIGNED, first_day or site.day, site.now)
    return replace(verdict, misses=[_name_block(miss, account, site)])


def _name_block(miss: Miss, account: Candidate | None, site: SiteFacts) -> Miss:
    """Say why someone does not see the training that they were given, if they were given any."""
    blocked = site.blocked.get(account.lms_id, ()) if account else ()
    exceptions = [item for item in blocked if item.reason == MissDetail.EXCEPTION]
    if exceptions:
        return replace(miss, cause=IssueKind.LMS_UNHEALTHY, detail=MissDetail.EXCEPTION)
    return replace(miss, cause="", detail=blocked[0].reason if blocked else "")


def _parse_day(text: str) -> date | None:
    return date.fromisoformat(text) if text else None
