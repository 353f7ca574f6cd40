"""Records that are one person beyond doubt are merged unasked. Any doubt is still a question."""

import pytest

from tests.service.people.rig import VPD, application, non_staff_record, people_rigs, person
from tests.support.audit import read_entries
from tests.support.people.duplicates import WHO

NAMES = {"first_name": "Paula", "last_name": "Testley", "date_of_birth": "1990-01-15"}
STUDENT = non_staff_record(**NAMES)


def record(key, kind="EMP", **details):
    return person(key, kind, **(NAMES | {"ni_number": "QQ204816A", "hire_date": f"202{key}-01-01"} | details))


def leaver(key="1", **details):
    return record(key, "EX_EMP", **details)


@pytest.fixture
async def rig(database, passwords, request):
    async with people_rigs(database, passwords, getattr(request, "param", {})) as rigs:
        yield rigs[0]


async def list_states(rig):
    return [state for (state,) in await rig.rows("duplicates", "state")]


MERGED = {
    "employee": [leaver(), record("2")],
    "old record last": [record("2"), leaver()],
    "applicant": [leaver(), record("2", "APL"), application("2")],
    "before leaving": [record("1"), leaver(effective_start="2026-04-01"), record("2")],
    "leaving entered late": [record("1"), record("2"), leaver()],
    "married": [leaver(), record("2", last_name="Mock", previous_last_name="Testley")],
    "number added later": [leaver(), record("2", ni_number=""), record("2")],
    "withdrawn applicant": [record("1", "APL"), application("1"), record("1", "EX_APL"), record("2")],
    "student": [STUDENT, record("2")],
}
ASKED = {
    "twin": [leaver(), record("2", first_name="Petra", ni_number="QQ204817A")],
    "twin with her number": [leaver(), record("2", first_name="Paul")],
    "middle names": [leaver(middle_names="Maria"), record("2", middle_names="Sofia")],
    "daughter": [leaver(), record("2", date_of_birth="2008-01-15")],
    "no number": [leaver(), record("2", ni_number="")],
    "temporary number": [leaver(ni_number="TN150190F"), record("2", ni_number="TN150190F")],
    "placeholder": [leaver(ni_number="QQ999999A"), record("2", ni_number="QQ999999A")],
    "shared number": [record("3", last_name="Mock", date_of_birth="1970-02-02"), leaver(), record("2")],
    "employed twice": [record("1"), record("2")],
    "student with namesakes": [record("1"), record("2", ni_number="QQ204817A"), STUDENT],
}


@pytest.mark.parametrize("case", MERGED | ASKED)
async def test_only_a_match_beyond_doubt_is_merged(rig, case):
    for entry in (MERGED | ASKED)[case]:
        await rig.process(entry)
    assert set(await list_states(rig)) == {"same" if case in MERGED else "open"}


async def test_return_after_a_short_break_is_published(rig):
    employed = record("1", effective_end="2026-02-28")
    away = leaver(effective_start="2026-03-01", effective_end="2026-03-08", actual_termination_date="2026-02-28")
    back = record("1", effective_start="2026-03-09", hire_date="2026-03-09")
    await rig.process(employed, away, back)
    assert (await rig.person("1")).returns_on == "2026-03-09"


async def test_second_return_is_audited_and_its_undo_lasts(rig):
    await rig.process(leaver(), record("2"))
    await rig.process(leaver("2"), record("3"))
    assert [(await rig.person(key)).same_as for key in "123"] == ["3", "3", ""]
    assert {("1 2", "ESR Bridge"), ("1 3", "ESR Bridge")} <= {
        (row.key, row.who) for row in await read_entries(rig.work.engine)
    }

    await rig.commands.decide_duplicate(VPD, "1", "3", "undo", **WHO)
    await rig.process(record("3", title="Dr"))
    assert [(await rig.person(key)).same_as for key in "123"] == ["2", "", ""]


@pytest.mark.parametrize("is_confirmed", [False, True])
async def test_correction_undoes_only_the_rules_own_merge(rig, is_confirmed):
    await rig.process(leaver(), record("2"))
    if is_confirmed:
        await rig.commands.decide_duplicate(VPD, "1", "2", "same", **WHO)
    await rig.process(record("2", first_name="Petra", ni_number="QQ204817A"))
    assert bool((await rig.person("1")).same_as) == is_confirmed
