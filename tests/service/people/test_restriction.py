"""Restricting who is in scope: the first setting applies at once; a change is previewed, then applied."""

import asyncio
from collections.abc import Mapping
from datetime import date
from typing import Any

import pytest

from services.people import store
from services.people.record_parsing import parse_deletion, parse_fact
from shared import records
from shared.db.facts import FactStore
from shared.errors import DecisionError
from shared.events.terms import NO_CAUSE
from tests.service.people.rig import (
    VPD,
    PeopleRig,
    RawRecord,
    application,
    assignment,
    non_staff_record,
    people_rigs,
    person,
    position,
)

BANK: Mapping[str, Any] = {"people": {"exclude": {"payrolls": ["Bank"]}}}


def staff() -> list[RawRecord]:
    return [
        person("1"), assignment("1", payroll_name="Monthly"),
        person("2"), assignment("2", payroll_name="bank"),
        person("3", "APL"), application("3", payroll_name="BANK"),
        person("4"), assignment("4", payroll_name="bank"), assignment("4", "99", payroll_name="Monthly"),
    ]  # fmt: skip


async def states(rig: PeopleRig) -> dict[str, str]:
    return dict(await rig.rows("people", "person_id, state"))


async def test_the_first_restriction_is_applied_at_once(database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(database, passwords, BANK) as (rig,):
        await rig.process(*staff())
        assert await states(rig) == {"1": "employee", "2": "out_of_scope", "3": "out_of_scope", "4": "employee"}
        assert rig.take_events() == ["EmployeeChanged 1", "EmployeeChanged 4"]
        status = (await rig.restrictions.show(VPD, 10)).to_json()
    assert status["applied"]["content"] == {"exclude": {"payrolls": ["Bank"]}}
    assert (status["applied"]["who"], status["waiting"], status["effect"]) == ("bridge.yaml", None, {})


async def test_a_starter_is_hired_but_not_one_who_was_there_on_the_first_day(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(database, passwords) as (rig,):
        await rig.process(person("1", hire_date="2026-03-02"), assignment("1"))
        await rig.advance_to(date(2026, 3, 6))
        await rig.process(person("2", hire_date="2026-03-05"), assignment("2"))
        assert rig.take_events() == ["EmployeeChanged 1", "EmployeeHired 2"]


async def test_changed_restriction_is_previewed_then_applied_and_audited(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(database, passwords) as (rig,):
        await rig.process(*staff())
    async with people_rigs(database, passwords, BANK) as (rig,):
        rig.file_no = 7
        await rig.process(person("5"), assignment("5", payroll_name="Bank"))
        assert (await states(rig))["5"] == "employee"
        status = (await rig.restrictions.show(VPD, 2)).to_json()
        assert (status["applied"]["content"], status["waiting"]) == ({}, {"exclude": {"payrolls": ["Bank"]}})
        assert status["effect"] == {
            "employee to out_of_scope": {"people": 2, "person_ids": ["2", "5"]},
            "applicant to out_of_scope": {"people": 1, "person_ids": ["3"]},
        }
        rig.take_events()
        await rig.decide_restriction("sam", "bank staff have their own LMS")
        await rig.run_until_idle()
        assert sorted(rig.take_events()) == ["ApplicantWithdrawn 3", "EmployeeTerminated 2", "EmployeeTerminated 5"]
        again = (await rig.restrictions.show(VPD, 2)).to_json()
        assert (again["waiting"], again["applied"]["why"]) == (None, "bank staff have their own LMS")
        assert [(entry["who"], entry["action"]) for entry in again["history"]] == [("sam", "restrict")]
        with pytest.raises(DecisionError):
            await rig.decide_restriction("sam", "once more")


async def test_a_restriction_widened_again_brings_people_back(database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(database, passwords, BANK) as (rig,):
        await rig.process(*staff())
    async with people_rigs(database, passwords) as (rig,):
        await rig.decide_restriction("sam", "all of them")
        await rig.run_until_idle()
        assert sorted(rig.take_events()) == ["ApplicantChanged 3", "EmployeeChanged 2"]


async def test_restriction_by_staff_group_follows_the_position(database: str, passwords: Mapping[str, str]) -> None:
    settings = {"people": {"include": {"staff_groups": ["Nursing"]}}}
    async with people_rigs(database, passwords, settings) as (rig,):
        await rig.process(person(), assignment(position_id="P1"), position(job_staff_group="Estates"))
        assert (await states(rig))["1"] == "out_of_scope"
        await rig.process(position(job_staff_group="Nursing"))
        assert (await states(rig))["1"] == "employee"


async def test_non_staff_are_not_restricted(database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(database, passwords, {"people": {"include": {"payrolls": ["Monthly"]}}}) as (rig,):
        await rig.process(non_staff_record())
        assert await states(rig) == {"N-V1": "non_staff"}


async def test_applying_a_restriction_waits_for_running_derivations(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(database, passwords) as (first,), people_rigs(database, passwords, BANK) as (other,):
        await first.process(person("0"), assignment("0", payroll_name="Bank"))
        batch = records.sort_out(
            first.messages(person("1"), assignment("1", payroll_name="Bank")), parse_fact, parse_deletion
        )
        await FactStore("people").commit(first.work.engine, batch, store.enqueue_former_owners)
        async with first.work.unit() as unit:
            rules = await first.people.deriver.lock_rules(unit, [VPD])
            applying = asyncio.create_task(other.decide_restriction("sam", "bank staff learn elsewhere"))
            await asyncio.wait([applying], timeout=0.5)
            assert not applying.done()
            await first.people.deriver.update_people(unit, rules, {(VPD, "1"): NO_CAUSE})
        await applying
        await other.run_until_idle()
        assert await states(first) == {"0": "out_of_scope", "1": "out_of_scope"}
