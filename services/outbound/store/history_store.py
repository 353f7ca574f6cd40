"""Limits what is sent of the completions from before a trust's go-live day.

The go-live day is the business day on which the bridge could first send the trust's completions.
"""

from datetime import date, datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig

WITHHELD_CODE: Final = "O106"

IS_OUTDATED_HISTORY: Final = """(c.content->>'achieved_on' < :history_before AND (
    EXISTS (SELECT FROM outbound.completions n WHERE (n.vpd, n.person_id) = (c.vpd, c.person_id)
        AND NOT (n.withdrawn OR n.barred) AND n.given_up IS DISTINCT FROM n.revision
        AND n.content->>'competence_id' = c.content->>'competence_id' AND n.content->>'achieved_on' <= :today
        AND (n.content->>'achieved_on', n.key) > (c.content->>'achieved_on', c.key) OFFSET 0)
    OR EXISTS (SELECT FROM outbound.deliveries d WHERE (d.vpd, d.person_id) = (c.vpd, c.person_id)
        AND d.ended = '' AND d.content->>'competence_name' = c.content->>'competence_name'
        AND d.content->>'achieved_on' > c.content->>'achieved_on' AND d.content->>'achieved_on' <= :today OFFSET 0)))"""
"""SQL condition: completion ``c`` is from before go-live, and the LMS or ESR has a newer one of its competence.

OFFSET 0 forces a lookup by person, even before the tables have statistics.
"""


async def fix_go_live_day(connection: AsyncConnection, trust: TrustConfig, today: date) -> None:
    """Store the go-live day once the trust can send completions. The caller must hold the lock on writing files."""
    if not trust.is_planning or await connection.scalar(_IS_APPROVED, {"vpd": trust.vpd}):
        day = await get_go_live_day(connection, trust.vpd, today)
        await connection.execute(_FIX, {"vpd": trust.vpd, "day": int(day.strftime("%Y%m%d"))})


async def get_go_live_day(connection: AsyncConnection, vpd: str, today: date) -> date:
    """Return the stored go-live day. Until there is one, return the day of the first completion file, or today."""
    day = await connection.scalar(_GO_LIVE_DAY, {"vpd": vpd})
    return datetime.strptime(day, "%Y%m%d").date() if day else today  # noqa: DTZ007 - only the date is used


async def build_parameters(connection: AsyncConnection, trust: TrustConfig, today: date) -> dict[str, str]:
    """Return the parameters of ``IS_OUTDATED_HISTORY``."""
    is_limited = trust.completions.history == "newest"
    before = (await get_go_live_day(connection, trust.vpd, today)).isoformat() if is_limited else ""
    return {"history_before": before, "today": today.isoformat()}


async def requeue_no_longer_outdated(connection: AsyncConnection, trust: TrustConfig, today: date) -> None:
    """Requeue the withheld completions whose newer completion has gone."""
    await connection.execute(_REQUEUE, {"vpd": trust.vpd} | await build_parameters(connection, trust, today))


_IS_APPROVED: Final = text(
    "SELECT true FROM outbound.stages WHERE vpd = :vpd AND stage = 'completions' AND state = 'approved'"
)

_FIX: Final = text(
    "INSERT INTO outbound.counters (vpd, name, value) VALUES (:vpd, 'go_live', :day) ON CONFLICT DO NOTHING"
)

_GO_LIVE_DAY: Final = text("""
SELECT COALESCE((SELECT CAST(value AS text) FROM outbound.counters WHERE vpd = :vpd AND name = 'go_live'),
    (SELECT to_char(current_run, 'YYYYMMDD') FROM outbound.outfiles WHERE vpd = :vpd ORDER BY number LIMIT 1))
""")

_REQUEUE: Final = text(f"""
UPDATE outbound.completions SET look_on = '0001-01-01' WHERE (vpd, person_id, key) IN (
    SELECT c.vpd, c.person_id, c.key FROM outbound.completions c
    WHERE c.vpd = :vpd AND c.code = '{WITHHELD_CODE}' AND c.look_on IS NULL AND NOT {IS_OUTDATED_HISTORY}
    ORDER BY 1, 2, 3 FOR UPDATE OF c)
""")
