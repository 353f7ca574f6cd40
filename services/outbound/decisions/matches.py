"""Checks and stores an operator's decisions about which account belongs to a person."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Final

import msgspec
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.decisions.held_accounts import merge_with_holder
from services.outbound.matching.matcher import explain_candidates, get_link_settings
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import (
    CONFLICT_REASONS,
    DOUBTFUL_LINK,
    OWN_ACCOUNT,
    RELINK_REASONS,
    SECOND_ACCOUNT,
    WRONG_LINK,
    MatchSubject,
    StoredMatch,
)
from services.outbound.rules.accounts.idnumbers import describe_new_idnumber
from services.outbound.store import decision_store, desired_store
from services.outbound.store.accounts import match_store, people_store
from services.outbound.store.decision_store import AuditedDecision, MatchVerdict
from services.outbound.store.desired_store import Policies
from shared.common.json_types import Json
from shared.config import BridgeConfig, TrustConfig
from shared.config.accounts import AccountPolicy
from shared.config.shared_sites import list_same_site
from shared.contracts.lms.accounts import HOW_TO_CONFIRM_IN_BULK, MatchResult, PreviousAccount
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events import Person, PersonLinked
from shared.events.terms import NO_CAUSE
from shared.identity import HOW_TO_CONFIRM, Evidence, describe_contradictions, list_to_confirm
from shared.lms.writer_port import Candidate

_MAX_PROBLEMS_SHOWN: Final = 20

_UNSUGGESTED_NOTE: Final = (
    "This account was not suggested for the person, so check its ID. The next sync gives it the person's details and "
    "training, unless it does not exist, is linked to someone else or has other details that were not confirmed. "
    "'esrbridge accounts show' then has the result."
)

_RELINK_REASON_BY_ANSWER: Final = {"own": OWN_ACCOUNT, "wrong": WRONG_LINK, None: "decided"}

_Problem = tuple[str, str]
"""A person ID, and why the decision is not possible."""


@dataclass(frozen=True, slots=True)
class MatchDecision:
    """``link``: the account ``lms_id`` is the person's. ``new``: none is. ``undo``: the linked one is not."""

    person_id: str
    verdict: MatchVerdict
    lms_id: str = ""
    is_confirmed: bool = False
    """Whether to link in spite of contradictions. It covers only those that are known now."""
    evidence: Evidence | None = None
    """Set by a caller that knows more about the account than is stored here."""
    previous: PreviousAccount | None = None
    """Whose the account is that a link replaces, if the operator has said."""


async def decide_matches(
    work: UnitOfWorkFactory,
    vpd: str,
    decisions: Sequence[MatchDecision],
    who: str,
    why: str,
    *,
    policies: Policies,
    is_bulk: bool = False,
    trust: TrustConfig | None = None,
) -> list[MatchResult]:
    """Store all the decisions or none. Raises DecisionError, which names every decision that is not possible.

    A bulk list may be old or sent twice, so it skips what is decided that way already, and never replaces an account.
    With ``trust``, a link also agrees to what its question says about the account's idnumber.
    """
    decided: set[str] = set()
    async with work.unit() as uow:
        decisions, results, problems = await _apply_to_groups(uow, vpd, decisions, policies, who, why)
        people = [decision.person_id for decision in decisions]
        accounts = await people_store.lock_people(uow.connection, vpd, people)
        stored = await match_store.load_matches(uow.connection, vpd, people)
        lms_ids = [decision.lms_id for decision in decisions]
        owners = await people_store.find_by_lms_ids(uow.connection, vpd, lms_ids)
        owners |= await match_store.find_owners(uow.connection, vpd, lms_ids)
        unmatched = await match_store.load_unmatched(uow.connection, vpd, lms_ids)
        replaced = await _list_replaced_idnumbers(uow.connection, trust, decisions, stored) if trust else {}
        for decision in decisions:
            person_id = decision.person_id
            confirmed: set[str] = set()
            try:
                _check_subject(decision, accounts, decided, owners)
                account = accounts[person_id]
                before = stored.get(person_id) or StoredMatch(person_id, account.revision, "new", "", ())
                if is_bulk and _is_in_effect(before, decision):
                    continue
                chosen_id = decision.lms_id if decision.verdict == "link" else ""
                if merged := await merge_with_holder(uow, vpd, chosen_id, (before, account), owners, (who, why)):
                    results.append(merged)
                    decided.add(person_id)
                    owners[chosen_id] = person_id
                    continue
                after = _apply_verdict(before, account, decision)
                if is_bulk and after.state == "returning":
                    raise DecisionError("this person has an account already. Change that on its own")  # noqa: TRY301
                if decision.verdict == "link":
                    known = before.candidate(decision.lms_id) or unmatched.get(decision.lms_id)
                    evidence = _find_evidence(before, decision, account, known, policies.get(vpd, AccountPolicy()))
                    after = replace(after, evidence={**after.evidence, decision.lms_id: evidence})
                    confirmed = _check_contradictions(before, decision, evidence, is_bulk=is_bulk)
            except DecisionError as error:
                problems.append((person_id, error.sentence))
                continue
            decided.add(person_id)
            if decision.verdict == "link":
                owners[decision.lms_id] = person_id
            await _save(uow, work, vpd, (before, after), has_account=account.has_account)
            details: Json = {"confirmed": sorted(confirmed)} if confirmed else {}
            details |= {"replaces_idnumber": replaced[person_id]} if person_id in replaced else {}
            results.append(await _record(uow, vpd, decision, (before, after), account.revision, (who, why, details)))
        if problems:
            raise DecisionError(_join_problems(problems) if is_bulk else problems[0][1])
    return results


