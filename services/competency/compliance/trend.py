"""The monthly share of valid training, with a forecast that assumes no further training.

It is computed from current data, so a trust has a history from its first day. It covers current staff only: each person
counts from their hire date, and leavers are excluded.
"""

from datetime import date
from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.compliance.reports import FILTER_SQL, REQUIREMENTS_SQL, ComplianceScope, prepare_query
from services.competency.renewal.periods import Period, PeriodUnit
from shared.config.compliance import ComplianceSettings

FORECAST_MONTHS: Final = 3
"""Number of months to forecast."""


async def compute_trend(
    connection: AsyncConnection, vpd: str, settings: ComplianceSettings, scope: ComplianceScope, months: int
) -> dict[str, Any]:
    """Count the valid requirements on one day of each month, using the requirements of the report date.

    Keys: ``day``, ``target_percent`` and ``months``. Each month has ``day``, ``required``, ``valid``, ``percent`` and
    ``ahead`` (true after the report date).
    """
    params, _ = await prepare_query(connection, vpd, settings, scope)
    rows = await connection.execute(_TREND, params | {"days": sample_dates(scope.day, months)})
    return {
        "day": scope.day.isoformat(),
        "target_percent": settings.target_percent,
        "months": [
            {
                "day": row.day.isoformat(),
                "required": row.required,
                "valid": row.valid,
                "percent": round(100 * row.valid / row.required, 1),
                "ahead": row.day > scope.day,
            }
            for row in rows
            if row.required
        ],
    }


def sample_dates(day: date, months: int) -> list[date]:
    """Return one date per month: ``months`` before ``day``, ``day`` itself, and the forecast months."""
    before = [Period(offset, PeriodUnit.MONTH).before(day) for offset in range(months, 0, -1)]
    return [*before, day, *(Period(offset, PeriodUnit.MONTH).after(day) for offset in range(1, FORECAST_MONTHS + 1))]


_TREND: Final = text(f"""
{REQUIREMENTS_SQL}, held AS (
    SELECT s.human, met.target, range_agg(daterange(h.achieved_on, h.expires_on, '[]')) AS valid
    FROM competency.holdings h JOIN competency.staff s ON (s.vpd, s.person_id) = (h.vpd, h.person_id)
    JOIN met USING (competence_id)
    WHERE h.vpd = :vpd AND (h.expires_on IS NULL OR h.expires_on >= h.achieved_on) GROUP BY 1, 2
), standing AS MATERIALIZED (
    SELECT held.valid, coalesce(CAST(nullif(p.hire_date, '') AS date), '-infinity') AS hired
    FROM needed JOIN who USING (human) JOIN targets USING (target) LEFT JOIN held USING (human, target)
    LEFT JOIN competency.people p ON (p.vpd, p.person_id) = (who.vpd, who.person_id)
    WHERE {FILTER_SQL}
), spans AS MATERIALIZED (
    SELECT greatest(lower(span), hired) AS since, upper(span) AS until
    FROM standing CROSS JOIN LATERAL unnest(standing.valid) AS v(span) WHERE upper(span) IS NULL OR upper(span) > hired
), changes AS MATERIALIZED (
    SELECT hired AS day, count(*) AS required, 0 AS valid FROM standing GROUP BY 1
    UNION ALL SELECT since, 0, count(*) FROM spans GROUP BY 1
    UNION ALL SELECT until, 0, -count(*) FROM spans WHERE until IS NOT NULL GROUP BY 1
)
SELECT d.day, CAST(coalesce(sum(c.required), 0) AS int) AS required, CAST(coalesce(sum(c.valid), 0) AS int) AS valid
FROM unnest(CAST(:days AS date[])) AS d(day) LEFT JOIN changes c ON c.day <= d.day GROUP BY 1 ORDER BY 1
""")  # noqa: S608 - made of constants
"""Aggregates start and end dates first: checking each requirement on each date takes 10 seconds for 20,000 people."""
