"""Lists the tasks for ESR's administrator, and closes one by hand."""

from collections.abc import Sequence
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.completions import EsrTask
from services.outbound.model.esr_records import parse_content
from services.outbound.store import decision_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.schema import HAS_TASKS
from services.outbound.store.states import REJECTED_FOR_LEAVERS
from services.outbound.store.to_esr.completion_store import EMPLOYEE_NUMBER
from shared.config import TrustConfig
from shared.contracts.completions.confirmation_codes.descriptions import describe_code
from shared.contracts.completions.outbound import CompletionResult, WorklistClosure, WorklistEntry
from shared.db.bulk import to_json
from shared.errors import DecisionError


async def list_entries(connection: AsyncConnection, vpd: str, after: str, limit: int) -> list[WorklistEntry]:
    """Return the entries that follow a reference."""
    return [_to_entry(row) for row in await connection.execute(_ENTRIES, {"vpd": vpd, "after": after, "limit": limit})]


async def list_additions(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime
) -> list[WorklistEntry]:
    """Return the training of leavers that ESR's interface rejected. Their next employer needs it."""
    rows = await connection.execute(_ADDITIONS, {"vpds": [trust.vpd for trust in trusts], "day": now.date()})
    return [_to_correction(row) if row.held else _to_addition(row) for row in rows]


def _to_correction(row: Row[Any]) -> WorklistEntry:
    task = EsrTask(row.reference, row.esr_record_id, parse_content(row.held), row.code, parse_content(row.content))
    return _describe_task(row, task, "ESR rejected the correction as the person has left or had no post that day")


def _to_addition(row: Row[Any]) -> WorklistEntry:
    content = parse_content(row.content)
    return WorklistEntry(
        reference=row.reference,
        person_id=row.person_id,
        employee_number=row.employee_number or "",
        competence_id=content.competence_id,
        competence_name=content.competence_name,
        esr_record_id="",
        date_from="",
        date_to="",
        action="add",
        new_date_from=content.achieved_on,
        new_date_to=content.expires_on,
        instruction=f"Add a record with Date From {content.achieved_on} and Date To {content.expires_on or 'blank'}.",
        code=row.code,
        meaning="ESR rejected it as the person has left or had no post that day, but their next employer needs it",
    )


def _to_entry(row: Row[Any]) -> WorklistEntry:
    task = msgspec.convert(row.task, EsrTask)
    return _describe_task(row, task, describe_code(task.code)["meaning"])


def _describe_task(row: Row[Any], task: EsrTask, meaning: str) -> WorklistEntry:
    return WorklistEntry(
        reference=task.reference,
        person_id=row.person_id,
        employee_number=row.employee_number or "",
        competence_id=task.held.competence_id,
        competence_name=task.held.competence_name,
        esr_record_id=task.record_id,
        date_from=task.held.achieved_on,
        date_to=task.held.expires_on,
        action="change" if task.wanted else "delete",
        new_date_from=task.wanted.achieved_on if task.wanted else "",
        new_date_to=task.wanted.expires_on if task.wanted else "",
        instruction=task.instruction,
        code=task.code,
        meaning=meaning,
    )


async def close_entry(
    connection: AsyncConnection, vpd: str, closure: WorklistClosure, now: datetime
) -> CompletionResult:
    """Take an operator's word that a task is done. Raises DecisionError if it is not open."""
    row = (await connection.execute(_LOCK, {"vpd": vpd, "reference": closure.reference})).first()
    tasks = {task.reference: task for task in msgspec.convert(row.tasks if row else [], list[EsrTask])}
    done = tasks.pop(closure.reference, None)
    if row is None or done is None:
        raise DecisionError("the worklist has no entry with this reference. It may have closed already")
    key = {"person_id": row.person_id, "key": row.key}
    changes = {"tasks": to_json(list(tasks.values())), "amendment": to_json({done.reference: done.amendment})}
    await connection.execute(_CLOSE, {"vpd": vpd} | key | changes)
    decision = AuditedDecision(
        done.reference,
        "done",
        closure.who,
        closure.why,
        key,
        action="completions: done",
        about=done.reference,
        person_ids=[row.person_id],
    )
    await decision_store.record_decision(connection, vpd, decision, now)
    return CompletionResult(decision="done", **key)


_ENTRIES: Final = text(f"""
SELECT c.person_id, task, {EMPLOYEE_NUMBER} AS employee_number
FROM outbound.completions c, jsonb_array_elements(c.tasks) task
WHERE c.vpd = :vpd AND {HAS_TASKS} AND task->>'reference' > :after ORDER BY task->>'reference' LIMIT :limit
""")

_ADDITIONS: Final = text(f"SELECT c.*, {EMPLOYEE_NUMBER} AS employee_number FROM ({REJECTED_FOR_LEAVERS}) c")

_LOCK: Final = text("""
SELECT person_id, key, tasks FROM outbound.completions WHERE (vpd, person_id, key) = (
    SELECT vpd, person_id, key FROM outbound.items WHERE vpd = :vpd AND reference = :reference LIMIT 1) FOR UPDATE
""")

_CLOSE: Final = text("""
UPDATE outbound.completions SET tasks = CAST(:tasks AS jsonb), amendments = amendments || CAST(:amendment AS jsonb),
    waits_for = 'administrator', look_on = '0001-01-01'
WHERE (vpd, person_id, key) = (:vpd, :person_id, :key)
""")
"""The next decision ends the wait, and so requeues the completions that the record was in the way of."""
