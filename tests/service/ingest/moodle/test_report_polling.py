"""Polling a Moodle report imports each course completion once, with its exact time, however late it appears."""

import random
import secrets
from collections.abc import Callable
from datetime import date
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from sandbox.moodle.access import CAPABILITIES, FUNCTIONS
from sandbox.moodle.site import SERVICE_ACCOUNT
from services.ingest.arrival import accept
from services.ingest.lms import report_store as moodle_ledger
from shared.lms.products.moodle import reader as moodle_reader
from shared.lms.products.moodle import report as moodle_report
from tests.service.ingest.moodle.rig import DAY, HOUR, START, MoodleRig, add_learner


async def test_completion_is_imported_once_with_its_exact_time(moodle_rig: MoodleRig) -> None:
    timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    assert await moodle_rig.poll(later=HOUR) == 1
    assert await moodle_rig.imported() == [("1", "FIRE", timestamp)]
    assert await moodle_rig.poll(later=HOUR) == 0
    assert await moodle_rig.watermark() == moodle_rig.now.seconds - moodle_reader.COMMIT_LAG_SECONDS


async def test_new_process_does_not_import_completions_again(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=HOUR)
    moodle_rig.reader = moodle_rig.make_poller(full_read_days=1)
    assert await moodle_rig.poll(later=2 * DAY) == 0
    assert len(await moodle_rig.imported()) == 1


async def test_report_is_not_polled_before_the_interval_ends(moodle_rig: MoodleRig) -> None:
    await moodle_rig.poll()
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    assert await moodle_rig.poll(later=HOUR - 1) == 0
    assert await moodle_rig.poll(later=1) == 1


async def test_a_completion_that_surfaces_late_with_an_older_time_is_found_by_the_overlap(
    moodle_rig: MoodleRig,
) -> None:
    late = add_learner(moodle_rig.site, f"{moodle_rig.vpd}-9")
    moodle_rig.site.courses.complete_activity(moodle_rig.fire, late)
    timestamp = moodle_rig.now.seconds
    await moodle_rig.poll(later=DAY)
    moodle_rig.site.courses.enrol(moodle_rig.fire, late)
    moodle_rig.site.courses.run_cron()
    assert await moodle_rig.poll(later=DAY) == 0
    moodle_rig.site.courses.run_cron()
    assert await moodle_rig.poll(later=DAY) == 1
    assert await moodle_rig.imported() == [("9", "FIRE", timestamp)]


async def test_completion_older_than_the_overlap_is_found_by_a_full_read(moodle_rig: MoodleRig) -> None:
    late = add_learner(moodle_rig.site, f"{moodle_rig.vpd}-9")
    moodle_rig.site.courses.complete_activity(moodle_rig.fire, late)
    timestamp = moodle_rig.now.seconds
    moodle_rig.reader = moodle_rig.make_poller(overlap_days=1, full_read_days=7)
    await moodle_rig.poll(later=3 * DAY)
    moodle_rig.site.courses.enrol(moodle_rig.fire, late)
    moodle_rig.site.courses.run_cron()
    moodle_rig.site.courses.run_cron()
    assert await moodle_rig.poll(later=DAY) == 0
    assert await moodle_rig.poll(later=7 * DAY) == 1
    assert await moodle_rig.imported() == [("9", "FIRE", timestamp)]


async def test_only_trust_users_and_courses_with_an_idnumber_are_imported(moodle_rig: MoodleRig) -> None:
    nameless = moodle_rig.site.courses.add("", shortname="NEWS")
    outsiders = [add_learner(moodle_rig.site, idnumber) for idnumber in ("", "998-1", f"{moodle_rig.vpd}9-1")]
    for user in (*outsiders, moodle_rig.users[0]):
        for course in (moodle_rig.fire, nameless):
            moodle_rig.site.courses.enrol(course, user)
            moodle_rig.site.courses.enrol(course, user, "cohort")
            moodle_rig.site.courses.complete_activity(course, user)
    moodle_rig.site.courses.enrol(moodle_rig.moving)
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("1", "FIRE", START)]


async def test_imported_completion_survives_unenrolment(moodle_rig: MoodleRig) -> None:
    timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=HOUR)
    moodle_rig.site.courses.unenrol(moodle_rig.fire, moodle_rig.users[0])
    assert await moodle_rig.poll(later=8 * DAY) == 0
    moodle_rig.site.courses.enrol(moodle_rig.fire, moodle_rig.users[0])
    assert await moodle_rig.poll(later=8 * DAY) == 0
    assert await moodle_rig.imported() == [("1", "FIRE", timestamp)]


async def test_a_course_that_is_repeated_is_another_completion(moodle_rig: MoodleRig) -> None:
    first_timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=HOUR)
    moodle_rig.site.courses.reset(moodle_rig.fire, moodle_rig.users[0])
    second_timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("1", "FIRE", first_timestamp), ("1", "FIRE", second_timestamp)]


