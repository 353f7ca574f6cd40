"""The audit trail's history of actions on dead letters and their plans."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.schema import LETTERS
from shared.audit.entry import Entry, Filing
from shared.audit.schema import AUDIT
from shared.audit.trail import in_history, record
from shared.common.credentials import describe_credential
from shared.contracts.administration.dead_letters import LetterAction


@dataclass(frozen=True, slots=True)
class DeadLetterAction:
    """An operator's action. ``operation`` is 0 outside a bulk operation. No field contains record values."""

    who: str
    action: str
    why: str
    operation: int = 0
    columns: tuple[str, ...] = ()
    before: Mapping[str, Any] = field(default_factory=dict)
    after: Mapping[str, Any] = field(default_factory=dict)


async def record_actions(
    connection: AsyncConnection, vpd: str, now: datetime, actions: Sequence[tuple[str, DeadLetterAction]]
) -> None:
    """Record actions, each with its dead letter's id. An empty id means a bulk operation as a whole."""
    is_listed = (LETTERS.c.vpd == vpd) & store.match_ids(vpd, [letter for letter, _ in actions])
    staff = {
        row.id: row.staff for row in await connection.execute(select(LETTERS.c.id, LETTERS.c.staff).where(is_listed))
    }
    entries = (
        Entry(
            vpd=vpd,
            who=action.who,
            action=action.action,
            subject=letter,
            why=action.why,
            hashes=staff.get(letter, ()),
            columns=action.columns,
            before=action.before,
            after=action.after,
            filing=Filing("letters", str(action.operation), action.action, now),
        )
        for letter, action in actions
    )
    await record(connection, *entries)


async def list_actions(
    connection: AsyncConnection, vpd: str, *, letter: str = "", operation: int = 0, after: int = 0, limit: int = 100
) -> list[LetterAction]:
    """Return the actions of a trust, a dead letter or an operation, oldest first, after number ``after``."""
    query = select(AUDIT).where(in_history(vpd, "letters"), AUDIT.c.id > after)
    if letter:
        query = query.where(AUDIT.c.subject == letter)
    if operation:
        query = query.where(AUDIT.c.key == str(operation))
    return [
        LetterAction(
            number=row.id,
            letter=row.subject,
            at=row.decided_at,
            who=row.who,
            **describe_credential(row.credential),
            action=row.verb,
            why=row.why,
            columns=row.columns,
            operation=int(row.key),
            before=row.before,
            after=row.after,
        )
        for row in await connection.execute(query.order_by(AUDIT.c.id).limit(limit))
    ]
