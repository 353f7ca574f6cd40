"""The upgrade marks completions that an earlier release may have echoed to ESR."""

from importlib import import_module

import pytest
from sqlalchemy import insert, text

from services.outbound.store.schema import COMPLETIONS, DELIVERIES, ITEMS
from tests.service.outbound.bench import VPD
from tests.service.outbound.reconciliation.conftest import FERN
from tests.support.tables import sample_row

MARK_SUSPECTS = import_module("services.outbound.migrations.versions.0025_suspected_echoes").MARK_SUSPECTS

FIRE = {"certification": "FIRE", "competence_name": "Fire", "achieved_on": "2026-01-05"}
MIDNIGHT = FIRE | {"completed_at": "2026-01-05T00:00:00+00:00"}
CORRECTED = FIRE | {"achieved_on": "2025-01-05"}


async def upgrade(outbound, completion=(), delivery=(), item=()) -> None:
    rows = (
        (COMPLETIONS, {"state": "confirmed", "content": MIDNIGHT} | dict(completion)),
        (DELIVERIES, {"state": "delivered", "kind": "certification", "content": FIRE} | dict(delivery)),
        (ITEMS, {"change": "new", "state": "confirmed"} | dict(item)),
    )
    async with outbound.context.work.engine.begin() as connection:
        for table, columns in rows:
            required = {column.name for column in table.c if not column.nullable and column.server_default is None}
            filler = {name: value for name, value in sample_row(table, VPD).items() if name in required}
            await connection.execute(insert(table).values(filler | {"person_id": FERN, "key": "1"} | columns))
        await connection.execute(text(MARK_SUSPECTS))


@pytest.mark.parametrize(
    ("rows", "is_listed"),
    [
        ({}, True),
        ({"delivery": {"there": True, "content": CORRECTED}}, True),
        ({"delivery": {"there": True, "content": {"competence_name": "Fire", "achieved_on": "2025-01-05"}}}, True),
        ({"completion": {"content": FIRE | {"completed_at": "2026-01-05T10:17:00+00:00"}}}, False),
        ({"completion": {"state": "held_by_esr"}}, False),
        ({"item": {"code": "B208"}}, False),
        ({"delivery": {"content": CORRECTED}}, False),
        ({"delivery": {"content": FIRE | {"certification": "HAND"}}}, False),
    ],
)
async def test_only_suspects_are_listed(start, rows, is_listed) -> None:
    outbound = await start("files")
    await upgrade(outbound, **rows)
    entries = [(entry.code, entry.completed_on, entry.can_repair) for entry in await outbound.entries()]
    assert entries == [("echoed-to-esr", "2026-01-05", False)] * is_listed


@pytest.mark.parametrize(
    "change", ["withdrawn = true", "barred = true", "content = jsonb_set(content, '{achieved_on}', '\"2026-01-06\"')"]
)
async def test_suspect_leaves_the_list_when_its_completion_changes(start, change) -> None:
    outbound = await start("files")
    await upgrade(outbound)
    async with outbound.context.work.engine.begin() as connection:
        await connection.execute(text(f"UPDATE outbound.completions SET {change}"))
    assert await outbound.entries() == []