async def test_another_time_zone_of_the_service_account_repeats_nothing(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=HOUR)
    moodle_rig.site.change(SERVICE_ACCOUNT, timezone="Pacific/Auckland")
    before = moodle_rig.call_count("core_completion_get_course_completion_status")
    assert await moodle_rig.poll(later=HOUR) == 0
    assert await moodle_rig.poll(later=HOUR) == 0
    assert moodle_rig.call_count("core_completion_get_course_completion_status") == before + 1
    assert len(await moodle_rig.imported()) == 1


async def test_completions_before_the_since_date_are_skipped(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    moodle_rig.now.seconds += 2 * DAY
    timestamp = moodle_rig.complete_course(moodle_rig.users[1], moodle_rig.fire)
    moodle_rig.reader = moodle_rig.make_poller(since=date(2026, 3, 4))
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("2", "FIRE", timestamp)]


def without_rights(moodle_rig: MoodleRig) -> None:
    moodle_rig.site.allow(*(set(CAPABILITIES) - {"report/completion:view"}))


def without_seeing_people(moodle_rig: MoodleRig) -> None:
    moodle_rig.site.allow(*(set(CAPABILITIES) - {"moodle/user:viewalldetails"}))


def without_functions(moodle_rig: MoodleRig) -> None:
    moodle_rig.site.offer(*(name for name in FUNCTIONS if "reportbuilder" in name))


def with_a_twin_course(moodle_rig: MoodleRig) -> None:
    moodle_rig.site.courses.add("FIRE")


@pytest.mark.parametrize("hinder", [without_rights, without_seeing_people, without_functions, with_a_twin_course])
async def test_exact_time_is_found_by_narrowing_the_filter_if_needed(
    moodle_rig: MoodleRig, hinder: Callable[[MoodleRig], None]
) -> None:
    hinder(moodle_rig)
    expected = [("1", "FIRE", moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire))]
    moodle_rig.now.seconds += 17
    expected.append(("2", "FIRE", moodle_rig.complete_course(moodle_rig.users[1], moodle_rig.fire)))
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == expected


async def test_accounts_sharing_an_idnumber_keep_their_own_times(moodle_rig: MoodleRig) -> None:
    twin = moodle_rig.site.add_account(username="twin", email="twin@x.example", idnumber=f"{moodle_rig.vpd}-1")
    moodle_rig.site.courses.enrol(moodle_rig.fire, twin)
    expected = [("1", "FIRE", moodle_rig.complete_course(twin, moodle_rig.fire))]
    moodle_rig.now.seconds += HOUR
    expected.append(("1", "FIRE", moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)))
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == expected


async def test_a_course_that_needs_any_one_activity_keeps_the_time_of_the_first(moodle_rig: MoodleRig) -> None:
    either = moodle_rig.site.courses.add("EITHER", 2, any_of=True)
    moodle_rig.site.courses.enrol(either, moodle_rig.users[0])
    timestamp = moodle_rig.complete_course(moodle_rig.users[0], either)
    moodle_rig.now.seconds += HOUR
    moodle_rig.site.courses.complete_activity(either, moodle_rig.users[0], 2)
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("1", "EITHER", timestamp)]


