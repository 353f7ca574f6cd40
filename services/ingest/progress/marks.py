"""Works out from a trust's files how far each of its sources is complete."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Final

from msgspec.structs import replace
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import issue_store
from services.ingest.backlogs import SILENT_LMS
from services.ingest.domain import FEED_STREAMS, FeedKind
from services.ingest.issue_store import IS_REJECTED, IS_REPLACED, LEAVES_GAP, SKIPS_CHANGES, list_unrelated_kinds
from services.ingest.progress.feed_position import EXTRACTED_AT, load_position
from shared.accounting import Fate
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.failing_files import RECENT_FAILURES, build_failing_condition
from shared.esr.faults import FileCode
from shared.esr.specification.layout import ANSWER_STREAM
from shared.events.month_ends import Source, SourceMark, SourcesApplied
from shared.events.terms import NO_CAUSE

RECENT: Final = timedelta(days=90)
"""Older files raise no doubt, and an LMS that has sent no file for this long is not waited for."""

_SOURCES: Final[dict[str, Source]] = {"esr": "esr", "posts": "posts", "trust": "non-staff", "lms": "lms-files"}


@dataclass(frozen=True, slots=True)
class TrustSources:
    """What the table of files does not say about a trust's sources."""

    trust: TrustConfig
    kinds: Mapping[str, FeedKind]
    polled_at: Sequence[datetime | None]
    """For each LMS feed of training, when its last complete read began."""
    has_unread: bool
    settled_before: datetime
    """A file that has arrived since may be the first of several."""


async def load_marks(connection: AsyncConnection, sources: TrustSources, now: datetime) -> SourcesApplied:
    """Return the marks of the sources that a trust uses, as an event without a revision."""
    vpd = sources.trust.vpd
    position = await load_position(connection, vpd, sources.kinds)
    has_silent_part = bool(await issue_store.find_silent_parts(connection, [sources.trust], now))
    params = {
        "vpd": vpd,
        "vpds": [vpd],
        "now": now,
        "since": now - RECENT,
        "newest_on": position.newest_on if position else date.max,
        "unrelated": list_unrelated_kinds(vpd, sources.kinds),
    }
    marks: dict[Source, SourceMark] = {}
    feed_file_no = 0
    for row in await connection.execute(_FILES, params):
        is_sent_by_lms = row.origin == "lms" and not sources.polled_at
        up_to = row.last_applied if is_sent_by_lms else now
        is_late = row.is_late or (has_silent_part and row.origin == "esr")
        marks[_SOURCES[row.origin]] = SourceMark(
            source=_SOURCES[row.origin],
            up_to=_format_time(up_to),
            is_busy=row.is_busy or (is_sent_by_lms and row.first_of_day > sources.settled_before),
            rejected_files=row.rejected,
            failed_records=row.failed or {},
            delay=row.delay or ("late" if is_late else ""),
            whole_up_to=_format_time(row.whole_up_to) if row.origin == "esr" else "",
        )
        feed_file_no = max(feed_file_no, row.feed_file_no or 0)
    if position or sources.has_unread or "esr" in marks:
        without_recent_files = SourceMark(source="esr", delay="late" if position else "")
        feed = marks.get("esr", without_recent_files)
        feed = replace(feed, up_to=_format_time(position.up_to if position else None))
        marks["esr"] = replace(feed, is_busy=feed.is_busy or sources.has_unread)
    if sources.polled_at:
        marks["lms"] = SourceMark(source="lms", up_to=min(map(_format_time, sources.polled_at)))
    return SourcesApplied(
        vpd=vpd,
        cause=NO_CAUSE,
        at=now.isoformat(),
        revision=0,
        marks=tuple(marks[source] for source in sorted(marks)),
        feed_file_no=feed_file_no,
        first_file_on=position.first_on.isoformat() if position else "",
    )


def _format_time(moment: datetime | None) -> str:
    return moment.astimezone(LONDON).isoformat() if moment else ""


