"""Carries the decisions that keep training out of ESR across a restore.

A restored trust reads its later files again and sends their completions at once, before anyone could decide again.
"""
# ruff: noqa: S608 - the statements are made of constants

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.moving.later_decisions import LaterDecision, is_completions_rollback
from services.outbound.model.holds import HoldKind
from services.outbound.store.to_esr import completion_store


async def count_unsent(connection: AsyncConnection, vpd: str) -> int:
    """Count the withdrawals that ESR has yet to get. A restore may forget the records that they would withdraw."""
    return int(await connection.scalar(_COUNT_UNSENT, {"vpd": vpd}))


@asynccontextmanager
async def keep_withdrawals(
    connection: AsyncConnection, vpd: str, decisions: Sequence[LaterDecision]
) -> AsyncIterator[None]:
    """Apply the stored withdrawals, rejections and recalls to the rows that the block puts in their place."""
    params = {"vpd": vpd}
    for name, query in _SAVED.items():
        await connection.execute(text(f"CREATE TEMPORARY TABLE {name} ON COMMIT DROP AS {query}"), params)
    was_rolled_back = any(is_completions_rollback(decision.action, decision.subject) for decision in decisions)
    is_approved_again = await connection.scalar(_IS_STAGE_APPROVED, params)
    yield
    for statement in (_WITHDRAW, _ADD_RECALLS, _ADD_RECALLED_RECORDS):
        await connection.execute(statement)
    if was_rolled_back and not is_approved_again:
        await connection.execute(_ROLL_BACK_STAGE, params)
        await completion_store.start_rollback(connection, vpd)


_IS_REJECTED: Final = f"""EXISTS (SELECT FROM outbound.held_changes h WHERE h.state = 'rejected'
    AND (h.vpd, h.kind, h.key) = (c.vpd, '{HoldKind.ESR_COMPLETIONS}', c.person_id || '/' || c.key))"""
_LAST_CHANGE: Final = """(SELECT i.change FROM outbound.items i
    WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key) AND i.state <> 'rejected'
    ORDER BY i.file_number DESC, i.position DESC LIMIT 1)"""

_COUNT_UNSENT: Final = text(f"""
SELECT count(*) FROM outbound.completions c
WHERE vpd = :vpd AND (withdrawn OR barred) AND state NOT IN ('withdrawn', 'settled') AND {_LAST_CHANGE} <> 'withdrawal'
""")

_SAVED: Final = {
    "kept_completions": f"""SELECT vpd, person_id, key, barred FROM outbound.completions c
        WHERE vpd = :vpd AND (barred OR {_IS_REJECTED} AND {_LAST_CHANGE} IS NULL)""",
    "kept_recalls": "SELECT * FROM competency.recalls WHERE vpd = :vpd",
    "kept_records": "SELECT * FROM competency.recalled_records WHERE vpd = :vpd",
}

_WITHDRAW: Final = text(f"""
INSERT INTO outbound.completions AS restored (vpd, person_id, key, revision, file_no, content, state, withdrawn, barred)
SELECT vpd, person_id, key, 0, 0, '{{}}', 'withdrawn', true, true FROM pg_temp.kept_completions c
WHERE barred OR NOT {_IS_REJECTED}
ON CONFLICT (vpd, person_id, key) DO UPDATE SET barred = true, look_on = '0001-01-01' WHERE NOT restored.barred
""")
"""A completion that the export lacks gets an empty row, which its event fills.

A rejection becomes a withdrawal, because a hold forgets a change that it cannot find, as it would before that event.
"""

_ADD_RECALLS: Final = text("INSERT INTO competency.recalls SELECT * FROM pg_temp.kept_recalls ON CONFLICT DO NOTHING")
_ADD_RECALLED_RECORDS: Final = text("""
WITH changed AS (
    INSERT INTO competency.recalled_records AS restored (vpd, person_id, number, position, record, state, is_due)
    SELECT vpd, person_id, number, position, record, state, state IN ('approved', 'undone') FROM pg_temp.kept_records
    ON CONFLICT (vpd, person_id, number, position) DO UPDATE SET state = excluded.state, is_due = excluded.is_due
    WHERE excluded.state NOT IN (restored.state, 'waiting') RETURNING vpd, person_id, is_due)
INSERT INTO competency.again (vpd, person_id) SELECT vpd, person_id FROM changed WHERE is_due ON CONFLICT DO NOTHING
""")

_STAGE: Final = "(vpd, stage) = (:vpd, 'completions')"
_IS_STAGE_APPROVED: Final = text(f"SELECT state = 'approved' FROM outbound.stages WHERE {_STAGE}")
_ROLL_BACK_STAGE: Final = text(f"UPDATE outbound.stages SET state = 'rolling-back' WHERE {_STAGE}")
