"""Applies a trust's limits, lists the changes on hold, and applies an operator's decisions. Each is one transaction."""

from collections.abc import Collection, Iterable, Sequence
from contextlib import nullcontext
from dataclasses import replace
from datetime import date
from typing import Final, NamedTuple

from services.outbound.holds import copy_statuses
from services.outbound.holds.corrections import find_first_day
from services.outbound.holds.kinds.base import HoldSource
from services.outbound.holds.open_hold import SOURCES, OpenHold
from services.outbound.model.holds import SURGE_KINDS, UPDATE_KINDS, WAITING_STATES, HeldChange, Hold, HoldKind, Verdict
from services.outbound.rules.holds.admission import apply_verdict, choose_changes, list_keys
from services.outbound.store import decision_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.holds import hold_store, suspension_store
from services.outbound.store.outcomes.news import end_rest
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.base import Reason
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events.month_ends import HoldDecided
from shared.events.terms import NO_CAUSE

_LOGGED_VERDICTS: Final = {(HoldKind.SUSPENSIONS, "approve"): "release", (HoldKind.SUSPENSIONS, "reject"): "refuse"}


class DecisionCounts(NamedTuple):
    """The number of changes that a decision covered, and of those that still need one."""

    decided: int
    waiting: int


class TrustHolds:
    """The holds of one trust. With ``is_preview``, no limit releases or holds anything.

    With a ``trial``, ``find_waiting`` sees what has been stored there.
    """

    def __init__(
        self, work: UnitOfWorkFactory, trust: TrustConfig, *, is_preview: bool = False, trial: UnitOfWork | None = None
    ) -> None:
        self._work = work
        self._trust = trust
        self._is_preview = is_preview
        self._trial = trial

    async def apply_limits(
        self, kind: HoldKind, proposed: Iterable[HeldChange] | None = None, limit: int | None = None
    ) -> list[HeldChange]:
        """Release or hold the changes of a kind, and return them all. By default, the kind finds them and its limit."""
        async with self._work.unit() as uow:
            hold = await self._open(uow, kind, proposed)
            await self._apply_limits(hold, limit)
        return list(hold.changes.values())

    async def find_waiting(self, kind: HoldKind, changes: Sequence[HeldChange]) -> set[str]:
        """Return the keys of those of these changes that may not be made. A new one is judged with all of its kind."""
        async with nullcontext(self._trial) if self._trial else self._work.unit() as uow:
            source = self._get_source(uow, kind)
            states = await source.find_unreleased(changes)
            if self._is_preview:
                return {key for key, state in states.items() if state != "new"}
            if "new" not in states.values():
                return set(states)
            hold = await self._open(uow, kind)
            if kind in UPDATE_KINDS:
                hold.add(changes)  # these were decided after reading the LMS
            await self._apply_limits(hold, None)
            return set(await source.find_unreleased(changes))

    async def drop_unneeded(self) -> None:
        """Bring the stored holds up to date, so that what is no longer needed stops asking for attention."""
        async with self._work.reading() as connection:
            kinds = await hold_store.list_kinds(connection, self._trust.vpd)
        for kind in kinds:
            if SOURCES[kind].is_listed_by_lms:
                continue
            async with self._work.unit() as uow:
                hold = await self._open(uow, kind)
                await hold.save()
                await hold.announce()

    async def show(self, hold_id: str) -> Hold:
        """Return a hold, which may be empty."""
        async with self._work.unit() as uow:
            hold = await self._load(uow, hold_id)
            await hold_store.save_list(uow.connection, self._trust.vpd, hold)
        return hold

    async def list_keys(self, hold_id: str) -> set[str]:
        """Return all that a decision can name in a hold besides its people. Raises DecisionError."""
        async with self._work.unit() as uow:
            return list_keys(await self._load(uow, hold_id))

    async def show_all(self) -> list[Hold]:
        """Return the holds that have changes, with the coming days whose suspensions would be held or are rejected."""
        async with self._work.reading() as connection:
            stored_kinds = await hold_store.list_kinds(connection, self._trust.vpd)
            days = await suspension_store.list_days_with_holds(connection, self._trust, self._work.clock.today())
        names = [kind.value for kind in SOURCES if kind in stored_kinds or kind not in SURGE_KINDS]
        names += [f"{HoldKind.SUSPENSIONS}-{day}" for day in days]
        holds = [await self.show(name) for name in names]
        return [hold for hold in holds if hold.changes]

    async def decide(
        self,
        hold_id: str,
        verdict: Verdict,
        reason: Reason,
        *,
        checksum: str,
        only: Collection[str] = (),
    ) -> DecisionCounts:
        """Decide the changes that were shown with a ``checksum``. Raises DecisionError."""
        vpd = self._trust.vpd
        async with self._work.unit() as uow:
            hold = await self._load(uow, hold_id)
            shown = await self._load_shown(uow, hold, checksum)
            chosen = choose_changes(hold, shown, verdict, only)
            decided = apply_verdict(hold, chosen, verdict)
            if verdict == "reject" and hold.day and await self._goes_ahead_unasked(uow, hold.day):
                decided = [change for change in decided if change.state == "rejected"]
            kind = HoldKind.SUSPENSIONS if hold.day else hold.kind
            await hold_store.save_changes(uow.connection, vpd, kind, decided)
            await self._get_source(uow, kind).follow_decision(verdict, decided)
            await copy_statuses.publish_hold(uow, vpd, kind, decided)
            # Rejecting a change again decides nothing.
            number = sum(verdict == "approve" or change.state != "rejected" for change in chosen)
            details: Json = {hold.noun: number}
            if hold.day:
                details["day"] = hold.day.isoformat()
            details["checksum"] = checksum
            verb = _LOGGED_VERDICTS.get((hold.kind, verdict), verdict)
            decision = AuditedDecision(
                kind.value, verb, reason.who, reason.why, details, action=f"approvals: {verdict}", about=hold.id
            )
            await self._record(uow, decision, chosen)
            remaining = await self._load(uow, hold_id)
            event = HoldDecided(vpd=vpd, cause=NO_CAUSE, hold=hold.id, verdict=verdict, held_on=find_first_day(chosen))
            uow.emit(event, hold.checksum, remaining.checksum)
        async with self._work.engine.begin() as connection:  # apart, because a sync locks this row before the accounts
            await end_rest(connection, vpd)
        return DecisionCounts(number, len(remaining.undecided))

    async def revoke(self, day: date, reason: Reason) -> int:
        """Take back the advance approvals of a day's suspensions, and return their number. Raises DecisionError."""
        async with self._work.unit() as uow:
            scheduled = [change for change in await self._load_day(uow, day) if change.state == "scheduled"]
            keys = [change.key for change in scheduled]
            if not keys:
                raise DecisionError(f"no approved suspensions are waiting for {day}. Check the day")
            withheld = [replace(change, state="withheld") for change in scheduled]  # or they would go ahead unasked
            await hold_store.save_changes(uow.connection, self._trust.vpd, HoldKind.SUSPENSIONS, withheld)
            details = {"suspensions": len(keys), "day": str(day)}
            decision = AuditedDecision(
                HoldKind.SUSPENSIONS.value,
                "revoke",
                reason.who,
                reason.why,
                details,
                action="guards: revoke approval",
                about=f"suspensions on {day}",
            )
            await self._record(uow, decision, scheduled)
        return len(keys)

    async def _goes_ahead_unasked(self, uow: UnitOfWork, day: date) -> bool:
        """Whether a coming day needs no approval, so that an objection concerns only the people whom it names."""
        today = self._work.clock.today()
        held = await suspension_store.find_days_to_be_held(uow.connection, [self._trust], today, (day - today).days)
        return all(other.day != day for other in held)

    async def _open(self, uow: UnitOfWork, kind: HoldKind, proposed: Iterable[HeldChange] | None = None) -> OpenHold:
        return await OpenHold.load(uow, self._trust, kind, self._work.clock.now(), proposed)

    def _get_source(self, uow: UnitOfWork, kind: HoldKind) -> HoldSource:
        return SOURCES[kind](kind, uow, self._trust, self._work.clock.now())

    async def _apply_limits(self, hold: OpenHold, limit: int | None) -> None:
        await hold.apply_limits(limit)
        if not self._is_preview:
            await hold.save()
            await hold.announce()

    async def _load(self, uow: UnitOfWork, hold_id: str) -> Hold:
        if hold_id not in SOURCES:
            day = _parse_coming_day(hold_id, self._work.clock.today())
            changes = [change for change in await self._load_day(uow, day) if change.state in WAITING_STATES]
            return Hold(HoldKind.UPCOMING_SUSPENSIONS, changes, day)
        kind = HoldKind(hold_id)
        hold = await self._open(uow, kind)
        await hold.save()
        return Hold(kind, hold.list_changes(*WAITING_STATES))

    async def _load_day(self, uow: UnitOfWork, day: date) -> list[HeldChange]:
        await hold_store.lock_changes(uow.connection, self._trust.vpd, HoldKind.SUSPENSIONS)
        days = await suspension_store.load_upcoming(uow.connection, self._trust, self._work.clock.today(), day, day)
        return days.get(day, [])

    async def _load_shown(self, uow: UnitOfWork, hold: Hold, checksum: str) -> set[str]:
        """A checksum identifies the present list, or what is left of an earlier one."""
        if hold.changes and checksum == hold.checksum:
            return {change.digest for change in hold.changes}
        shown = await hold_store.load_list(uow.connection, self._trust.vpd, hold.id, checksum)
        if not shown:
            raise DecisionError("this hold has had no such checksum. Copy it from 'esrbridge approvals list'")
        return shown

    async def _record(self, uow: UnitOfWork, decision: AuditedDecision, changes: Iterable[HeldChange]) -> None:
        decision = replace(decision, person_ids={change.person_id for change in changes})
        await decision_store.record_decision(uow.connection, self._trust.vpd, decision, self._work.clock.now())


def _parse_coming_day(hold_id: str, today: date) -> date:
    try:
        day = date.fromisoformat(hold_id.removeprefix(f"{HoldKind.SUSPENSIONS}-"))
    except ValueError:
        raise DecisionError("there is no hold with this ID. 'esrbridge approvals list' shows the IDs") from None
    if day <= today:
        advice = "Suspensions that are already on hold have the ID 'suspensions' in 'esrbridge approvals list'"
        raise DecisionError(f"only a day after today can be approved in advance. {advice}")
    return day
