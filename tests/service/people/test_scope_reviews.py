"""A value of the restriction that matches nobody changes nobody's standing until it is answered."""

from contextlib import asynccontextmanager
from datetime import timedelta

import pytest

from tests.service.people.rig import TODAY, VPD, assignment, organisation, people_rigs, person

BANK = {"payrolls": ["Bank Weekly"]}


def employ(person_id, payroll="Monthly", ward="O1", **columns):
    return person(person_id), assignment(person_id, payroll_name=payroll, organisation_id=ward, **columns)


@pytest.fixture
def open_trust(database, passwords):
    """Person 1 is on the monthly payroll in Oak Ward, and 2 and 3 are bank staff in Ash Ward."""

    @asynccontextmanager
    async def start(**restriction):
        async with people_rigs(database, passwords, {"people": restriction}) as (rig,):
            wards = organisation("O1", "Oak Ward"), organisation("O2", "Ash Ward"), organisation("O3", "Elm Ward")
            await rig.process(
                *wards, *employ("1"), *employ("2", "Bank Weekly", "O2"), *employ("3", "Bank Weekly", "O2")
            )
            yield rig

    return start


async def describe(rig):
    """Return who is in scope, and whether a value is in question."""
    people = "".join(
        person_id for person_id, state in await rig.rows("people", "person_id, state") if state == "employee"
    )
    return people, (await rig.restrictions.show(VPD, 10)).unmatched is not None


@pytest.mark.parametrize(
    ("restriction", "expected"),
    [
        ({"exclude": {"organisations": ["ASH  ward"]}}, ("1", False)),
        ({"exclude": {"payrolls": ["\u201cBank Weekly\u201d"]}}, ("1", False)),
        ({"exclude": {"organisations": ["Elm Ward"]}}, ("123", False)),
        ({"exclude": {"organisations": ["Ash Wrad"]}}, ("1", True)),
        ({"exclude": {"payrolls": ["Agency"]}}, ("", True)),
        ({"include": {"payrolls": ["Monthly", "Bank Weakly"]}}, ("1", True)),
    ],
)
async def test_first_restriction_is_compared_with_the_first_file(open_trust, restriction, expected):
    async with open_trust(**restriction) as rig:
        assert await describe(rig) == expected


@pytest.mark.parametrize(
    ("restriction", "files"),
    [
        (BANK, [employ("2", "Flexible", "O2"), employ("3", "Flexible", "O2")]),
        (BANK, [employ("2", "Monthly", "O2"), employ("3", "Monthly", "O2")]),
        ({"organisations": ["O2"]}, [employ("2", ward="O9"), employ("3", ward="O9")]),
        ({"organisations": ["Ash Ward"]}, [[organisation("O2", "Ward 12")]]),
    ],
    ids=["renamed", "merged", "renumbered", "renamed ward"],
)
@pytest.mark.parametrize(("side", "before", "after"), [("exclude", "1", "123"), ("include", "23", "")])
async def test_changed_target_changes_nothing_until_it_is_accepted(open_trust, restriction, files, side, before, after):
    async with open_trust(**{side: restriction}) as rig:
        rig.take_events()
        for part in files:  # one file, in several batches
            await rig.people.on_records(rig.messages(*part, file_no=2))
            await rig.run_until_idle()
        await rig.people.settle_scope(VPD, 2)
        assert await describe(rig) == (before, True)
        about_employees = {event for event in rig.take_events() if event.startswith("Employee")}
        assert about_employees <= {f"EmployeeChanged {person_id}" for person_id in before}

        await rig.decide_restriction("a.nother", "it has closed")
        await rig.run_until_idle()
        assert await describe(rig) == (after, False)


async def test_question_holds_only_the_people_whom_it_concerns(open_trust):
    async with open_trust(exclude=BANK) as rig:
        tomorrow = TODAY + timedelta(days=1)
        renamed = [employ(key, "Flexible", effective_start=tomorrow.isoformat())[1] for key in "23"]
        await rig.process(*renamed)
        await rig.advance_to(tomorrow)
        await rig.process(*employ("4"), *employ("5", "Flexible"))
        assert await describe(rig) == ("14", True)

        await rig.process(person("1", actual_termination_date=TODAY.isoformat()))
        assert await describe(rig) == ("4", True)


async def test_ordinary_moves_and_the_last_holders_leaving_ask_nothing(open_trust):
    async with open_trust(exclude=BANK) as rig:
        await rig.process(*employ("2"))
        await rig.process(person("3", actual_termination_date="2026-02-01"), *employ("4"))
        await rig.process(*employ("5", "New Payroll"))
        assert await describe(rig) == ("1245", False)
