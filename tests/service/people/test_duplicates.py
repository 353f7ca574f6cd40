"""Records that may be the same person are flagged, never merged automatically, and decided reversibly."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from typing import Any

import pytest
from sqlalchemy import text

from services.people.duplicates import pairs
from shared.errors import DecisionError
from shared.events import DuplicatePersonSuspected, PersonEvent
from tests.service.people.rig import (
    VPD,
    PeopleRig,
    application,
    assignment,
    deletion,
    non_staff_record,
    people_rigs,
    person,
)
from tests.support.audit import read_entries
from tests.support.features import find_issues
from tests.support.people.duplicates import WHO, same_person
from tests.support.trust_settings import build_trust_config


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[PeopleRig]:
    async with people_rigs(database, passwords) as rigs:
        yield rigs[0]


async def duplicate_pairs(rig: PeopleRig) -> list[tuple[Any, ...]]:
    return await rig.rows("duplicates", "person_id, other_person_id, agree, state")


async def test_two_records_that_agree_on_all_three_are_suspected_once(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), same_person("2", "APL"), application("2"))
    assert await duplicate_pairs(rig) == [("1", "2", ["ni_number", "birth_date", "last_name"], "open")]
    assert [name for name in rig.take_events() if name.startswith("Dup")] == [
        "DuplicatePersonSuspected 1 2 ni_number,birth_date,last_name"
    ]
    await rig.process(same_person("1"), same_person("2", "APL"))
    assert rig.take_events() == []


@pytest.mark.parametrize(
    ("other", "agree"),
    [
        ({"ni_number": "QQ999999D"}, ["birth_date", "last_name"]),  # twins
        ({"ni_number": ""}, ["birth_date", "last_name"]),
        ({"last_name": "Rowan"}, ["ni_number", "birth_date"]),
        ({"date_of_birth": "1990-01-16"}, ["ni_number", "last_name"]),
        ({"last_name": "Rowan", "previous_last_name": "MOCK-FORD"}, ["ni_number", "birth_date", "last_name"]),
    ],
)
async def test_two_records_that_agree_on_two_are_suspected_with_what_agrees(
    rig: PeopleRig, other: dict[str, str], agree: list[str]
) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2", **other))
    assert await duplicate_pairs(rig) == [("1", "2", agree, "open")]


@pytest.mark.parametrize(
    "other", [{"ni_number": "", "last_name": "Rowan"}, {"ni_number": "", "date_of_birth": "1980-02-02"}]
)
async def test_one_matching_field_is_not_enough(rig: PeopleRig, other: dict[str, str]) -> None:
    await rig.process(same_person("1"), same_person("2", **other))
    assert await duplicate_pairs(rig) == []


async def test_values_shared_by_too_many_records_are_ignored(rig: PeopleRig) -> None:
    await rig.process(*(same_person(str(number), ni_number="") for number in range(pairs.MAX_SHARED_RECORDS + 1)))
    assert await duplicate_pairs(rig) == []
    await rig.process(same_person("100", ni_number=""))
    assert await duplicate_pairs(rig) == []


async def test_records_up_to_the_shared_limit_are_compared(rig: PeopleRig) -> None:
    await rig.process(*(same_person(str(number), ni_number="") for number in range(pairs.MAX_SHARED_RECORDS)))
    assert len(await duplicate_pairs(rig)) == pairs.MAX_SHARED_RECORDS * (pairs.MAX_SHARED_RECORDS - 1) / 2


async def test_records_in_different_trusts_are_not_compared(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2"), vpd="992")
    assert await duplicate_pairs(rig) == []


async def test_previous_last_name_is_matched(rig: PeopleRig) -> None:
    await rig.process(same_person("1", ni_number=""))
    await rig.process(same_person("2", ni_number="", last_name="Rowan"))
    assert await duplicate_pairs(rig) == []
    await rig.process(same_person("2", ni_number="", last_name="Rowan", previous_last_name="Mockford"))
    assert await duplicate_pairs(rig) == [("1", "2", ["birth_date", "last_name"], "open")]


async def test_name_in_an_earlier_slice_counts_as_a_previous_name(rig: PeopleRig) -> None:
    await rig.process(same_person("1", ni_number=""))
    later = same_person("2", ni_number="", last_name="Rowan", effective_start="2026-01-01")
    await rig.process(same_person("2", ni_number="", effective_end="2025-12-31"), later)
    assert await duplicate_pairs(rig) == [("1", "2", ["birth_date", "last_name"], "open")]


async def test_pair_closes_and_reopens_as_the_records_change(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), same_person("2", last_name="Rowan"))
    await rig.process(same_person("2", last_name="Rowan", ni_number="QQ999999D"))
    assert await duplicate_pairs(rig) == [("1", "2", [], "gone")]
    await rig.process(same_person("2"))
    assert (await duplicate_pairs(rig))[0][3] == "open"
    suspicions = [event for event in rig.published if isinstance(event, DuplicatePersonSuspected)]
    assert [event.agree for event in suspicions] == [
        ("ni_number", "birth_date"),
        ("ni_number", "birth_date", "last_name"),
    ]


async def test_deleted_person_is_not_a_duplicate(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), same_person("2"))
    await rig.process(deletion("person", "person_id", "2"))
    assert await duplicate_pairs(rig) == [("1", "2", [], "gone")]


async def test_a_volunteer_who_is_an_employee_too_is_suspected(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(non_staff_record(last_name="Mockford", date_of_birth="1990-01-15"))
    assert await duplicate_pairs(rig) == [("1", "N-V1", ["birth_date", "last_name"], "open")]


async def test_pair_split_across_two_replicas_is_detected(database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(database, passwords, replicas=2) as (first, other):
        for number in range(0, 40, 2):
            same = {"date_of_birth": "1990-01-15", "last_name": f"Mock{'abcdefghijklmnopqrst'[number // 2]}"}
            await asyncio.gather(
                first.people.on_records(first.messages(person(f"{number:02}", **same), file_no=number + 1)),
                other.people.on_records(other.messages(person(f"{number + 1:02}", **same), file_no=number + 2)),
            )
        assert len(await duplicate_pairs(first)) == 20


async def test_candidates_are_looked_up_by_index(rig: PeopleRig) -> None:
    insert_many = text(
        "INSERT INTO people.facts SELECT '991', 'person', n::text, '2020-01-01', n::text, 'F', 1, n, "
        "jsonb_build_object('ni_number', 'X' || n, 'last_name', 'Name' || n, 'date_of_birth', '19' || n % 90) "
        "FROM generate_series(1, 20000) n"
    )
    params = {"vpd": [VPD], "person_id": ["a"], "ni_number": ["X7"], "birth": ["1990-01-15"], "name": ["mockford"]}
    async with rig.work.engine.begin() as connection:
        await connection.execute(insert_many)
        plan = await connection.execute(text(f"EXPLAIN {pairs._CANDIDATES.text}"), params)
        steps = " ".join(row[0] for row in plan)
    assert "facts_by_ni_number" in steps
    assert "facts_by_birth_and_name" in steps
    assert "facts_by_birth_and_previous_name" in steps
    assert "Seq Scan on facts" not in steps


# --- operator decisions -----------------------------------------------------------------------------------------


async def test_same_points_the_secondary_record_at_the_primary(rig: PeopleRig) -> None:
    await rig.process(same_person("1", "APL"), application("1"), same_person("2"), assignment("2"))
    rig.take_events()
    result = await rig.commands.decide_duplicate(VPD, "2", "1", "same", **WHO)
    assert result.to_json() == {"person_id": "1", "other_person_id": "2", "state": "same"}
    assert ((await rig.person("1")).same_as, (await rig.person("2")).same_as) == ("2", "")
    assert rig.take_events() == ["ApplicantChanged 1", "EmployeeChanged 2"]
    assert await duplicate_pairs(rig) == [("1", "2", ["ni_number", "birth_date", "last_name"], "same")]


async def test_primary_record_changes_with_employment_state(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), same_person("2", "APL"), application("2"))
    await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO)
    assert (await rig.person("2")).same_as == "1"
    rig.published.clear()
    await rig.process(same_person("1", "EX_EMP"), file_no=9)
    assert ((await rig.person("1")).same_as, (await rig.person("2")).same_as) == ("2", "")
    causes = {event.person.person_id: event.cause.file_no for event in rig.published if isinstance(event, PersonEvent)}
    assert causes == {"1": 9, "2": 9}


async def test_latest_hire_is_the_primary_of_three_records(rig: PeopleRig) -> None:
    await rig.process(*(same_person(person_id, hire_date=f"20{person_id}-01-01") for person_id in ("20", "22", "21")))
    await rig.commands.decide_duplicate(VPD, "20", "21", "same", **WHO)
    await rig.commands.decide_duplicate(VPD, "21", "22", "same", **WHO)
    assert [(await rig.person(person_id)).same_as for person_id in ("20", "21", "22")] == ["22", "22", ""]
    async with rig.work.reading() as connection:  # 20 and 22 need no decision of their own
        assert await pairs.list_pairs(connection, VPD, "open", 10) == []
        assert await find_issues("people", connection, [build_trust_config(vpd=VPD)], rig.work.clock.now()) == []
    await rig.commands.decide_duplicate(VPD, "21", "22", "undo", **WHO)
    assert [(await rig.person(person_id)).same_as for person_id in ("20", "21", "22")] == ["21", "", ""]


async def test_different_is_remembered_and_not_asked_again(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), same_person("2", last_name="Rowan"))
    await rig.commands.decide_duplicate(VPD, "1", "2", "different", **WHO)
    rig.take_events()
    await rig.process(same_person("2"))
    assert rig.take_events() == ["EmployeeChanged 2"]
    assert (await duplicate_pairs(rig))[0][3] == "different"


async def test_undo_reopens_the_pair_and_decisions_are_audited(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), same_person("2"))
    await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO)
    await rig.commands.decide_duplicate(VPD, "1", "2", "undo", "kim", "they are twins")
    assert (await duplicate_pairs(rig))[0][3] == "open"
    assert {(await rig.person(person_id)).same_as for person_id in ("1", "2")} == {""}
    assert [(row.verb, row.key, row.who, row.why) for row in await read_entries(rig.work.engine)] == [
        ("same", "1 2", "sam", "checked the papers"),
        ("undo", "1 2", "kim", "they are twins"),
    ]


@pytest.mark.parametrize(
    ("one", "other", "decision", "why"),
    [("1", "1", "same", "x"), ("1", "nobody", "same", "x"), ("1", "2", "undo", "x"), ("1", "2", "same", " ")],
)
async def test_invalid_decision_is_rejected_and_changes_nothing(
    rig: PeopleRig, one: str, other: str, decision: str, why: str
) -> None:
    await rig.process(same_person("1"), same_person("2"))
    before = await rig.snapshot()
    with pytest.raises(DecisionError):
        await rig.commands.decide_duplicate(VPD, one, other, decision, "sam", why)  # type: ignore[arg-type]
    assert await rig.snapshot() == before
    assert await read_entries(rig.work.engine) == []


@pytest.mark.parametrize(
    ("columns", "details"),
    [
        ({"ni_number": "QQ123457C"}, "NI number"),
        ({"first_name": "Paula", "ni_number": ""}, "first name"),
        (
            {"first_name": "Basil", "last_name": "Draftley", "date_of_birth": "1961-07-08"},
            "birth date, first",
        ),
    ],
)
async def test_records_that_contradict_each_other_are_merged_only_with_a_confirmation(rig, columns, details):
    await rig.process(same_person("1", first_name="Paul"), same_person("2", **{"first_name": "Paul"} | columns))
    with pytest.raises(DecisionError, match=f"not the same: {details}"):
        await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO)
    assert ("same",) not in await rig.rows("duplicates", "state")
    await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO, is_confirmed=True)
    assert await rig.rows("duplicates", "state") == [("same",)]