async def _record(
    uow: UnitOfWork,
    vpd: str,
    decision: MatchDecision,
    change: tuple[StoredMatch, StoredMatch],
    revision: int,
    audit: tuple[str, str, Json],
) -> MatchResult:
    """Audit and publish a decision that has been stored, and return its result."""
    before, after = change
    who, why, details = audit
    person_id = decision.person_id
    details = {"lms_id": decision.lms_id or before.lms_id} | details
    details |= {"previous": decision.previous} if decision.previous else {}
    verdict = "undo" if decision.verdict == "new" and after.state == "returning" else decision.verdict
    entry = AuditedDecision(person_id, verdict, who, why, details)
    await decision_store.record_decision(uow.connection, vpd, entry, datetime.fromtimestamp(uow.timestamp, UTC))
    if decision.verdict == "link":
        event = PersonLinked(vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=revision, decided_by="operator")
        uow.emit(event, person_id, revision, decision.lms_id)
    state = "linked" if after.state == "chosen" else after.state
    is_unsuggested = decision.verdict == "link" and before.candidate(decision.lms_id) is None
    note = _UNSUGGESTED_NOTE if is_unsuggested else ""
    return MatchResult(person_id=person_id, decision=verdict, state=state, note=note)


async def _list_replaced_idnumbers(
    connection: AsyncConnection,
    trust: TrustConfig,
    decisions: Sequence[MatchDecision],
    stored: Mapping[str, StoredMatch],
) -> dict[str, str]:
    """Return the idnumbers that these links replace, by person ID. Only an account that was offered has said so."""
    offered = {}
    for decision in decisions:
        match = stored.get(decision.person_id)
        if decision.verdict == "link" and match and match.is_question and not match.lms_id:
            offered[decision.person_id] = match.candidate(decision.lms_id)
    replaced = {}
    for row in await people_store.load_accounts(connection, trust.vpd, list(offered)):
        account = offered[row.person_id]
        if account and describe_new_idnumber(trust, row, account):
            replaced[row.person_id] = account.lms_idnumber
    return replaced


async def _apply_to_groups(
    uow: UnitOfWork, vpd: str, decisions: Sequence[MatchDecision], policies: Policies, who: str, why: str
) -> tuple[list[MatchDecision], list[MatchResult], list[_Problem]]:
    """Carry out the choices between a person's own accounts. Return the other decisions, the results and problems."""
    results: list[MatchResult] = []
    problems: list[_Problem] = []
    now = datetime.fromtimestamp(uow.timestamp, UTC)
    remaining = []
    keys = [make_idnumber(vpd, item.person_id) for item in decisions]
    grouped = await desired_store.find_grouped(uow.connection, keys)
    for decision in decisions:
        if make_idnumber(vpd, decision.person_id) not in grouped:
            remaining.append(decision)
            continue
        try:
            holder = await _apply_to_group(uow.connection, vpd, decision.person_id, decision.lms_id, policies)
        except DecisionError as error:
            problems.append((decision.person_id, error.sentence))
            continue
        if holder is not None:
            remaining.append(replace(decision, person_id=holder))
            continue
        entry = decision_store.describe_choice([decision.person_id], decision.lms_id, who, why)
        await decision_store.record_decision(uow.connection, vpd, entry, now)
        results.append(MatchResult(person_id=decision.person_id, decision="link", state="linked", note=""))
    return remaining, results, problems


