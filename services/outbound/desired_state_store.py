"""Stores events as desired state, using array upserts in which the highest revision wins."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

import msgspec
from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.desired_state import suspension_date
from services.outbound.schema import HIERARCHY, TRAINING_HISTORY
from shared import events
from shared.config.accounts import AccountPolicy
from shared.db.bulk import build_bulk_insert


async def upsert_people(
    connection: AsyncConnection, received: Sequence[events.PersonEvent], policies: Mapping[str, AccountPolicy]
) -> None:
    """Store each person's latest state, with the suspension date from the trust's policy."""
    newest: dict[tuple[str, ...], events.PersonEvent] = {}
    for event in sorted(received, key=lambda item: item.person.revision):
        newest[event.vpd, event.person.person_id] = event
    await upsert(
        connection,
        _ACCOUNTS,
        {
            key: {
                "revision": event.person.revision,
                "file_no": event.cause.file_no,
                "stream": event.cause.stream or "feed",
                "person": msgspec.json.encode(event.person).decode(),
                "closes_on": suspension_date(event.person, policies[event.vpd]) if event.vpd in policies else None,
            }
            for key, event in newest.items()
        },
        ("vpd", "person_id"),
    )


async def upsert_hierarchies(connection: AsyncConnection, received: Sequence[events.HierarchyChanged]) -> None:
    """Store the latest state of each organisation and position."""
    newest: dict[tuple[str, ...], events.HierarchyChanged] = {}
    for event in sorted(received, key=lambda item: item.revision):
        newest[event.vpd, event.kind, event.key] = event
    rows = {
        key: {
            "revision": event.revision,
            "file_no": event.cause.file_no,
            "said": msgspec.json.encode(event).decode(),
        }
        for key, event in newest.items()
    }
    await upsert(connection, _HIERARCHY, rows, ("vpd", "kind", "key"))


async def upsert_training_history(
    connection: AsyncConnection, received: Sequence[events.TrainingHistoryChanged]
) -> None:
    """Store each person's latest training history."""
    rows: dict[tuple[str, ...], Mapping[str, Any]] = {
        (event.vpd, event.person_id): {
            "revision": event.revision,
            "completions": msgspec.json.encode(event.completions).decode(),
            "removed": msgspec.json.encode(event.removed).decode(),
            "conflicts": msgspec.json.encode(event.conflicts).decode(),
        }
        for event in sorted(received, key=lambda item: item.revision)
    }
    await upsert(connection, _TRAINING_HISTORY, rows, ("vpd", "person_id"))


async def upsert_mirrors(connection: AsyncConnection, received: Sequence[events.CompetenceMirrored]) -> None:
    """Store ESR's own copies of completions, whether they arrive before or after the completion.

    If ESR deletes its copy, a completion that was withheld because of it is reconsidered.
    """
    newest = {
        (event.vpd, event.person_id, event.competence_id, event.completed_on): (event.revision, event.ended)
        for event in sorted(received, key=lambda item: (item.revision, not item.ended))
    }
    if newest:
        names = ("vpd", "person_id", "competence_id", "completed_on", "revision", "ended")
        columns = zip(*(key + state for key, state in sorted(newest.items())), strict=True)
        params = {name: list(column) for name, column in zip(names, columns, strict=True)}
        await connection.execute(_MIRRORS, params)
        await connection.execute(_RECHECK_COMPLETIONS, params)


async def upsert(
    connection: AsyncConnection,
    statement: TextClause,
    rows: Mapping[tuple[str, ...], Mapping[str, Any]],
    keys: Sequence[str],
) -> None:
    """Run an array upsert with rows sorted by key, to prevent deadlocks between replicas."""
    if not rows:
        return
    ordered = sorted(rows)
    columns: dict[str, list[Any]] = {name: [key[index] for key in ordered] for index, name in enumerate(keys)}
    for name in rows[ordered[0]]:
        columns[name] = [rows[key][name] for key in ordered]
    await connection.execute(statement, columns)


