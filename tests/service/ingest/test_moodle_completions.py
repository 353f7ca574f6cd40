"""Polling a Moodle report imports each course completion once, with its exact time, however late it appears."""

import random
import secrets
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Any

import httpx2
import pytest
import structlog
from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncEngine
from structlog.testing import capture_logs

from esrbridge.embedded import as_role
from sandbox.moodle.access import CAPABILITIES, FUNCTIONS
from sandbox.moodle.http import create_app
from sandbox.moodle.site import SERVICE_ACCOUNT, TOKEN, SandboxMoodle
from services.ingest.arrival import accept
from services.ingest.arrival.archive import Archive
from services.ingest.lms import report_store as moodle_ledger
from services.ingest.lms.readers import FeedPoller
from services.ingest.schema import FILES, MOODLE_READS
from shared.common.clock import FixedClock
from shared.config import TrustConfig
from shared.config.lms import LmsSettings
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.files import native_profile, read_completions
from shared.lms.products.moodle import reader as moodle_reader
from shared.lms.products.moodle import report as moodle_report
from shared.lms.products.moodle.product import Moodle
from shared.lms.products.moodle.settings import MoodleCompletions, MoodleSettings
from shared.messaging.memory import MemoryBroker
from shared.network.transport.poller import PollSettings

START = int(datetime(2026, 3, 3, 6, tzinfo=UTC).timestamp())
HOUR, DAY = 3600, 86400


class ManualClock:
    """A manual clock shared by the bridge and the site."""

    def __init__(self) -> None:
        self.seconds = START

    def __call__(self) -> float:
        return self.seconds


@dataclass
class MoodleRig:
    """A Moodle site with three learners and two courses, and a poller for its report."""

    site: SandboxMoodle
    reader: FeedPoller
    make_poller: Callable[..., FeedPoller]
    engine: AsyncEngine
    archive: Archive
    vpd: str
    now: ManualClock
    users: list[int]
    fire: int
    moving: int
    report: int

    async def poll(self, *, later: int = 0) -> int:
        """Advance the clock, poll everything that is due, and return the number of new files."""
        self.now.seconds += later
        files = 0
        while done := await self.reader.run():
            files += done
        return files

    async def imported(self, vpd: str = "") -> list[tuple[str, str, int]]:
        """Return the person, certification and timestamp of every completion in the imported files."""
        trust_vpd = vpd or self.vpd
        async with self.engine.connect() as connection:
            rows = (
                await connection.execute(select(FILES).where(FILES.c.vpd == trust_vpd).order_by(FILES.c.name))
            ).all()
        completions = []
        for row in rows:
            assert (row.origin, row.status, row.name.startswith("moodle-")) == ("lms", "received", True)
            for record in read_completions(self.archive.path(trust_vpd, row.sha256), native_profile(), trust_vpd):
                assert record.faults == ()
                completed_at = datetime.fromisoformat(record.fields["completed_at"])
                person = record.fields["user_idnumber"].removeprefix(f"{trust_vpd}-")
                completions.append((person, record.fields["certification_idnumber"], int(completed_at.timestamp())))
        return sorted(completions)

    async def watermark(self) -> int | None:
        async with self.engine.connect() as connection:
            watermark: int | None = await connection.scalar(
                select(MOODLE_READS.c.high).where(MOODLE_READS.c.vpd == self.vpd)
            )
            return watermark

    def complete_course(self, user: int, course: int) -> int:
        """Complete the course's activity for an enrolled learner and return the timestamp."""
        self.site.courses.complete_activity(course, user)
        return self.now.seconds

    def call_count(self, function: str) -> int:
        return sum(name == function for name, _ in self.site.calls)


@pytest.fixture(autouse=True)
def logs_of_every_level() -> Iterator[None]:
    structlog.reset_defaults()
    yield
    structlog.reset_defaults()


