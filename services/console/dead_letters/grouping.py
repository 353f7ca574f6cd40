"""Groups dead letters by cause: code, queue and type, never the text of the reason."""

from collections import Counter
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.codes import code_advice, code_meaning
from shared.contracts.administration.dead_letters import LetterGroup
from shared.contracts.choices import DeadLetterState

MAX_COUNTED: Final = 20_000
"""The count of one cause stops here."""


async def list_groups_by_cause(
    connection: AsyncConnection, vpd: str, state: DeadLetterState = "open"
) -> list[LetterGroup]:
    """Return the causes of a trust's dead letters in one state, largest first.

    ``more`` means that the count was capped, because a full count would take too long. ``first_at`` is the first
    failure of the group's first line, and ``last_at`` the last failure of its last line.
    """
    rows = await connection.execute(_GROUPS, {"vpd": vpd, "state": state, "most": MAX_COUNTED + 1})
    groups = []
    for row in rows:
        derived = {
            "meaning": code_meaning(row.code),
            "advice": code_advice(row.code),
            "letters": min(row.letters, MAX_COUNTED),
            "more": row.letters > MAX_COUNTED,
        }
        groups.append(LetterGroup.model_validate(row._asdict() | derived))
    return groups


async def count_open_by_code(connection: AsyncConnection, vpd: str) -> tuple[dict[str, int], frozenset[str]]:
    """Return a trust's open dead letter counts by code, and the codes whose count was capped."""
    counts: Counter[str] = Counter()
    causes = await list_groups_by_cause(connection, vpd)
    for group in causes:
        counts[group.code] += group.letters
    return dict(counts), frozenset(group.code for group in causes if group.more)


_GROUPS: Final = text(
    "WITH RECURSIVE causes AS ((SELECT cause FROM console.dead_letters WHERE vpd = :vpd AND state = :state "
    "ORDER BY cause LIMIT 1) UNION ALL SELECT (SELECT d.cause FROM console.dead_letters d WHERE d.vpd = :vpd "
    "AND d.state = :state AND d.cause > c.cause ORDER BY d.cause LIMIT 1) FROM causes c WHERE c.cause IS NOT NULL) "
    "SELECT c.cause, n.letters, f.code, f.queue, f.type, f.first_at, l.last_at FROM causes c "
    "CROSS JOIN LATERAL (SELECT count(*) AS letters FROM (SELECT 1 FROM console.dead_letters "
    "WHERE vpd = :vpd AND state = :state AND cause = c.cause LIMIT :most) AS counted) n "
    "CROSS JOIN LATERAL (SELECT code, queue, type, first_at FROM console.dead_letters "
    "WHERE vpd = :vpd AND state = :state AND cause = c.cause ORDER BY file_no, line, id LIMIT 1) f "
    "CROSS JOIN LATERAL (SELECT last_at FROM console.dead_letters "
    "WHERE vpd = :vpd AND state = :state AND cause = c.cause ORDER BY file_no DESC, line DESC, id DESC LIMIT 1) l "
    "WHERE c.cause IS NOT NULL ORDER BY n.letters DESC, c.cause"
)
"""Skips from cause to cause through the index, and counts only up to the limit."""
