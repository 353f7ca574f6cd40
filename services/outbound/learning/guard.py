"""Holds withdrawals from the LMS that are over a trust's daily limit until an operator decides.

A faulty ESR file could otherwise delete a trust's training from its LMS overnight. Corrections are not limited, because
each one replaces the record that it withdraws.
"""

from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.barriers import FILE_BARRIER
from services.outbound.learning import copies, store
from services.outbound.withdrawal_limit import WithdrawalLimit
from shared.config import TrustConfig
from shared.contracts.issues import IssueKind
from shared.db.unit_of_work import UnitOfWork

LIMIT: Final = WithdrawalLimit(
    "lms",
    IssueKind.LMS_WITHDRAWALS,
    "outbound.deliveries",
    is_held="state = 'held'",
    is_record="(state IN ('delivered', 'held') OR state = 'withdrawing' AND there)",
)

NEEDS_APPROVAL: Final = (
    "(d.state = 'withdrawing' AND (d.ended = 'withdrawn' AND d.there OR d.withdrawals = '[]') "
    "AND d.approved_revision < d.revision)"
)
"""SQL condition: delivery ``d`` would withdraw a record that ESR removed, and has not passed the guard.

Earlier releases stored no ``withdrawals``.
"""


async def admit_or_hold(connection: AsyncConnection, trust: TrustConfig, day: date) -> None:
    """Approve all waiting withdrawals if they are within the daily limit. Otherwise put them on hold."""
    params = await _lock(connection, trust.vpd, f"{NEEDS_APPROVAL} AND {FILE_BARRIER.format(row='d')}")
    is_admitted = await LIMIT.admit(connection, trust.vpd, trust.reconciliation, day, len(params["key"]))
    await connection.execute(_APPROVE if is_admitted else _HOLD, params)


async def approve(uow: UnitOfWork, trust: TrustConfig) -> int:
    """Approve the withdrawals on hold, and return their number."""
    return (await uow.connection.execute(_APPROVE, await _lock(uow.connection, trust.vpd, LIMIT.is_held))).rowcount


async def reject(uow: UnitOfWork, trust: TrustConfig) -> int:
    """Keep the records in the LMS, as with ``on_removal: report``, and return their number."""
    params = await _lock(uow.connection, trust.vpd, LIMIT.is_held)
    keys = [(trust.vpd, *key) for key in zip(params["person_id"], params["key"], strict=True)]
    await store.change_deliveries(uow.connection, dict.fromkeys(keys, copies.keep_copies))
    return len(keys)


async def _lock(connection: AsyncConnection, vpd: str, condition: str) -> dict[str, list[str]]:
    query = (
        f"SELECT person_id, key FROM outbound.deliveries d WHERE vpd = :vpd AND {condition} ORDER BY 1, 2 FOR UPDATE"
    )
    rows = (await connection.execute(text(query), {"vpd": vpd})).all()
    return {"vpd": [vpd] * len(rows), "person_id": [row.person_id for row in rows], "key": [row.key for row in rows]}


_UPDATE: Final = """
UPDATE outbound.deliveries d SET {change}
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[])) AS t(vpd, person_id, key)
WHERE (d.vpd, d.person_id, d.key) = (t.vpd, t.person_id, t.key)
"""

_APPROVE: Final = text(_UPDATE.format(change="state = 'withdrawing', approved_revision = d.revision"))

_HOLD: Final = text(_UPDATE.format(change="state = 'held'"))
