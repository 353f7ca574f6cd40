"""The permanent log of decisions about matches, held changes, go-live stages and completions."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import Any, Final, Literal, get_args

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.outdated_plan_store import mark_outdated
from services.outbound.store.schema import DECISIONS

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

    @property
    def outdates_plan(self) -> bool:
        """Whether it may change what a go-live plan lists. Rules decide while planning, and applying follows a plan."""
        return self.who != "rule" and self.decision != "apply"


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
    if any(decision.outdates_plan for decision in decisions):
        await mark_outdated(connection, vpd)
