"""Operator commands for people: decide on duplicate records."""

from contextlib import suppress
from typing import Any, Final, Literal

from services.people import history, store
from services.people.deriver import PersonDeriver
from services.people.duplicates import pairs
from services.people.duplicates.rules import find_contradictions
from services.people.links import within_trust
from services.people.links.decisions import apply_decision
from services.people.links.locking import LockedRecords
from services.people.links.model import CrossPair, make_shared_site_key
from services.people.links.store import save_pairs
from services.people.store import PersonKey
from shared.contracts.staff.people import (
    PairState,
)
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events import MergeRequested
from shared.events.terms import NO_CAUSE
from shared.identity import HOW_TO_CONFIRM, describe_contradictions

PairVerdict = Literal["same", "different", "undo"]

_STATES: Final[dict[PairVerdict, pairs.PairState]] = {"same": "same", "different": "different", "undo": "open"}

_LINKED: Final = "one record was linked to the other's account"


class PeopleCommands:
    """Carries out operator commands on people. Each change is audited with who made it and why."""

    def __init__(self, work: UnitOfWorkFactory, deriver: PersonDeriver) -> None:
        self._work = work
        self._deriver = deriver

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

    async def _require_known(self, uow: UnitOfWork, both: dict[PersonKey, Any]) -> None:
        """Raise DecisionError unless both people have appeared in a file."""
        known = {row for row in both if await store.get_person(uow.connection, *row)}
        if len(known) < len(both):
            raise DecisionError("one or both of these people have not been received in any file")


def _check_contradictions(locked: LockedRecords, *keys: PersonKey, is_confirmed: bool) -> dict[str, list[str]]:
    """Return what was confirmed, for the audit trail. Raises DecisionError if a contradiction is not confirmed."""
    contradictions = find_contradictions(*((locked.stored[key].person, locked.identities[key]) for key in keys))
    if contradictions and not is_confirmed:
        raise DecisionError(f"{describe_contradictions(contradictions)}. If they are one person, {HOW_TO_CONFIRM}")
    return {"confirmed": sorted(contradictions)} if contradictions else {}


def _require_reason(who: str, why: str) -> None:
    if not who.strip() or not why.strip():
        raise DecisionError("a name and a reason are required")
