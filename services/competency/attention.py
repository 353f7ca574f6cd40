"""Reports mappings that block training records, and training that is missing from ESR or the LMS."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.lms_assignments.attention import find_unread
from services.competency.reporting.month_closing.waits import ATTENTION_AFTER
from services.competency.schema import IS_DOUBTED_LATE
from services.competency.training.mappings.active import count_settings_faults, load_active
from services.competency.training.mappings.store import UNANSWERED
from services.competency.training.recalls.store import FALSE_ORIGINALS
from services.competency.training.renewal.renewal_warnings import MAX_WRITE_ATTEMPTS, NOT_SHOWN_WARNING
from services.competency.versioning.store import BRIDGE_YAML
from shared.common.basis import Basis
from shared.config import TrustConfig
from shared.config.mappings import mappings_from_config
from shared.contracts.attention.issues import Issue, IssueKind


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return the issues for the given trusts."""
    parameters = {
        "vpd": [trust.vpd for trust in trusts],
        "configured": [trust.vpd for trust in trusts if trust.mappings],
        "day": now.date().isoformat(),
        "overdue_before": now.date() - ATTENTION_AFTER,
        "not_shown": NOT_SHOWN_WARNING,
    }
    rows = await connection.execute(_ISSUES, parameters)
    issues = [Issue(row.vpd, IssueKind(row.what), row.number, since=row.since, latest=row.since) for row in rows]
    issues += await find_unread(connection, trusts, now)
    by_vpd = {trust.vpd: trust for trust in trusts}
    for active in await load_active(connection, list(by_vpd)):
        configured = mappings_from_config(by_vpd[active.vpd])
        counts = {
            IssueKind.SUBJECTS_DIFFER: len(active.list_unconfirmed()),
            IssueKind.MAPPINGS_INVALID: await count_settings_faults(connection, active, configured),
        }
        issues += [Issue(active.vpd, kind, number) for kind, number in counts.items() if number]
    return issues


