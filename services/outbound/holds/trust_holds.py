"""Admits a trust's changes, lists those on hold, and applies an operator's decisions. Each is one transaction."""

from collections.abc import Collection, Iterable, Mapping
from datetime import date
from typing import Final

from services.outbound.holds.kinds import SOURCES, HoldSource
from services.outbound.model.holds import WAITING_STATES, HeldChange, Hold, HoldKind, Verdict
from services.outbound.rules.admission import admit, apply_verdict, choose_changes
from services.outbound.store.holds import decision_store, hold_store, suspension_store
from services.outbound.store.holds.decision_store import AuditedDecision
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.base import Reason
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError

_LOGGED_VERDICTS: Final = {(HoldKind.SUSPENSIONS, "approve"): "release", (HoldKind.SUSPENSIONS, "reject"): "refuse"}


class TrustHolds:
    """The holds of one trust."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig) -> None:
        self._work = work
        self._trust = trust

    async def admit(
        self,
        kind: HoldKind,
        proposed: Iterable[HeldChange] | None = None,
        limit: int | None = None,
        *,
        is_preview: bool = False,
    ) -> list[HeldChange]:
        """Release or hold the changes of a kind, and return them all. By default, the kind finds them and its limit."""
        async with self._work.unit() as uow:
            source, stored = await self._open(uow, kind)
            proposed = list(await source.propose(stored) if proposed is None else proposed)
            if not (changes := admit(proposed, stored, None, source.now)) and not stored:
                return []
            if new := [key for key, change in changes.items() if change.state == "new"]:
                used = await hold_store.count_admitted(uow.connection, source.vpd, kind, source.now.date())
                limit = await source.compute_limit() if limit is None else limit
                changes = admit(proposed, stored, limit - used, source.now)
            if not is_preview:
                if new and changes[new[0]].state == "approved":
                    await hold_store.count_admitted(uow.connection, source.vpd, kind, source.now.date(), len(new))
                if waiting := (await self._save(source, proposed, stored, changes)).changes:
                    await source.announce(len(waiting))
        return list(changes.values())

    async def drop_unneeded(self) -> None:
        """Bring the stored holds up to date, so that what is no longer needed stops asking for attention."""
        async with self._work.reading() as connection:
            kinds = await hold_store.list_kinds(connection, self._trust.vpd)
        for kind in kinds:
            async with self._work.unit() as uow:
                if waiting := (await self._refresh(uow, kind)).changes:
                    await SOURCES[kind](kind, uow, self._trust, self._work.clock.now()).announce(len(waiting))

    async def show(self, hold_id: str, *, includes_new: bool = False, is_shown: bool = True) -> Hold:
        """Return a hold, which may be empty. ``includes_new`` adds the changes that the limit has not sorted yet."""
        async with self._work.unit() as uow:
            hold = await self._load(uow, hold_id, includes_new=includes_new)
            await hold_store.save_list(uow.connection, self._trust.vpd, hold, is_shown=is_shown)
        return hold

    async def show_all(self) -> list[Hold]:
        """Return the holds that have changes, with the coming days whose suspensions would be held."""
        async with self._work.reading() as connection:
            days = await suspension_store.find_days_to_be_held(connection, [self._trust], self._work.clock.today())
        holds = [await self.show(name) for name in (*SOURCES, *(f"{HoldKind.SUSPENSIONS}-{day.day}" for day in days))]
        return [hold for hold in holds if hold.changes]

    async def decide(
        self,
        hold_id: str,
        verdict: Verdict,
        reason: Reason,
        *,
        checksum: str = "",
        only: Collection[str] = (),
        expected: int = 0,
    ) -> tuple[int, int]:
        """Decide the changes that were shown, and return their number and that of those still on hold.

        They are identified by their ``checksum``, or else by their ``expected`` number. Raises DecisionError.
        """
        vpd = self._trust.vpd
        async with self._work.unit() as uow:
            hold = await self._load(uow, hold_id, includes_new=bool(expected) and hold_id == HoldKind.SUSPENSIONS)
            await hold_store.save_list(uow.connection, vpd, hold, is_shown=False)
            shown = await hold_store.load_list(uow.connection, vpd, hold.id, checksum, expected)
            noun = hold.kind.rpartition("-")[2]
            _check_shown(hold, shown, noun, expected)
            chosen = choose_changes(hold, shown, only)
            await hold_store.close_lists(uow.connection, vpd, hold.id)
            kind = HoldKind.SUSPENSIONS if hold.day else hold.kind
            await hold_store.save_changes(uow.connection, vpd, kind, apply_verdict(hold, chosen, verdict))
            if not hold.day:
                await SOURCES[kind](kind, uow, self._trust, self._work.clock.now()).follow_decision(verdict, chosen)
            details: Json = {noun: len(chosen)} | ({"day": hold.day.isoformat()} if hold.day else {})
            details |= {"checksum": checksum} if checksum else {}
            await self._log(uow, kind, _LOGGED_VERDICTS.get((hold.kind, verdict), verdict), reason, details)
            return len(chosen), len((await self._load(uow, hold_id)).changes)

    async def revoke(self, day: date, reason: Reason) -> int:
        """Take back the advance approvals of a day's suspensions, and return their number. Raises DecisionError."""
        async with self._work.unit() as uow:
            keys = [change.key for change in await self._load_day(uow, day) if change.state == "scheduled"]
            if not keys:
                raise DecisionError(f"no approved suspensions are waiting for {day}. Check the day")
            await hold_store.save_changes(uow.connection, self._trust.vpd, HoldKind.SUSPENSIONS, (), keys)
            await self._log(uow, HoldKind.SUSPENSIONS, "revoke", reason, {"suspensions": len(keys), "day": str(day)})
        return len(keys)

    async def _load(self, uow: UnitOfWork, hold_id: str, *, includes_new: bool = False) -> Hold:
        if hold_id in SOURCES:
            return await self._refresh(uow, HoldKind(hold_id), includes_new=includes_new)
        try:
            day = date.fromisoformat(hold_id.removeprefix(f"{HoldKind.SUSPENSIONS}-"))
        except ValueError:
            raise DecisionError("there is no hold with this ID. 'esrbridge approvals list' shows the IDs") from None
        if day <= self._work.clock.today():
            advice = "Suspensions that are already on hold have the ID 'suspensions' in 'esrbridge approvals list'"
            raise DecisionError(f"only a day after today can be approved in advance. {advice}")
        changes = [change for change in await self._load_day(uow, day) if change.state == "held"]
        return Hold(HoldKind.UPCOMING_SUSPENSIONS, changes, day)

    async def _load_day(self, uow: UnitOfWork, day: date) -> list[HeldChange]:
        await self._open(uow, HoldKind.SUSPENSIONS)
        days = await suspension_store.load_upcoming(uow.connection, self._trust, self._work.clock.today(), day, day)
        return days.get(day, [])

    async def _open(self, uow: UnitOfWork, kind: HoldKind) -> tuple[HoldSource, dict[str, HeldChange]]:
        stored = await hold_store.lock_changes(uow.connection, self._trust.vpd, kind)
        return SOURCES[kind](kind, uow, self._trust, self._work.clock.now()), stored

    async def _refresh(self, uow: UnitOfWork, kind: HoldKind, *, includes_new: bool = False) -> Hold:
        source, stored = await self._open(uow, kind)
        proposed = list(await source.propose(stored))
        changes = admit(proposed, stored, None, source.now)
        hold = await self._save(source, proposed, stored, changes)
        new = [change for change in changes.values() if includes_new and change.state == "new"]
        return Hold(kind, sorted([*hold.changes, *new], key=lambda change: change.key))

    async def _save(
        self,
        source: HoldSource,
        proposed: Iterable[HeldChange],
        stored: Mapping[str, HeldChange],
        changes: Mapping[str, HeldChange],
    ) -> Hold:
        """Store the hold, and release or park its changes. One that the limit let through is not stored."""
        due = [(item.state, changes[item.key]) for item in proposed if item.state in ("new", "held")]
        if released := [change for _, change in due if change.state == "approved"]:
            await source.release(released)
        fresh = (change for state, change in due if state == "new" or change.key not in stored)
        if parked := [change for change in fresh if change.state in WAITING_STATES]:
            await source.park(parked)
        kept = {key: change for key, change in changes.items() if key in stored or change.state in WAITING_STATES}
        kept = {key: change for key, change in kept.items() if change.state != "new"}
        updated, gone = [change for key, change in kept.items() if change != stored.get(key)], stored.keys() - kept
        await hold_store.save_changes(source.connection, source.vpd, source.kind, updated, gone)
        hold = Hold(source.kind, [change for _, change in sorted(kept.items()) if change.state in WAITING_STATES])
        if updated or gone:
            await hold_store.save_list(source.connection, source.vpd, hold, is_shown=False)
        return hold

    async def _log(self, uow: UnitOfWork, kind: HoldKind, verb: str, reason: Reason, details: Json) -> None:
        decision = AuditedDecision(kind.value, verb, reason.who, reason.why, details)
        await decision_store.record_decision(uow.connection, self._trust.vpd, decision, self._work.clock.now())


def _check_shown(hold: Hold, shown: Collection[str], noun: str, expected: int) -> None:
    """A count identifies the whole list or nothing. A checksum also identifies what is left of an earlier list."""
    if not expected:
        if not shown:
            raise DecisionError("this hold has had no such checksum. Copy it from 'esrbridge approvals list'")
    elif hold.day and not hold.changes:
        raise DecisionError(
            f"no suspensions on {hold.day} need approval. Use the day of the suspension, as 'esrbridge accounts "
            "upcoming' shows it, not the last day at work"
        )
    elif len(hold.changes) != expected:
        what = f"unapproved {noun} on {hold.day}" if hold.day else f"{noun} on hold"
        raise DecisionError(f"the number of {what} is not {expected}. Check them again before you decide")
    elif any(change.digest not in shown for change in hold.changes):
        advice = f"Check them again with 'esrbridge approvals show TARGET {hold.id}' before you decide"
        raise DecisionError(f"other {noun} have taken the place of those that were shown. {advice}")
