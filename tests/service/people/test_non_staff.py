"""Non-staff: people from a trust's own list, active between their dates and separate from ESR's people."""

from collections.abc import AsyncIterator, Mapping
from datetime import date, timedelta

import pytest
from sqlalchemy import text

from services.people.handlers import QUEUE
from tests.service.people.rig import TODAY, PeopleRig, deletion, non_staff_record, organisation, people_rigs, person

TOMORROW = TODAY + timedelta(days=1)
INSERT_LOWER_CASE_COPY = """
INSERT INTO people.facts (vpd, entity, key, slice, owner, file, file_no, line, data)
SELECT vpd, entity, 'v-12', slice, 'N-v-12', file, file_no, line, data || '{"reference": "v-12"}'
FROM people.facts WHERE key = 'V-12'
"""
"""Inserts a person stored under another spelling, from before references became case-insensitive."""


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[PeopleRig]:
    async with people_rigs(database, passwords) as rigs:
        yield rigs[0]


async def test_a_volunteer_is_registered_from_the_first_day_and_ended_after_the_last(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(start=TOMORROW.isoformat(), end=TOMORROW.isoformat()))
    assert (rig.take_events(), (await rig.person("N-V1")).state) == ([], "unknown")
    await rig.advance_to(TOMORROW)
    assert (rig.take_events(), (await rig.person("N-V1")).state) == (["NonStaffRegistered N-V1"], "non_staff")
    await rig.advance_to(TOMORROW + timedelta(days=1))
    assert (rig.take_events(), (await rig.person("N-V1")).state) == (["NonStaffEnded N-V1"], "leaver")


async def test_every_column_of_the_list_is_used(rig: PeopleRig) -> None:
    await rig.process(organisation())
    await rig.process(
        non_staff_record(
            middle_names="Q", email="o@mail.example", date_of_birth="1990-01-15", end="2026-12-31",
            organisation_id="O1", position_name="Guide",
        )
    )  # fmt: skip
    volunteer = await rig.person("N-V1")
    assert (volunteer.kind, volunteer.first_name, volunteer.middle_names, volunteer.last_name) == (
        "volunteer",
        "Orla",
        "Q",
        "SpecimenV1",
    )
    assert (volunteer.email, volunteer.birth_date, volunteer.hire_date) == (
        "o@mail.example",
        "1990-01-15",
        "2026-01-01",
    )
    assert (volunteer.termination_date, volunteer.organisation_name, volunteer.position_name) == (
        "2026-12-31",
        "Ward 1",
        "Guide",
    )
    assert rig.published[-1].cause.stream == "trust"


async def test_change_removal_and_return_are_each_published(rig: PeopleRig) -> None:
    await rig.process(non_staff_record())
    await rig.process(non_staff_record(position_name="Guide"))
    await rig.process(deletion("non_staff", "reference", "V1"))
    await rig.process(non_staff_record())
    assert rig.take_events() == [
        "NonStaffRegistered N-V1", "NonStaffRegistered N-V1", "NonStaffEnded N-V1", "NonStaffRegistered N-V1",
    ]  # fmt: skip


async def test_change_after_the_end_is_not_an_employee_termination(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(end="2026-02-01"))
    await rig.process(non_staff_record(end="2026-02-02"))
    assert rig.take_events() == ["NonStaffEnded N-V1", "NonStaffEnded N-V1"]


async def test_organisation_name_is_updated_for_volunteers(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(organisation_id="O1"))
    await rig.process(organisation())
    assert (await rig.person("N-V1")).organisation_name == "Ward 1"


async def test_volunteer_and_esr_ids_do_not_collide(rig: PeopleRig) -> None:
    await rig.process(person("V1"), non_staff_record())
    assert [(await rig.person(person_id)).state for person_id in ("V1", "N-V1")] == ["employee", "non_staff"]


async def test_references_are_case_insensitive(rig: PeopleRig) -> None:
    await rig.process(non_staff_record("V-12"))
    await rig.process(non_staff_record("v-12", end="2026-02-01"))
    assert (await rig.person("N-V-12")).state == "leaver"
    await rig.process(
        deletion("non_staff", "reference", "v-12"), non_staff_record("X-1"), non_staff_record("x-1", kind="bank")
    )
    assert [row[0] for row in await rig.rows("people", "person_id")] == ["N-V-12", "N-X-1"]
    assert ((await rig.person("N-V-12")).state, (await rig.person("N-X-1")).kind) == ("unknown", "bank")


async def test_reference_without_its_leading_zeros_is_dead_lettered(rig: PeopleRig) -> None:
    await rig.process(non_staff_record("0047"))
    await rig.process(non_staff_record("47", end="2026-02-01"), deletion("non_staff", "reference", "047"))
    assert [(letter.queue, letter.code) for letter in rig.dead] == [(QUEUE, "L201")] * 2
    assert [row[0] for row in await rig.rows("people", "person_id")] == ["N-0047"]
    assert (await rig.person("N-0047")).state == "non_staff"