_LATE_ORIGINS: Final = f"""
SELECT 'esr' FROM ({issue_store.FILE_LATE}) late UNION ALL SELECT 'esr' FROM ({issue_store.FEED_SILENT}) silent
UNION ALL SELECT 'lms' FROM ({SILENT_LMS.query}) silent
"""  # noqa: S608 - made of constants
"""These are the issues' own queries, so that a source is late exactly while an issue says so."""

_IS_UNAPPLIED: Final = (
    f"(f.status = 'held' AND f.code <> '{FileCode.F017}' OR ({IS_REJECTED} OR {LEAVES_GAP}) AND NOT {IS_REPLACED})"
)

_FAILED: Final = f"CAST(f.fates ->> '{Fate.DEAD_LETTERED.value}' AS integer)"

_HAS_MOSTLY_FAILED: Final = f"""(f.origin = 'esr' AND f.received_at > CAST(:now AS timestamptz) - {RECENT_FAILURES}
    AND {build_failing_condition(_FAILED, "f.records")})"""
"""Only the console knows when records are discarded."""

_IS_DATED: Final = f"f.stream IN {FEED_STREAMS}"

# After an outage, a file is read days after it was written. A time from before the bridge began is not a real one.
_WRITTEN_AT: Final = """CASE WHEN to_timestamp(f.mtime_ns / 1e9) BETWEEN
    (SELECT watched_since AT TIME ZONE 'Europe/London' FROM ingest.feeds WHERE vpd = :vpd) AND f.received_at
    THEN to_timestamp(f.mtime_ns / 1e9) ELSE f.received_at END"""

# A file of a later night than the last one applied says nothing about the time before the mark.
_FILES: Final = text(f"""
WITH recent AS (
    SELECT f.*, CASE WHEN {_IS_DATED} THEN {EXTRACTED_AT} END AS extracted_at,
        CASE WHEN {_IS_UNAPPLIED} OR {SKIPS_CHANGES} THEN 'unapplied' WHEN {_HAS_MOSTLY_FAILED} THEN 'failed'
        END AS delay
    FROM ingest.files f
    WHERE f.vpd = :vpd AND f.received_at > :since AND f.stream <> '{ANSWER_STREAM}'
        AND (f.origin <> 'esr' OR f.stream <> '' OR f.status = 'received')
), files AS (
    SELECT *, COALESCE(CAST(extracted_at AS date) > :newest_on, false) AS is_later FROM recent
), days AS (
    SELECT f.origin,
        CAST(COALESCE(f.extracted_at - interval '1 day', f.received_at AT TIME ZONE 'Europe/London') AS date) AS day,
        bool_or(f.status IN ('received', 'ready', 'splitting', 'split') OR f.status = 'checked' AND NOT f.is_later)
            AS is_busy,
        count(*) FILTER (WHERE NOT f.is_later AND {_IS_UNAPPLIED}) AS rejected,
        max(f.delay) AS delay,
        sum({_FAILED}) AS failed,
        min(f.received_at) AS first_of_day,
        max({_WRITTEN_AT}) FILTER (WHERE f.status = 'complete') AS last_applied,
        max(f.number) FILTER (WHERE f.status = 'complete' AND {_IS_DATED}) AS feed_file_no
    FROM files f GROUP BY 1, 2
)
SELECT origin, bool_or(is_busy) AS is_busy, CAST(sum(rejected) AS integer) AS rejected,
    max(delay) AS delay, origin IN ({_LATE_ORIGINS}) AS is_late,
    (SELECT max(extracted_at) AT TIME ZONE 'Europe/London' FROM files WHERE origin = 'esr' AND status = 'complete'
        AND extracted_at < (SELECT min(extracted_at) FROM files WHERE origin = 'esr' AND delay <> '')) AS whole_up_to,
    jsonb_object_agg(day, failed) FILTER (WHERE failed > 0) AS failed, max(first_of_day) AS first_of_day,
    max(last_applied) AS last_applied, max(feed_file_no) AS feed_file_no
FROM days GROUP BY origin
""")  # noqa: S608 - made of constants