def _join_problems(problems: Sequence[_Problem]) -> str:
    shown = [f"person {person_id}: {sentence}" for person_id, sentence in problems[:_MAX_PROBLEMS_SHOWN]]
    more = len(problems) - len(shown)
    return "nothing was decided: " + "; ".join(shown) + (f"; and {more} more" if more else "")


def _check_subject(
    decision: MatchDecision, accounts: dict[str, MatchSubject], decided: set[str], owners: dict[str, str]
) -> None:
    if decision.person_id not in accounts:
        raise DecisionError("this person is not known. Check their name or number")
    if accounts[decision.person_id].is_handed_over:
        raise DecisionError("this person's account was handed over in a merger. Undo the link in the new trust first")
    if decision.person_id in decided:
        raise DecisionError("this person has more than one decision")
    if decision.verdict != "link":
        if decision.previous:
            raise DecisionError("say whose the previous account is only when you link another")
        return
    if not decision.lms_id:
        raise DecisionError("give the LMS ID of the account to link")
    owner = owners.get(decision.lms_id, decision.person_id)
    if owner != decision.person_id and owner in decided:
        raise DecisionError(f"this account is also chosen for person {owner}. Choose it for one of them")


def _find_evidence(
    match: StoredMatch, decision: MatchDecision, row: MatchSubject, account: Candidate | None, policy: AccountPolicy
) -> Evidence:
    """Return what is known about the chosen account. The sync asks again about any contradiction that this lacks."""
    evidence = decision.evidence or match.evidence.get(decision.lms_id)
    if evidence is None and account is not None:
        return explain_candidates(row, [account], get_link_settings(policy))[account.lms_id]
    return evidence or Evidence()


def _check_contradictions(
    match: StoredMatch, decision: MatchDecision, evidence: Evidence, *, is_bulk: bool
) -> set[str]:
    """Return the contradictions that the decision confirms. Raises DecisionError if it does not."""
    is_shown = match.is_question and match.candidate(decision.lms_id) is not None
    contradictions = list_to_confirm(evidence, is_shown=is_shown)
    if contradictions and not decision.is_confirmed:
        how = HOW_TO_CONFIRM_IN_BULK if is_bulk else HOW_TO_CONFIRM
        raise DecisionError(
            f"{describe_contradictions(contradictions)}. If account {decision.lms_id} is the person's, {how}"
        )
    return contradictions


def _is_in_effect(match: StoredMatch, decision: MatchDecision) -> bool:
    if decision.verdict == "new":
        return (match.state, match.reason) == ("new", "decided")
    return match.state in ("linked", "chosen") and match.lms_id == decision.lms_id and not match.is_question


def _apply_verdict(match: StoredMatch, account: MatchSubject, decision: MatchDecision) -> StoredMatch:
    if match.offers_other_account:
        return _answer_other_account(match, account, decision)
    is_linked = match.is_linked
    is_doubtful = is_linked and match.reason == DOUBTFUL_LINK
    if is_doubtful and decision.verdict == "link" and decision.lms_id == match.lms_id:
        return replace(match, reason="decided")
    if decision.verdict == "undo" or (is_doubtful and decision.verdict == "new"):
        if not is_linked and not match.next_lms_id:
            raise DecisionError("no account is linked to this person")
        return replace(match, state="returning", reason="undone", next_lms_id="")
    if decision.verdict == "new":
        if not match.reason:
            raise DecisionError("this person has no account match to decide")
        if match.state != "asked":
            state = "linked" if is_linked else match.state
            raise DecisionError(f"this match has already been decided ({state}). Undo the decision first")
        others = tuple(sorted({*match.excluded, *(option.lms_id for option in match.candidates)}))
        return replace(match, state="new", reason="decided", excluded=others)
    return _apply_link(match, account, decision)


def _apply_link(match: StoredMatch, account: MatchSubject, decision: MatchDecision) -> StoredMatch:
    lms_id = decision.lms_id
    chosen = replace(match, reason="decided", excluded=tuple(other for other in match.excluded if other != lms_id))
    reason = _RELINK_REASON_BY_ANSWER[decision.previous]
    if match.state == "returning":
        # An undo stands even if this ID is wrong, and so does an answer that is not repeated.
        is_answered = decision.previous and match.reason in RELINK_REASONS
        if decision.previous == "own" and not is_answered:
            raise DecisionError("the previous account is already being given back as someone else's")
        return replace(chosen, reason=reason if is_answered else match.reason, next_lms_id=lms_id)
    has_account = account.has_account and (match.state, match.reason) != ("asked", "account-gone")
    if not match.is_linked and not has_account:
        if decision.previous == "wrong":
            raise DecisionError("this person has no account to give back. Recall any training that is not theirs")
        return replace(chosen, state="chosen", lms_id=lms_id)
    if lms_id == (match.lms_id or account.lms_id):
        raise DecisionError("this account is already this person's")
    return replace(chosen, state="returning", reason=reason, next_lms_id=lms_id)


