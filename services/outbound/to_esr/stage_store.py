"""The completions stage of plan mode: who is covered, what was sent under it, and its rollback."""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.plan.stages import build_stage_condition

IS_ROLLING_BACK: Final = """(CAST(:is_planning AS boolean) AND EXISTS (SELECT FROM outbound.stages s
    WHERE (s.vpd, s.stage, s.state) = (c.vpd, 'completions', 'rolling-back')) AND EXISTS (
    SELECT FROM outbound.earlier_values e WHERE (e.vpd, e.cause, e.person_id, e.kind, e.key) =
        (c.vpd, 'completions', c.person_id, 'completion', c.key)))"""
"""SQL condition: completion ``c`` was sent under the stage, which is being rolled back."""

MAY_BE_SENT: Final = f"""(NOT CAST(:is_planning AS boolean)
    OR EXISTS (SELECT FROM outbound.stages WHERE vpd = :vpd AND stage = 'completions'))
AND (NOT CAST(:is_planning AS boolean) OR {IS_ROLLING_BACK} OR EXISTS (
    SELECT FROM (SELECT c.vpd, c.person_id,
        (SELECT p.person FROM outbound.accounts p WHERE (p.vpd, p.person_id) = (c.vpd, c.person_id)) AS person) a
    WHERE {build_stage_condition("completions", "a")}))"""
"""SQL condition: records of completion ``c`` may go into a file. Others stay pending.

The first part is evaluated only once, so a trust without the stage has none of its rows read.
"""


async def record_sent(connection: AsyncConnection, vpd: str, keys: Sequence[tuple[str, str]]) -> None:
    """Record that ESR did not have these completions, given as (person ID, key), before the stage."""
    if keys:
        await connection.execute(_RECORD, _to_parameters(vpd, keys))


async def finish_rollback_of(connection: AsyncConnection, vpd: str, keys: Sequence[tuple[str, str]]) -> None:
    """Make completions that have left ESR pending again, so that a later approval sends them."""
    if keys:
        await connection.execute(_FINISH, _to_parameters(vpd, keys))


async def start_rollback(connection: AsyncConnection, vpd: str) -> None:
    """Requeue the completions that were sent under the stage, so that the next file withdraws them."""
    await connection.execute(_START, {"vpd": vpd})
    await close_finished_rollback(connection, vpd)


async def close_finished_rollback(connection: AsyncConnection, vpd: str) -> None:
    """Remove the stage if its rollback has nothing left to withdraw."""
    await connection.execute(_CLOSE, {"vpd": vpd})


def _to_parameters(vpd: str, keys: Sequence[tuple[str, str]]) -> dict[str, object]:
    return {"vpd": vpd, "person_id": [person_id for person_id, _ in keys], "key": [key for _, key in keys]}


_KEYS: Final = "unnest(CAST(:person_id AS text[]), CAST(:key AS text[])) AS t(person_id, key)"

_RECORD: Final = text(
    "INSERT INTO outbound.earlier_values (vpd, cause, person_id, kind, key, value) "
    f"SELECT :vpd, 'completions', t.person_id, 'completion', t.key, '{{}}' FROM {_KEYS} ON CONFLICT DO NOTHING"
)

_FINISH: Final = text(f"""
WITH done AS (DELETE FROM outbound.earlier_values e USING {_KEYS}
    WHERE (e.vpd, e.cause, e.person_id, e.kind, e.key) = (:vpd, 'completions', t.person_id, 'completion', t.key)
    RETURNING e.person_id, e.key)
UPDATE outbound.completions c SET look_on = '0001-01-01' FROM done
WHERE (c.vpd, c.person_id, c.key) = (:vpd, done.person_id, done.key)
""")

_START: Final = text("""
UPDATE outbound.completions SET look_on = '0001-01-01' WHERE (vpd, person_id, key) IN (
    SELECT c.vpd, c.person_id, c.key FROM outbound.completions c
    JOIN outbound.earlier_values e USING (vpd, person_id, key)
    WHERE c.vpd = :vpd AND e.cause = 'completions' ORDER BY 1, 2, 3 FOR UPDATE OF c)
""")

_CLOSE: Final = text(
    "DELETE FROM outbound.stages WHERE vpd = :vpd AND stage = 'completions' AND state = 'rolling-back' "
    "AND NOT EXISTS (SELECT FROM outbound.earlier_values WHERE vpd = :vpd AND cause = 'completions')"
)
