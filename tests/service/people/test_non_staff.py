"""Non-staff: people from a trust's own list, active between their dates and separate from ESR's people."""

from collections.abc import AsyncIterator, Mapping
from datetime import date, timedelta

import pytest
from sqlalchemy import text

from services.people.handlers import QUEUE
from tests.service.people.rig import TODAY, Rig, gone, listed, organisation, person, rigged

TOMORROW = TODAY + timedelta(days=1)
AS_ANOTHER = """
INSERT INTO people.facts (vpd, entity, key, slice, owner, file, file_no, line, data)
SELECT vpd, entity, 'v-12', slice, 'N-v-12', file, file_no, line, data || '{"reference": "v-12"}'
FROM people.facts WHERE key = 'V-12'
"""
"""Inserts a person stored under another spelling, from before references became case-insensitive."""


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[Rig]:
    async with rigged(database, passwords) as rigs:
        yield rigs[0]


async def test_a_volunteer_is_registered_from_the_first_day_and_ended_after_the_last(rig: Rig) -> None:
    await rig.take(listed(start=TOMORROW.isoformat(), end=TOMORROW.isoformat()))
    assert (rig.names(), (await rig.person("N-V1")).state) == ([], "unknown")
    await rig.on(TOMORROW)
    assert (rig.names(), (await rig.person("N-V1")).state) == (["NonStaffRegistered N-V1"], "non_staff")
    await rig.on(TOMORROW + timedelta(days=1))
    assert (rig.names(), (await rig.person("N-V1")).state) == (["NonStaffEnded N-V1"], "leaver")


async def test_all_that_the_list_says_is_told(rig: Rig) -> None:
    await rig.take(organisation())
    await rig.take(
        listed(
            middle_names="Q", email="o@mail.example", date_of_birth="1990-01-15", end="2026-12-31",
            organisation_id="O1", position_name="Guide",
        )
    )  # fmt: skip
    told = await rig.person("N-V1")
    assert (told.kind, told.first_name, told.middle_names, told.last_name) == ("volunteer", "Orla", "Q", "SpecimenV1")
    assert (told.email, told.birth_date, told.hire_date) == ("o@mail.example", "1990-01-15", "2026-01-01")
    assert (told.termination_date, told.organisation_name, told.position_name) == ("2026-12-31", "Ward 1", "Guide")
    assert rig.told[-1].cause.stream == "trust"


async def test_one_taken_off_the_list_or_changed_is_told_as_such_and_the_list_may_be_longer_again(rig: Rig) -> None:
    await rig.take(listed())
    await rig.take(listed(position_name="Guide"))
    await rig.take(gone("non_staff", "reference", "V1"))
    await rig.take(listed())
    assert rig.names() == [
        "NonStaffRegistered N-V1", "NonStaffRegistered N-V1", "NonStaffEnded N-V1", "NonStaffRegistered N-V1",
    ]  # fmt: skip


async def test_details_of_one_who_has_ended_are_never_told_as_a_termination(rig: Rig) -> None:
    await rig.take(listed(end="2026-02-01"))
    await rig.take(listed(end="2026-02-02"))
    assert rig.names() == ["NonStaffEnded N-V1", "NonStaffEnded N-V1"]


async def test_a_renamed_organisation_is_told_of_volunteers_too(rig: Rig) -> None:
    await rig.take(listed(organisation_id="O1"))
    await rig.take(organisation())
    assert (await rig.person("N-V1")).organisation_name == "Ward 1"


async def test_a_volunteer_never_meets_one_of_esrs_people(rig: Rig) -> None:
    await rig.take(person("V1"), listed())
    assert [(await rig.person(one)).state for one in ("V1", "N-V1")] == ["employee", "non_staff"]


async def test_a_reference_in_other_capitals_is_the_same_person(rig: Rig) -> None:
    await rig.take(listed("V-12"))
    await rig.take(listed("v-12", end="2026-02-01"))
    assert (await rig.person("N-V-12")).state == "leaver"
    await rig.take(gone("non_staff", "reference", "v-12"), listed("X-1"), listed("x-1", kind="bank"))
    assert [row[0] for row in await rig.rows("people", "person_id")] == ["N-V-12", "N-X-1"]
    assert ((await rig.person("N-V-12")).state, (await rig.person("N-X-1")).kind) == ("unknown", "bank")


async def test_a_reference_that_lost_its_zeros_is_asked_about(rig: Rig) -> None:
    await rig.take(listed("0047"))
    await rig.take(listed("47", end="2026-02-01"), gone("non_staff", "reference", "047"))
    assert [(one.queue, one.code) for one in rig.dead] == [(QUEUE, "L201")] * 2
    assert [row[0] for row in await rig.rows("people", "person_id")] == ["N-0047"]
    assert (await rig.person("N-0047")).state == "non_staff"


async def test_people_who_were_known_under_both_spellings_stay_two(rig: Rig) -> None:
    await rig.take(listed("V-12"))
    async with rig.work.engine.begin() as connection:
        await connection.execute(text(AS_ANOTHER))
    await rig.take(listed("v-12", kind="bank"), listed("V-12", kind="student"))
    assert [(await rig.person(one)).kind for one in ("N-v-12", "N-V-12")] == ["bank", "student"]
    await rig.take(listed("v-012"), listed("V-12", kind="other"))
    assert (await rig.person("N-V-12")).kind == "other"


async def test_a_person_of_esr_with_an_id_of_the_others_is_refused(rig: Rig) -> None:
    await rig.take(person("N-1"), person("2"))
    assert [row[0] for row in await rig.rows("people", "person_id")] == ["2"]
    assert [(one.queue, one.code) for one in rig.dead] == [(QUEUE, "R107")]


async def test_a_day_is_a_day_in_summer_too(rig: Rig) -> None:
    await rig.take(listed(end="2026-06-30"))
    assert await rig.rows("people", "due") == [(date(2026, 7, 1),)]
