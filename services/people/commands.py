"""Operator commands for people: apply a restriction, and decide on duplicate records."""

from contextlib import suppress
from typing import Any, Final, Literal

from services.people import history, restriction_store, store
from services.people.deriver import PersonDeriver
from services.people.duplicates import pairs
from services.people.duplicates.rules import find_contradictions
from services.people.links import within_trust
from services.people.links.decisions import apply_decision
from services.people.links.locking import LockedRecords
from services.people.links.model import CrossPair, make_shared_site_key
from services.people.links.store import save_pairs
from services.people.restriction_hold import Question, describe_question, find_question, list_unmatched
from services.people.schema import SCHEMA
from services.people.store import PersonKey
from shared.config.people import PeopleSettings
from shared.contracts.lms.approvals import RESTRICTION, DecidedHold, HoldDecision, HoldDetails, Verdict
from shared.contracts.staff.people import (
    ActiveRestriction,
    PairState,
    Restriction,
    RestrictionEffect,
    RestrictionSettings,
)
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events import MergeRequested
from shared.events.terms import NO_CAUSE
from shared.identity import HOW_TO_CONFIRM, describe_contradictions

PairVerdict = Literal["same", "different", "undo"]

_STATES: Final[dict[PairVerdict, pairs.PairState]] = {"same": "same", "different": "different", "undo": "open"}

_LINKED: Final = "one record was linked to the other's account"

PEOPLE_PER_PAGE: Final = 1_000
"""People whose facts are in memory at once during a preview."""


