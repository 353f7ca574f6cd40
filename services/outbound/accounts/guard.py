"""The suspension guard: suspensions beyond a trust's daily limit are held for an operator.

A truncated person list or a wrong restriction would otherwise suspend a whole hospital's accounts overnight. The
trust's other work continues meanwhile.
"""

from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.approval_store import IS_APPROVED
from services.outbound.accounts.pending import UNRELEASED_SUSPENSION
from services.outbound.barriers import ACCOUNT_BARRIER
from services.outbound.decision_log import AuditedDecision, record_decision
from shared.config.accounts import AccountPolicy
from shared.db.unit_of_work import UnitOfWork
from shared.errors import DecisionError
from shared.events import SuspensionsHeld
from shared.events.terms import NO_CAUSE

SUBJECT: Final = "suspensions"


@dataclass(frozen=True, slots=True)
class SuspensionCounts:
    """The numbers of accounts waiting to be suspended, suspended today without a release, and active."""

    waiting: int
    today: int
    open: int
    approved_today: int = 0
    """Suspended today with an advance approval. They still count as active, or they would lower the day's limit."""


def should_hold(counts: SuspensionCounts, policy: AccountPolicy) -> bool:
    """Return whether these suspensions must be held for an operator."""
    return counts.waiting > 0 and counts.waiting + counts.today > daily_limit(counts, policy)


def daily_limit(counts: SuspensionCounts, policy: AccountPolicy) -> int:
    """Return how many suspensions a day are allowed without an operator."""
    accounts = counts.open + counts.approved_today
    return max(policy.max_suspensions_always, int(accounts * policy.max_suspensions_percent / 100))


async def count_suspensions(
    connection: AsyncConnection, vpd: str, day: date, *, force: bool = False
) -> SuspensionCounts:
    """Count a trust's suspensions. The full scan is skipped if none are waiting, unless ``force``."""
    waiting = int(await connection.scalar(_WAITING, {"vpd": vpd, "day": day}) or 0)
    if not waiting and not force:
        return SuspensionCounts(0, 0, 0)
    row = (await connection.execute(_ACCOUNTS, {"vpd": vpd, "day": day})).one()
    return SuspensionCounts(waiting, row.today, row.open, row.approved_today)


async def describe_pending(
    connection: AsyncConnection, vpd: str, day: date, policy: AccountPolicy, limit: int
) -> dict[str, Any]:
    """Return the pending suspensions: their number, the active accounts, the limit and the first people.

    ``held`` is whether an operator must decide. If not, they proceed automatically.
    """
    counts = await count_suspensions(connection, vpd, day, force=True)
    rows = await connection.execute(_SAMPLE, {"vpd": vpd, "day": day, "limit": limit})
    return {
        "suspensions": counts.waiting,
        "closed_today": counts.today,
        "accounts": counts.open,
        "allowed": daily_limit(counts, policy),
        "held": should_hold(counts, policy),
        "people": [
            {"person_id": row.person_id, "state": row.state, "closes_on": row.closes_on.isoformat()} for row in rows
        ],
    }


async def refuse(uow: UnitOfWork, vpd: str, day: date, *, expected: int, who: str, why: str) -> None:
    """Record that the pending suspensions are refused. They stay held until fixed at source or released.

    Raises DecisionError if their number is not ``expected``.
    """
    counts = await count_suspensions(uow.connection, vpd, day)
    _require_expected(counts.waiting, expected)
    now = datetime.fromtimestamp(uow.timestamp).astimezone()
    await record_decision(
        uow.connection, vpd, AuditedDecision(SUBJECT, "refuse", who, why, {"suspensions": expected}), now
    )


def _require_expected(number: int, expected: int) -> None:
    if number != expected:
        raise DecisionError(f"the number of suspensions on hold is not {expected}. Check them again before you decide")


