"""The repair guard: repairs beyond a trust's daily limit are held for an operator.

A bridge pointed at the wrong site, or an LMS that lists too little, would otherwise rewrite everything overnight.
"""

from datetime import date, datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.decision_log import AuditedDecision, list_decisions, record_decision
from services.outbound.reconciliation import runs
from shared.common.json_types import Json
from shared.errors import DecisionError

SUBJECT: Final = "repairs"


async def admit_repairs(connection: AsyncConnection, vpd: str, run: int, day: date, limit: int) -> bool:
    """Clear the new repairs if they fit in what is left of the day's limit, or else hold them all. Return which."""
    await connection.execute(_APPROVE_FOLLOW_UPS, {"vpd": vpd, "run": run})
    waiting = int(await connection.scalar(_COUNT_UNAPPROVED, {"vpd": vpd}) or 0)
    if not waiting:
        return True
    if waiting + await runs.count_unapproved(connection, vpd, day) > limit:
        await connection.execute(_HOLD, {"vpd": vpd})
        return False
    await connection.execute(_ADMIT, {"vpd": vpd})
    await runs.add_unapproved(connection, vpd, run, day, waiting)
    return True


async def approve(connection: AsyncConnection, vpd: str, now: datetime, *, expected: int, who: str, why: str) -> int:
    """Approve the held repairs and return the number of the run that makes them.

    That run reads the LMS again, and repairs only what still differs. Raises DecisionError, so that the transaction
    rolls back, if their number is not ``expected``.
    """
    _require_expected((await connection.execute(_APPROVE, {"vpd": vpd})).rowcount, expected)
    await record_decision(connection, vpd, AuditedDecision(SUBJECT, "approve", who, why, {"repairs": expected}), now)
    return await runs.request(connection, vpd, now)


async def reject(connection: AsyncConnection, vpd: str, now: datetime, *, expected: int, who: str, why: str) -> None:
    """Record that the held repairs must not be made. They stay held until they are approved or no longer needed."""
    _require_expected(int(await connection.scalar(_COUNT_HELD, {"vpd": vpd}) or 0), expected)
    await record_decision(connection, vpd, AuditedDecision(SUBJECT, "reject", who, why, {"repairs": expected}), now)


async def find_rejection(connection: AsyncConnection, vpd: str, held: int) -> Json | None:
    """Return the latest decision if it rejected as many repairs as are on hold now."""
    decisions = await list_decisions(connection, vpd, SUBJECT, limit=1)
    return next(
        (item for item in decisions if (item["decision"], item["details"]["repairs"]) == ("reject", held)), None
    )


def _require_expected(number: int, expected: int) -> None:
    if number != expected:
        raise DecisionError(f"the number of repairs on hold is not {expected}. Check them again before you decide")


_UNAPPROVED: Final = "vpd = :vpd AND state IN ('found', 'held') AND NOT is_approved"

_APPROVE_FOLLOW_UPS: Final = text(f"""
UPDATE outbound.differences SET is_approved = true, state = 'found' WHERE {_UNAPPROVED} AND person_id IN (
    SELECT person_id FROM outbound.differences
    WHERE vpd = :vpd AND run = :run AND code IN ('account-missing', 'idnumber-changed'))
""")
"""What differs in an account shows only once the account is back. Its repair covers that too."""

_COUNT_UNAPPROVED: Final = text(f"SELECT count(*) FROM outbound.differences WHERE {_UNAPPROVED}")

_HOLD: Final = text(f"UPDATE outbound.differences SET state = 'held' WHERE {_UNAPPROVED} AND state = 'found'")

_ADMIT: Final = text(f"UPDATE outbound.differences SET state = 'found', is_approved = true WHERE {_UNAPPROVED}")

_COUNT_HELD: Final = text("SELECT count(*) FROM outbound.differences WHERE vpd = :vpd AND state = 'held'")

_APPROVE: Final = text(
    "UPDATE outbound.differences SET state = 'found', is_approved = true WHERE vpd = :vpd AND state = 'held'"
)
