"""Stores a completion's history: the LMS's report, withdrawal, withholding and later differences in ESR."""

from collections.abc import Sequence

from sqlalchemy import or_
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.intake import Row, insert_new
from services.confirmations.schema import COMPLETIONS, DIFFERENCES
from shared import events


async def save_history(connection: AsyncConnection, received: Sequence[events.Event]) -> None:
    """Store completion events other than sending. The highest revision of each kind wins."""
    completed = [_completed_row(event) for event in received if isinstance(event, events.CertificationCompleted)]
    withdrawn = [
        _key_columns(event) | {"withdrawn": event.revision, "withdrawn_reason": event.reason}
        for event in received
        if isinstance(event, events.CertificationWithdrawn)
    ]
    withheld = [
        _key_columns(event) | {"withheld": event.revision, "withheld_code": event.code}
        for event in received
        if isinstance(event, events.CompletionWithheld)
    ]
    await _upsert_newest(connection, completed, "revision")
    await _upsert_newest(connection, withdrawn, "withdrawn")
    await _upsert_newest(connection, withheld, "withheld")
    await insert_new(
        connection,
        DIFFERENCES,
        [_difference_row(event) for event in received if isinstance(event, events.AchievementMissing)],
    )


async def _upsert_newest(connection: AsyncConnection, rows: Sequence[Row], revision: str) -> None:
    newest: dict[tuple[str, str, str], Row] = {}
    for row in sorted(rows, key=lambda entry: int(entry[revision])):
        newest[row["vpd"], row["person_id"], row["key"]] = row
    if not newest:
        return
    statement = insert(COMPLETIONS).values([newest[key] for key in sorted(newest)])
    first = next(iter(newest.values()))
    updates = {name: statement.excluded[name] for name in first if name not in ("vpd", "person_id", "key")}
    await connection.execute(
        statement.on_conflict_do_update(
            index_elements=["vpd", "person_id", "key"],
            set_=updates,
            where=or_(COMPLETIONS.c[revision] < statement.excluded[revision], COMPLETIONS.c[revision] == 0),
        )
    )


def _key_columns(
    event: events.CertificationCompleted | events.CertificationWithdrawn | events.CompletionWithheld,
) -> Row:
    return {"vpd": event.vpd, "person_id": event.person_id, "key": event.key}


def _completed_row(event: events.CertificationCompleted) -> Row:
    return _key_columns(event) | {
        "revision": event.revision, "stream": event.cause.stream, "file": event.cause.file,
        "file_no": event.cause.file_no, "certification": event.certification, "competence_id": event.competence_id,
        "competence_name": event.competence_name, "achieved_on": event.achieved_on, "expires_on": event.expires_on,
        "reason": event.reason,
    }  # fmt: skip


def _difference_row(event: events.AchievementMissing) -> Row:
    return {
        "vpd": event.vpd, "reference": event.reference, "file": event.cause.file, "difference": event.difference,
        "file_no": event.cause.file_no, "person_id": event.person_id, "key": event.key, "held": event.held,
    }  # fmt: skip
