"""NI numbers are published as soon as the settings require them, without waiting for a new file."""

from collections.abc import Mapping

from shared.events import EmployeeChanged
from tests.service.people.rig import assignment, person, rigged

LINKED = {"accounts": {"link": {"by": "ni_number", "ni_number_field": "ni", "birth_date_field": "born"}}}


async def test_everyone_is_told_anew_when_a_trust_begins_to_link_by_ni_number_and_when_it_ends_that(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords) as (before,), rigged(database, passwords, LINKED) as (since,):
        staff = [said for one in ("1", "2") for said in (person(one, ni_number="QQ123456C"), assignment(one))]
        await before.take(*staff)
        assert {(await before.person(one)).ni_number for one in ("1", "2")} == {""}
        await since.settle()
        told = [(type(one), one.person.ni_number) for one in since.told]
        assert told == [(EmployeeChanged, "QQ123456C")] * 2
    async with rigged(database, passwords) as (after,):
        await after.settle()
        assert {(await after.person(one)).ni_number for one in ("1", "2")} == {""}
        await after.take(*staff, file_no=9)
        assert len(after.told) == 2


async def test_a_trust_that_links_by_ni_number_from_the_first_day_is_derived_once(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(database, passwords, LINKED) as (rig,):
        await rig.settle()
        await rig.take(person("1", ni_number="QQ123456C"), assignment("1"))
    async with rigged(database, passwords, LINKED) as (later,):
        assert await later.people.tick() == 0
