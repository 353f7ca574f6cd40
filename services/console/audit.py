"""The audit of actions on dead letters: append-only, written in the action's transaction, without record values."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.credentials import get_credential
from shared.common.request_context import get_display_name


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
    connection: AsyncConnection, vpd: str, now: datetime, entries: Sequence[tuple[str, DeadLetterAction]]
) -> None:
    """Store actions, each with its dead letter's id. An empty id means a bulk operation as a whole."""
    if entries:
        params = {
            "letter": [letter for letter, _ in entries],
            "who": [entry.who for _, entry in entries],
            "display_name": [get_display_name(entry.who) for _, entry in entries],
            "action": [entry.action for _, entry in entries],
            "why": [entry.why for _, entry in entries],
            "columns": [_encode_json(entry.columns) for _, entry in entries],
            "operation": [entry.operation for _, entry in entries],
            "before": [_encode_json(entry.before) for _, entry in entries],
            "after": [_encode_json(entry.after) for _, entry in entries],
        }
        await connection.execute(_WRITE, {"vpd": vpd, "at": now, "credential": get_credential()} | params)


def _encode_json(value: object) -> str:
    return msgspec.json.encode(value).decode()


_WRITE: Final = text(
    "INSERT INTO console.actions (vpd, at, credential, letter, who, action, why, columns, operation, before, after, "
    "display_name) "
    "SELECT :vpd, :at, :credential, t.letter, t.who, t.action, t.why, CAST(t.columns AS jsonb), t.operation, "
    "CAST(t.before AS jsonb), CAST(t.after AS jsonb), t.display_name "
    "FROM unnest(CAST(:letter AS text[]), CAST(:who AS text[]), "
    "CAST(:action AS text[]), CAST(:why AS text[]), CAST(:columns AS text[]), CAST(:operation AS bigint[]), "
    "CAST(:before AS text[]), CAST(:after AS text[]), CAST(:display_name AS text[])) WITH ORDINALITY "
    "AS t(letter, who, action, why, columns, operation, before, after, display_name, place) ORDER BY t.place"
)
