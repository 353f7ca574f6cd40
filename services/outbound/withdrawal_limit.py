"""The daily limit on withdrawals, which applies separately to ESR and to the LMS."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.to_esr.store import get_counter, set_counter
from shared.config.bridge import ReconciliationPolicy
from shared.contracts.issues import IssueKind

if TYPE_CHECKING:  # slow to import, and the status of a folder does not need them
    from shared.contracts.withdrawals import System


@dataclass(frozen=True, slots=True)
class WithdrawalLimit:
    """Counts the withdrawals from one system.

    ``is_held`` and ``is_record`` are SQL conditions on ``table``: its withdrawal is on hold; the system has it.
    """

    system: System
    issue_kind: IssueKind
    table: str
    is_held: str
    is_record: str

    async def admit(
        self, connection: AsyncConnection, vpd: str, policy: ReconciliationPolicy, day: date, count: int
    ) -> bool:
        """Return whether ``count`` more withdrawals may go ahead today, and if so count them.

        Those on hold count too, so that a mass removal cannot trickle through in small parts. Only one process may call
        this for a trust at a time.
        """
        day_counter, counter = f"{self.system}_withdrawals_day", f"{self.system}_withdrawals"
        is_same_day = await get_counter(connection, vpd, day_counter) == day.toordinal()
        admitted = count + (await get_counter(connection, vpd, counter) if is_same_day else 0)
        total = admitted + await self.count_held(connection, vpd)
        if total > policy.max_changes_always and total > policy.get_daily_limit(
            await self._count(connection, vpd, self.is_record)
        ):
            return False
        await set_counter(connection, vpd, day_counter, day.toordinal())
        await set_counter(connection, vpd, counter, admitted)
        return True

    async def count_held(self, connection: AsyncConnection, vpd: str) -> int:
        """Count a trust's withdrawals on hold."""
        return await self._count(connection, vpd, self.is_held)

    @property
    def issues_query(self) -> str:
        """The query for the number of withdrawals on hold in each of :vpds, as vpd, what, code and number."""
        rows = f"{self.table} WHERE vpd = ANY(CAST(:vpds AS text[])) AND {self.is_held}"
        return f"SELECT vpd, '{self.issue_kind}', '', count(*) FROM {rows} GROUP BY 1"

    async def describe(
        self, connection: AsyncConnection, vpd: str, policy: ReconciliationPolicy, limit: int
    ) -> dict[str, Any]:
        """Return the number of withdrawals on hold, the system's records, the daily limit and the first withdrawals."""
        records = await self._count(connection, vpd, self.is_record)
        sample = text(_SAMPLE.format(table=self.table, is_held=self.is_held))
        return {
            "withdrawals": await self.count_held(connection, vpd),
            "records": records,
            "allowed": policy.get_daily_limit(records),
            "items": [dict(row) for row in (await connection.execute(sample, {"vpd": vpd, "limit": limit})).mappings()],
        }

    async def _count(self, connection: AsyncConnection, vpd: str, condition: str) -> int:
        query = text(f"SELECT count(*) FROM {self.table} WHERE vpd = :vpd AND {condition}")
        return int(await connection.scalar(query, {"vpd": vpd}) or 0)


_SAMPLE: Final = """
SELECT person_id, key, content->>'competence_name' AS competence_name, content->>'achieved_on' AS achieved_on
FROM {table} WHERE vpd = :vpd AND {is_held} ORDER BY person_id, key LIMIT :limit
"""
