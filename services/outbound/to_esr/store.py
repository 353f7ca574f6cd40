"""Queries for completions bound for ESR: those awaiting a decision, and the decisions made."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import RowMapping, select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.schema import COUNTERS
from services.outbound.to_esr import history
from services.outbound.to_esr.content import CompletionContent, parse_content, person_columns
from services.outbound.to_esr.decision_types import DesiredCompletion, NextStep, PersonSummary
from services.outbound.to_esr.esr_state import CompletionItem
from services.outbound.to_esr.stage_store import IS_ROLLING_BACK, MAY_BE_SENT
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.events import Person

IMMEDIATELY: Final = date.min
"""The ``look_on`` value that means: decide at the next file, whatever the day."""

FILES_READ_COUNTER: Final = "files_read"
"""The Unix time of ingest's latest ``FilesRead``."""

CompletionKey = tuple[str, str]
"""Identifies a completion within a trust by (person ID, key)."""


@dataclass(frozen=True, slots=True)
class CompletionCase:
    """A completion awaiting a decision, with all the inputs to it."""

    person_id: str
    key: str
    revision: int
    event_data: dict[str, Any]
    desired: DesiredCompletion
    items: tuple[CompletionItem, ...]
    person: Person | None
    barred: bool
    is_approved: bool
    """Whether the withdrawal of this revision has passed the guard."""
    state: str
    code: str
    is_rolling_back: bool = False
    """Whether it must leave ESR because the completions stage is being rolled back."""
    fault_column: str = ""

    @property
    def person_summary(self) -> PersonSummary | None:
        """The person as the rules need them, or None until ESR has sent the person."""
        if self.person is None or not self.person.last_name:
            return None
        return PersonSummary(self.person.state, self.person.revision, person_columns(self.person))


async def lock_pending(
    connection: AsyncConnection,
    trust: TrustConfig,
    day: date,
    after: CompletionKey,
    rows: int,
    *,
    only_withdrawn: bool = False,
) -> list[CompletionKey]:
    """Lock and return the next completions awaiting a decision, in key order, unless plan mode holds them back.

    A separate statement loads them, so that it sees everything committed before the lock was acquired.
    """
    params = {"vpd": trust.vpd, "day": day, "person_id": after[0], "key": after[1], "rows": rows}
    flags = {"only_withdrawn": only_withdrawn, "is_planning": trust.is_planning}
    return [(row.person_id, row.key) for row in await connection.execute(_LOCK_PENDING, params | flags)]


async def list_undecided(connection: AsyncConnection, vpd: str, after: CompletionKey, rows: int) -> list[CompletionKey]:
    """Return the next completions that are pending or that depend on the trust's policy, without locking them."""
    params = {"vpd": vpd, "person_id": after[0], "key": after[1], "rows": rows}
    return [(row.person_id, row.key) for row in await connection.execute(_UNDECIDED, params)]


async def load_cases(
    connection: AsyncConnection, trust: TrustConfig, day: date, keys: Sequence[CompletionKey]
) -> list[CompletionCase]:
    """Load the given completions, ordered by key."""
    params = {
        "vpd": trust.vpd,
        "is_planning": trust.is_planning,
        "person_id": [part for part, _ in keys],
        "key": [part for _, part in keys],
        **await history.build_parameters(connection, trust, day),
    }
    return [_row_to_case(row) for row in (await connection.execute(_CASES, params)).mappings()]


def _row_to_case(row: RowMapping) -> CompletionCase:
    return CompletionCase(
        person_id=row["person_id"],
        key=row["key"],
        revision=row["revision"],
        event_data=row["content"],
        desired=DesiredCompletion(
            parse_content(row["content"]),
            is_active=not (row["withdrawn"] or row["barred"] or row["is_rolling_back"]),
            abandoned=row["given_up"] == row["revision"],
            resend_requested=row["asked"],
            held_by_esr=row["mirrored"],
            awaits_withdrawal=row["after_another"],
            newer_removed=row["content"].get("newer_removed", 0),
            is_outdated_history=bool(row["is_outdated_history"]),
        ),
        items=tuple(row_to_item(item) for item in row["items"] or ()),
        person=msgspec.convert(row["person"], Person) if row["person"] else None,
        barred=row["barred"],
        is_approved=row["approved_revision"] >= row["revision"],
        state=row["state"],
        code=row["code"],
        is_rolling_back=row["is_rolling_back"],
        fault_column=row["fault_column"],
    )


def row_to_item(row: Mapping[str, Any]) -> CompletionItem:
    """Convert a row of the ``items`` table, read as JSON."""
    overdue_since = row["overdue_since"]
    return CompletionItem(
        reference=row["reference"],
        change=row["change"],
        content=msgspec.convert(row["content"], CompletionContent),
        state=row["state"],
        replaces=row["replaces"],
        code=row["code"],
        esr_record_id=row["esr_record_id"],
        overdue_since=datetime.fromisoformat(overdue_since).astimezone(LONDON).date() if overdue_since else None,
        written_on=datetime.fromisoformat(row["written_at"]).astimezone(LONDON).date(),
        person_revision=row["person_revision"],
        person=row["person"],
    )


