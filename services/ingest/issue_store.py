"""The queries behind the issues about files that need attention or did not arrive."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from itertools import permutations
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import FEED_STREAM, POSTS_STREAM, FeedKind
from services.ingest.esr.feed import describe_feed_kinds
from services.ingest.schema import WITH_PARKED_COMPLETIONS
from shared.accounting import Fate
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.attention.topics.files import RELEASE_EFFECTS
from shared.esr.faults import FileCode
from shared.esr.specification.layout import SEQUENCE_SPAN

FULL_FILE_DUE_AFTER: Final = "2 days"
"""Counted from the requested snapshot time. An older request has not been met."""

CORRECTED_WITHIN: Final = "12 hours"
"""A completion file that arrives later under the same name is the next export, not a correction."""

MISSED_NIGHT_AFTER: Final = "1 day 4 hours"
"""Counted from the start of a late file's day. By then the next night's file has usually come."""

MAX_PARKED_AGE: Final = "7 days"
"""ESR may send a new starter's record several days after their first training."""


def collect_unrelated_kinds(trusts: Sequence[TrustConfig], _: datetime) -> dict[str, object]:
    """Return the parameter of ``IS_REPLACED`` for all these trusts."""
    unrelated = []
    for vpd, profile in load_profiles(trusts).items():
        unrelated += list_unrelated_kinds(vpd, describe_feed_kinds(profile))
    return {"unrelated": unrelated}


async def find_silent_parts(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Issue]:
    """Report people or training that have their own files, if those have stopped while the others still arrive."""
    profiles = load_profiles(trusts)
    issues = []
    for trust in trusts:
        issues += await _find_silent_parts(connection, trust, describe_feed_kinds(profiles[trust.vpd]))
    return issues


def list_unrelated_kinds(vpd: str, kinds: Mapping[str, FeedKind]) -> list[str]:
    """Return the parameter ``unrelated`` of ``IS_REPLACED``: the pairs of kinds that do not replace each other."""
    return [f"{vpd} {code} {other}" for code, other in permutations(kinds, 2) if not kinds[code].overlaps(kinds[other])]


async def _find_silent_parts(
    connection: AsyncConnection, trust: TrustConfig, kinds: Mapping[str, FeedKind]
) -> list[Issue]:
    issues = []
    for subject, label in (("person", "people"), ("competency_element", "training")):
        codes = [code for code, kind in kinds.items() if kind.carries(subject)]
        if 0 < len(codes) < len(kinds):
            params = {"vpd": trust.vpd, "kinds": codes, "days": trust.calendar.silent_after_days}
            gap = (await connection.execute(_SILENT_SINCE, params)).first()
            if gap and trust.calendar.is_silent(gap.since.astimezone(LONDON), gap.newest.astimezone(LONDON)):
                issues.append(Issue(trust.vpd, IssueKind.FEED_SILENT, 1, label, gap.since, gap.since))
    return issues


_SILENT_SINCE: Final = text(f"""
SELECT since, newest FROM (SELECT max(received_at) AS newest,
    COALESCE(max(received_at) FILTER (WHERE kind = ANY(CAST(:kinds AS text[]))), min(received_at)) AS since
    FROM ingest.files WHERE vpd = :vpd AND stream = '{FEED_STREAM}') f
WHERE newest >= since + make_interval(days => :days)
""")

_IN_TRUSTS: Final = "vpd = ANY(CAST(:vpds AS text[]))"
_IN_PROGRESS: Final = "'received', 'checked', 'ready', 'splitting', 'split'"

_COVERS_SAME_ROWS: Final = (
    "(f.origin <> 'lms' OR f.kind <> 'completions' "
    f"OR o.records >= f.records AND o.received_at < f.received_at + interval '{CORRECTED_WITHIN}')"
)

IS_REJECTED: Final = "f.status IN ('quarantined', 'refused') AND f.purged_at IS NULL"
LEAVES_GAP: Final = (
    f"f.status = 'discarded' AND f.stream = '{FEED_STREAM}' AND f.code NOT IN ('{FileCode.F014}', '{FileCode.F017}')"
)

SKIPS_CHANGES: Final = f"""(f.released AND f.status = 'complete' AND f.stream = '{FEED_STREAM}' AND f.mode = 'changes'
    AND f.previous_run > (SELECT max(o.current_run) FROM ingest.files o
        WHERE (o.vpd, o.stream, o.status) = (f.vpd, f.stream, 'complete') AND o.number < f.number)
    AND NOT EXISTS (SELECT FROM ingest.files o
        WHERE (o.vpd, o.stream, o.mode, o.status) = (f.vpd, f.stream, 'full', 'complete') AND o.number > f.number))"""
"""SQL condition: ``f`` was released although a period before it is missing, and no full file has come since."""