async def test_people_who_were_known_under_both_spellings_stay_two(rig: PeopleRig) -> None:
    await rig.process(non_staff_record("V-12"))
    async with rig.work.engine.begin() as connection:
        await connection.execute(text(INSERT_LOWER_CASE_COPY))
    await rig.process(non_staff_record("v-12", kind="bank"), non_staff_record("V-12", kind="student"))
    assert [(await rig.person(person_id)).kind for person_id in ("N-v-12", "N-V-12")] == ["bank", "student"]
    await rig.process(non_staff_record("v-012"), non_staff_record("V-12", kind="other"))
    assert (await rig.person("N-V-12")).kind == "other"


async def test_esr_person_with_a_non_staff_id_is_rejected(rig: PeopleRig) -> None:
    await rig.process(person("N-1"), person("2"))
    assert [row[0] for row in await rig.rows("people", "person_id")] == ["2"]
    assert [(letter.queue, letter.code) for letter in rig.dead] == [(QUEUE, "R107")]


async def test_due_date_is_correct_in_summer_time(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(end="2026-06-30"))
    assert await rig.rows("people", "due") == [(date(2026, 7, 1),)]


NO_END = {"absent_columns": "action end"}


async def list_open_days(rig: PeopleRig, *days: str) -> list[str]:
    found = []
    for day in days:
        await rig.advance_to(date.fromisoformat(f"2026-{day}"))
        found += [day] if (await rig.person("N-V1")).state == "non_staff" else []
    return found


@pytest.mark.parametrize(
    ("later", "open_days"),
    [
        (("06-01", "06-26"), ["03-05", "03-26", "06-10"]),
        (("03-20", "04-17"), ["03-05", "03-26", "04-01"]),
        (("03-09", "04-03"), ["03-26", "04-01"]),
        (("03-02", "03-10"), ["03-05"]),
    ],
    ids=["another placement", "a little overlap", "moved", "shortened"],
)
async def test_later_list_adds_a_period_or_corrects_one(rig: PeopleRig, later, open_days) -> None:
    await rig.process(non_staff_record(start=f"2026-{later[0]}", end=f"2026-{later[1]}"), file_no=2)
    await rig.process(non_staff_record(start="2026-03-02", end="2026-03-27"), file_no=1)
    assert await list_open_days(rig, "03-05", "03-26", "04-01", "06-10") == open_days


async def test_repeated_row_undoes_a_later_change(rig: PeopleRig) -> None:
    for end in ("2026-02-01", "2026-12-31", "2026-02-01"):
        await rig.process(non_staff_record(end=end))
    assert (await rig.person("N-V1")).state == "leaver"


async def test_absent_columns_keep_their_values_and_empty_ones_do_not(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(email="o@mail.example", middle_names="Q", position_name="Guide"))
    await rig.process(non_staff_record(absent_columns="email position_name"))
    volunteer = await rig.person("N-V1")
    assert (volunteer.email, volunteer.middle_names, volunteer.position_name) == ("o@mail.example", "", "Guide")


async def test_new_start_needs_the_column_for_its_end(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(end="2026-02-01"))
    await rig.process(non_staff_record(start="2026-03-01", **NO_END))
    assert ([letter.code for letter in rig.dead], (await rig.person("N-V1")).state) == (["L203"], "leaver")


async def test_start_between_two_periods_needs_the_column_for_its_end(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(end="2026-02-01"), non_staff_record(start="2026-06-01", end="2026-06-26"))
    await rig.process(non_staff_record(start="2026-03-01", **NO_END))
    assert ([letter.code for letter in rig.dead], (await rig.person("N-V1")).state) == (["L203"], "leaver")


async def test_removal_is_lifted_only_by_a_list_that_could_have_repeated_it(rig: PeopleRig) -> None:
    await rig.process(non_staff_record(), deletion("non_staff", "reference", "V1"))
    await rig.process(non_staff_record(email="o@mail.example", **NO_END))
    assert (await rig.person("N-V1")).state == "unknown"
    await rig.process(non_staff_record(absent_columns="end"))
    assert ((await rig.person("N-V1")).state, rig.dead) == ("non_staff", [])


async def test_row_without_an_end_stays_with_its_period_when_that_is_repeated(rig: PeopleRig) -> None:
    ended, current = non_staff_record(end="2026-02-01"), non_staff_record(start="2026-03-01", end="2026-03-27")
    await rig.process(ended, current)
    await rig.process(non_staff_record(email="o@mail.example", **NO_END))
    await rig.process(ended)
    assert (await rig.person("N-V1")).state == "non_staff"