# A trust that only syncs people needs no mappings, so report missing ones only once training has arrived.
# A missing certification is what `mappings check` reports as ME06.
_ISSUES: Final = text(f"""
SELECT v.vpd, '{IssueKind.MAPPING_DRAFT}' AS what, 1 AS number, v.at AS since
FROM competency.mapping_versions v WHERE v.vpd = ANY(CAST(:vpd AS text[])) AND v.state = 'draft'
UNION ALL
SELECT r.vpd, '{IssueKind.RECALL_WAITING}', count(*), min(r.at)
FROM competency.recalls r WHERE r.vpd = ANY(CAST(:vpd AS text[])) AND (SELECT true FROM competency.recalled_records e
    WHERE (e.vpd, e.state, e.number) = (r.vpd, 'waiting', r.number) LIMIT 1) GROUP BY r.vpd
UNION ALL
SELECT vpd, '{IssueKind.MONTH_NOT_CLOSED}', count(*), NULL FROM competency.open_months
WHERE vpd = ANY(CAST(:vpd AS text[])) AND COALESCE(CAST("order" ->> 'given_on' AS date), day) < :overdue_before
GROUP BY vpd
UNION ALL
SELECT vpd, '{IssueKind.MONTH_IN_DOUBT}', count(*), min(at) FROM (
    SELECT DISTINCT ON (vpd, day) vpd, action, at FROM competency.month_entries
    WHERE vpd = ANY(CAST(:vpd AS text[])) ORDER BY vpd, day, number DESC
) newest WHERE action = 'recounted' GROUP BY vpd
UNION ALL
SELECT vpd, '{IssueKind.RECALL_ORIGINS}', count(*), NULL FROM ({FALSE_ORIGINALS}) originals GROUP BY vpd
UNION ALL
SELECT d.vpd, '{IssueKind.UNEXPLAINED_IN_ESR}', count(*), NULL FROM competency.decisions d
WHERE d.vpd = ANY(CAST(:vpd AS text[])) AND {IS_DOUBTED_LATE} AND d.verdict = 'to_esr'
    AND d.decision -> 'provenance' ->> 'completion_basis' = '{Basis.UNKNOWN}'
    AND d.decision -> 'provenance' ->> 'is_uncounted' IS DISTINCT FROM 'true'
    AND NOT EXISTS (SELECT FROM competency.recalled_records e
        WHERE (e.vpd, e.person_id, e.record ->> 'key') = (d.vpd, d.person_id, d.key) OFFSET 0)
GROUP BY d.vpd
UNION ALL
SELECT v.vpd, '{IssueKind.MAPPING_REPLACED}', count(*), max(v.at) FROM competency.mapping_versions v
WHERE v.vpd = ANY(CAST(:vpd AS text[])) AND v.state = '{UNANSWERED}' GROUP BY v.vpd
UNION ALL
SELECT v.vpd, '{IssueKind.REQUIREMENTS_DRAFT}', 1, v.at
FROM competency.requirement_versions v WHERE v.vpd = ANY(CAST(:vpd AS text[])) AND v.state = 'draft'
UNION ALL
SELECT f.vpd, f.kind, count(*), max(f.found_at)
FROM competency.requirement_findings f WHERE f.vpd = ANY(CAST(:vpd AS text[])) GROUP BY f.vpd, f.kind
UNION ALL
SELECT t.vpd, '{IssueKind.NOTHING_MAPPED}', 1, NULL
FROM unnest(CAST(:vpd AS text[])) AS t(vpd)
LEFT JOIN competency.mapping_state s ON s.vpd = t.vpd
LEFT JOIN competency.mapping_versions v ON (v.vpd, v.version) = (s.vpd, s.version)
WHERE CASE WHEN COALESCE(s.version, {BRIDGE_YAML}) = {BRIDGE_YAML} THEN t.vpd <> ALL(CAST(:configured AS text[]))
    ELSE COALESCE(jsonb_array_length(v.content -> 'mappings'), 0) = 0 END
    AND (SELECT true FROM competency.decisions d
        WHERE d.vpd = t.vpd AND d.verdict IN ('evidence', 'unmapped') LIMIT 1)
UNION ALL
SELECT s.vpd, '{IssueKind.CERTIFICATION_MISSING}', count(DISTINCT m ->> 'certification'), NULL
FROM competency.mapping_state s JOIN competency.listings l USING (vpd)
LEFT JOIN competency.mapping_versions v ON (v.vpd, v.version) = (s.vpd, s.version),
    jsonb_array_elements(COALESCE(v.content, s.configured) -> 'mappings') m
WHERE s.vpd = ANY(CAST(:vpd AS text[])) AND COALESCE(m ->> 'until' >= :day, true)
    AND NOT l.certifications @> jsonb_build_array(jsonb_build_object('idnumber', m -> 'certification'))
    AND (m ->> 'direction' IS DISTINCT FROM 'to-esr' OR l.certifications @? '$[*] ? (@.renewal != "")')
GROUP BY s.vpd
UNION ALL
SELECT t.vpd, '{IssueKind.MISSING_IN_ESR}', count(*), NULL
FROM unnest(CAST(:vpd AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT max(c.file_no) AS file_no FROM competency.comparisons c WHERE c.vpd = t.vpd AND c.compared_at IS NOT NULL
) newest JOIN competency.differences d ON (d.vpd, d.file_no) = (t.vpd, newest.file_no)
WHERE d.difference = 'missing' GROUP BY t.vpd
UNION ALL
SELECT u.vpd, '{IssueKind.MISSING_IN_LMS}', count(*), NULL
FROM competency.uploads u CROSS JOIN LATERAL (
    SELECT FROM competency.decisions d WHERE (d.vpd, d.person_id, d.source, d.key) = (u.vpd, u.person_id, 'esr', u.key)
        AND d.decision -> 'warnings' @> to_jsonb(CAST(:not_shown AS text)) LIMIT 1
) warned WHERE u.vpd = ANY(CAST(:vpd AS text[])) AND u.times >= {MAX_WRITE_ATTEMPTS} GROUP BY u.vpd
""")  # noqa: S608 - made of constants
