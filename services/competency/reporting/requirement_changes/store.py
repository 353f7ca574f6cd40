"""Queries for the last census of each trust, and for its open findings."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict
from datetime import date, datetime
from typing import Any, Final, NamedTuple

import msgspec
from sqlalchemy import Row, delete, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.compliance.store.month_ends import IS_LOADING
from services.competency.reporting.requirement_changes.census import Census
from services.competency.reporting.requirement_changes.findings import Finding
from services.competency.schema import FULL_FILES, REQUIREMENT_FINDINGS, REQUIREMENT_WATCH
from shared.contracts.attention.issues import ACCEPTABLE_KINDS, IssueKind
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.db.conditions import has_trust_rows
from shared.esr.specification.layout import FEED_STREAM
from shared.events import Event, FileCompleted

DATA_VERSION: Final = """concat(
    (SELECT sum(g.upto) FROM competency.gates g WHERE g.vpd = w.vpd AND g.stream <> 'lms'), '/',
    (SELECT max(r.number) FROM competency.lms_assignment_reads r WHERE r.vpd = w.vpd AND r.has_arrived), '/',
    (SELECT nullif(s.version, 0) FROM competency.requirement_state s WHERE s.vpd = w.vpd), '/',
    (SELECT v.version || '/' FROM competency.mapping_state s JOIN competency.mapping_versions v USING (vpd, version)
        WHERE s.vpd = w.vpd AND v.content @? '$.mappings[*].settled'))"""
"""SQL for a text that changes when the trust of the row ``w`` has applied another file, read of the LMS or version."""


class WatchState(NamedTuple):
    """A trust's last census, what it was taken from, and how far the data has come since."""

    census: Census | None
    inputs: str | None
    data_version: str
    feed_day: date
    is_loading: bool
    has_findings: bool
    handed_over: dict[str, date]
    """When each mapped certification last gave way to a successor."""


async def list_doubts(connection: AsyncConnection, vpd: str, day: date) -> list[str]:
    """Return a sentence for each finding that nobody has accepted and that may affect the figures of ``day``."""
    return [
        finding.message
        for finding in await load_findings(connection, vpd)
        if finding.kind in ACCEPTABLE_KINDS and (finding.affects_from or day) <= day
    ]


async def is_checked(connection: AsyncConnection, vpd: str) -> bool:
    """Return whether the findings are up to date. A trust's first check can find no change, so it is not waited for."""
    state = await load_state(connection, vpd)
    return state is None or state.inputs is None or state.inputs.startswith(state.data_version)


async def record_files(connection: AsyncConnection, received: Iterable[Event], today: date) -> None:
    """Store ESR's full files, and the day that its files have reached. A trust is watched from its first file on."""
    files = [event for event in received if isinstance(event, FileCompleted) and event.cause.stream == FEED_STREAM]
    full = sorted((event.vpd, event.cause.file_no, event.cause.file) for event in files if event.mode == "full")
    await execute_bulk(connection, _RECORD_FULL_FILES, ("vpd", "file_no", "file"), full)
    days: dict[str, date] = {}
    for event in files:
        day = datetime.fromisoformat(event.shows).date() if event.shows else today
        days[event.vpd] = max(day, days.get(event.vpd, day))
    await execute_bulk(connection, _RECORD_DAYS, ("vpd", "feed_day"), sorted(days.items()))


async def load_state(connection: AsyncConnection, vpd: str) -> WatchState | None:
    """Return a trust's state, or None before its first file."""
    row = (await connection.execute(_STATE, {"vpd": vpd})).first()
    if row is None:
        return None
    census = msgspec.convert(row.census, Census | None)
    handed_over = msgspec.convert(row.handed_over or {}, dict[str, date])
    return WatchState(census, row.inputs, row.data_version, row.feed_day, row.is_loading, row.has_findings, handed_over)


async def save_census(connection: AsyncConnection, vpd: str, state: WatchState, inputs: str, census: Census) -> bool:
    """Store the census that follows ``state``, and lock the trust. Return False if another replica was first."""
    columns = REQUIREMENT_WATCH.c
    statement = update(REQUIREMENT_WATCH).where(columns.vpd == vpd, columns.inputs == state.inputs)
    result = await connection.execute(statement.values(inputs=inputs, census=msgspec.to_builtins(census)))
    return bool(result.rowcount)


