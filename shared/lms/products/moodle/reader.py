"""Reads course completions and the list of competencies from Moodle."""

import hashlib
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from shared.common.clock import LONDON
from shared.errors import LmsMisconfiguredError
from shared.lms.contexts import ReaderContext
from shared.lms.files import HISTORY, REMOVED
from shared.lms.finding import Finding
from shared.lms.products.moodle import report_checks
from shared.lms.products.moodle.completion_times import CompletionTime, CompletionTimeResolver
from shared.lms.products.moodle.report import EARLIEST_TIMESTAMP, CompletionReport
from shared.lms.products.moodle.report_history import ReportHistory
from shared.lms.products.moodle.settings import MoodleSiteSettings
from shared.lms.reader_port import Changes, KnownCompletion, ReadCompletion, ReadStatus, ReportProgress, ReportRow
from shared.lms.web_services.client import MoodleClient

COMMIT_LAG_SECONDS: Final = 2
"""The most recent seconds are left for the next poll, because in-flight calls may still add completions to them."""

ROWS_PER_FILE: Final = 200
"""This also limits how many lookups are lost if the process is killed."""

MAX_ROWS_PER_POLL: Final = 2000
"""Allows other trusts to be polled during a long initial read."""

_ROWS_PER_QUERY: Final = 5000


