"""Queries for shared training. Only a fact's source writes it, while it holds its own person's lock."""

from collections.abc import Collection, Sequence
from typing import Final

import msgspec
from sqlalchemy import delete, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import FACTS, PEOPLE, SHARED_UPDATES
from services.competency.training.store.people import AWAITS_FILE, PersonKey
from services.competency.training.translation.shared_training import ENTITY, SharedTraining
from shared.db.conditions import has_rows


async def load_shared(connection: AsyncConnection, recipient: PersonKey, source: str) -> list[SharedTraining]:
    """Return the training that a record has received from another."""
    rows = await connection.scalars(_SHARED, {"vpd": recipient[0], "owner": recipient[1], "source": source})
    return [msgspec.convert(data, SharedTraining) for data in rows]


async def replace_shared(
    connection: AsyncConnection, recipient: PersonKey, source: str, records: Sequence[SharedTraining]
) -> None:
    """Replace the training that a record has received from another."""
    vpd, owner = recipient
    row = {"vpd": vpd, "owner": owner, "entity": ENTITY}
    await connection.execute(delete(FACTS).filter_by(**row).where(FACTS.c.data["source"].astext == source))
    if records:
        row |= {"slice": "", "file": ""}
        await connection.execute(
            insert(FACTS).values(**row, file_no=0, line=0),
            [{"key": f"{owner}|{source}|{item.element_id}", "data": msgspec.to_builtins(item)} for item in records],
        )


async def save_recipients(connection: AsyncConnection, source: PersonKey, recipients: Collection[str]) -> None:
    """Store the keys of the records that hold a record's training."""
    row = update(PEOPLE).filter_by(vpd=source[0], person_id=source[1])
    await connection.execute(row.values(shared_with=sorted(recipients)))


async def note_updates(connection: AsyncConnection, people: Collection[PersonKey]) -> None:
    """Have these people derived again. Unlike the queue, this takes no lock, so it may follow the people's locks."""
    if people:
        await connection.execute(insert(SHARED_UPDATES), [{"vpd": vpd, "person_id": key} for vpd, key in people])


async def has_updates(connection: AsyncConnection) -> bool:
    """Whether anyone waits to be derived again."""
    return await connection.scalar(select(SHARED_UPDATES.c.number).limit(1)) is not None


async def claim_updates(connection: AsyncConnection) -> set[PersonKey]:
    """Remove and return the people to derive again, except those whose ESR file is still being processed."""
    return {(row.vpd, row.person_id) for row in await connection.execute(_CLAIM)}


_SHARED: Final = text(
    "SELECT data FROM competency.facts WHERE (vpd, owner) = (:vpd, :owner) "
    f"AND entity = '{ENTITY}' AND data->>'source' = :source"
)

_READY: Final = f"""
SELECT u.vpd, u.number FROM competency.shared_updates u WHERE NOT COALESCE((
    SELECT {AWAITS_FILE} FROM competency.people p WHERE (p.vpd, p.person_id) = (u.vpd, u.person_id)), false)
"""

_CLAIM: Final = text(
    "DELETE FROM competency.shared_updates "
    f"WHERE (vpd, number) IN ({_READY} FOR UPDATE OF u SKIP LOCKED) RETURNING vpd, person_id"
)

HAS_UPDATES: Final = has_rows("competency.shared_updates")
