"""Records what the LMS held before the bridge wrote to it. The first record of each value is the one that stays.

A record is stored before its write is sent, so a crash can leave one too many but never one too few.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from typing import Final, Literal

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.schema import EARLIER_VALUES
from shared.db.bulk import build_bulk_insert
from shared.events import TrainingCopy
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import Account, JobAssignment

Cause = Literal["link", "accounts", "training"]


class EarlierValue(msgspec.Struct, frozen=True, omit_defaults=True):
    """An account, job or achievement of a person before the bridge wrote it. Empty if the LMS did not have it."""

    person_id: str
    kind: Literal["account", "job", "training"]
    key: str = ""
    account: Account | None = None
    is_takeover: bool = False
    """Whether the bridge had never written to ``account``."""
    job: JobAssignment | None = None
    adopted_job: ExistingJob | None = None
    record_id: str = ""
    """The person ID that the achievement is stored under, which differs for a duplicate record."""
    copies: tuple[TrainingCopy, ...] = ()


async def record(connection: AsyncConnection, vpd: str, cause: Cause, values: Sequence[EarlierValue]) -> None:
    """Store the values that have no record yet."""
    if values:
        ordered = sorted(values, key=lambda value: (value.person_id, value.kind, value.key))
        columns = {name: [getattr(value, name) for value in ordered] for name in ("person_id", "kind", "key")}
        encoded = [msgspec.json.encode(value).decode() for value in ordered]
        await connection.execute(_INSERT, {"vpd": vpd, "cause": cause, "value": encoded} | columns)


async def load(
    connection: AsyncConnection, vpd: str, cause: Cause, people: Collection[str]
) -> defaultdict[str, list[EarlierValue]]:
    """Return these people's records."""
    values = defaultdict(list)
    for row in await connection.execute(_LOAD, {"vpd": vpd, "cause": cause, "people": sorted(people)}):
        values[row.person_id].append(msgspec.convert(row.value, EarlierValue))
    return values


async def list_people(connection: AsyncConnection, vpd: str, cause: Cause, limit: int) -> list[str]:
    """Return the first people who have records, in order of ID."""
    return list(await connection.scalars(_PEOPLE, {"vpd": vpd, "cause": cause, "limit": limit}))


async def delete(connection: AsyncConnection, vpd: str, causes: Sequence[Cause], people: Collection[str]) -> None:
    """Delete these people's records."""
    await connection.execute(_DELETE, {"vpd": vpd, "causes": list(causes), "people": sorted(people)})


_INSERT: Final = build_bulk_insert(
    EARLIER_VALUES, ("person_id", "kind", "key", "value"), scalars=("vpd", "cause"), on_conflict="ignore"
)

_LOAD: Final = text(
    "SELECT person_id, value FROM outbound.earlier_values WHERE vpd = :vpd AND cause = :cause "
    "AND person_id = ANY(CAST(:people AS text[])) ORDER BY person_id, kind, key"
)

_PEOPLE: Final = text(
    "SELECT DISTINCT person_id FROM outbound.earlier_values WHERE vpd = :vpd AND cause = :cause "
    "ORDER BY person_id LIMIT :limit"
)

_DELETE: Final = text(
    "DELETE FROM outbound.earlier_values WHERE vpd = :vpd AND cause = ANY(CAST(:causes AS text[])) "
    "AND person_id = ANY(CAST(:people AS text[]))"
)
