"""A completion date that is edited in Moodle is imported as one correction, and a retake as new training."""

import pytest
from sqlalchemy import insert

from sandbox.moodle.site import SERVICE_ACCOUNT
from services.ingest.schema import MOODLE_COMPLETIONS
from tests.service.ingest.moodle.rig import DAY, HOUR, START, MoodleRig


@pytest.mark.parametrize("zone", ["99", "Pacific/Auckland"])
async def test_date_that_was_edited_before_the_first_read_is_imported(moodle_rig: MoodleRig, zone: str) -> None:
    moodle_rig.site.change(SERVICE_ACCOUNT, timezone=zone)
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    moodle_rig.edit_date(START - 30 * DAY + 17)
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("1", "FIRE", START - 30 * DAY + 17)]


async def test_ordinary_completion_takes_one_call_and_an_edited_one_three(moodle_rig: MoodleRig) -> None:
    for user in moodle_rig.users:
        moodle_rig.complete_course(user, moodle_rig.fire)
    moodle_rig.edit_date(START - 30 * DAY)
    await moodle_rig.poll(later=HOUR)
    filter_check, page, user_and_course_ids = 2, 2, 2
    assert len(moodle_rig.site.calls) == filter_check + page + user_and_course_ids + 1 + 1 + 3


async def test_each_change_of_the_day_is_one_correction(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=HOUR)
    for days in (-2, 0, 3, 3.25):
        moodle_rig.edit_date(START + int(days * DAY))
        await moodle_rig.poll(later=8 * DAY)
    assert await moodle_rig.poll(later=8 * DAY) == 0
    assert await moodle_rig.imported() == [("1", "FIRE", START)]
    assert await moodle_rig.corrections() == [
        ("2026-03-03", "2026-03-01"),
        ("2026-03-01", "2026-03-03"),
        ("2026-03-03", "2026-03-06"),
    ]


async def test_backdated_retake_is_new_and_its_correction_leaves_the_first_completion(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=9 * DAY)
    moodle_rig.site.courses.reset(moodle_rig.fire, moodle_rig.users[0])
    assert await moodle_rig.poll(later=8 * DAY) == 0
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    for days in (5, -1, -2):
        moodle_rig.edit_date(START + days * DAY)
        await moodle_rig.poll(later=8 * DAY)
    assert await moodle_rig.imported() == [("1", "FIRE", START), ("1", "FIRE", START + 5 * DAY)]
    assert await moodle_rig.corrections() == [("2026-03-08", "2026-03-02"), ("2026-03-02", "2026-03-01")]


async def test_without_criteria_a_date_after_the_last_read_is_a_retake(moodle_rig: MoodleRig) -> None:
    for days in (-5, -3, 20):
        moodle_rig.edit_date(START + days * DAY)
        await moodle_rig.poll(later=8 * DAY)
    assert await moodle_rig.imported() == [("1", "FIRE", START - 5 * DAY), ("1", "FIRE", START + 20 * DAY)]
    assert await moodle_rig.corrections() == [("2026-02-26", "2026-02-28")]


async def test_earlier_completion_of_a_twin_account_is_not_a_correction(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=HOUR)
    twin = moodle_rig.site.add_account(username="twin", email="twin@x.example", idnumber=f"{moodle_rig.vpd}-1")
    moodle_rig.site.courses.enrol(moodle_rig.fire, twin)
    moodle_rig.site.courses.set_completion_time(moodle_rig.fire, twin, START - DAY)
    await moodle_rig.poll(later=HOUR)
    assert (len(await moodle_rig.imported()), await moodle_rig.corrections()) == (2, [])


async def test_unverified_completions_are_not_repeated_and_a_wrong_day_is_corrected(
    moodle_rig: MoodleRig,
) -> None:
    shown = {1: "Thursday, 5 March 2026, 6:00 AM", 2: "Tuesday, 3 March 2026, 6:00 AM"}
    async with moodle_rig.engine.begin() as connection:
        for number, text in shown.items():
            moodle_rig.complete_course(moodle_rig.users[number - 1], moodle_rig.fire)
            key = {"vpd": moodle_rig.vpd, "user_idnumber": f"{moodle_rig.vpd}-{number}", "course_idnumber": "FIRE"}
            await connection.execute(insert(MOODLE_COMPLETIONS).values(**key, second=START, shown=text, file="old"))
    moodle_rig.edit_date(START + 2 * DAY)
    for _ in range(2):
        await moodle_rig.poll(later=8 * DAY)
    assert (await moodle_rig.imported(), await moodle_rig.corrections()) == ([], [("2026-03-03", "2026-03-05")])
    assert moodle_rig.call_count("core_completion_get_course_completion_status") == 1