async def hold(uow: UnitOfWork, vpd: str, day: date) -> None:
    """Record that suspensions are held, and publish an event once a day.

    They are recounted after the day's row is locked, because an operator may have just released them.
    """
    now = datetime.fromtimestamp(uow.timestamp).astimezone()
    is_first_today = await uow.connection.scalar(_LOCK, {"vpd": vpd, "day": day, "now": now})
    counts = await count_suspensions(uow.connection, vpd, day)
    if not counts.waiting:
        await uow.connection.execute(_DELETE_EMPTY, {"vpd": vpd, "day": day})
        return
    params = {"vpd": vpd, "day": day, "suspensions": counts.waiting, "accounts": counts.open}
    await uow.connection.execute(_HOLD, params)
    if is_first_today:
        event = SuspensionsHeld(vpd=vpd, cause=NO_CAUSE, suspensions=counts.waiting, accounts=counts.open)
        uow.emit(event, SUBJECT, day.isoformat())


async def release(uow: UnitOfWork, vpd: str, day: date, *, expected: int, who: str, why: str) -> int:
    """Release the pending suspensions. Raises DecisionError, rolling back, if their number is not ``expected``."""
    released = (await uow.connection.execute(_RELEASE, {"vpd": vpd, "day": day})).rowcount
    _require_expected(released, expected)
    now = datetime.fromtimestamp(uow.timestamp).astimezone()
    await uow.connection.execute(_MARK_RELEASED, {"vpd": vpd, "now": now})
    decision = AuditedDecision(SUBJECT, "release", who, why, {"suspensions": released})
    await record_decision(uow.connection, vpd, decision, now)
    return released


async def count_held(connection: AsyncConnection, vpd: str) -> int:
    """Count the held suspensions that have been neither released nor reversed by ESR."""
    day = await connection.scalar(_HELD_ON, {"vpd": vpd})
    return int(await connection.scalar(_WAITING, {"vpd": vpd, "day": day}) or 0) if day else 0


_PENDING_SUSPENSION: Final = f"a.vpd = :vpd AND {UNRELEASED_SUSPENSION.format(row='a')} AND {ACCOUNT_BARRIER}"

_WAITING: Final = text(
    f"SELECT count(*) FROM outbound.accounts a WHERE {_PENDING_SUSPENSION} AND (a.dirty OR a.look_on <= :day)"
)

_HELD_ON: Final = text("SELECT max(day) FROM outbound.guards WHERE vpd = :vpd AND released_at IS NULL")

_SAMPLE: Final = text(
    "SELECT a.person_id, a.person->>'state' AS state, a.closes_on FROM outbound.accounts a "
    f"WHERE {_PENDING_SUSPENSION} AND (a.dirty OR a.look_on <= :day) ORDER BY a.person_id LIMIT :limit"
)

_IS_APPROVED: Final = IS_APPROVED.format(row="a")

_ACCOUNTS: Final = text(
    f"SELECT count(*) FILTER (WHERE a.closed_on = :day AND NOT a.released AND NOT {_IS_APPROVED}) AS today, "
    f"count(*) FILTER (WHERE a.closed_on = :day AND {_IS_APPROVED}) AS approved_today, "
    "count(*) FILTER (WHERE a.seen IS NOT NULL AND NOT (CAST(a.seen->>'suspended' AS boolean))) AS open "
    "FROM outbound.accounts a WHERE a.vpd = :vpd"
)

_LOCK: Final = text(
    "INSERT INTO outbound.guards AS held (vpd, day, suspensions, accounts, held_at) "
    "VALUES (:vpd, :day, 0, 0, :now) ON CONFLICT (vpd, day) DO UPDATE SET suspensions = held.suspensions "
    "RETURNING (xmax = 0)"
)

_DELETE_EMPTY: Final = text("DELETE FROM outbound.guards WHERE vpd = :vpd AND day = :day AND suspensions = 0")

_HOLD: Final = text(
    "UPDATE outbound.guards SET suspensions = :suspensions, accounts = :accounts, released_at = NULL "
    "WHERE vpd = :vpd AND day = :day"
)

_RELEASE: Final = text(
    f"UPDATE outbound.accounts a SET released = true WHERE {_PENDING_SUSPENSION} AND (a.dirty OR a.look_on <= :day)"
)

_MARK_RELEASED: Final = text("UPDATE outbound.guards SET released_at = :now WHERE vpd = :vpd AND released_at IS NULL")
