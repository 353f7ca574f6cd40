"""Finds the decisions that an export lacks, by comparing its audit trail with the stored one.

Times alone cannot tell: an entry may reach the trail after an export that was taken later than its decision.
"""

import re
from dataclasses import dataclass
from datetime import datetime
from functools import cache
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.moving.export_file import ExportFile
from services.console.audit_trail import label_action
from shared.catalogue import list_operations
from shared.contracts.staff.erasure import ERASE_ACTION, FORCED_ERASE_ACTION
from shared.db.export_trust import JSON_LINES, get_driver
from shared.db.import_trust import AUDIT_TABLES
from shared.messaging.audit import parse_outcome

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
    for table in export.manifest.rows.keys() & AUDIT_TABLES:
        lines = export.read_table(table)
        await driver.copy_to_table("exported_trail", schema_name="pg_temp", source=lines, **JSON_LINES)
    await connection.execute(text("ANALYZE pg_temp.exported_trail"))
    decisions = []
    for row in await connection.execute(_LATER_ENTRIES, {"vpd": export.manifest.vpd}):
        if is_decision(row.action) and row.who not in _AUTOMATIC_ACTORS:
            is_kept = _is_kept(row.action, row.subject)
            decisions.append(LaterDecision(row.at, row.who, label_action(row.action), row.subject, row.why, is_kept))
    return tuple(decisions)


def is_decision(action: str) -> bool:
    """Whether an audited action is a decision that was, or may have been, carried out."""
    if parse_outcome(action) in ("refused", "failed"):
        return False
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
SELECT * FROM (
    SELECT id, at, who, deed AS action, subject, why FROM console.deeds d
    WHERE vpd = :vpd AND NOT EXISTS (SELECT FROM console.deeds own
        WHERE (own.vpd, own.request_id, own.service) = (d.vpd, d.request_id, '')
            AND own.request_id <> '' AND d.service <> '')
    UNION ALL
    SELECT id, at, who, action,
        CASE WHEN letter = '' THEN 'failed records, plan ' || operation ELSE 'failed record ' || letter END, why
    FROM console.actions WHERE vpd = :vpd AND (operation = 0 OR letter = '')
) stored
WHERE NOT EXISTS (SELECT FROM pg_temp.exported_trail e
    WHERE CAST(e.line ->> 'at' AS timestamptz) = stored.at AND e.line ->> 'who' = stored.who
        AND COALESCE(e.line ->> 'deed', e.line ->> 'action') = stored.action)
ORDER BY at, id
""")
"""A call through the console has a second entry from its service, and a plan one for each record. Neither is listed."""