async def load_findings(connection: AsyncConnection, vpd: str) -> list[Finding]:
    """Return a trust's open findings, oldest first."""
    columns = REQUIREMENT_FINDINGS.c
    query = select(REQUIREMENT_FINDINGS).where(columns.vpd == vpd).order_by(columns.found_at, columns.message)
    return [
        Finding(IssueKind(row.kind), row.key, row.message, row.found_at, row.affects_from, row.expected)
        for row in await connection.execute(query)
    ]


async def replace_findings(connection: AsyncConnection, vpd: str, findings: Sequence[Finding]) -> None:
    """Replace a trust's findings. The caller must have locked the trust."""
    await connection.execute(delete(REQUIREMENT_FINDINGS).where(REQUIREMENT_FINDINGS.c.vpd == vpd))
    if findings:
        await connection.execute(insert(REQUIREMENT_FINDINGS), [asdict(item) | {"vpd": vpd} for item in findings])


async def accept_findings(connection: AsyncConnection, vpd: str, kinds: Sequence[IssueKind], latest: datetime) -> int:
    """Close the findings of some kinds that had arisen by ``latest``, and return their number."""
    await connection.execute(select(REQUIREMENT_WATCH.c.vpd).where(REQUIREMENT_WATCH.c.vpd == vpd).with_for_update())
    columns = REQUIREMENT_FINDINGS.c
    statement = delete(REQUIREMENT_FINDINGS).where(
        columns.vpd == vpd, columns.kind.in_(kinds), columns.found_at <= latest
    )
    return (await connection.execute(statement)).rowcount


async def list_requirement_files(connection: AsyncConnection, vpd: str, day: date) -> Sequence[Row[Any]]:
    """Return each ``file`` in order, and whether a requirement of it ``is_in_force``: None if it has none."""
    return (await connection.execute(_FILES, {"vpd": vpd, "day": day.isoformat()})).all()


def build_due_condition(checksums: Mapping[str, str]) -> str:
    """Return the SQL condition that ``list_due`` finds a trust."""
    return f"EXISTS ({_build_due_query(checksums)})"


async def list_due(connection: AsyncConnection, checksums: Mapping[str, str], today: date) -> list[str]:
    """Return the trusts whose last census is out of date, given the checksum of each one's settings."""
    return list(await connection.scalars(text(_build_due_query(checksums)), {"today": today}))


def _build_due_query(checksums: Mapping[str, str]) -> str:
    # VPDs and checksums are validated, so they are safe as literals.
    vpds, values = ",".join(checksums), ",".join(checksums.values())
    return f"""
SELECT w.vpd FROM competency.requirement_watch w
JOIN unnest(CAST('{{{vpds}}}' AS text[]), CAST('{{{values}}}' AS text[])) AS t(vpd, checksum) USING (vpd)
WHERE w.inputs IS DISTINCT FROM concat({DATA_VERSION}, t.checksum, to_char(CAST(:today AS date), '/YYYY-MM-DD'))
"""


_RECORD_FULL_FILES: Final = build_bulk_insert(FULL_FILES, ("vpd", "file_no", "file"), on_conflict="ignore")
_RECORD_DAYS: Final = build_bulk_insert(
    REQUIREMENT_WATCH, ("vpd", "feed_day"), on_conflict="update", update_if="held.feed_day < excluded.feed_day"
)

_STATE: Final = text(f"""
SELECT w.*, {DATA_VERSION} AS data_version, ({IS_LOADING}) AS is_loading,
    {has_trust_rows(REQUIREMENT_FINDINGS.fullname)} AS has_findings,
    (SELECT jsonb_object_agg(m.key, m.value -> 'handed_over_on') FROM competency.catalogue_checks c,
        jsonb_each(c.memory -> 'mapped') m
        WHERE c.vpd = w.vpd AND m.value -> 'handed_over_on' IS NOT NULL) AS handed_over
FROM competency.requirement_watch w WHERE w.vpd = :vpd
""")

_FILES: Final = text("""
SELECT file_no, file, NULL AS is_in_force FROM competency.full_files WHERE vpd = :vpd
UNION ALL
SELECT f.file_no, f.file, bool_or(coalesce(f.data ->> 'date_to' >= :day, true)
    AND (d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line)))
FROM competency.facts f LEFT JOIN competency.deletions d USING (vpd, entity, key)
WHERE f.vpd = :vpd AND f.entity = 'competency_element' AND f.data ->> 'competency_type' = 'REQUIREMENT'
GROUP BY f.file_no, f.file ORDER BY file_no
""")
"""The full files, and the files with requirements. A fact has the last file that had it, even unchanged."""
