"""Reads course completions and the list of competencies from Moodle."""

import hashlib
from datetime import UTC, datetime, time, timedelta
from typing import Any, Final

from shared.common.clock import LONDON
from shared.errors import LmsUnavailableError
from shared.events import ListedCertification
from shared.lms.contexts import ReaderContext
from shared.lms.products.moodle.completion_times import CompletionTimeResolver
from shared.lms.products.moodle.report import EARLIEST_TIMESTAMP, CompletionReport
from shared.lms.products.moodle.settings import MoodleSiteSettings
from shared.lms.reader_port import Changes, ReadCompletion, ReportProgress, ReportRow
from shared.lms.web_services.client import MoodleClient

COMMIT_LAG_SECONDS: Final = 2
"""The most recent seconds are left for the next poll, because in-flight calls may still add completions to them."""

ROWS_PER_FILE: Final = 200
"""This also limits how many lookups are lost if the process is killed."""

MAX_ROWS_PER_POLL: Final = 2000
"""Allows other trusts to be polled during a long initial read."""


class CompletionReader:
    """Reads each completion in a trust's report exactly once.

    Completions can be backdated, so each poll overlaps the previous one by several days and the whole report is reread
    periodically. A completion is identified by its person, course and timestamp in seconds.
    """

    def __init__(self, context: ReaderContext[MoodleSiteSettings]) -> None:
        self._context = context
        self._settings = context.settings.moodle.completions
        self._report_id = self._settings.report or 0
        self._client = _create_client(context)
        self._report = CompletionReport(self._client, self._report_id, self._settings.columns)
        self._times = CompletionTimeResolver(self._client, self._report)

    async def read(self) -> bool:
        """Save new completions. Return True if more are waiting."""
        store, now = self._context.store, self._context.clock.now()
        last = int(now.timestamp()) - COMMIT_LAG_SECONDS
        progress = await store.load_report_progress(self._report_id)
        if progress is not None and now - progress.full_at >= timedelta(days=self._settings.full_read_days):
            progress = None
        first = self._find_first_second(last, progress)
        await self._report.check()
        rows = [
            row for row in await self._report.fetch_rows(first, last) if row.user.startswith(f"{self._context.vpd}-")
        ]
        unseen = await store.find_unseen_rows(sorted(rows))
        for start in range(0, min(len(unseen), MAX_ROWS_PER_POLL), ROWS_PER_FILE):
            seconds = await self._times.resolve(unseen[start : start + ROWS_PER_FILE], first, last)
            await store.save_report_rows({row: _to_completion(row, second) for row, second in seconds.items()})
        if len(unseen) > MAX_ROWS_PER_POLL:
            return True
        await store.save_report_progress(self._report_id, ReportProgress(last, progress.full_at if progress else now))
        return False

    async def close(self) -> None:
        """Close connections."""
        await self._client.close()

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


class CompetencyReader:
    """Lists the competencies of the trust's framework, except the one that holds evidence."""

    def __init__(self, context: ReaderContext[MoodleSiteSettings]) -> None:
        self._store = context.store
        self._settings = context.settings.moodle
        self._client = _create_client(context)

    async def read(self) -> bool:
        """Save the list of competencies. Their periods are empty because Moodle has no validity periods."""
        query = [("filters[0][column]", "competencyframeworkid"), ("filters[0][value]", str(self._settings.framework))]
        names = _parse_names(await self._client.query("core_competency_list_competencies", query))
        certifications = [
            ListedCertification(idnumber, name, renewal="", active_period="", window_period="")
            for idnumber, name in sorted(names.items())
            if idnumber != self._settings.evidence_competency
        ]
        await self._store.save_changes(Changes(certifications=certifications))
        return False

    async def close(self) -> None:
        """Close connections."""
        await self._client.close()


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


def _parse_names(competencies: Any) -> dict[str, str]:  # noqa: ANN401 - any JSON
    """Return the competencies' names by idnumber."""
    try:
        return {str(row["idnumber"]): str(row["shortname"]) for row in competencies if row["idnumber"]}
    except (KeyError, TypeError) as error:
        raise LmsUnavailableError(
            f"Moodle sent competencies in an unexpected format ({type(error).__name__})"
        ) from None
