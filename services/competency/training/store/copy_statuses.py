"""Stores what ``outbound`` says has stopped training from reaching the other side."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from operator import attrgetter
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import IS_HELD
from services.competency.training.renewal.periods import parse_optional_day
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.holdings import Holding
from shared.db.bulk import build_unnest, execute_in_key_order, to_json
from shared.events import CopyStatusChanged

_KEY: Final = ("vpd", "person_id", "source", "key")


async def save_statuses(connection: AsyncConnection, received: Sequence[CopyStatusChanged]) -> None:
    """Store each decision's status. The highest revision wins."""
    ordered = sorted(received, key=attrgetter("revision"))
    rows = {attrgetter(*_KEY)(event): (event.revision, to_json(event.status)) for event in ordered}
    await execute_in_key_order(connection, _SAVE, (*_KEY, "revision", "status"), rows)


async def load_held_training(connection: AsyncConnection, vpd: str) -> dict[str, list[Holding]]:
    """Return the training that waits for approval, by person ID."""
    held = defaultdict(list)
    for row in await connection.execute(_HELD, {"vpd": vpd}):
        decision = msgspec.convert(row.decision, Decision)
        day = date.fromisoformat(decision.achieved_on)
        held[row.person_id].append(Holding(decision.competence_id, day, parse_optional_day(decision.valid_until)))
    return held


_SAVE: Final = text(f"""
WITH locked AS MATERIALIZED (SELECT t.* FROM {build_unnest(*_KEY, "status", revision="bigint")}
    CROSS JOIN LATERAL (SELECT FROM competency.decisions
        WHERE (vpd, person_id, source, key) = (t.vpd, t.person_id, t.source, t.key) FOR UPDATE) d)
UPDATE competency.decisions d
SET copy_status = NULLIF(CAST(locked.status AS jsonb), '{{}}'), copy_status_revision = locked.revision
FROM locked WHERE (d.vpd, d.person_id, d.source, d.key) = (locked.vpd, locked.person_id, locked.source, locked.key)
    AND d.copy_status_revision < locked.revision
""")

_HELD: Final = text(
    f"SELECT person_id, decision FROM competency.decisions WHERE vpd = :vpd AND {IS_HELD} AND verdict <> 'removed'"
)
