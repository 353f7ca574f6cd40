"""The search index follows the database, whichever replica writes to it."""

from collections.abc import Mapping
from functools import partial

from services.people.projection import PersonProjector
from services.people.search.index_cache import SearchIndexCache
from services.people.search.loading import load_people
from services.people.search.profiles import find_people
from shared.contracts.staff.people import PersonFinder
from tests.service.people.rig import VPD, assignment, people_rigs, person


async def test_a_search_sees_new_and_renamed_people(module_database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        cache = SearchIndexCache(partial(load_people, PersonProjector(rig.people.deriver, rig.work.clock)))

        async def find(text: str, vpd: str = VPD) -> list[str]:
            async with rig.work.engine.connect() as connection:
                matches = await find_people(connection, cache, vpd, PersonFinder(text=text))
            return [match.person_id for match in matches.people]

        await rig.process(person("1", last_name="Mockford"), assignment("1"))
        assert await find("mockford") == ["1"]
        await rig.process(person("1", last_name="Sampleton"))
        assert (await find("mockford"), await find("sampleton")) == ([], ["1"])
        await rig.process(person("2", last_name="Mockford"), assignment("2"))
        assert (await find("mockford"), await find(f"{VPD}-1"), await find("mockford", "992")) == (["2"], ["1"], [])

        # This hire's name is only in their facts until they start.
        ahead = {"effective_start": "2026-04-01"}
        await rig.process(person("3", last_name="Testwood", **ahead), assignment("3", **ahead))
        assert await find("testwood") == ["3"]
        await rig.process(person("3", last_name="Dummerby", **ahead))
        assert (await find("testwood"), await find("dummerby")) == ([], ["3"])

        await rig.process(
            person("4", employee_number="00123", applicant_number="AP77"), assignment("4", assignment_number="123-2")
        )
        assert [await find(text) for text in ("123", " 00123 ", "123-2", "4", "ap77", "124")] == [["4"]] * 5 + [[]]
