"""Makes a month wait for the held changes that would alter it, and follows ESR's corrections of them."""

from collections import defaultdict
from datetime import datetime, timedelta
from typing import Final
from uuid import uuid4

from msgspec.structs import replace

from services.competency.reporting.month_closing import counting, holds, waits
from services.competency.reporting.month_closing.store import inputs, open_months
from services.competency.reporting.month_closing.store.open_months import HoldReport, OpenMonth, Snapshot
from services.competency.reporting.month_closing.terms import MonthTerms
from services.competency.reporting.month_closing.waits import Gap
from shared.db.unit_of_work import UnitOfWork
from shared.events.month_ends import HeldItem, HeldMatter, MonthHoldsRequested, MonthStaffRequested
from shared.events.terms import NO_CAUSE

ASK_AGAIN_AFTER: Final = timedelta(minutes=30)
"""A decision or a file makes it ask at once. This covers a lost message, and a hold that ends in another way."""

CATCH_UP_TIME: Final = timedelta(seconds=5)

APPROVER_WAIT: Final = timedelta(minutes=2)
"""After this, a month is restated even though ``outbound`` has not answered."""


class HoldCheck:
    """The check of one locked month. Until its data from ESR is recorded, any change of its days may alter it."""

    def __init__(self, uow: UnitOfWork, month: OpenMonth, snapshot: Snapshot, now: datetime) -> None:
        self._uow = uow
        self._connection = uow.connection
        self._month = month
        self._snapshot = snapshot
        self._now = now

    async def advance(self, terms: MonthTerms, *, is_early: bool = False) -> bool:
        """Ask for the holds, or weigh the response, if either is due. Return whether it was."""
        report = self._snapshot.holds
        applied = await inputs.load_applied_files(self._connection, self._month.vpd)
        if report is None or report.applied != applied or report.is_early != is_early or self._is_old(report):
            return await self._ask(applied, is_early=is_early)
        if report.state != "listed":
            return False
        await self._weigh(report, terms)
        return True

    def list_gaps(self) -> list[Gap]:
        """Return what the month waits for, or has to mention."""
        report = self._snapshot.holds
        if report and report.state == "weighed":
            return [*(Gap("doubt", text) for text in report.doubts), *(Gap("note", text) for text in report.notes)]
        order = self._month.order
        if report and order and order.purpose == "restate" and self._now >= report.asked_at + APPROVER_WAIT:
            return [waits.HOLDS_UNCHECKED]
        return [waits.CHECKING_HOLDS]

    @property
    def has_doubted_data(self) -> bool:
        """Whether some of what was recorded has been in doubt, so that ESR may have corrected it since."""
        snapshot = self._snapshot
        if snapshot.is_all_doubted:  # a doubt that has only lapsed would have everyone recorded again and again
            return snapshot.holds is not None and not snapshot.holds.doubts
        return bool(snapshot.doubted_people)

    async def record_again(self) -> bool:
        """Take the next step in recording those people afresh. Return False if it has to wait."""
        month, snapshot = self._month, self._snapshot
        if snapshot.is_all_doubted:
            await open_months.replace_snapshot(self._connection, month, None)
        elif snapshot.is_relisted:
            await counting.record_training(self._connection, month, set(snapshot.doubted_people))
            await self._save(replace(snapshot, doubted_people=(), is_relisted=False, relisting=""))
        elif snapshot.relisting and self._now < snapshot.requested_at + ASK_AGAIN_AFTER:
            return False
        else:
            key = uuid4().hex
            request = MonthStaffRequested(
                vpd=month.vpd, cause=NO_CAUSE, day=month.day.isoformat(), request=key, people=snapshot.doubted_people
            )
            await self._save(replace(snapshot, relisting=key, requested_at=self._now))
            self._uow.emit(request, key)
        return True

    def _is_old(self, report: HoldReport) -> bool:
        return self._now >= report.asked_at + (CATCH_UP_TIME if report.state == "behind" else ASK_AGAIN_AFTER)

    async def _ask(self, applied: dict[str, int], *, is_early: bool) -> bool:
        month = self._month
        key = uuid4().hex
        await self._save(replace(self._snapshot, holds=HoldReport(key, self._now, applied, is_early=is_early)))
        day = month.day.isoformat()
        self._uow.emit(MonthHoldsRequested(vpd=month.vpd, cause=NO_CAUSE, day=day, request=key, applied=applied), key)
        return True

    async def _weigh(self, report: HoldReport, terms: MonthTerms) -> None:
        snapshot = self._snapshot
        report = replace(report, waiting=holds.select_waiting_training(report.items))
        doubts: list[str] = []
        notes: list[str] = []
        kept: tuple[HeldItem, ...] = ()
        for items in await self._select_groups(report, terms):
            first = items[0]
            is_cut_short = first.matter in report.too_many
            (notes if first.is_rejected else doubts).extend(filter(None, [holds.describe_items(items)]))
            if first.is_rejected and first.matter == "esr-removal":
                kept = tuple(items)
                notes += [holds.MORE_REMOVED] if is_cut_short else []
            if first.matter in holds.FROM_ESR and snapshot.is_complete:
                people = {*snapshot.doubted_people, *(item.person_id for item in items)}
                is_all = snapshot.is_all_doubted or (is_cut_short and not first.is_rejected)
                snapshot = replace(snapshot, doubted_people=tuple(sorted(people)), is_all_doubted=is_all)
                snapshot = replace(snapshot, relisting="", is_relisted=False)
        weighed = replace(report, state="weighed", items=(), doubts=doubts, notes=notes, kept=kept)
        await self._save(replace(snapshot, holds=weighed))

    async def _select_groups(self, report: HoldReport, terms: MonthTerms) -> list[list[HeldItem]]:
        """Return the items that would alter the month, by matter and state."""
        groups: dict[tuple[HeldMatter, bool], list[HeldItem]] = defaultdict(list)
        for item in report.items:
            groups[item.matter, item.is_rejected].append(item)
        if not groups or not self._snapshot.is_complete:
            return list(groups.values())
        count = await counting.load_count(self._connection, self._month, replace(self._snapshot, holds=report), terms)
        figures = await count.compute_figures()
        holdings = count.people.holdings
        catalogue = count.people.catalogue
        selected = []
        for (matter, _), items in sorted(groups.items()):
            if matter in report.too_many:
                selected.append(items)
            elif matter in holds.ABOUT_STAFF:
                selected.append(holds.select_staff_changes(items, count.people.working))
            elif await count.compute_figures(holds.reverse_training(items, holdings, catalogue)) != figures:
                selected.append(items)
        return [items for items in selected if items]

    async def _save(self, snapshot: Snapshot) -> None:
        await open_months.update_month(self._connection, self._month, snapshot=snapshot)
