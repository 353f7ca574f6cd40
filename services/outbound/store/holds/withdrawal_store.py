"""Finds the withdrawals that need admission, and stores their state for the code that writes to the LMS or to ESR."""

from collections.abc import Sequence
from datetime import date
from typing import Any, Final, Literal

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.completions import CompletionKey
from services.outbound.model.holds import HeldChange, HoldKind, HoldState
from services.outbound.store.conditions import FILE_BARRIER, NEEDS_APPROVAL
from services.outbound.store.schema import WITHDRAWAL_HELD
from services.outbound.store.to_esr.completion_store import IS_SENDABLE
from shared.config import TrustConfig
from shared.db.bulk import build_unnest, execute_bulk

WithdrawalState = Literal["approved", "held", "rejected"]


async def load_lms_withdrawals(connection: AsyncConnection, vpd: str) -> list[HeldChange]:
    """Return the withdrawals of what ESR removed. A correction is not among them, as it replaces what it withdraws."""
    return [_to_change(*row) for row in await connection.execute(_FROM_LMS, {"vpd": vpd})]


async def find_unreleased(connection: AsyncConnection, vpd: str, changes: Sequence[HeldChange]) -> dict[str, HoldState]:
    """Return the state of those of these withdrawals from the LMS that have not been admitted, by key."""
    keys = [(change.person_id, change.own_key) for change in changes]
    rows = await execute_bulk(connection, _UNRELEASED, ("person_id", "key"), keys, vpd=vpd)
    return {f"{row.person_id}/{row.key}": row.state for row in rows}


async def load_esr_withdrawals(
    connection: AsyncConnection, trust: TrustConfig, day: date
) -> dict[CompletionKey, HeldChange]:
    """Return the completions that the LMS removed and that are on hold or due for a decision."""
    params = {"vpd": trust.vpd, "day": day, "is_planning": trust.is_planning}
    return {(row.person_id, row.key): _to_change(*row) for row in await connection.execute(_FROM_ESR, params)}


async def count_records(connection: AsyncConnection, vpd: str, kind: HoldKind) -> int:
    """Count the records that the LMS or ESR holds, of which the daily limit is a share."""
    return int(await connection.scalar(_RECORDS[kind], {"vpd": vpd}) or 0)


async def set_state(
    connection: AsyncConnection, vpd: str, kind: HoldKind, state: WithdrawalState, changes: Sequence[HeldChange]
) -> Sequence[Row[str, str, int, Any]]:
    """Set the state of those of these withdrawals that no event has changed since, and return their rows."""
    table = "deliveries" if kind is HoldKind.LMS_WITHDRAWALS else "completions"
    statement = text(_SET_STATE.format(table=table, change=_CHANGES[table, state]))
    rows = [(change.person_id, change.own_key, int(change.fingerprint)) for change in changes]
    return await execute_bulk(connection, statement, ("person_id", "key", "revision"), rows, vpd=vpd)


def _to_change(person_id: str, key: str, revision: int, name: str, day: str, state: HoldState) -> HeldChange:
    return HeldChange(f"{person_id}/{key}", person_id, str(revision), name, day, "withdrawn", state)


_VALUES: Final = "person_id, key, revision, content->>'competence_name', content->>'achieved_on'"
_FROM_LMS: Final = text(f"""
SELECT {_VALUES},
    CASE WHEN state = 'held' THEN state WHEN {FILE_BARRIER.format(row="d")} THEN 'new' ELSE 'unsettled' END
FROM outbound.deliveries d WHERE vpd = :vpd AND (state = 'held' OR {NEEDS_APPROVAL}) ORDER BY 1, 2
""")
_UNRELEASED: Final = text(f"""
SELECT t.person_id, t.key, CASE WHEN {NEEDS_APPROVAL} THEN 'new' ELSE 'held' END AS state
FROM {build_unnest("person_id", "key")} CROSS JOIN LATERAL (
    SELECT * FROM outbound.deliveries WHERE (vpd, person_id, key) = (:vpd, t.person_id, t.key) OFFSET 0) d
WHERE d.state = 'held' OR {NEEDS_APPROVAL}
""")

_FROM_ESR: Final = text(f"""
SELECT {_VALUES}, CASE WHEN {WITHDRAWAL_HELD} THEN 'held' WHEN {IS_SENDABLE} THEN 'new' ELSE 'unsettled' END
FROM outbound.completions c WHERE vpd = :vpd AND withdrawn AND NOT barred AND (look_on <= :day OR {WITHDRAWAL_HELD})
ORDER BY 1, 2
""")
_RECORDS: Final = {
    HoldKind.LMS_WITHDRAWALS: text(
        "SELECT count(*) FROM outbound.deliveries "
        "WHERE vpd = :vpd AND (state IN ('delivered', 'held') OR state = 'withdrawing' AND there)"
    ),
    HoldKind.ESR_WITHDRAWALS: text(
        f"SELECT count(*) FROM outbound.completions WHERE vpd = :vpd AND (state = 'confirmed' OR {WITHDRAWAL_HELD})"
    ),
}
_RECONSIDER: Final = "code = '', waits_for = '', look_on = '0001-01-01'"
_CHANGES: Final = {
    ("deliveries", "approved"): "state = 'withdrawing', approved_revision = r.revision",
    ("deliveries", "held"): "state = 'held'",
    ("completions", "approved"): f"approved_revision = r.revision, {_RECONSIDER}",
    ("completions", "held"): "state = 'waiting', code = 'O105'",
    # The revision stays, so a repeat of the withdrawal event changes nothing, and any newer event applies.
    ("completions", "rejected"): f"withdrawn = false, state = 'confirmed', {_RECONSIDER}",
}
_SET_STATE: Final = """
WITH t AS MATERIALIZED (SELECT person_id, key FROM outbound.{table}
    JOIN unnest(CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[]))
        AS t(person_id, key, revision) USING (person_id, key, revision)
    WHERE vpd = :vpd ORDER BY 1, 2 FOR UPDATE OF {table})
UPDATE outbound.{table} r SET {change} FROM t WHERE (r.vpd, r.person_id, r.key) = (:vpd, t.person_id, t.key)
RETURNING r.person_id, r.key, r.revision, r.content
"""
