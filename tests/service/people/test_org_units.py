"""Positions and organisations: their own events, and their effect on the people assigned to them."""

from collections.abc import AsyncIterator, Mapping
from datetime import date, timedelta

import pytest

from shared.events import HierarchyChanged
from tests.service.people.rig import TODAY, PeopleRig, assignment, deletion, organisation, people_rigs, person, position

TOMORROW = TODAY + timedelta(days=1)


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[PeopleRig]:
    async with people_rigs(database, passwords) as rigs:
        yield rigs[0]


async def test_person_has_current_position_and_organisation_details(rig: PeopleRig) -> None:
    await rig.process(
        organisation(), position(job_staff_group="Nursing", job_role="Staff Nurse"), person(),
        assignment(position_id="P1", position_name="Old name", organisation_id="O1"),
    )  # fmt: skip
    employee = await rig.person("1")
    assert (employee.position_id, employee.position_name, employee.organisation_name) == ("P1", "Nurse", "Ward 1")
    assert (employee.staff_group, employee.job_role) == ("Nursing", "Staff Nurse")
    assert rig.take_events() == [
        "HierarchyChanged organisation O1 Ward 1 True", "HierarchyChanged position P1 Nurse True", "EmployeeChanged 1",
    ]  # fmt: skip


async def test_late_or_changed_position_updates_its_people(rig: PeopleRig) -> None:
    await rig.process(person(), assignment(position_id="P1"), person("2"), assignment("2"))
    await rig.process(position())
    assert (await rig.person("1")).position_name == "Nurse"
    rig.take_events()
    await rig.process(position(name="Matron"))
    assert rig.take_events() == ["HierarchyChanged position P1 Matron True", "EmployeeChanged 1"]


async def test_person_event_is_caused_by_the_file_that_changed_the_org(rig: PeopleRig) -> None:
    await rig.process(person(), assignment(organisation_id="O1"), file_no=1)
    await rig.process(organisation(), file_no=5)
    assert [event.cause.file_no for event in rig.published][-1] == 5


async def test_job_role_change_publishes_only_person_events(rig: PeopleRig) -> None:
    await rig.process(position(), person(), assignment(position_id="P1"))
    rig.take_events()
    await rig.process(position(job_role="Sister"))
    assert rig.take_events() == ["EmployeeChanged 1"]


async def test_unchanged_position_publishes_nothing(rig: PeopleRig) -> None:
    await rig.process(position(), person(), assignment(position_id="P1"))
    rig.take_events()
    await rig.process(position())
    assert rig.take_events() == []
    assert await rig.rows("again", "person_id") == []


async def test_new_position_slice_takes_effect_on_its_date(rig: PeopleRig) -> None:
    later = position(name="Matron", effective_from=TOMORROW.isoformat())
    await rig.process(position(effective_to=TODAY.isoformat()), later, person(), assignment(position_id="P1"))
    rig.take_events()
    await rig.advance_to(TOMORROW)
    assert rig.take_events() == ["HierarchyChanged position P1 Matron True", "EmployeeChanged 1"]
    assert (await rig.person("1")).position_name == "Matron"


async def test_an_organisation_ends_the_day_after_its_last_day(rig: PeopleRig) -> None:
    await rig.process(organisation(effective_to=TODAY.isoformat()))
    rig.take_events()
    await rig.advance_to(TOMORROW)
    assert rig.take_events() == ["HierarchyChanged organisation O1 Ward 1 False"]


async def test_deleted_organisation_is_inactive_and_keeps_its_name(rig: PeopleRig) -> None:
    await rig.process(organisation(), person(), assignment(organisation_id="O1"))
    rig.take_events()
    await rig.process(deletion("organisation", "organisation_id", "O1"))
    assert rig.take_events() == ["HierarchyChanged organisation O1 Ward 1 False", "EmployeeChanged 1"]
    assert (await rig.person("1")).organisation_name == ""


async def test_deleted_organisation_is_active_when_sent_again(rig: PeopleRig) -> None:
    await rig.process(organisation(parent_organisation_id="O0"))
    await rig.process(deletion("organisation", "organisation_id", "O1"))
    await rig.process(organisation(parent_organisation_id="O0"))
    changes = [event for event in rig.published if isinstance(event, HierarchyChanged)]
    assert [(event.revision, event.active, event.parent) for event in changes] == [
        (1, True, "O0"), (2, False, "O0"), (3, True, "O0"),
    ]  # fmt: skip


async def test_future_organisation_is_not_published_before_its_date(rig: PeopleRig) -> None:
    await rig.process(organisation(effective_from=TOMORROW.isoformat()))
    assert rig.take_events() == []
    await rig.advance_to(TOMORROW)
    assert rig.take_events() == ["HierarchyChanged organisation O1 Ward 1 True"]


async def test_large_organisation_is_derived_in_several_batches(rig: PeopleRig) -> None:
    people = [person(str(number)) for number in range(700)]
    await rig.process(*people, *(assignment(str(number), organisation_id="O1") for number in range(700)))
    await rig.people.on_records(rig.messages(organisation()))
    assert [len(await rig.rows("again", "person_id")) for _ in range(3) if await rig.people.tick()] == [200, 0]
    assert {row[0] for row in await rig.rows("people", "person ->> 'organisation_name'")} == {"Ward 1"}


async def test_reassigned_assignment_leaves_its_former_owner(rig: PeopleRig) -> None:
    await rig.process(person("1"), person("2"), assignment("1", "80"))
    await rig.process(assignment("2", "80"))
    assert [len((await rig.person(person_id)).jobs) for person_id in ("1", "2")] == [0, 1]


@pytest.mark.parametrize("newest_first", [False, True])
async def test_newest_record_decides_who_owns_an_assignment(rig: PeopleRig, newest_first: bool) -> None:
    files = [
        (3, [person("1"), person("2"), assignment("1", "80")]),
        (4, [assignment("2", "80", effective_start="2026-01-05")]),
    ]
    for file_no, entries in reversed(files) if newest_first else files:
        await rig.process(*entries, file_no=file_no)
    assert [len((await rig.person(person_id)).jobs) for person_id in ("1", "2")] == [0, 1]


async def test_dates_far_ahead_are_due_on_their_day_and_not_before(rig: PeopleRig) -> None:
    start = date(2031, 5, 1)
    await rig.process(person(), assignment(), assignment(key="9", effective_start=start.isoformat()))
    assert (await rig.rows("people", "due")) == [(start,)]
