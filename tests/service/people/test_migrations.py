"""The migrations that convert what earlier releases stored."""

from tests.service.people.rig import people_rigs, person
from tests.support.migrations import run_migration


async def test_everyone_is_queued(database, passwords):
    async with people_rigs(database, passwords) as (rig,):
        await rig.process(person("1"))
        await run_migration(database, "people", "0014_one_behaviour")
        assert await rig.rows("again", "person_id") == [("1",)]
