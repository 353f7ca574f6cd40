"""Reads how far each night has come, and stamps where each record's training is."""

from datetime import date
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.states import COMPLETION_STATE, COPY_STATE
from shared.config import TrustConfig


class Progress(NamedTuple):
    """As in ``NightState``."""

    file_no: int
    is_checked: bool


async def load_progress(connection: AsyncConnection, today: date) -> dict[str, Progress]:
    """Return the progress of each trust that has had a file from ESR."""
    return {row.vpd: Progress(*row[1:]) for row in await connection.execute(_PROGRESS, {"day": today})}


async def load_stamps(connection: AsyncConnection, trust: TrustConfig, today: date) -> dict[str, str]:
    """Return the stamps by person ID."""
    rows = await connection.execute(_STAMPS, {"vpd": trust.vpd, "day": today, "is_planning": trust.is_planning})
    return dict(rows.all())


_PROGRESS: Final = text("""
SELECT g.vpd, max(g.upto), bool_and(
    date(c.judged_at AT TIME ZONE 'Europe/London') = :day AND NOT c.has_news AND s.pending_since IS NULL) IS TRUE
FROM outbound.gates g LEFT JOIN outbound.outcome_checks c USING (vpd) LEFT JOIN outbound.sites s USING (vpd)
WHERE g.stream IN ('feed', 'posts') AND g.upto > 0 GROUP BY g.vpd
""")

_STAMPS: Final = text(f"""
WITH plan AS (
    SELECT concat(CAST(:is_planning AS boolean), string_agg(concat(stage, state, organisations), '' ORDER BY stage))
    AS stages FROM outbound.stages WHERE vpd = :vpd
)
SELECT person_id, CAST(sum(hashtext(part)) AS text) FROM (
    SELECT person_id, key || {COPY_STATE} AS part FROM outbound.deliveries d WHERE vpd = :vpd
    UNION ALL SELECT person_id, key || {COMPLETION_STATE} FROM outbound.completions c WHERE vpd = :vpd
    UNION ALL SELECT person_id, id || state FROM outbound.differences WHERE vpd = :vpd
    UNION ALL SELECT person_id, concat(plan.stages, a.holder, a.seen->'suspended', o.account->'suspended',
        CASE WHEN a.seen IS NOT NULL AND o.account IS NULL THEN CAST(:day AS date) END)
    FROM plan, outbound.accounts a LEFT JOIN outbound.observed_accounts o USING (vpd, person_id) WHERE a.vpd = :vpd
) parts GROUP BY person_id
""")
"""An account that was written and has not been read back may turn out to be lost, so its stamp changes each day."""
