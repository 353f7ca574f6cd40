"""The queries behind the issues about requirements and months."""

from typing import Final

from services.competency.reporting.month_closing.waits import ATTENTION_AFTER, CATALOGUE_UNSETTLED

LATE_MONTHS: Final = f"""
SELECT vpd, day
FROM competency.open_months
WHERE vpd = ANY(CAST(:vpds AS text[]))
    AND COALESCE(CAST("order" ->> 'given_on' AS date), day) < CAST(:day AS date) - {ATTENTION_AFTER.days}
    AND waits <> jsonb_build_array($${CATALOGUE_UNSETTLED.sentence}$$)
"""
"""A month that waits only for a change of the catalogue is no second task."""

MONTH_NOT_CLOSED: Final = f"SELECT vpd, count(*) AS number FROM ({LATE_MONTHS}) late GROUP BY vpd"

RECOUNTED: Final = """
SELECT vpd, day, at
FROM (
    SELECT DISTINCT ON (vpd, day) vpd, day, action, at FROM competency.month_entries
    WHERE vpd = ANY(CAST(:vpds AS text[])) ORDER BY vpd, day, number DESC
) newest WHERE action = 'recounted'
"""

MONTH_IN_DOUBT: Final = f"""
SELECT vpd, count(*) AS number, min(at) AS since, min(at) AS latest FROM ({RECOUNTED}) months GROUP BY vpd
"""

REQUIREMENTS_DRAFT: Final = """
SELECT v.vpd, 1 AS number, v.at AS since, v.at AS latest
FROM competency.requirement_versions v WHERE v.vpd = ANY(CAST(:vpds AS text[])) AND v.state = 'draft'
"""

REQUIREMENT_FINDINGS: Final = """
SELECT f.vpd, f.kind AS what, count(*) AS number, max(f.found_at) AS since, max(f.found_at) AS latest
FROM competency.requirement_findings f WHERE f.vpd = ANY(CAST(:vpds AS text[]))
GROUP BY f.vpd, f.kind
"""