async def save_decisions(
    connection: AsyncConnection, vpd: str, decided: Sequence[tuple[CompletionCase, NextStep]]
) -> None:
    """Store completions' new states and next decision dates. The caller must hold their locks."""
    if not decided:
        return
    await connection.execute(
        _SAVE,
        {
            "vpd": vpd,
            "person_id": [case.person_id for case, _ in decided],
            "key": [case.key for case, _ in decided],
            "state": ["written" if step.change else step.state for _, step in decided],
            "code": [step.code for _, step in decided],
            "waits_for": ["answer" if step.change else step.waits_for for _, step in decided],
            "fault_column": [step.fault_column for _, step in decided],
            "look_on": [step.look_on for _, step in decided],
        },
    )


async def get_counter(connection: AsyncConnection, vpd: str, name: str) -> int:
    """Return a counter's value, or 0 if it is unset. The caller must hold the trust's lock."""
    query = select(COUNTERS.c.value).where(COUNTERS.c.vpd == vpd, COUNTERS.c.name == name)
    return int(await connection.scalar(query) or 0)


async def set_counter(connection: AsyncConnection, vpd: str, name: str, value: int) -> None:
    """Set a counter."""
    row = insert(COUNTERS).values(vpd=vpd, name=name, value=value)
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "name"], set_={"value": value}))


async def requeue_by_state(connection: AsyncConnection, vpd: str, states: Sequence[str]) -> int:
    """Requeue the completions in these states for the next file, after a change of policy."""
    return (await connection.execute(_REQUEUE, {"vpd": vpd, "state": list(states)})).rowcount


_LOCK_PENDING: Final = text(
    "SELECT c.person_id, c.key FROM outbound.completions c WHERE c.vpd = :vpd AND c.look_on <= :day "
    "AND (c.person_id, c.key) > (:person_id, :key) AND c.file_no <= "
    "COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = c.vpd AND g.stream = 'lms'), 0) "
    f"AND (c.withdrawn OR NOT :only_withdrawn) AND {MAY_BE_SENT} "
    "ORDER BY c.person_id, c.key LIMIT :rows FOR UPDATE OF c"
)

_UNDECIDED: Final = text(
    "SELECT person_id, key FROM outbound.completions WHERE vpd = :vpd AND (person_id, key) > (:person_id, :key) "
    "AND (look_on IS NOT NULL OR state IN ('waiting', 'withheld')) ORDER BY person_id, key LIMIT :rows"
)

# OFFSET 0 forces a lookup by key for each row, even before the table has statistics.
_CASES: Final = text(f"""
SELECT c.person_id, c.key, c.revision, c.content, c.withdrawn, c.barred, c.given_up, c.asked, c.state, c.code,
    c.fault_column, c.approved_revision, COALESCE(a.own_person, a.person) AS person,
    {IS_ROLLING_BACK} AS is_rolling_back,
    {history.IS_OUTDATED_HISTORY} AS is_outdated_history,
    EXISTS (SELECT FROM outbound.mirrors m WHERE (m.vpd, m.person_id, m.competence_id, m.completed_on) =
        (c.vpd, c.person_id, c.content->>'competence_id', c.content->>'achieved_on') AND NOT m.ended) AS mirrored,
    EXISTS (SELECT FROM outbound.completions o CROSS JOIN LATERAL (
        SELECT i.change, i.state FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (o.vpd, o.person_id, o.key)
        ORDER BY i.file_number DESC, i.position DESC LIMIT 1) AS last
        WHERE (o.vpd, o.person_id) = (c.vpd, c.person_id) AND o.key <> c.key AND (o.withdrawn OR o.barred)
        AND o.state IN ('waiting', 'written', 'sent', 'confirmed') AND last.state <> 'rejected'
        AND (last.change, last.state) <> ('withdrawal', 'confirmed')
        AND o.content->>'competence_id' = c.content->>'competence_id'
        AND o.content->>'achieved_on' >= c.content->>'achieved_on') AS after_another,
    (SELECT jsonb_agg(to_jsonb(i) ORDER BY i.file_number, i.position) FROM outbound.items i
        WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)) AS items
FROM unnest(CAST(:person_id AS text[]), CAST(:key AS text[])) AS t(person_id, key)
CROSS JOIN LATERAL (SELECT * FROM outbound.completions o
    WHERE (o.vpd, o.person_id, o.key) = (:vpd, t.person_id, t.key) OFFSET 0) c
LEFT JOIN outbound.accounts a ON (a.vpd, a.person_id) = (c.vpd, c.person_id)
ORDER BY c.person_id, c.key
""")

_SAVE: Final = text(
    "UPDATE outbound.completions c SET state = t.state, code = t.code, waits_for = t.waits_for, look_on = t.look_on, "
    "fault_column = t.fault_column, asked = false "
    "FROM unnest(CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:state AS text[]), "
    "CAST(:code AS text[]), CAST(:waits_for AS text[]), CAST(:look_on AS date[]), "
    "CAST(:fault_column AS text[])) "
    "AS t(person_id, key, state, code, waits_for, look_on, fault_column) "
    "WHERE (c.vpd, c.person_id, c.key) = (:vpd, t.person_id, t.key)"
)

_REQUEUE: Final = text(
    "UPDATE outbound.completions SET look_on = '0001-01-01' WHERE vpd = :vpd AND state = ANY(CAST(:state AS text[]))"
)
