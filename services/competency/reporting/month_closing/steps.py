"""Takes one month a step further: list its staff, record ESR's data, wait for the LMS, and count."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final
from uuid import uuid4

import msgspec
from msgspec.structs import replace

from services.competency.reporting.compliance.store import month_ends
from services.competency.reporting.compliance.store.month_ends import MonthEnd
from services.competency.reporting.compliance.store.staff import load_esr_requirements
from services.competency.reporting.lms_assignments.store import load_read_at
from services.competency.reporting.month_closing import counting, waits
from services.competency.reporting.month_closing.hold_check import HoldCheck
from services.competency.reporting.month_closing.store import inputs, ledger, open_months, reports
from services.competency.reporting.month_closing.store.ledger import Posting
from services.competency.reporting.month_closing.store.open_months import OpenMonth, Order, Snapshot
from services.competency.reporting.month_closing.terms import MonthTerms, load_terms, was_planning, was_unmapped
from services.competency.reporting.month_closing.waits import Gap
from services.competency.reporting.requirement_changes import store as watch
from services.competency.reporting.statistics.figures import Figures, add_counts
from services.competency.reporting.warehouse.store import save_month_rows
from services.competency.training.mappings.catalogue_changes.store import has_open_change
from shared.common.clock import find_day_end
from shared.config import BridgeConfig
from shared.db.unit_of_work import UnitOfWork
from shared.events import MonthStaffRequested, SourcesApplied
from shared.events.month_ends import Source
from shared.events.terms import NO_CAUSE
from shared.warehouse.packing import make_stamp

REQUEST_TIMEOUT: Final = timedelta(minutes=30)
"""After this, the request for the staff or part of its response is assumed lost."""

NO_FILE: Final = -1
"""The file of a snapshot that has only the holds yet. The staff are requested when it differs from the newest."""

IN_PLAN_MODE: Final = "The trust was still setting up, in plan mode"
UNMAPPED: Final = "The trust was still setting up: none of the LMS's training was mapped"
NOTHING_REQUIRED: Final = "No required training is known for its last day"


class MonthStep:
    """One step for a locked month. Each method returns whether it did something."""

    def __init__(self, uow: UnitOfWork, config: BridgeConfig, month: OpenMonth, now: datetime) -> None:
        self._uow = uow
        self._connection = uow.connection
        self._config = config
        self._month = month
        self._now = now

    async def run(self) -> bool:
        """Take the next step, or store what the month is waiting for."""
        month = self._month
        applied = await reports.load_marks(self._connection, month.vpd)
        if applied is None or datetime.fromisoformat(applied.at).date() < self._now.date():
            return await self._wait([waits.NOT_REPORTED])
        if month.order is None:
            is_stored = await open_months.is_decided(self._connection, month.vpd, month.day)
            if is_stored or waits.is_before_feed(applied, month.day):
                return await self._finish()
            if await was_planning(self._connection, month):
                return await self._leave_out(IN_PLAN_MODE)
        if month.snapshot is None or not month.snapshot.is_complete:
            return await self._record(applied)
        return await self._close(applied, month.snapshot)

    async def _record(self, applied: SourcesApplied) -> bool:
        month = self._month
        gaps = await self._list_gaps(applied, waits.ESR_SOURCES) + await self._list_rule_doubts()
        blocking = self._select_blocking(gaps)
        if blocking:
            if month.is_cut_off or waits.APPLYING in blocking or not waits.has_esr_file(applied, month.day):
                return await self._wait_for_all(applied, blocking)
            await open_months.update_month(self._connection, month, is_cut_off=True)  # a later file may correct it
            return True
        if await self._is_loading(applied):
            return await self._wait([waits.APPLYING])
        return await self._take_snapshot(applied, gaps)

    async def _take_snapshot(self, applied: SourcesApplied, gaps: Sequence[Gap]) -> bool:
        """Ask for the month's staff, and record ESR's data once all of them have arrived."""
        month = self._month
        snapshot = month.snapshot
        if snapshot is None or snapshot.feed_file_no != applied.feed_file_no:
            return await self._request_staff(applied)
        if await inputs.count_listed(self._connection, month) != snapshot.total:
            is_lost = self._now >= snapshot.requested_at + REQUEST_TIMEOUT
            if is_lost:
                return await self._request_staff(applied)
            return await self._wait([waits.LISTING_STAFF])
        await counting.record_training(self._connection, month)
        required = await load_esr_requirements(self._connection, month.vpd)
        snapshot = replace(
            snapshot,
            is_complete=True,
            esr_requirements=msgspec.to_builtins([item for item in required if item.applies_on(month.day)]),
            lacks=[gap.sentence for gap in gaps],
        )
        await open_months.update_month(self._connection, month, snapshot=snapshot, is_cut_off=True)
        return True

    async def _request_staff(self, applied: SourcesApplied) -> bool:
        month = self._month
        request = MonthStaffRequested(vpd=month.vpd, cause=NO_CAUSE, day=month.day.isoformat(), request=uuid4().hex)
        snapshot = Snapshot(request.request, self._now, applied.feed_file_no)
        await open_months.replace_snapshot(self._connection, month, snapshot)
        self._uow.emit(request, request.request)
        return True

    async def _close(self, applied: SourcesApplied, snapshot: Snapshot) -> bool:
        month = self._month
        terms = await load_terms(self._connection, self._config, month, self._now.date())
        gaps = await self._list_gaps(applied, waits.LMS_SOURCES) + await self._list_lms_doubts(terms)
        blocking = self._select_blocking(gaps)
        if blocking:
            return await self._wait_for_all(applied, blocking)
        if await self._is_loading(applied):
            return await self._wait([waits.APPLYING])
        if month.order is None and await was_unmapped(self._connection, month, terms):
            return await self._leave_out(UNMAPPED)
        return await self._check_holds(snapshot, terms, gaps)

    async def _check_holds(self, snapshot: Snapshot, terms: MonthTerms, gaps: list[Gap]) -> bool:
        month = self._month
        holds = HoldCheck(self._uow, month, snapshot, self._now)
        if await holds.advance(terms):
            return True
        gaps += holds.list_gaps()
        if blocking := self._select_blocking(gaps):
            return await self._wait(blocking)
        if holds.has_doubted_data:
            return await holds.record_again() or await self._wait([waits.LISTING_STAFF])
        return await self._count(snapshot, terms, gaps)

    async def _wait_for_all(self, applied: SourcesApplied, blocking: Sequence[Gap]) -> bool:
        """Wait, and also name what the later steps would wait for, so that it can all be dealt with at once."""
        month = self._month
        if waits.APPLYING in blocking or not waits.has_esr_file(applied, month.day):
            return await self._wait(blocking)
        terms = await load_terms(self._connection, self._config, month, self._now.date())
        holds = HoldCheck(self._uow, month, month.snapshot or Snapshot("", self._now, NO_FILE), self._now)
        if await holds.advance(terms, is_early=True):
            return True
        later = await self._list_gaps(applied, waits.LMS_SOURCES) + await self._list_lms_doubts(terms)
        later = self._select_blocking([*later, *holds.list_gaps()])
        return await self._wait(blocking, [gap for gap in later if gap.kind != "busy"])

    async def _count(self, snapshot: Snapshot, terms: MonthTerms, gaps: Sequence[Gap]) -> bool:
        month = self._month
        count = await counting.load_count(self._connection, month, snapshot, terms)
        figures = await count.compute_figures()
        if not any(group.subjects for group in figures.groups):
            return await self._finish_empty()
        trust = self._config.trust(month.vpd)
        rows = {} if trust and trust.warehouse is False else await count.pack_rows()
        figures = replace(
            figures,
            rows_stamp=make_stamp(rows) if rows else "",
            verification=await reports.load_verification(self._connection, month.vpd, month.day),
            lacks=list(dict.fromkeys([*snapshot.lacks, *(gap.sentence for gap in gaps)])),
            had_holds=bool(snapshot.holds and (snapshot.holds.doubts or snapshot.holds.notes)),
        )
        counted = month_ends.encode_month_end(month.day, self._now, figures, terms.settings)
        if month.order is None:
            await month_ends.add_month_end(self._connection, month.vpd, counted)
        elif posting := await self._choose_posting(month.order, counted):
            await ledger.post(self._connection, month.vpd, month.day, posting, counted)
        else:
            return await self._finish()
        await save_month_rows(self._connection, month.vpd, month.day, figures.rows_stamp, rows)
        return await self._finish()

    async def _choose_posting(self, order: Order, counted: MonthEnd) -> Posting | None:
        month = self._month
        if order.purpose == "restate":
            is_decided = await open_months.is_decided(self._connection, month.vpd, month.day)
            return Posting("restated" if is_decided else "closed", self._now, order.who, order.why)
        entries = await ledger.list_entries(self._connection, month.vpd, month.day, month.day)
        for stored in await month_ends.load_month_ends(self._connection, month.vpd, month.day, month.day):
            if _differ(stored.decode(), counted.decode()):
                return Posting("recounted", self._now)
            if entries and entries[month.day][-1].action == "recounted":
                kept = Posting("kept", self._now, why="Counted again, it agrees with this figure")
                await ledger.post(self._connection, month.vpd, month.day, kept, stored)
        return None

    async def _finish_empty(self) -> bool:
        """Finish a month in which nothing was required. A count of nothing never replaces a figure."""
        month = self._month
        for stored in await month_ends.load_month_ends(self._connection, month.vpd, month.day, month.day):
            if month.order and month.order.purpose == "restate":
                kept = Posting("kept", self._now, month.order.who, f"It could not be restated. {NOTHING_REQUIRED}")
                await ledger.post(self._connection, month.vpd, month.day, kept, stored)
            return await self._finish()
        return await self._leave_out(NOTHING_REQUIRED)

    async def _leave_out(self, why: str) -> bool:
        posting = Posting("left_out", self._now, why=why)
        await ledger.post(self._connection, self._month.vpd, self._month.day, posting, None)
        return await self._finish()

    async def _finish(self) -> bool:
        await open_months.delete_month(self._connection, self._month.vpd, self._month.day)
        return True

    async def _wait(self, gaps: Sequence[Gap], later: Sequence[Gap] = ()) -> bool:
        sentences = list(dict.fromkeys(gap.sentence for gap in (*gaps, *later)))
        since = self._month.waiting_since
        if since is None and any(gap.kind == "doubt" for gap in gaps):
            since = self._now
        if sentences != self._month.waits:
            await open_months.update_month(self._connection, self._month, waits=sentences, waiting_since=since)
        return False

    def _select_blocking(self, gaps: Sequence[Gap]) -> list[Gap]:
        waited = self._now - (self._month.waiting_since or self._now)
        return [gap for gap in gaps if gap.is_blocking(waited, is_forced=self._month.order is not None)]

    async def _list_gaps(self, applied: SourcesApplied, sources: Sequence[Source]) -> list[Gap]:
        staff = 0
        if any(mark.failed_records for mark in applied.marks):
            staff = await inputs.count_current_staff(self._connection, self._month.vpd)
        return waits.list_gaps(applied, sources, self._month.day, staff)

    async def _list_rule_doubts(self) -> list[Gap]:
        month = self._month
        if not await watch.is_checked(self._connection, month.vpd):
            return [waits.APPLYING]
        doubts = await watch.list_doubts(self._connection, month.vpd, month.day)
        gaps = [Gap("doubt", sentence) for sentence in doubts]
        if await has_open_change(self._connection, month.vpd, month.day):
            gaps.append(waits.CATALOGUE_UNSETTLED)
        if gaps and not month.had_rule_doubt:
            await open_months.update_month(self._connection, month, had_rule_doubt=True)
        return gaps

    async def _list_lms_doubts(self, terms: MonthTerms) -> list[Gap]:
        month = self._month
        gaps = []
        if terms.settings.uses_lms:
            read_at = await load_read_at(self._connection, month.vpd)
            if read_at is None or read_at < find_day_end(month.day):
                gaps.append(Gap("missing", "The LMS's requirements had not been read since the month ended."))
            gaps += await self._list_rule_doubts()
        if terms.has_corrected_rules:
            gaps.append(Gap("note", "Its requirements were in doubt, so it follows the rules as corrected afterwards."))
        if await inputs.has_waiting_recall(self._connection, month):
            gaps.append(Gap("doubt", "A recall of training had not been decided."))
        return gaps

    async def _is_loading(self, applied: SourcesApplied) -> bool:
        """Whether a file is still being applied here.

        The mark may have overtaken the events of the file that it reports.
        """
        if await inputs.is_behind(self._connection, self._month.vpd, applied.feed_file_no):
            return True
        return await month_ends.is_loading(self._connection, self._month.vpd)


def _differ(stored: Figures, counted: Figures) -> bool:
    """A recall changes only what is valid. The end of a hold may also bring people back, or move them."""
    if stored.had_holds:
        return _count_by_group(stored) != _count_by_group(counted)
    return _count_valid(stored) != _count_valid(counted)


def _count_by_group(figures: Figures) -> list[tuple[str, str, int, int]]:
    groups = [group for group in figures.groups if group.total.required]
    return sorted((item.organisation_id, item.staff_group, item.total.valid, item.total.required) for item in groups)


def _count_valid(figures: Figures) -> int:
    return add_counts(group.total for group in figures.groups).valid
