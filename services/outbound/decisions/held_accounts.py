"""Deals with a link to an account that another of the trust's records has. An account has only one holder."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import MatchSubject, StoredMatch
from services.outbound.store import decision_store
from services.outbound.store.accounts import match_store, people_store
from shared.contracts.lms.accounts import MatchResult
from shared.db.unit_of_work import UnitOfWork
from shared.errors import DecisionError
from shared.events import NON_STAFF_PREFIX, MergeRequested, Person
from shared.events.terms import NO_CAUSE
from shared.identity import compare_records, list_to_confirm


async def merge_with_holder(
    uow: UnitOfWork,
    vpd: str,
    lms_id: str,
    subject: tuple[StoredMatch, MatchSubject],
    owners: Mapping[str, str],
    reason: tuple[str, str],
) -> MatchResult | None:
    """Have ``people`` merge the person with the account's holder, or return None if it has none.

    The person gets no account meanwhile, because their row stays as it is. Raises DecisionError.
    """
    match, account = subject
    holder = await _find_holder(uow.connection, vpd, match, lms_id, owners.get(lms_id, "")) if lms_id else None
    if holder is None:
        return None
    _check_merge(match, account, lms_id, holder)
    who, why = reason
    person_id, now = match.person_id, datetime.fromtimestamp(uow.timestamp, UTC)
    answered = replace(match, state="new", reason="no-candidate", candidates=(), evidence={})
    await match_store.save_matches(uow.connection, vpd, [answered], now)
    entry = decision_store.describe_choice([person_id, holder.person_id], lms_id, who, why)
    await decision_store.record_decision(uow.connection, vpd, entry, now)
    event = MergeRequested(vpd=vpd, cause=NO_CAUSE, person_id=person_id, other_person_id=holder.person_id, who=who)
    uow.emit(event, person_id, match.revision, holder.person_id)
    note = "Another record has the account, so the two are merged. To part them, run 'esrbridge people undo'."
    return MatchResult(person_id=person_id, decision="link", state="linked", note=note)


async def _find_holder(
    connection: AsyncConnection, vpd: str, match: StoredMatch, lms_id: str, linked_to: str
) -> Person | None:
    """Return the other record that has an account, if any. ``linked_to`` is stored with its LMS ID."""
    account = match.candidate(lms_id)
    prefix = make_idnumber(vpd, "")
    by_key = account.idnumber.removeprefix(prefix) if account and account.idnumber.startswith(prefix) else ""
    holder_id = linked_to or by_key
    if holder_id in ("", match.person_id):
        return None
    rows = await people_store.load_accounts(connection, vpd, [holder_id])
    return rows[0].person if rows and (linked_to or rows[0].seen) else None


def _check_merge(match: StoredMatch, subject: MatchSubject, lms_id: str, holder: Person) -> None:
    """Raise DecisionError unless the link can be taken to mean that the two records are one person.

    That holds for the account that a question offered, if the records agree and are not two current records in ESR.
    """
    records = (subject.person, holder)
    is_offered = match.is_question and not subject.has_account and match.candidate(lms_id) is not None
    may_coexist = holder.state == "leaver" or any(item.person_id.startswith(NON_STAFF_PREFIX) for item in records)
    if not (is_offered and may_coexist) or list_to_confirm(compare_records(*records)):
        raise DecisionError(
            f"this account is linked to person {holder.person_id}. Undo that link first if it is wrong. If the two "
            "records are one person, join them instead ('esrbridge people same')"
        )
