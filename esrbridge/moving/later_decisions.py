"""Finds the decisions that an export lacks, by comparing its audit trail with the stored one.

Times alone cannot tell: the export may come from another bridge, which never had an earlier decision made here.
"""

import re
from dataclasses import dataclass
from datetime import datetime
from functools import cache
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.moving.export_file import ExportFile
from shared.audit.entry import describe_action
from shared.catalogue import list_operations
from shared.contracts.staff.erasure import ERASE_ACTION, FORCED_ERASE_ACTION
from shared.db.export_trust import JSON_LINES, get_driver
from shared.db.import_trust import AUDIT_TABLE

_KEPT_ACTIONS: Final = (ERASE_ACTION, FORCED_ERASE_ACTION, "completions: withdraw", "recall: open")
_AUTOMATIC_ACTORS: Final = ("ESR Bridge", "console", "rule")
"""The bridge makes its own decisions again."""


@dataclass(frozen=True, slots=True)
class LaterDecision:
    """An entry of the audit trail that records a decision."""

    at: datetime
    who: str
    action: str
    subject: str
    why: str
    is_kept: bool
    """Whether it still applies after the import. Otherwise someone has to make it again."""


async def list_later_decisions(connection: AsyncConnection, export: ExportFile) -> tuple[LaterDecision, ...]:
    """Return the decisions that are stored here and not in the export, oldest first."""
    await connection.execute(text("CREATE TEMPORARY TABLE exported_trail (line jsonb NOT NULL) ON COMMIT DROP"))
    driver = await get_driver(connection)
    has_trail = AUDIT_TABLE in export.manifest.rows  # one that is still to be converted can only be judged by its time
    if has_trail:
        lines = export.read_table(AUDIT_TABLE)
        await driver.copy_to_table("exported_trail", schema_name="pg_temp", source=lines, **JSON_LINES)
    await connection.execute(text("ANALYZE pg_temp.exported_trail"))
    decisions = []
    since = None if has_trail else export.manifest.exported_at
    for row in await connection.execute(_LATER_ENTRIES, {"vpd": export.manifest.vpd, "since": since}):
        if is_decision(row.action) and row.who not in _AUTOMATIC_ACTORS:
            is_kept = _is_kept(row.action, row.subject)
            decisions.append(
                LaterDecision(row.at, row.who, describe_action(row.action, row.outcome), row.subject, row.why, is_kept)
            )
    return tuple(decisions)


def is_decision(action: str) -> bool:
    """Whether an audited action is a decision."""
    # A template such as "completions: {decision}" also fits "completions: reveal".
    is_routine = _compile_actions(are_decisions=False).match(action)
    return bool(_compile_actions(are_decisions=True).match(action)) and not is_routine


def is_completions_rollback(action: str, subject: str) -> bool:
    """Whether an entry records the rollback of the go-live stage that sends completions to ESR."""
    return (action, subject) == ("plan: roll back", "completions")


def _is_kept(action: str, subject: str) -> bool:
    return action in _KEPT_ACTIONS or subject.startswith("recall-") or is_completions_rollback(action, subject)


@cache
def _compile_actions(*, are_decisions: bool) -> re.Pattern[str]:
    """Return a pattern for the first words of the operations' audited actions, so that a new one needs no list."""
    patterns = []
    for operation in list_operations():
        if operation.audit and operation.is_decision == are_decisions:
            literals = re.split(r"\{\w+\}", operation.audit.action)
            patterns.append(".+".join(map(re.escape, literals)))
    return re.compile(f"(?:{'|'.join(patterns)})(?: |$)")


_LATER_ENTRIES: Final = text("""
SELECT at, who, action, outcome, why,
    CASE WHEN history <> 'letters' THEN
            COALESCE(NULLIF(subject, ''), replace(array_to_string(people[1:2], ' '), '-', ''))
        WHEN subject = '' THEN 'failed records, plan ' || key ELSE 'failed record ' || subject END AS subject
FROM settings.audit stored
WHERE vpd = :vpd AND outcome IN ('done', 'no answer') AND (at > :since) IS NOT FALSE
    AND (history <> 'letters' OR key = '0' OR subject = '')
    AND NOT EXISTS (SELECT FROM pg_temp.exported_trail e WHERE CAST(e.line ->> 'at' AS timestamptz) = stored.at
        AND e.line ->> 'who' = stored.who AND e.line ->> 'action' = stored.action)
ORDER BY at, id
""")
"""Those that were, or may have been, carried out. A plan's entry for each of its records is not listed."""