async def test_a_report_longer_than_a_page_is_read_in_parts(
    moodle_rig: MoodleRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(moodle_report, "PAGE_SIZE", 2)
    expected = []
    for number in range(3):
        moodle_rig.now.seconds += number * HOUR
        expected += [(str(person), "FIRE", moodle_rig.now.seconds) for person in (1, 2, 3) if number == 0]
        if number == 0:
            for user in moodle_rig.users:
                moodle_rig.complete_course(user, moodle_rig.fire)
        else:
            expected.append(
                (str(number), "MOVING", moodle_rig.complete_course(moodle_rig.users[number - 1], moodle_rig.moving))
            )
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == sorted(expected)


async def test_long_first_read_is_split_over_files_and_polls(
    moodle_rig: MoodleRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(moodle_reader, "ROWS_PER_FILE", 2)
    monkeypatch.setattr(moodle_reader, "MAX_ROWS_PER_POLL", 4)
    for user in moodle_rig.users:
        for course in (moodle_rig.fire, moodle_rig.moving):
            moodle_rig.complete_course(user, course)
    assert await moodle_rig.poll(later=HOUR) == 3
    assert len(await moodle_rig.imported()) == 6
    assert await moodle_rig.watermark() is not None


async def test_missing_report_filter_is_detected_before_importing(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    moodle_rig.site.reports.set_filters(moodle_rig.report, [])
    with capture_logs() as logs:
        await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == []
    assert moodle_rig.reader.get_waiting() == {f"{moodle_rig.vpd}/moodle": "LMS_MISCONFIGURED"}
    assert "filter-missing" in logs[-1]["error"]
    moodle_rig.site.reports.set_filters(moodle_rig.report, [moodle_report._TIME])
    assert await moodle_rig.poll(later=HOUR) == 1
    assert moodle_rig.reader.get_waiting() == {}


@pytest.mark.parametrize("code", ["report-refused", "report-unknown", "column-missing", "access-refused"])
async def test_misconfiguration_is_reported_with_a_documented_code(moodle_rig: MoodleRig, code: str) -> None:
    match code:
        case "report-refused":
            moodle_rig.reader = moodle_rig.make_poller(report=moodle_rig.site.reports.add(audience=False))
        case "report-unknown":
            moodle_rig.reader = moodle_rig.make_poller(report=777)
        case "column-missing":
            moodle_rig.reader = moodle_rig.make_poller(columns={"user": 0, "course": 1, "completed": 3})
        case _:
            moodle_rig.site.offer("core_webservice_get_site_info")
    with capture_logs() as logs:
        await moodle_rig.poll()
    assert moodle_rig.reader.get_waiting() == {f"{moodle_rig.vpd}/moodle": "LMS_MISCONFIGURED"}
    assert f"({code})" in logs[-1]["error"]
    manual = (Path(__file__).parents[4] / "docs/reference/lms-codes.md").read_text("utf-8")
    assert f"`{code}`" in manual


async def test_unavailable_site_is_retried_and_nothing_is_skipped(moodle_rig: MoodleRig) -> None:
    await moodle_rig.poll()
    watermark = await moodle_rig.watermark()
    timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    moodle_rig.site.faults.state = "maintenance-page"
    await moodle_rig.poll(later=HOUR)
    assert moodle_rig.reader.get_waiting() == {f"{moodle_rig.vpd}/moodle": "LMS_UNAVAILABLE"}
    assert await moodle_rig.watermark() == watermark
    moodle_rig.site.faults.state = ""
    await moodle_rig.poll(later=30 * DAY)
    assert await moodle_rig.imported() == [("1", "FIRE", timestamp)]


async def test_file_that_cannot_be_archived_is_imported_later(
    moodle_rig: MoodleRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)

    def raise_disk_full(path: Path, content: bytes) -> None:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(accept, "write_atomically", raise_disk_full)
        with pytest.raises(OSError, match="No space"):
            await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == []
    assert await moodle_rig.watermark() is None
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("1", "FIRE", timestamp)]


async def test_crash_after_writing_the_file_does_not_duplicate_it(
    moodle_rig: MoodleRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)

    async def crash(*_: object) -> None:
        raise RuntimeError("dead")

    with monkeypatch.context() as patch:
        patch.setattr(moodle_ledger, "save_progress", crash)
        with pytest.raises(RuntimeError):
            await moodle_rig.poll(later=HOUR)
    moodle_rig.reader = moodle_rig.make_poller()
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("1", "FIRE", timestamp)]


async def test_two_trusts_of_one_site_do_not_read_through_each_others_filter(moodle_rig: MoodleRig) -> None:
    other = secrets.token_hex(6)
    other_user = add_learner(moodle_rig.site, f"{other}-1")
    moodle_rig.site.courses.enrol(moodle_rig.fire, other_user)
    timestamp = moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    moodle_rig.now.seconds += 5
    moodle_rig.complete_course(other_user, moodle_rig.fire)
    moodle_rig.reader = moodle_rig.make_poller(moodle_rig.vpd, other)
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.imported() == [("1", "FIRE", timestamp)]
    assert await moodle_rig.imported(other) == [("1", "FIRE", timestamp + 5)]


@pytest.mark.parametrize("seed", range(4))
async def test_weeks_of_random_learning_are_imported_exactly_once(moodle_rig: MoodleRig, seed: int) -> None:
    rng = random.Random(seed)
    courses = [moodle_rig.fire, moodle_rig.moving, moodle_rig.site.courses.add("DATED", 1, after=START + 5 * DAY)]
    names = dict(zip(courses, ("FIRE", "MOVING", "DATED"), strict=True))
    people = {f"{number}": user for number, user in enumerate(moodle_rig.users, start=1)}
    people |= {f"{number}": add_learner(moodle_rig.site, f"{moodle_rig.vpd}-{number}") for number in range(4, 8)}
    expected: set[tuple[str, str, int]] = set()
    done: set[tuple[str, int]] = set()
    for _ in range(60):
        moodle_rig.now.seconds += rng.randrange(1, 8 * HOUR)
        person, course = rng.choice(sorted(people)), rng.choice(courses)
        match rng.choice(("do", "do", "enrol", "cron", "read", "cohort")):
            case "do" if (person, course) not in done:
                moodle_rig.site.courses.complete_activity(course, people[person])
                done.add((person, course))
                expected.add((person, names[course], moodle_rig.now.seconds))
            case "enrol":
                moodle_rig.site.courses.enrol(course, people[person])
            case "cohort":
                moodle_rig.site.courses.enrol(course, people[person], "cohort")
            case "cron":
                moodle_rig.site.courses.run_cron()
            case "read":
                await moodle_rig.poll()
    for user in people.values():
        for course in courses:
            moodle_rig.site.courses.enrol(course, user)
    for _ in range(3):
        moodle_rig.site.courses.run_cron()
    await moodle_rig.poll(later=8 * DAY)
    imported = await moodle_rig.imported()
    dated = {(person, name, max(timestamp, START + 5 * DAY)) if name == "DATED" else (person, name, timestamp)
             for person, name, timestamp in expected}  # fmt: skip
    assert len(imported) == len(set(imported))
    assert set(imported) == dated
