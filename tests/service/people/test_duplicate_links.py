"""Records of one trust list each other in ``Person.links`` while they are likely or confirmed duplicates."""

import asyncio
from collections.abc import AsyncIterator, Mapping

import pytest

from shared.events import PersonEvent, RecordLink
from tests.service.people.rig import VPD, PeopleRig, deletion, people_rigs, person
from tests.support.migrations import run_migration
from tests.support.people.duplicates import WHO, same_person


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[PeopleRig]:
    async with people_rigs(database, passwords) as rigs:
        yield rigs[0]


def published_links(rig: PeopleRig) -> dict[str, list[str]]:
    """Return the links in each record's latest event."""
    people = [event.person for event in rig.published if isinstance(event, PersonEvent)]
    return {record.person_id: [f"{link.person_id} {link.state}" for link in record.links] for record in people}


async def test_first_event_of_a_likely_duplicate_proposes_the_link(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2", ni_number=""))
    events = [event for event in rig.published if isinstance(event, PersonEvent) and event.person.person_id == "2"]
    assert [event.person.links for event in events] == [(RecordLink(VPD, "1", "duplicate", "proposed"),)]


async def test_twins_and_unsuccessful_applications_hold_back_no_account(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), same_person("2", ni_number="QQ999999D"), same_person("3", "APL"))
    assert published_links(rig) == {"1": [], "2": []}


async def test_proposal_ends_on_both_records_with_a_correction_deletion_or_decision(rig: PeopleRig) -> None:
    for ending in (same_person("2", ni_number="QQ999999D"), person("2"), deletion("person", "person_id", "2"), None):
        await rig.process(same_person("1"), same_person("2", ni_number=""))
        assert published_links(rig) == {"1": ["2 proposed"], "2": ["1 proposed"]}
        if ending:
            await rig.process(ending)
        else:
            await rig.commands.decide_duplicate(VPD, "1", "2", "different", **WHO)
        assert published_links(rig) == {"1": [], "2": []}


async def test_every_member_of_a_group_lists_every_other_until_it_is_undone(rig: PeopleRig) -> None:
    await rig.process(person("1"), person("2"), person("3"))
    await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO)
    await rig.commands.decide_duplicate(VPD, "2", "3", "same", **WHO)
    assert published_links(rig) == {
        "1": ["2 active", "3 active"],
        "2": ["1 active", "3 active"],
        "3": ["1 active", "2 active"],
    }
    await rig.commands.decide_duplicate(VPD, "2", "3", "undo", **WHO)
    assert published_links(rig) == {"1": ["2 active"], "2": ["1 active"], "3": []}


async def test_replicas_that_each_receive_one_record_of_a_pair_do_not_deadlock(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(database, passwords, replicas=2) as (first, other):
        for number, letter in enumerate("abcdefghij"):
            same = {"date_of_birth": "1990-01-15", "last_name": f"Mock{letter}"}
            await asyncio.gather(
                first.people.on_records(first.messages(person(f"1{number}", **same), file_no=number + 1)),
                other.people.on_records(other.messages(person(f"2{number}", **same), file_no=number + 1)),
            )
            assert (await first.person(f"1{number}")).links == (RecordLink(VPD, f"2{number}", "duplicate", "proposed"),)


async def test_undo_reaches_a_record_that_esr_has_deleted(rig: PeopleRig) -> None:
    await rig.process(person("1"), person("2"))
    await rig.process(deletion("person", "person_id", "1"))
    await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO)
    assert published_links(rig) == {"1": ["2 active"], "2": ["1 active"]}
    await rig.commands.decide_duplicate(VPD, "1", "2", "undo", **WHO)
    assert published_links(rig) == {"1": [], "2": []}


async def test_groups_confirmed_before_an_upgrade_publish_their_links(rig: PeopleRig, database: str) -> None:
    await rig.process(person("1"), person("2"))
    await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO)
    await run_migration(
        database, "people", "0009_duplicate_links", "UPDATE people.people SET person = person - 'links'"
    )
    rig.published.clear()
    await rig.work.engine.dispose()  # its prepared statements predate the migration
    await rig.run_until_idle()
    assert published_links(rig) == {"1": ["2 active"], "2": ["1 active"]}
