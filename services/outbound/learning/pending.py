"""Queries for achievements waiting to be delivered to, or withdrawn from, the LMS."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any, Final, Literal

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.barriers import FILE_BARRIER
from shared.lms.writer_port import OperationResult


@dataclass(frozen=True, slots=True)
class DeliveryRow:
    """An achievement to deliver to the LMS or withdraw from it.

    ``owner`` is the person ID of the account it goes to, which differs for a duplicate record.
    """

    person_id: str
    owner: str
    key: str
    revision: int
    kind: Literal["certification", "evidence"]
    content: dict[str, Any]
    withdraw: bool = False
    refused: str = ""
    """The error code of the most recent rejection."""

    @property
    def step(self) -> tuple[bool, str]:
        """The grouping key for rows that can share one call."""
        return (self.withdraw, self.kind)


async def load_pending_deliveries(connection: AsyncConnection, vpd: str, day: date, rows: int) -> list[DeliveryRow]:
    """Return pending achievements of people with an account, grouped by step, each person's oldest first.

    They are read person by person, so that a trust's first night does not scan all pending rows for each batch. Those
    dated after the business ``day`` wait, because an LMS would refuse them or certify too early.
    """
    pending = [
        DeliveryRow(
            row.person_id, row.owner, row.key, row.revision, row.kind, row.content, row.state == "withdrawing", row.code
        )
        for row in await connection.execute(_PENDING, {"vpd": vpd, "day": day.isoformat(), "rows": rows})
    ]
    return sorted(pending, key=lambda row: (not row.withdraw, row.kind))


async def save_results(
    connection: AsyncConnection, vpd: str, results: Sequence[tuple[DeliveryRow, OperationResult]]
) -> None:
    """Store what the LMS accepted, as which kind, and what it refused. Unknown outcomes stay pending."""
    known = [(row, result) for row, result in results if result.status != "unknown"]
    await connection.execute(
        _SAVE_RESULTS,
        {
            "vpd": vpd,
            "person_id": [row.person_id for row, _ in known],
            "key": [row.key for row, _ in known],
            "revision": [row.revision for row, _ in known],
            "kind": [row.kind for row, _ in known],
            "state": [_resulting_state(row, result) for row, result in known],
            "code": [result.code for _, result in known],
        },
    )


async def requeue_for_accounts(connection: AsyncConnection, vpd: str, owners: Sequence[str]) -> None:
    """Requeue deliveries that were refused because these accounts were suspended or missing."""
    await connection.execute(_REQUEUE, {"vpd": vpd, "owners": sorted(owners)})


def _resulting_state(row: DeliveryRow, result: OperationResult) -> str:
    if row.withdraw:  # a refused withdrawal stays delivered, with the refusal code
        return "withdrawn" if result.is_successful else "delivered"
    return "delivered" if result.is_successful else "refused"


_PENDING: Final = text(
    "SELECT d.person_id, o.person_id AS owner, d.key, d.revision, d.kind, d.content, d.state, d.code "
    "FROM outbound.deliveries d CROSS JOIN LATERAL ("
    "SELECT COALESCE(NULLIF(a.person->>'same_as', ''), a.person_id) AS person_id FROM outbound.accounts a "
    "WHERE (a.vpd, a.person_id) = (d.vpd, d.person_id) LIMIT 1) a CROSS JOIN LATERAL ("
    "SELECT person_id, seen FROM outbound.accounts WHERE (vpd, person_id) = (d.vpd, a.person_id) LIMIT 1) o "
    "WHERE d.vpd = :vpd AND d.state IN ('wanted', 'withdrawing') AND d.content <> '{}' "
    "AND d.content->>'achieved_on' <= :day "
    f"AND o.seen IS NOT NULL AND {FILE_BARRIER.format(row='d')} "
    "ORDER BY d.person_id, d.state DESC, d.kind, d.content->>'achieved_on', d.key LIMIT :rows"
)

_REQUEUE: Final = text(
    "UPDATE outbound.deliveries d SET state = 'wanted', code = '' FROM outbound.accounts a "
    "WHERE d.vpd = :vpd AND (a.vpd, a.person_id) = (d.vpd, d.person_id) "
    "AND d.state = 'refused' AND d.code IN ('account-suspended', 'unknown-account') "
    "AND COALESCE(NULLIF(a.person->>'same_as', ''), d.person_id) = ANY(CAST(:owners AS text[]))"
)

_SAVE_RESULTS: Final = text(
    "UPDATE outbound.deliveries d SET kind = t.kind, state = t.state, code = t.code, "
    "there = d.there AND t.state <> 'withdrawn' "
    "FROM unnest(CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[]), "
    "CAST(:kind AS text[]), CAST(:state AS text[]), CAST(:code AS text[])) "
    "AS t(person_id, key, revision, kind, state, code) "
    "WHERE d.vpd = :vpd AND (d.person_id, d.key, d.revision) = (t.person_id, t.key, t.revision)"
)