class CompletionReader:
    """Reads each completion in a trust's report exactly once.

    Completions can be backdated, so each poll overlaps the previous one by several days and the whole report is reread
    periodically. A completion is identified by its person, course and timestamp in seconds. One that leaves the report
    is never withdrawn, because that is also what a reset or an unenrolment looks like.
    """

    def __init__(self, context: ReaderContext[MoodleSiteSettings]) -> None:
        self._context = context
        self._settings = context.settings.moodle.completions
        self._report_id = self._settings.report or 0
        self._client = _create_client(context)
        self._report = CompletionReport(self._client, self._report_id, self._settings.columns)
        self._zone = ZoneInfo(context.settings.time_zone)
        self._times = CompletionTimeResolver(self._client, self._report, self._zone)

    async def read(self) -> bool:
        """Save new and corrected completions. Return True if more are waiting."""
        store, now = self._context.store, self._context.clock.now()
        last = int(now.timestamp()) - COMMIT_LAG_SECONDS
        progress = await store.load_report_progress(self._report_id)
        if progress is not None and now - progress.full_at >= timedelta(days=self._settings.full_read_days):
            progress = None
        first = self._find_first_second(last, progress)
        await self._report.check()
        unseen = await self._find_unseen(await self._fetch_own_rows(first, last, is_full=progress is None))
        for start in range(0, min(len(unseen), MAX_ROWS_PER_POLL), ROWS_PER_FILE):
            await self._save(await self._times.resolve(unseen[start : start + ROWS_PER_FILE], first, last), last)
        if len(unseen) > MAX_ROWS_PER_POLL:
            return True
        await store.save_report_progress(self._report_id, ReportProgress(last, progress.full_at if progress else now))
        return False

    async def close(self) -> None:
        """Close connections."""
        await self._client.close()

    async def _fetch_own_rows(self, first: int, last: int, *, is_full: bool) -> list[ReportRow]:
        """Return the trust's rows, sorted. Raises LmsMisconfiguredError if the report is built wrongly."""
        rows = await self._report.fetch_rows(first, last)
        reasons = {row: report_checks.find_skip_reason(row, self._context.vpd) for row in rows}
        self._context.store.count_skipped_rows(Counter(filter(None, reasons.values())))
        own = sorted(row for row, reason in reasons.items() if not reason)
        finding = None
        if report_checks.has_wrong_order(rows, self._context.vpd):
            finding = report_checks.WRONG_ORDER
        elif rows and not own:
            finding = await self._explain_no_match(rows, is_full=is_full)
        if finding:
            raise LmsMisconfiguredError(finding.sentence, finding.code)
        return own

    async def _explain_no_match(self, rows: Collection[ReportRow], *, is_full: bool) -> Finding | None:
        """Return what is wrong with a report, or None if the trust may simply have no completions in this range."""
        vpd = self._context.vpd
        has_users, has_courses = report_checks.has_bridge_users(rows, vpd), report_checks.has_courses(rows)
        if has_users and has_courses:
            return None
        if is_full and any(row.user.startswith(f"{vpd}-") for row in rows):
            return report_checks.NO_COURSES
        everyone = {*rows, *await self._report.fetch_participants()}
        if report_checks.has_wrong_order(everyone, vpd):
            return report_checks.WRONG_ORDER
        if self._context.is_live and not report_checks.has_bridge_users(everyone, vpd):
            return report_checks.NO_USERS
        return None if report_checks.has_courses(everyone) else report_checks.NO_COURSES

    async def _find_unseen(self, rows: Sequence[ReportRow]) -> list[ReportRow]:
        unseen: list[ReportRow] = []
        for start in range(0, len(rows), _ROWS_PER_QUERY):
            batch = rows[start : start + _ROWS_PER_QUERY]
            history = await self._load_history(batch)
            unseen += [row for row in batch if not history.has_row(row)]
        return unseen

    async def _load_history(self, rows: Sequence[ReportRow]) -> ReportHistory:
        return ReportHistory(await self._context.store.load_known_completions(rows), self._zone)

    async def _save(self, times: Mapping[ReportRow, CompletionTime], read_at: int) -> None:
        """Save each row as a new completion, as a correction, or as one that is known already."""
        history = await self._load_history(list(times))
        known: list[KnownCompletion] = []
        completions: list[ReadCompletion] = []
        corrections: list[ReadStatus] = []
        for row, (second, criterion) in times.items():
            new = KnownCompletion(row, second, criterion, read_at)
            if not history.has_time(new):
                old = history.find_corrected(new)
                if old is None or await self._is_still_reported(old):
                    completions.append(_to_completion(row, second))
                else:
                    corrections += _to_correction(old, new)
                    known.append(replace(old, is_replaced=True))
                    history.add(known[-1])
            known.append(new)
            history.add(new)
        await self._context.store.save_report_rows(known, Changes(completions=completions, statuses=corrections))

    async def _is_still_reported(self, old: KnownCompletion) -> bool:
        """Whether a completion is still there, as it is when two accounts share an ID number."""
        rows = await self._report.fetch_rows(old.second, old.second)
        return any((row.user, row.course) == (old.row.user, old.row.course) for row in rows)

    def _find_first_second(self, last: int, progress: ReportProgress | None) -> int:
        """Return the epoch second at which to start reading.

        An incremental read starts a few days before the previous one ended. A full read starts at the earliest time.
        """
        since = self._settings.since
        earliest = int(datetime.combine(since, time(), LONDON).timestamp()) if since else EARLIEST_TIMESTAMP
        if progress is not None:
            overlap = timedelta(days=self._settings.overlap_days)
            earliest = max(earliest, int(min(progress.high, last) - overlap.total_seconds()))
        return max(EARLIEST_TIMESTAMP, min(earliest, last))


def _create_client(context: ReaderContext[MoodleSiteSettings]) -> MoodleClient:
    settings = context.settings
    return MoodleClient(
        settings.url,
        context.open_secret(settings.token_file),
        timeout=settings.timeout_seconds,
        variables=settings.moodle.variables,
        transport=context.transport,
    )


def _to_completion(row: ReportRow, second: int) -> ReadCompletion:
    digest = hashlib.sha256(f"{row.user}|{row.course}|{second}".encode()).hexdigest()
    return ReadCompletion(f"M{digest[:31]}", row.user, row.course, datetime.fromtimestamp(second, UTC), row.course)


def _to_correction(old: KnownCompletion, new: KnownCompletion) -> list[ReadStatus]:
    """Return the statuses that move a completion to another day. ESR holds only the day, so a new time needs none."""
    before, after = (datetime.fromtimestamp(item.second, LONDON) for item in (old, new))
    if before.date() == after.date():
        return []
    user, course = new.row.user, new.row.course
    return [
        ReadStatus(user, course, HISTORY, after.isoformat(), replaces=before.date().isoformat(), course=course),
        # Without this, a date that is changed back and then changed again would look like an unchanged row.
        ReadStatus(user, course, REMOVED, before.isoformat()),
    ]
