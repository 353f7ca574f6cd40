"""The queries behind the issues about failed records."""

from typing import Final

from shared.contracts.attention.failing_files import MIN_FAILED, RECENT_FAILURES, build_failing_condition

MAX_COUNTED: Final = 10_000
"""The count of a trust's dead letters stops here, because a higher number would not change what to do."""

DEAD_LETTERS: Final = f"""
SELECT t.vpd, l.number, l.since, l.latest
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT count(*) AS number, min(o.first_at) AS since, max(o.first_at) AS latest FROM (
        SELECT d.first_at FROM console.dead_letters d WHERE d.vpd = t.vpd AND d.state = 'open'
            AND (d.hold_until IS NULL OR d.hold_until <= :now) ORDER BY d.first_at LIMIT {MAX_COUNTED}
    ) o
) l WHERE l.number > 0
"""

# A record that a later file repeats is recent again.
_RECENT_LETTERS: Final = f"""(
    SELECT * FROM (SELECT d.file, d.code, d.first_at, d.last_at FROM console.dead_letters d
        WHERE d.vpd = t.vpd AND d.state = 'open' AND (d.hold_until IS NULL OR d.hold_until <= :now)
        ORDER BY d.first_at DESC LIMIT {MAX_COUNTED}
    ) newest WHERE last_at > CAST(:now AS timestamptz) - {RECENT_FAILURES}
)"""

UNMEASURED_FILES: Final = f"""
SELECT t.vpd, l.file FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL {_RECENT_LETTERS} l
WHERE l.file <> '' GROUP BY t.vpd, l.file
HAVING count(*) >= {MIN_FAILED}
    AND NOT EXISTS (SELECT FROM console.failing_files f WHERE (f.vpd, f.file) = (t.vpd, l.file))
"""

RECORDS_FAILING: Final = f"""
SELECT vpd, code, count(*) AS number, min(first_at) AS since, max(first_at) AS latest FROM (
    SELECT t.vpd, l.code, l.first_at, f.records, count(*) OVER (PARTITION BY t.vpd, l.file) AS failing
    FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL {_RECENT_LETTERS} l
    JOIN console.failing_files f ON (f.vpd, f.file) = (t.vpd, l.file)
    WHERE l.code <> 'L113' OR f.failed = f.records
) counted
WHERE {build_failing_condition("failing", "records")} OR failing * 2 >= {MAX_COUNTED}
GROUP BY vpd, code
"""
"""So many failed records mean that a format has changed. Rows without a number count only if all rows fail."""

REPLAYS: Final = """
SELECT vpd, state AS code, concat(id) AS subject, changed_at AS since, 'dead-letter-runs/' || id AS page,
    CASE state WHEN 'proposed' THEN 'plan-' || id ELSE '' END AS hold,
    concat('plan ', id, ', to ', kind, ' ', total, ' failed record', CASE WHEN total <> 1 THEN 's' END, ', ',
        CASE state WHEN 'proposed' THEN 'needs a second person''s approval' ELSE 'was halted' END) AS meaning
FROM console.operations WHERE state IN ('proposed', 'halted')
"""
