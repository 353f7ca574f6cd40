"""NI numbers are published as soon as the settings require them, without waiting for a new file."""

from collections.abc import Mapping

import pytest

from shared.events import EmployeeChanged
from tests.service.people.rig import assignment, people_rigs, person

LINKED = {"accounts": {"link": {"by": "ni_number", "ni_number_field": "ni", "birth_date_field": "born"}}}


async def test_everyone_is_republished_when_ni_linking_is_switched(database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(database, passwords) as (before,), people_rigs(database, passwords, LINKED) as (linking,):
        staff = [
            record
            for person_id in ("1", "2")
            for record in (person(person_id, ni_number="QQ123456C"), assignment(person_id))
        ]
        await before.process(*staff)
        assert {(await before.person(person_id)).ni_number for person_id in ("1", "2")} == {""}
        await linking.run_until_idle()
        published = [(type(event), event.person.ni_number) for event in linking.published]
        assert published == [(EmployeeChanged, "QQ123456C")] * 2
    async with people_rigs(database, passwords) as (after,):
        await after.run_until_idle()
        assert {(await after.person(person_id)).ni_number for person_id in ("1", "2")} == {""}
        await after.process(*staff, file_no=9)
        assert len(after.published) == 2


async def test_a_trust_that_links_by_ni_number_from_the_first_day_is_derived_once(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(database, passwords, LINKED) as (rig,):
        await rig.run_until_idle()
        await rig.process(person("1", ni_number="QQ123456C"), assignment("1"))
    async with people_rigs(database, passwords, LINKED) as (later,):
        assert await later.people.tick() == 0


@pytest.mark.parametrize(
    "settings",
    [
        {"accounts": {"link": {"by": "auto", "ni_number_field": "ni"}}},
        {"agreements": [{"trust": "902", "purpose": "merger", "role": "old"}]},
    ],
)
async def test_auto_linking_gets_all_the_details_it_can_compare(database, passwords, settings):
    details = {"ni_number": "QQ123456C", "previous_last_name": "Mockford"}
    async with people_rigs(database, passwords, settings) as (rig,):
        await rig.process(person("1", office_email="", contact_email="f@home.example", **details), assignment("1"))
        found = await rig.person("1")
        assert (found.ni_number, found.previous_last_name, found.has_home_email) == ("QQ123456C", "Mockford", True)
