"""A batch may concern more people than fit in memory with their histories."""

import asyncio

from services.competency.training.translation.domain import decide
from shared.db.facts import FactStore
from tests.service.competency.compliance_rig import FIRE, achieved, person, running_rig


async def test_everyone_in_a_batch_is_decided_with_a_few_loaded_at_a_time(database, passwords, monkeypatch):
    people, loaded, load_live = list("12345"), [], FactStore.load_live

    async def record_load(self, connection, owners):
        loaded.append(len(owners))
        return await load_live(self, connection, owners)

    monkeypatch.setattr("services.competency.training.derivation.deriver.PEOPLE_IN_MEMORY", 2)
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(*map(person, people))
        monkeypatch.setattr(FactStore, "load_live", record_load)
        await rig.deliver_records(*(achieved(key, FIRE, "2025-01-10", key=key) for key in people))
        assert await rig.rows("decisions", "person_id, verdict") == [(key, "certification") for key in people]
    assert loaded == [2, 2, 1]


async def test_other_work_runs_between_two_people(database, passwords, monkeypatch):
    steps = []

    def record_decision(*arguments, **options):
        steps.append("person")
        asyncio.get_running_loop().call_soon(steps.append, "other work")
        return decide(*arguments, **options)

    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(*map(person, "12"))
        monkeypatch.setattr("services.competency.training.derivation.deriver.decide", record_decision)
        await rig.deliver_records(*(achieved(key, FIRE, "2025-01-10", key=key) for key in "12"))
    assert steps == ["person", "other work"] * 2