_ACCOUNTS: Final = text("""
INSERT INTO outbound.accounts AS held (vpd, person_id, revision, file_no, stream, person, closes_on, look_on, dirty,
    jobs_dirty)
SELECT vpd, person_id, revision, file_no, stream, CAST(person AS jsonb), closes_on, closes_on, true, true
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:revision AS bigint[]), CAST(:file_no AS bigint[]),
    CAST(:stream AS text[]), CAST(:person AS text[]), CAST(:closes_on AS date[]))
    AS t(vpd, person_id, revision, file_no, stream, person, closes_on)
ON CONFLICT (vpd, person_id) DO UPDATE SET revision = GREATEST(held.revision + 1, excluded.revision),
    own_person = CASE WHEN held.own_person IS NOT NULL THEN excluded.person END, file_no = excluded.file_no,
    stream = excluded.stream, person = excluded.person, closes_on = excluded.closes_on, look_on = excluded.look_on,
    dirty = true, jobs_dirty = true, refused = '', jobs_refused = '',
    released = held.released AND excluded.closes_on IS NOT NULL,
    directory_name = CASE WHEN held.person->>'employee_number' IS DISTINCT FROM excluded.person->>'employee_number'
        THEN '' ELSE held.directory_name END,
    matched = CASE WHEN held.matched = 'asked' OR held.matched = 'new' AND held.seen IS NULL AND held.not_before IS NULL
        THEN '' ELSE held.matched END
WHERE COALESCE(CAST(held.own_person->>'revision' AS bigint), held.revision) < excluded.revision
""")
"""The row of a record in a group also changes with the other records, so its revision may be ahead of its own."""

REDELIVER: Final = text(
    "UPDATE outbound.deliveries SET state = 'wanted', code = '', there = false, written = '[]' "
    "WHERE vpd = :vpd AND person_id = :person_id AND state IN ('delivered', 'refused') AND ended = ''"
)
"""Requeues deliveries that went to an account that is not the person's."""

_HIERARCHY: Final = build_bulk_insert(
    HIERARCHY,
    ("vpd", "kind", "key", "revision", "file_no", "said"),
    expressions={"dirty": "true", "refused": "''"},
    on_conflict="update",
    update_if="held.revision < excluded.revision",
)

_TRAINING_HISTORY: Final = build_bulk_insert(
    TRAINING_HISTORY,
    ("vpd", "person_id", "revision", "completions", "removed", "conflicts"),
    on_conflict="update",
    update_if="held.revision < excluded.revision",
)

_MIRROR_ROWS: Final = """unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:competence_id AS text[]),
    CAST(:completed_on AS text[]), CAST(:revision AS bigint[]), CAST(:ended AS boolean[]))
    AS t(vpd, person_id, competence_id, completed_on, revision, ended)"""

_MIRRORS: Final = text(
    "INSERT INTO outbound.mirrors AS held (vpd, person_id, competence_id, completed_on, revision, ended) "
    f"SELECT * FROM {_MIRROR_ROWS} ON CONFLICT (vpd, person_id, competence_id, completed_on) "
    "DO UPDATE SET revision = excluded.revision, ended = excluded.ended "
    "WHERE (held.revision, NOT held.ended) < (excluded.revision, NOT excluded.ended)"
)

_RECHECK_COMPLETIONS: Final = text(
    "UPDATE outbound.completions SET look_on = '0001-01-01' WHERE (vpd, person_id, key) IN ("
    f"SELECT c.vpd, c.person_id, c.key FROM {_MIRROR_ROWS} JOIN outbound.completions c USING (vpd, person_id) "
    "WHERE t.ended AND c.state = 'held_by_esr' AND c.content->>'competence_id' = t.competence_id "
    "AND c.content->>'achieved_on' = t.completed_on ORDER BY 1, 2, 3 FOR UPDATE OF c)"
)