class PeopleCommands:
    """Carries out operator commands on people. Each change is audited with who made it and why."""

    def __init__(self, work: UnitOfWorkFactory, deriver: PersonDeriver) -> None:
        self._work = work
        self._deriver = deriver
        self._facts = FactStore(SCHEMA)

    async def decide_duplicate(
        self,
        vpd: str,
        person_id: str,
        other_id: str,
        decision: PairVerdict,
        who: str,
        why: str,
        *,
        is_confirmed: bool = False,
    ) -> PairState:
        """Decide that two records are the same person or are not, or undo that. Raises DecisionError.

        Both are re-derived at once. Both records stay, and one becomes the primary record.
        """
        _require_reason(who, why)
        if person_id == other_id:
            raise DecisionError("specify 2 different person IDs")
        key, at = pairs.pair_key(vpd, person_id, other_id), self._work.clock.now()
        async with self._work.unit() as uow:
            rules = await self._deriver.lock_rules(uow, [vpd])
            both = {(vpd, person_id): NO_CAUSE, (vpd, other_id): NO_CAUSE}
            await self._require_known(uow, both)
            locked = await self._deriver.lock_people(uow, rules, both)
            before = await pairs.load_duplicate_groups(uow.connection, both)
            state = await pairs.save_decision(uow.connection, key, _STATES[decision], who, why, at)
            if decision == "undo" and state not in ("same", "different"):
                raise DecisionError("there is no decision to undo for these 2 records")
            details: dict[str, Any] = {"before": state or "", "decision": decision}
            if decision == "same" and state != "same":
                details |= _check_contradictions(locked, *both, is_confirmed=is_confirmed)
            await history.record_pair_decision(uow.connection, vpd, decision, key[1:], who, why, at, details)
            group_members = {(vpd, member): NO_CAUSE for group in before.values() for member in group}
            await self._deriver.update_people(uow, rules, both | group_members)
        return PairState(person_id=key[1], other_person_id=key[2], state=_STATES[decision])

    async def merge_linked(self, request: MergeRequested) -> None:
        """Merge two records because an operator has linked one to the other's account. ``outbound`` compared them."""
        records = (request.person_id, request.other_person_id)
        with suppress(DecisionError):  # one of them has been erased since
            await self.decide_duplicate(request.vpd, *records, "same", request.who, _LINKED, is_confirmed=True)

    async def decide_shared_site(
        self, own: PersonKey, other: PersonKey, decision: PairVerdict, who: str, why: str, *, is_confirmed: bool = False
    ) -> PairState:
        """Decide about an own record and one of a trust that shares the site. Raises DecisionError."""
        _require_reason(who, why)
        await self._deriver.sync_settings()
        at, state = self._work.clock.now(), _STATES[decision]
        async with self._work.unit() as uow:
            rules = await self._deriver.lock_rules(uow, [own[0]])
            if other[0] not in rules[own[0]].partners.shared_site:
                raise DecisionError(
                    "there is no shared-site agreement with that trust. Both trusts' settings must name the other "
                    "under 'agreements'. A placement is corrected in the host's non-staff register"
                )
            if not await store.get_person(uow.connection, *own):
                raise DecisionError("the first person ID must be one of your own trust's, and this one is not known")
            locked = await self._deriver.lock_people(uow, rules, [own, other])
            groups = within_trust.build_groups(within_trust.select_pairs(locked.pairs, "same"))
            verdict = CrossPair(state, decided_by=own[0], who=who, why=why, decided_at=at)
            key = make_shared_site_key(own, other)
            await save_pairs(
                uow.connection, apply_decision(key, verdict, locked.cross_pairs, groups, locked.identities)
            )
            details: dict[str, Any] = {"decision": decision, "other_trust": other[0], "other_person_id": other[1]}
            if decision == "same":  # only now, or the refusal would describe any record of the other trust
                details |= _check_contradictions(locked, own, other, is_confirmed=is_confirmed)
            await history.record_pair_decision(uow.connection, own[0], decision, own[1:], who, why, at, details)
            await self._deriver.update_people(uow, rules, dict.fromkeys(locked.stored, NO_CAUSE))
        return PairState(person_id=own[1], other_person_id=other[1], other_trust=other[0], state=state)

    async def show_restriction(self, vpd: str, limit: int) -> Restriction:
        """Return the applied restriction, any pending one, and a preview of its effect.

        The preview is for today, and lists up to ``limit`` person IDs for each change.
        """
        async with self._work.unit() as uow:
            await self._deriver.lock_rules(uow, [vpd])
            row = await restriction_store.get_applied(uow.connection, vpd)
            changes = await history.list_restrictions(uow.connection, vpd)
        if row is None:
            raise DecisionError("no restriction is applied to this trust")
        configured = self._deriver.configured_settings(vpd)
        is_pending = restriction_store.parse_settings(row.content) != configured
        unmatched = list_unmatched(restriction_store.parse_settings(row.content), row.targets)
        return Restriction(
            applied=ActiveRestriction(content=RestrictionSettings(**row.content), at=row.at, who=row.who, why=row.why),
            waiting=RestrictionSettings(**configured.model_dump(mode="json", exclude_defaults=True))
            if is_pending
            else None,
            effect=await self._preview_effect(vpd, configured, limit) if is_pending or unmatched else {},
            unmatched=RestrictionSettings.model_validate(unmatched) if unmatched else None,
            history=changes,
        )

    async def show_restriction_hold(self, vpd: str) -> HoldDetails:
        """Return the restriction that waits for a decision or was rejected, with its effect today."""
        async with self._work.unit() as uow:
            await self._deriver.lock_rules(uow, [vpd])
            question = await self._load_question(uow, vpd)
        effect = await self._preview_effect(vpd, question.proposed, limit=0) if question.exists else {}
        return describe_question(question, effect)

    async def decide_restriction(self, vpd: str, verdict: Verdict, decision: HoldDecision) -> DecidedHold:
        """Apply or reject a changed restriction, or accept the values that match nobody. Raises DecisionError."""
        who, why, at = decision.who, decision.why, self._work.clock.now()
        _require_reason(who, why)
        decision.require_whole()
        async with self._work.unit() as uow:
            await self._deriver.apply_first(uow, vpd, self._deriver.configured_settings(vpd))
            await restriction_store.lock_exclusive(uow.connection, vpd)
            question = await self._load_question(uow, vpd)
            _check_answer(question, verdict, decision.checksum)
            if verdict == "approve":
                if not question.is_change:
                    await restriction_store.accept_unmatched(uow.connection, vpd)
                await restriction_store.replace_applied(uow.connection, vpd, question.proposed, who, why, at)
                await store.enqueue_trust(uow.connection, vpd)
            await history.record_restriction(uow.connection, vpd, verdict, who, why, at, question.proposed)
        return DecidedHold(id=RESTRICTION, decision=verdict, decided=1, waiting=0, plan=None)

    async def _load_question(self, uow: UnitOfWork, vpd: str) -> Question:
        row = await restriction_store.get_applied(uow.connection, vpd)
        if row is None:
            raise DecisionError("no restriction is applied to this trust")
        configured = self._deriver.configured_settings(vpd)
        is_rejected = await restriction_store.was_rejected(uow.connection, vpd, configured)
        applied = restriction_store.parse_settings(row.content)
        return find_question(applied, configured, row.targets, is_rejected=is_rejected)

    async def _require_known(self, uow: UnitOfWork, both: dict[PersonKey, Any]) -> None:
        """Raise DecisionError unless both people have appeared in a file."""
        known = {row for row in both if await store.get_person(uow.connection, *row)}
        if len(known) < len(both):
            raise DecisionError("one or both of these people have not been received in any file")

    async def _preview_effect(self, vpd: str, configured: PeopleSettings, limit: int) -> dict[str, RestrictionEffect]:
        rules = {vpd: self._deriver.build_rules(vpd, configured)}
        day, after = self._work.clock.today(), ""
        effect: dict[str, RestrictionEffect] = {}
        while True:
            async with self._work.unit() as uow:
                states = await store.page_states(uow.connection, vpd, after, PEOPLE_PER_PAGE)
                facts = await self._facts.load_live(uow.connection, states)
                facts_by_person = {key: facts.get(key, []) for key in states}
                derived = await self._deriver.derive_people(uow, rules, facts_by_person, day)
            for key, result in derived.items():
                state = "in scope after a full file" if result.needs_details else result.person.state
                if state != states[key]:
                    change = effect.setdefault(f"{states[key]} to {state}", RestrictionEffect(people=0, person_ids=[]))
                    change.people += 1
                    change.person_ids += [key[1]] if len(change.person_ids) < limit else []
            if len(states) < PEOPLE_PER_PAGE:
                return effect
            after = max(person_id for _, person_id in states)


def _check_answer(question: Question, verdict: Verdict, checksum: str) -> None:
    if not question.exists:
        raise DecisionError("bridge.yaml has no restriction change to decide")
    if checksum != question.checksum:
        raise DecisionError("the restriction has another checksum now. Look at it again")
    if verdict == "reject" and question.is_rejected:
        raise DecisionError("this restriction has been rejected already")
    if verdict == "reject" and not question.is_change:
        raise DecisionError("a value that matches nobody cannot be rejected. Correct it in bridge.yaml")


def _check_contradictions(locked: LockedRecords, *keys: PersonKey, is_confirmed: bool) -> dict[str, list[str]]:
    """Return what was confirmed, for the audit trail. Raises DecisionError if a contradiction is not confirmed."""
    contradictions = find_contradictions(*((locked.stored[key].person, locked.identities[key]) for key in keys))
    if contradictions and not is_confirmed:
        raise DecisionError(f"{describe_contradictions(contradictions)}. If they are one person, {HOW_TO_CONFIRM}")
    return {"confirmed": sorted(contradictions)} if contradictions else {}


def _require_reason(who: str, why: str) -> None:
    if not who.strip() or not why.strip():
        raise DecisionError("a name and a reason are required")
