"""The places where work waits in ``ingest``."""

from datetime import timedelta
from typing import Final

from services.ingest.schema import UNANSWERED
from shared.contracts.attention.issues import IssueKind
from shared.esr.faults import FileCode
from shared.platform.progress.model import BOTH, Backlog, Direction
from shared.platform.progress.store import to_business_time

_STARTED: Final = "'ready', 'splitting', 'split'"

_BEING_APPLIED: Final = f"""
SELECT vpd, count(*) AS number, min({to_business_time("COALESCE(last_turn, received_at)")}) AS since,
    max(received_at) AS latest
FROM ingest.files WHERE status IN ({_STARTED}) AND code <> '{FileCode.F019}' GROUP BY vpd
"""  # noqa: S608 - made of constants

# A file that queues behind another is covered by that one.
_NOT_STARTED: Final = f"""
SELECT vpd, count(*) AS number, min(received_at) AS since, max(received_at) AS latest FROM ingest.files f
WHERE status IN ('received', 'checked') AND code <> '{FileCode.F019}' AND NOT EXISTS (
    SELECT FROM ingest.files o WHERE o.vpd = f.vpd AND o.status IN ('held', {_STARTED})
        AND (o.stream = f.stream OR o.status <> 'held'))
GROUP BY vpd
"""  # noqa: S608 - made of constants

_UNSENT: Final = f"""
SELECT vpd, count(*) AS number, min(at) AS since, max(at) AS latest FROM (
    SELECT vpd, completed_at AS at FROM ingest.files WHERE ({UNANSWERED}) AND NOT answered AND completed_at IS NOT NULL
    UNION ALL SELECT vpd, current_run AT TIME ZONE 'Europe/London' FROM ingest.answers WHERE delivered_at IS NULL
    UNION ALL SELECT vpd, asked_at FROM ingest.requests WHERE delivered_at IS NULL
) unsent GROUP BY vpd
"""  # noqa: S608 - made of constants

_SILENT_FOR: Final = timedelta(days=7)

# An LMS has no calendar, and an export that has stopped raises no error. Its own habit is the only evidence.
_SILENT_LMS: Final = f"""
SELECT t.vpd, 1 AS number, newest.at AS since, newest.at AS latest
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT received_at AS at FROM ingest.files WHERE vpd = t.vpd AND origin = 'lms' ORDER BY received_at DESC LIMIT 1
) newest
WHERE CASE WHEN newest.at <= CAST(:now AS timestamptz) - interval '{_SILENT_FOR.days} days' THEN (
    SELECT count(DISTINCT CAST(received_at AS date)) >= 8 FROM ingest.files
    WHERE vpd = t.vpd AND origin = 'lms' AND received_at > newest.at - interval '14 days') END
"""  # noqa: S608 - made of constants

BEING_APPLIED: Final = Backlog("ingest", "being-applied", BOTH, _BEING_APPLIED, kind=IssueKind.FILE_STUCK)
NOT_STARTED: Final = Backlog("ingest", "files-not-started", BOTH, _NOT_STARTED, timedelta(hours=3))
UNSENT_FILES: Final = Backlog("ingest", "files-not-sent", (Direction.TO_ESR,), _UNSENT)
SILENT_LMS: Final = Backlog("ingest", "lms-silent", (Direction.TO_ESR,), _SILENT_LMS, _SILENT_FOR)