@pytest.fixture
async def engine(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[AsyncEngine]:
    ingest_engine = make_engine(as_role(module_database, "ingest", passwords["ingest"]), name="test", pool=10)
    yield ingest_engine
    await ingest_engine.dispose()


@pytest.fixture
def desk(engine: AsyncEngine, tmp_path: Path) -> MoodleRig:
    now, vpd = ManualClock(), secrets.token_hex(6)
    site = SandboxMoodle(tmp_path / "moodle.sqlite", clock=now)
    users = [add_learner(site, f"{vpd}-{number}") for number in range(1, 4)]
    courses = [site.courses.add(name) for name in ("FIRE", "MOVING")]
    for user in users:
        for course in courses:
            site.courses.enrol(course, user)
    archive = Archive(tmp_path / "archive")
    report = site.reports.add()
    token = tmp_path / "token"
    token.write_text(TOKEN)
    transport = httpx2.ASGITransport(create_app(site))

    def make(*vpds: str, **overrides: Any) -> FeedPoller:
        settings = MoodleCompletions(**{"report": report, **overrides})
        lms = LmsSettings(
            url="https://moodle.example",
            token_file=token,
            calls_per_minute=10_000_000,
            moodle=MoodleSettings(completions=settings),
        )
        trusts = [TrustConfig(vpd="999", lms=lms).model_copy(update={"vpd": trust_vpd}) for trust_vpd in vpds or (vpd,)]
        work = UnitOfWorkFactory("ingest", engine, MemoryBroker(), BusinessClock(now))
        return FeedPoller(
            work, trusts, archive.path, Moodle.feeds[0], pace=PollSettings(clock=now), transport=transport
        )

    fire, moving = courses
    return MoodleRig(site, make(), make, engine, archive, vpd, now, users, fire, moving, report)


class BusinessClock(FixedClock):
    """A business clock that follows the manual clock."""

    def __init__(self, now: ManualClock) -> None:
        super().__init__(datetime.fromtimestamp(now.seconds, UTC))
        self.seconds = now

    def now(self) -> datetime:
        self.set(datetime.fromtimestamp(self.seconds(), UTC))
        return super().now()


def add_learner(site: SandboxMoodle, idnumber: str) -> int:
    name = idnumber.lower() or "nobody"
    return site.add_account(username=name, firstname="A", lastname="B", email=f"{name}@x.example", idnumber=idnumber)


async def test_completion_is_imported_once_with_its_exact_time(desk: MoodleRig) -> None:
    timestamp = desk.complete_course(desk.users[0], desk.fire)
    assert await desk.poll(later=HOUR) == 1
    assert await desk.imported() == [("1", "FIRE", timestamp)]
    assert await desk.poll(later=HOUR) == 0
    assert await desk.watermark() == desk.now.seconds - moodle_reader.COMMIT_LAG_SECONDS


async def test_new_process_does_not_import_completions_again(desk: MoodleRig) -> None:
    desk.complete_course(desk.users[0], desk.fire)
    await desk.poll(later=HOUR)
    desk.reader = desk.make_poller(full_read_days=1)
    assert await desk.poll(later=2 * DAY) == 0
    assert len(await desk.imported()) == 1


async def test_report_is_not_polled_before_the_interval_ends(desk: MoodleRig) -> None:
    await desk.poll()
    desk.complete_course(desk.users[0], desk.fire)
    assert await desk.poll(later=HOUR - 1) == 0
    assert await desk.poll(later=1) == 1


async def test_a_completion_that_surfaces_late_with_an_older_time_is_found_by_the_overlap(desk: MoodleRig) -> None:
    late = add_learner(desk.site, f"{desk.vpd}-9")
    desk.site.courses.complete_activity(desk.fire, late)
    timestamp = desk.now.seconds
    await desk.poll(later=DAY)
    desk.site.courses.enrol(desk.fire, late)
    desk.site.courses.run_cron()
    assert await desk.poll(later=DAY) == 0
    desk.site.courses.run_cron()
    assert await desk.poll(later=DAY) == 1
    assert await desk.imported() == [("9", "FIRE", timestamp)]


async def test_completion_older_than_the_overlap_is_found_by_a_full_read(desk: MoodleRig) -> None:
    late = add_learner(desk.site, f"{desk.vpd}-9")
    desk.site.courses.complete_activity(desk.fire, late)
    timestamp = desk.now.seconds
    desk.reader = desk.make_poller(overlap_days=1, full_read_days=7)
    await desk.poll(later=3 * DAY)
    desk.site.courses.enrol(desk.fire, late)
    desk.site.courses.run_cron()
    desk.site.courses.run_cron()
    assert await desk.poll(later=DAY) == 0
    assert await desk.poll(later=7 * DAY) == 1
    assert await desk.imported() == [("9", "FIRE", timestamp)]


async def test_only_trust_users_and_courses_with_an_idnumber_are_imported(desk: MoodleRig) -> None:
    nameless = desk.site.courses.add("", shortname="NEWS")
    outsiders = [add_learner(desk.site, idnumber) for idnumber in ("", "998-1", f"{desk.vpd}9-1")]
    for user in (*outsiders, desk.users[0]):
        for course in (desk.fire, nameless):
            desk.site.courses.enrol(course, user)
            desk.site.courses.enrol(course, user, "cohort")
            desk.site.courses.complete_activity(course, user)
    desk.site.courses.enrol(desk.moving)
    await desk.poll(later=HOUR)
    assert await desk.imported() == [("1", "FIRE", START)]


async def test_imported_completion_survives_unenrolment(desk: MoodleRig) -> None:
    timestamp = desk.complete_course(desk.users[0], desk.fire)
    await desk.poll(later=HOUR)
    desk.site.courses.unenrol(desk.fire, desk.users[0])
    assert await desk.poll(later=8 * DAY) == 0
    desk.site.courses.enrol(desk.fire, desk.users[0])
    assert await desk.poll(later=8 * DAY) == 0
    assert await desk.imported() == [("1", "FIRE", timestamp)]


async def test_a_course_that_is_repeated_is_another_completion(desk: MoodleRig) -> None:
    first_timestamp = desk.complete_course(desk.users[0], desk.fire)
    await desk.poll(later=HOUR)
    desk.site.courses.reset(desk.fire, desk.users[0])
    second_timestamp = desk.complete_course(desk.users[0], desk.fire)
    await desk.poll(later=HOUR)
    assert await desk.imported() == [("1", "FIRE", first_timestamp), ("1", "FIRE", second_timestamp)]


async def test_another_time_zone_of_the_service_account_repeats_nothing(desk: MoodleRig) -> None:
    desk.complete_course(desk.users[0], desk.fire)
    await desk.poll(later=HOUR)
    desk.site.change(SERVICE_ACCOUNT, timezone="Pacific/Auckland")
    before = desk.call_count("core_completion_get_course_completion_status")
    assert await desk.poll(later=HOUR) == 0
    assert await desk.poll(later=HOUR) == 0
    assert desk.call_count("core_completion_get_course_completion_status") == before + 1
    assert len(await desk.imported()) == 1


async def test_completions_before_the_since_date_are_skipped(desk: MoodleRig) -> None:
    desk.complete_course(desk.users[0], desk.fire)
    desk.now.seconds += 2 * DAY
    timestamp = desk.complete_course(desk.users[1], desk.fire)
    desk.reader = desk.make_poller(since=date(2026, 3, 4))
    await desk.poll(later=HOUR)
    assert await desk.imported() == [("2", "FIRE", timestamp)]


def without_rights(desk: MoodleRig) -> None:
    desk.site.allow(*(set(CAPABILITIES) - {"report/completion:view"}))


def without_seeing_people(desk: MoodleRig) -> None:
    desk.site.allow(*(set(CAPABILITIES) - {"moodle/user:viewalldetails"}))


def without_functions(desk: MoodleRig) -> None:
    desk.site.offer(*(name for name in FUNCTIONS if "reportbuilder" in name))


def with_a_twin_course(desk: MoodleRig) -> None:
    desk.site.courses.add("FIRE")


@pytest.mark.parametrize("hinder", [without_rights, without_seeing_people, without_functions, with_a_twin_course])
async def test_exact_time_is_found_by_narrowing_the_filter_if_needed(
    desk: MoodleRig, hinder: Callable[[MoodleRig], None]
) -> None:
    hinder(desk)
    expected = [("1", "FIRE", desk.complete_course(desk.users[0], desk.fire))]
    desk.now.seconds += 17
    expected.append(("2", "FIRE", desk.complete_course(desk.users[1], desk.fire)))
    await desk.poll(later=HOUR)
    assert await desk.imported() == expected


async def test_accounts_sharing_an_idnumber_keep_their_own_times(desk: MoodleRig) -> None:
    twin = desk.site.add_account(username="twin", email="twin@x.example", idnumber=f"{desk.vpd}-1")
    desk.site.courses.enrol(desk.fire, twin)
    expected = [("1", "FIRE", desk.complete_course(twin, desk.fire))]
    desk.now.seconds += HOUR
    expected.append(("1", "FIRE", desk.complete_course(desk.users[0], desk.fire)))
    await desk.poll(later=HOUR)
    assert await desk.imported() == expected


async def test_a_course_that_needs_any_one_activity_keeps_the_time_of_the_first(desk: MoodleRig) -> None:
    either = desk.site.courses.add("EITHER", 2, any_of=True)
    desk.site.courses.enrol(either, desk.users[0])
    timestamp = desk.complete_course(desk.users[0], either)
    desk.now.seconds += HOUR
    desk.site.courses.complete_activity(either, desk.users[0], 2)
    await desk.poll(later=HOUR)
    assert await desk.imported() == [("1", "EITHER", timestamp)]


async def test_a_report_longer_than_a_page_is_read_in_parts(desk: MoodleRig, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(moodle_report, "PAGE_SIZE", 2)
    expected = []
    for number in range(3):
        desk.now.seconds += number * HOUR
        expected += [(str(person), "FIRE", desk.now.seconds) for person in (1, 2, 3) if number == 0]
        if number == 0:
            for user in desk.users:
                desk.complete_course(user, desk.fire)
        else:
            expected.append((str(number), "MOVING", desk.complete_course(desk.users[number - 1], desk.moving)))
    await desk.poll(later=HOUR)
    assert await desk.imported() == sorted(expected)


async def test_long_first_read_is_split_over_files_and_polls(desk: MoodleRig, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(moodle_reader, "ROWS_PER_FILE", 2)
    monkeypatch.setattr(moodle_reader, "MAX_ROWS_PER_POLL", 4)
    for user in desk.users:
        for course in (desk.fire, desk.moving):
            desk.complete_course(user, course)
    assert await desk.poll(later=HOUR) == 3
    assert len(await desk.imported()) == 6
    assert await desk.watermark() is not None


async def test_missing_report_filter_is_detected_before_importing(desk: MoodleRig) -> None:
    desk.complete_course(desk.users[0], desk.fire)
    desk.site.reports.set_filters(desk.report, [])
    with capture_logs() as logs:
        await desk.poll(later=HOUR)
    assert await desk.imported() == []
    assert desk.reader.get_waiting() == {f"{desk.vpd}/moodle": "LMS_MISCONFIGURED"}
    assert "filter-missing" in logs[-1]["error"]
    desk.site.reports.set_filters(desk.report, [moodle_report._TIME])
    assert await desk.poll(later=HOUR) == 1
    assert desk.reader.get_waiting() == {}


@pytest.mark.parametrize("code", ["report-refused", "report-unknown", "column-missing", "access-refused"])
async def test_misconfiguration_is_reported_with_a_documented_code(desk: MoodleRig, code: str) -> None:
    match code:
        case "report-refused":
            desk.reader = desk.make_poller(report=desk.site.reports.add(audience=False))
        case "report-unknown":
            desk.reader = desk.make_poller(report=777)
        case "column-missing":
            desk.reader = desk.make_poller(columns={"user": 0, "course": 1, "completed": 3})
        case _:
            desk.site.offer("core_webservice_get_site_info")
    with capture_logs() as logs:
        await desk.poll()
    assert desk.reader.get_waiting() == {f"{desk.vpd}/moodle": "LMS_MISCONFIGURED"}
    assert f"({code})" in logs[-1]["error"]
    manual = (Path(__file__).parents[3] / "docs" / "lms-moodle.md").read_text(encoding="utf-8")
    assert f"`{code}`" in manual


async def test_unavailable_site_is_retried_and_nothing_is_skipped(desk: MoodleRig) -> None:
    await desk.poll()
    watermark = await desk.watermark()
    timestamp = desk.complete_course(desk.users[0], desk.fire)
    desk.site.faults.state = "maintenance-page"
    await desk.poll(later=HOUR)
    assert desk.reader.get_waiting() == {f"{desk.vpd}/moodle": "LMS_UNAVAILABLE"}
    assert await desk.watermark() == watermark
    desk.site.faults.state = ""
    await desk.poll(later=30 * DAY)
    assert await desk.imported() == [("1", "FIRE", timestamp)]


async def test_file_that_cannot_be_archived_is_imported_later(desk: MoodleRig, monkeypatch: pytest.MonkeyPatch) -> None:
    timestamp = desk.complete_course(desk.users[0], desk.fire)

    def raise_disk_full(path: Path, content: bytes) -> None:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(accept, "write_atomically", raise_disk_full)
        with pytest.raises(OSError, match="No space"):
            await desk.poll(later=HOUR)
    assert await desk.imported() == []
    assert await desk.watermark() is None
    await desk.poll(later=HOUR)
    assert await desk.imported() == [("1", "FIRE", timestamp)]


async def test_crash_after_writing_the_file_does_not_duplicate_it(
    desk: MoodleRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    timestamp = desk.complete_course(desk.users[0], desk.fire)

    async def crash(*_: object) -> None:
        raise RuntimeError("dead")

    with monkeypatch.context() as patch:
        patch.setattr(moodle_ledger, "save_progress", crash)
        with pytest.raises(RuntimeError):
            await desk.poll(later=HOUR)
    desk.reader = desk.make_poller()
    await desk.poll(later=HOUR)
    assert await desk.imported() == [("1", "FIRE", timestamp)]


async def test_two_trusts_of_one_site_do_not_read_through_each_others_filter(desk: MoodleRig) -> None:
    other = secrets.token_hex(6)
    other_user = add_learner(desk.site, f"{other}-1")
    desk.site.courses.enrol(desk.fire, other_user)
    timestamp = desk.complete_course(desk.users[0], desk.fire)
    desk.now.seconds += 5
    desk.complete_course(other_user, desk.fire)
    desk.reader = desk.make_poller(desk.vpd, other)
    await desk.poll(later=HOUR)
    assert await desk.imported() == [("1", "FIRE", timestamp)]
    assert await desk.imported(other) == [("1", "FIRE", timestamp + 5)]


@pytest.mark.parametrize("seed", range(4))
async def test_weeks_of_random_learning_are_imported_exactly_once(desk: MoodleRig, seed: int) -> None:
    rng = random.Random(seed)
    courses = [desk.fire, desk.moving, desk.site.courses.add("DATED", 1, after=START + 5 * DAY)]
    names = dict(zip(courses, ("FIRE", "MOVING", "DATED"), strict=True))
    people = {f"{number}": user for number, user in enumerate(desk.users, start=1)}
    people |= {f"{number}": add_learner(desk.site, f"{desk.vpd}-{number}") for number in range(4, 8)}
    expected: set[tuple[str, str, int]] = set()
    done: set[tuple[str, int]] = set()
    for _ in range(60):
        desk.now.seconds += rng.randrange(1, 8 * HOUR)
        person, course = rng.choice(sorted(people)), rng.choice(courses)
        match rng.choice(("do", "do", "enrol", "cron", "read", "cohort")):
            case "do" if (person, course) not in done:
                desk.site.courses.complete_activity(course, people[person])
                done.add((person, course))
                expected.add((person, names[course], desk.now.seconds))
            case "enrol":
                desk.site.courses.enrol(course, people[person])
            case "cohort":
                desk.site.courses.enrol(course, people[person], "cohort")
            case "cron":
                desk.site.courses.run_cron()
            case "read":
                await desk.poll()
    for user in people.values():
        for course in courses:
            desk.site.courses.enrol(course, user)
    for _ in range(3):
        desk.site.courses.run_cron()
    await desk.poll(later=8 * DAY)
    imported = await desk.imported()
    dated = {(person, name, max(timestamp, START + 5 * DAY)) if name == "DATED" else (person, name, timestamp)
             for person, name, timestamp in expected}  # fmt: skip
    assert len(imported) == len(set(imported))
    assert set(imported) == dated
