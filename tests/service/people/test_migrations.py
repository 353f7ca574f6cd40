"""The migrations that convert what earlier releases stored."""

from tests.service.people.rig import organisation, people_rigs, person
from tests.support.migrations import run_migration


async def test_stored_organisations_become_versions_and_everyone_is_queued(database, passwords):
    async with people_rigs(database, passwords) as start:
        rig = start()
        await rig.process(organisation(), person("1"))
        facts = await rig.rows("facts", "entity, key, slice, file_no, line")
        assert "organisation_version" in [entity for entity, *_ in facts]
        forget = "DELETE FROM people.facts WHERE entity = 'organisation_version'"
        await run_migration(database, "people", "0014_one_behaviour", forget)
        assert await rig.rows("facts", "entity, key, slice, file_no, line") == facts
        assert await rig.rows("again", "person_id") == [("1",)]
