"""The queries behind the issues about failed records."""

from typing import Final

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

REPLAYS: Final = """
SELECT o.vpd, o.state AS code, count(*) AS number, min(o.changed_at) AS since, max(o.changed_at) AS latest
FROM console.operations o
WHERE o.vpd = ANY(CAST(:vpds AS text[])) AND o.state IN ('proposed', 'halted') GROUP BY o.vpd, o.state
"""