# The file was sent again, or a later full file supersedes it. An invalid file may have no number.
IS_REPLACED: Final = f"""(EXISTS (SELECT FROM ingest.files o WHERE (o.vpd, o.name) = (f.vpd, f.name)
        AND o.status NOT IN ('quarantined', 'refused', 'discarded') AND f.code <> '{FileCode.F014}' AND
            {_COVERS_SAME_ROWS})
    OR f.found_as <> '' AND EXISTS (SELECT FROM ingest.files o WHERE (o.vpd, o.found_as) = (f.vpd, f.found_as)
        AND o.found_as <> '' AND o.status = 'complete' AND o.received_at > f.received_at AND {_COVERS_SAME_ROWS})
    OR f.stream = '{POSTS_STREAM}' AND EXISTS (SELECT FROM ingest.files o WHERE (o.vpd, o.stream) = (f.vpd, f.stream)
        AND o.mode = 'full' AND o.status = 'complete'
        AND COALESCE((o.current_run, o.seq) > (f.current_run, f.seq), o.received_at > f.received_at))
    OR f.stream = '{FEED_STREAM}' AND EXISTS (SELECT FROM ingest.files o WHERE (o.vpd, o.stream) = (f.vpd, f.stream)
        AND o.number > f.number AND o.mode = 'full' AND o.status IN ({_IN_PROGRESS}, 'complete')
        AND concat_ws(' ', f.vpd, f.kind, o.kind) <> ALL(CAST(:unrelated AS text[]))
        AND (f.number > 0 OR o.received_at >= f.received_at)))"""


_COUNT_BY_CODE: Final = f"""
SELECT f.vpd, f.code, count(*) AS number, min(f.received_at) AS since, max(f.received_at) AS latest
FROM ingest.files f WHERE f.{_IN_TRUSTS} AND {{}} GROUP BY f.vpd, f.code
"""

FILE_HELD: Final = _COUNT_BY_CODE.format("f.status = 'held'")

HELD_FILE_TASKS: Final = f"""
SELECT vpd, code, sha256 AS subject, received_at AS since, 'files/' || name AS page, 'file-' || name AS hold
FROM ingest.files
WHERE status = 'held' AND NOT released AND code = ANY('{{{",".join(RELEASE_EFFECTS)}}}')
"""
"""The held files that someone can approve. Most of them also stop the feed, which is an incident."""

FILE_QUARANTINED: Final = _COUNT_BY_CODE.format(f"{IS_REJECTED} AND NOT {IS_REPLACED}")

FULL_FILE_NEEDED: Final = f"""
SELECT f.vpd, count(*) AS number, min(f.received_at) AS since, max(f.received_at) AS latest
FROM ingest.files f WHERE f.{_IN_TRUSTS}
    AND ({LEAVES_GAP} AND NOT {IS_REPLACED} OR {SKIPS_CHANGES})
    AND NOT EXISTS (SELECT FROM ingest.requests r WHERE r.vpd = f.vpd AND r.asked_at >= f.received_at
        AND r.as_at AT TIME ZONE 'Europe/London' > CAST(:now AS timestamptz) - interval '{FULL_FILE_DUE_AFTER}')
GROUP BY f.vpd
"""

RETURNED_AFTER_ERASURE: Final = f"""
SELECT h.vpd, 'returned-after-erasure' AS code, count(*) AS number
FROM settings.erasures h WHERE h.{_IN_TRUSTS} AND h.returned_in IS NOT NULL AND NOT EXISTS (
    SELECT FROM ingest.files f WHERE (f.vpd, f.stream) = (h.vpd, '{FEED_STREAM}') AND f.number > h.returned_in
        AND f.mode = 'full' AND f.status = 'complete')
GROUP BY h.vpd
"""

COMPLETIONS_PARKED: Final = f"""
SELECT f.vpd, sum(CAST(f.fates ->> '{Fate.PARKED_PERSON_UNKNOWN.value}' AS integer)) AS number,
    min(f.received_at) AS since, max(f.received_at) AS latest
FROM ingest.files f WHERE f.{_IN_TRUSTS} AND {WITH_PARKED_COMPLETIONS}
    AND f.received_at < CAST(:now AS timestamptz) - interval '{MAX_PARKED_AGE}' GROUP BY f.vpd
"""

FILE_LOST: Final = _COUNT_BY_CODE.format(f"f.status IN ({_IN_PROGRESS}) AND f.code = '{FileCode.F019}'")

# A late or silent alarm is stored once, and is active until a newer file arrives.
FILE_LATE: Final = f"""
SELECT a.vpd, count(*) AS number, min(a.raised_at) AS since, max(a.raised_at) AS latest,
    CASE WHEN CAST(:now AS timestamptz) AT TIME ZONE 'Europe/London'
        >= CAST(min(a.subject) AS date) + interval '{MISSED_NIGHT_AFTER}' THEN 'missed-night' END AS code
FROM ingest.alarms a CROSS JOIN LATERAL (
    SELECT COALESCE(max(f.number), 0) / {SEQUENCE_SPAN} AS day FROM ingest.files f
    WHERE f.vpd = a.vpd AND f.stream = '{FEED_STREAM}' AND f.number > 0
) newest
WHERE a.{_IN_TRUSTS} AND a.kind = 'late' AND CAST(replace(a.subject, '-', '') AS bigint) > newest.day GROUP BY a.vpd
"""

FEED_SILENT: Final = f"""
SELECT a.vpd, 1 AS number, min(since.heard) AS since, max(since.heard) AS latest
FROM ingest.alarms a CROSS JOIN LATERAL (
    SELECT CAST(a.subject AS timestamp) AT TIME ZONE 'Europe/London' AS heard
) since
WHERE a.{_IN_TRUSTS} AND a.kind = 'silent' AND NOT EXISTS (SELECT FROM ingest.files f
    WHERE f.vpd = a.vpd AND f.stream = '{FEED_STREAM}' AND f.number > 0 AND f.received_at > since.heard)
GROUP BY a.vpd
"""
