"""The permanent log of decisions about matches, held changes, go-live stages and completions."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import Any, Final, Literal, get_args

from sqlalchemy import and_, exists, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.schema import DECISIONS
from shared.common.credentials import describe_credential
from shared.contracts.choices import MAX_ROWS

MatchVerdict = Literal["link", "new", "undo"]

VERDICTS: Final[tuple[MatchVerdict, ...]] = get_args(MatchVerdict)


@dataclass(frozen=True, slots=True)
class AuditedDecision:
    """A decision about a person, a hold or a stage, with who made it (or ``rule``) and why."""

    subject: str
    decision: str
    who: str
    why: str
    details: dict[str, Any]


async def record_decision(connection: AsyncConnection, vpd: str, decision: AuditedDecision, now: datetime) -> None:
    """Append a decision to the permanent log."""
    await record_decisions(connection, vpd, [decision], now)


async def record_decisions(
    connection: AsyncConnection, vpd: str, decisions: Sequence[AuditedDecision], now: datetime
) -> None:
    """Append decisions to the permanent log."""
    if decisions:
        rows = [asdict(decision) | {"vpd": vpd, "decided_at": now} for decision in decisions]
        await connection.execute(DECISIONS.insert(), rows)


async def list_decisions(
    connection: AsyncConnection,
    vpd: str,
    subject: str = "",
    *,
    accounts: bool = False,
    after: int = 0,
    limit: int = MAX_ROWS,
) -> list[dict[str, Any]]:
    """Return a page of decisions, newest first, for one person, for ``suspensions``, or for all.

    ``accounts`` selects only match decisions. The cursor is the last ``number``. ``stands`` marks a person's latest
    match decision.
    """
    newer = DECISIONS.alias()
    same = (newer.c.vpd == DECISIONS.c.vpd) & (newer.c.subject == DECISIONS.c.subject)
    superseded = exists().where(same, newer.c.number > DECISIONS.c.number, newer.c.decision.in_(VERDICTS))
    is_match_decision = DECISIONS.c.decision.in_(VERDICTS)
    conditions = [DECISIONS.c.vpd == vpd]
    conditions += [DECISIONS.c.subject == subject] if subject else []
    conditions += [is_match_decision] if accounts else []
    conditions += [DECISIONS.c.number < after] if after else []
    query = select(DECISIONS, and_(is_match_decision, ~superseded).label("stands")).where(*conditions)
    return [
        {
            "number": row.number,
            "subject": row.subject,
            "decision": row.decision,
            "who": row.who,
            **describe_credential(row.credential),
            "why": row.why,
            "at": row.decided_at.isoformat(),
            "details": row.details,
            "stands": row.stands,
        }
        for row in await connection.execute(query.order_by(DECISIONS.c.number.desc()).limit(limit))
    ]