def _answer_other_account(match: StoredMatch, account: MatchSubject, decision: MatchDecision) -> StoredMatch:
    """The question says that linking the other account keeps the person's training, unless the operator objects."""
    link = match.drop_question("decided")
    offered = {option.lms_id for option in match.options}
    if decision.verdict == "new" or (decision.verdict, decision.lms_id) == ("link", match.lms_id):
        return replace(link, excluded=tuple(sorted({*match.excluded, *offered})))
    if decision.verdict == "link" and not decision.previous:
        decision = replace(decision, previous="own")
    return _apply_verdict(link, account, decision)


async def _save(
    uow: UnitOfWork, work: UnitOfWorkFactory, vpd: str, change: tuple[StoredMatch, StoredMatch], *, has_account: bool
) -> None:
    before, after = change
    await match_store.save_matches(uow.connection, vpd, [after], work.clock.now())
    if after.state == "linked":  # a link that was in question is kept
        return
    if after.state == "returning":
        if not has_account:  # an account that was written to is needed as it is, to be reverted
            await match_store.requeue_account(uow.connection, vpd, after.person_id, "asked", reset=False)
        return
    # ``own``: the desired user name or e-mail address belongs to someone else.
    is_conflict = before.reason in (*CONFLICT_REASONS.values(), SECOND_ACCOUNT)
    matched = "" if after.state == "chosen" else "own" if is_conflict else "new"
    is_gone = before.reason == "account-gone"
    await match_store.requeue_account(uow.connection, vpd, after.person_id, matched, reset=is_gone)


async def _apply_to_group(
    connection: AsyncConnection, vpd: str, person_id: str, lms_id: str, policies: Policies
) -> str | None:
    """Switch to ``lms_id`` if another of the person's records has it. Otherwise return the record to decide about.

    Raises DecisionError.
    """
    key = make_idnumber(vpd, person_id)
    rows = await desired_store.lock_related(connection, [key])
    if key not in rows:
        return person_id
    holder_key = rows[key].holder or key
    holder = rows.get(holder_key, rows[key])
    if lms_id and holder_key != key and lms_id == holder.lms_id:
        return None
    if holder.vpd != vpd:
        raise DecisionError(f"trust {holder.vpd} maintains this person's account. Ask it to make the change")
    person = msgspec.convert(holder.person, Person)
    if person.same_as and person.same_as != msgspec.convert(holder.own_person, Person).same_as:
        raise DecisionError(
            f"this may be the same person as {person.same_as}. Decide that first ('esrbridge people same' or "
            "'esrbridge people different')"
        )
    for other_key, row in rows.items():
        if lms_id and (row.vpd, row.holder, row.lms_id) == (vpd, holder_key, lms_id) and other_key != holder_key:
            await desired_store.choose_holder(connection, other_key, holder_key, policies)
            return None
    return str(holder.person_id)


async def refuse_neighbours_accounts(
    work: UnitOfWorkFactory, config: BridgeConfig, vpd: str, decisions: Sequence[MatchDecision]
) -> None:
    """Raise DecisionError if a chosen account is another trust's, unless that trust is merging into this one.

    The sync refuses it too, but only later, and a driver without the plugin cannot see the plugin's links. An account
    whose LMS ID is not stored yet is left to the sync: the bridge created it, so its idnumber shows whose it is.
    """
    trust = config.trust(vpd)
    others = list_same_site(config, trust) - set(config.list_partners(vpd, "merger", "new")) if trust else set()
    chosen = {decision.lms_id: decision.person_id for decision in decisions if decision.verdict == "link"}
    if not others or not chosen:
        return
    async with work.reading() as connection:
        owner = await people_store.find_owning_trust(connection, others, chosen)
    if owner is not None:
        raise DecisionError(
            f"account {owner.lms_id} belongs to trust {owner.vpd}, so it cannot be linked to person "
            f"{chosen[owner.lms_id]}. If one person works for both trusts, the trusts need a 'shared-site' agreement, "
            "and the two records are then joined ('esrbridge people same')"
        )
