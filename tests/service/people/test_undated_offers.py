"""An offer without any date lapses a year after the bridge learned of it."""

from datetime import timedelta
from itertools import permutations

import pytest

from shared.esr.translation.vocabulary import SINCE_EVER
from tests.service.people.random_records import clear_tables
from tests.service.people.rig import TODAY, application, deletion, people_rigs, person
from tests.support.migrations import run_migration

UNDATED = {"effective_start": SINCE_EVER, "replaces_earlier": "Y"}
APPLICANT = person("1", "APL", **UNDATED)
OFFERED = person("1", "APL", applicant_status="OFFERED", **UNDATED)
WITHDRAWN = person("1", "EX_APL", **UNDATED)
STATUS = ("person.detail", {"person_id": "1", "details": "applicant_status", "applicant_status": "OFFERED"})


def undated_application(key="71"):
    kind, columns = application(assignment_id=key, **UNDATED)
    del columns["projected_hire_date"]
    return kind, columns


async def read_state(rig, days):
    await rig.advance_to(TODAY + timedelta(days=days))
    return (await rig.person("1")).state


@pytest.mark.parametrize("lines", [[OFFERED], [APPLICANT, STATUS], [APPLICANT, undated_application()]])
async def test_offer_lapses_although_files_repeat_it(database, passwords, lines):
    async with people_rigs(database, passwords) as (rig,):
        await rig.process(*lines)
        assert await read_state(rig, 300) == "applicant"
        await rig.process(*[(kind, columns | {"title": "Dr"}) for kind, columns in lines])
        assert [await read_state(rig, days) for days in (365, 366)] == ["applicant", "out_of_scope"]
        await rig.process(*lines)
        assert await read_state(rig, 367) == "out_of_scope"


@pytest.mark.parametrize("line", [undated_application("72"), application(projected_hire_date="2027-06-01", **UNDATED)])
async def test_new_application_or_projected_date_reopens_it(database, passwords, line):
    async with people_rigs(database, passwords) as (rig,):
        await rig.process(APPLICANT, undated_application())
        assert await read_state(rig, 400) == "out_of_scope"
        await rig.process(line)
        assert await read_state(rig, 401) == "applicant"


@pytest.mark.parametrize("ending", [WITHDRAWN, deletion("person", "person_id", "1")])
async def test_later_offer_to_the_same_person_has_its_own_year(database, passwords, ending):
    async with people_rigs(database, passwords) as (rig,):
        for days, line in ((0, OFFERED), (50, ending), (400, OFFERED)):
            await read_state(rig, days)
            await rig.process(line)
        assert [await read_state(rig, days) for days in (765, 766)] == ["applicant", "out_of_scope"]


@pytest.mark.parametrize(
    "nights",
    [
        {0: [OFFERED], 100: [WITHDRAWN, OFFERED]},
        {0: [OFFERED], 100: [WITHDRAWN, OFFERED, WITHDRAWN], 103: [OFFERED]},
        {0: [OFFERED, WITHDRAWN], 3: [OFFERED]},
    ],
)
async def test_order_and_repeats_do_not_change_the_day(database, passwords, nights):
    busiest = max(nights, key=lambda days: len(nights[days]))
    results = []
    for order in permutations(range(len(nights[busiest]))):
        async with people_rigs(database, passwords) as (rig,):
            await clear_tables(rig)
            for days, lines in nights.items():
                await rig.advance_to(TODAY + timedelta(days=days))
                files = [rig.messages(line) for line in lines]
                for index in order * 2 if days == busiest else [0]:
                    await rig.people.on_records(files[index])
            results.append(await rig.snapshot())
    assert all(result == results[0] for result in results)


async def test_offer_from_an_earlier_release_counts_from_the_upgrade(database, passwords):
    async with people_rigs(database, passwords) as (rig,):
        await rig.process(OFFERED)
        earlier = ("DELETE FROM people.facts WHERE entity <> 'person'", "UPDATE people.people SET due = NULL")
        await run_migration(database, "people", "0017_undated_offers", *earlier)
        assert [await read_state(rig, days) for days in (10, 375, 376)] == ["applicant", "applicant", "out_of_scope"]
