"""Notes what may have changed the outcomes since today's judgement. The next night's check needs no such note."""

from collections.abc import Sequence
from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared import events
from shared.db.bulk import to_json
from shared.db.engine import autocommit
from shared.events.month_ends import SourceMark

IS_DUE: Final = "has_news AND (rests_until IS NULL OR rests_until <= clock_timestamp())"
"""SQL condition: a row of ``outcome_checks`` is to be judged again."""

NOTE_NEWS: Final = (
    "UPDATE outbound.outcome_checks SET has_news = true WHERE vpd = :vpd AND begun_on = :day AND NOT has_news"
)


async def note_events(engine: AsyncEngine, received: Sequence[events.Event], today: date) -> None:
    """Store who is assigned anything and how far the sources are applied.

    Note ESR's answers and the training of people who miss or now do.
    """
    answered = set()
    learners: dict[str, list[str]] = {}
    for event in received:
        if isinstance(event, events.AssignmentsRead) and event.assigned is not None:
            values = {"vpd": event.vpd, "day": today, "assigned": to_json(event.assigned), "read_at": event.read_at}
            values |= {"blocked": to_json(event.blocked), "passes": to_json(event.unlinked_passes)}
            async with autocommit(engine) as connection:
                await connection.execute(_SAVE_ASSIGNED, values)
        elif isinstance(event, events.SourcesApplied):
            values = {"vpd": event.vpd, "revision": event.revision, "sources": to_json(_describe_sources(event))}
            async with autocommit(engine) as connection:
                await connection.execute(_SAVE_SOURCES, values)
        elif isinstance(event, events.FailedRecordsListed):
            async with autocommit(engine) as connection:
                await connection.execute(
                    _SAVE_FAILED, {"vpd": event.vpd, "day": today, "sources": _describe_failed(event)}
                )
        elif isinstance(event, events.CompletionAnswer | events.ConfirmationOverdue):
            answered.add(event.vpd)
        elif isinstance(event, events.TrainingHistoryChanged):
            if event.coverage.gaps or event.coverage.deleted or any(own.hold for own in event.completions):
                answered.add(event.vpd)
            learners.setdefault(event.vpd, []).append(event.person_id)
    for vpd in answered | learners.keys():
        params = {"vpd": vpd, "day": today, "is_answered": vpd in answered, "people": learners.get(vpd, [])}
        async with autocommit(engine) as connection:
            await connection.execute(_NOTE_TRAINING, params)


async def note_news(connection: AsyncConnection, vpd: str, today: date) -> None:
    """Have today's judgement made again, if there is one."""
    await connection.execute(text(NOTE_NEWS), {"vpd": vpd, "day": today})


async def end_rest(connection: AsyncConnection, vpd: str) -> None:
    """Have the next news judged at once, because someone is about to look for the result of a decision or question."""
    await connection.execute(
        text("UPDATE outbound.outcome_checks SET rests_until = NULL WHERE vpd = :vpd"), {"vpd": vpd}
    )


def _describe_failed(event: events.FailedRecordsListed) -> str:
    lists = {"employment": event.employment, "esr_training": event.esr_training, "lms_training": event.lms_training}
    return to_json({"failed": lists, "failed_at": event.listed_at.timestamp()})


def _describe_sources(event: events.SourcesApplied) -> dict[str, object]:
    """Return the fields of ``Sources``. Ingest forgets its last poll when it restarts, so that day is kept here."""
    marks = {mark.source: mark for mark in event.marks}
    esr = marks.get("esr", SourceMark(source="esr"))
    files = marks.get("lms-files", SourceMark(source="lms-files"))
    lms = marks.get("lms", files)
    sources: dict[str, object] = {
        "revision": event.revision,
        "reported_at": event.at,
        "feed_file_no": event.feed_file_no,
        "esr_up_to": (esr.whole_up_to or esr.up_to).partition("T")[0] or None,
        "esr_delay": esr.delay,
        "lms_delay": files.delay,
        "is_lms_polled": "lms" in marks,
    }
    if lms.up_to:
        sources["lms_up_to"] = lms.up_to.partition("T")[0]
    return sources


_SAVE_SOURCES: Final = text("""
INSERT INTO outbound.outcome_checks AS held (vpd, sources) VALUES (:vpd, CAST(CAST(:sources AS text) AS jsonb))
ON CONFLICT (vpd) DO UPDATE SET sources = held.sources || excluded.sources
WHERE COALESCE(CAST(held.sources->>'revision' AS bigint), 0) < :revision
""")

_SAVE_FAILED: Final = text("""
INSERT INTO outbound.outcome_checks AS held (vpd, sources) VALUES (:vpd, CAST(CAST(:sources AS text) AS jsonb))
ON CONFLICT (vpd) DO UPDATE SET sources = held.sources || excluded.sources, has_news = held.has_news
    OR held.begun_on IS NOT DISTINCT FROM :day AND held.sources->'failed' IS DISTINCT FROM excluded.sources->'failed'
WHERE COALESCE(held.sources->'failed_at', '0') < excluded.sources->'failed_at'
""")

_SAVE_ASSIGNED: Final = text("""
INSERT INTO outbound.outcome_checks AS held (vpd, assigned, assigned_at, blocked, unlinked_passes)
VALUES (:vpd, CAST(CAST(:assigned AS text) AS jsonb), :read_at, CAST(CAST(:blocked AS text) AS jsonb),
    CAST(CAST(:passes AS text) AS jsonb))
ON CONFLICT (vpd) DO UPDATE SET assigned = excluded.assigned, assigned_at = excluded.assigned_at,
    blocked = excluded.blocked, unlinked_passes = excluded.unlinked_passes,
    has_news = held.has_news OR held.begun_on IS NOT DISTINCT FROM :day
WHERE held.assigned_at IS NULL OR held.assigned_at <= excluded.assigned_at
""")

_NOTE_TRAINING: Final = text(f"""{NOTE_NEWS} AND (:is_answered OR EXISTS (
    SELECT FROM outbound.outcome_misses WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))))""")
