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
from sqlalchemy import insert, select
from sqlalchemy.ext.asyncio import AsyncEngine
from structlog.testing import capture_logs

from esrbridge.embedded import as_role
from sandbox.moodle.access import CAPABILITIES, FUNCTIONS
from sandbox.moodle.http import create_app
from sandbox.moodle.site import SERVICE_ACCOUNT, TOKEN, SandboxMoodle
from services.ingest import attention
from services.ingest.arrival import accept
from services.ingest.arrival.archive import Archive
from services.ingest.lms import report_store as moodle_ledger
from services.ingest.lms.readers import FeedPoller
from services.ingest.schema import FILES, MOODLE_COMPLETIONS, MOODLE_READS
from shared.common.clock import FixedClock
from shared.config import TrustConfig
from shared.config.lms import LmsSettings
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.files import native_profile, read_completions, status_profile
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
            if row.name.startswith("moodle-history-"):
                continue
            assert (row.origin, row.status, row.name.startswith("moodle-")) == ("lms", "received", True)
            for record in read_completions(self.archive.path(trust_vpd, row.sha256), native_profile(), trust_vpd):
                assert record.faults == ()
                completed_at = datetime.fromisoformat(record.fields["completed_at"])
                person = record.fields["user_idnumber"].removeprefix(f"{trust_vpd}-")
                completions.append((person, record.fields["certification_idnumber"], int(completed_at.timestamp())))
        return sorted(completions)

    async def corrections(self) -> list[tuple[str, str]]:
        """Return the old and the new day of every correction, in order."""
        query = select(FILES).where(FILES.c.vpd == self.vpd, FILES.c.name.startswith("moodle-history-"))
        async with self.engine.connect() as connection:
            rows = (await connection.execute(query.order_by(FILES.c.received_at))).all()
        return [
            (record.fields["replaces"], record.fields["completed_at"][:10])
            for row in rows
            for record in read_completions(self.archive.path(self.vpd, row.sha256), status_profile(), self.vpd)
            if "replaces" in record.fields
        ]

    async def issue_codes(self, *, is_enabled: bool = True) -> list[str]:
        completions = MoodleCompletions(report=self.report if is_enabled else None)
        lms = LmsSettings().model_copy(update={"moodle": MoodleSettings(completions=completions)})
        trust = TrustConfig(vpd="999").model_copy(update={"vpd": self.vpd, "lms": lms})
        async with self.engine.connect() as connection:
            issues = await attention.find_issues(connection, [trust], datetime.fromtimestamp(self.now.seconds, UTC))
        return [issue.code for issue in issues if issue.what == "lms-waits"]

    def edit_date(self, second: int) -> None:
        """Change the first learner's completion of FIRE, as an administrator would."""
        self.site.courses.set_completion_time(self.fire, self.users[0], second)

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
def moodle_rig(engine: AsyncEngine, tmp_path: Path) -> MoodleRig:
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

    def make(*vpds: str, mode: str = "live", **overrides: Any) -> FeedPoller:
        settings = MoodleCompletions(**{"report": report, **overrides})
        lms = LmsSettings(
            url="https://moodle.example",
            token_file=token,
            calls_per_minute=10_000_000,
            moodle=MoodleSettings(completions=settings),
        )
        trusts = [
            TrustConfig(vpd="999", lms=lms).model_copy(update={"vpd": trust_vpd, "mode": mode})
            for trust_vpd in vpds or (vpd,)
        ]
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
    manual = "".join(page.read_text("utf-8") for page in (Path(__file__).parents[3] / "docs").glob("lms-moodle*.md"))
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


# Corrected dates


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


async def test_completions_of_an_earlier_release_are_not_repeated_and_a_wrong_day_is_corrected(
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


# Wrongly built reports

USER, COURSE, TIME = "user:idnumber", "course:idnumber", "completion:timecompleted"


def complete_as(moodle_rig: MoodleRig, idnumber: str, course: int) -> None:
    user = add_learner(moodle_rig.site, idnumber)
    moodle_rig.site.courses.enrol(course, user)
    moodle_rig.complete_course(user, course)


async def test_skipped_rows_are_counted_by_reason(moodle_rig: MoodleRig) -> None:
    for idnumber in ("", "998-1", "998-2", "EMP7"):
        complete_as(moodle_rig, idnumber, moodle_rig.fire)
    complete_as(moodle_rig, f"{moodle_rig.vpd}-8", moodle_rig.site.courses.add("", shortname="NEWS"))
    with capture_logs() as logs:
        await moodle_rig.poll(later=HOUR)
    counts = {entry["reason"]: entry["count"] for entry in logs if entry["event"] == "report rows skipped"}
    assert counts == {"no-user-idnumber": 1, "other-trust": 2, "other-user-idnumber": 1, "no-course-idnumber": 1}
    labels = {"job": "moodle-completions", "vpd": moodle_rig.vpd, "reason": "other-trust"}
    registry = moodle_rig.reader._work.metrics.registry
    assert registry.get_sample_value("esrbridge_report_rows_skipped_total", labels) == 2
    assert "EMP7" not in str(logs)


@pytest.mark.parametrize(
    ("columns", "code"),
    [
        ((COURSE, USER, TIME), "report-columns-wrong"),
        ((USER, TIME, COURSE), "report-columns-wrong"),
        (("user:fullname", COURSE, TIME), "report-no-users"),
    ],
)
async def test_wrongly_built_report_is_a_finding_until_it_is_right(
    moodle_rig: MoodleRig, columns: tuple[str, ...], code: str
) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    moodle_rig.reader = moodle_rig.make_poller(report=moodle_rig.site.reports.add(columns=columns))
    assert await moodle_rig.poll(later=HOUR) == 0
    assert moodle_rig.reader.get_waiting() == {f"{moodle_rig.vpd}/moodle": "LMS_MISCONFIGURED"}
    assert await moodle_rig.issue_codes() == [code]
    assert await moodle_rig.issue_codes(is_enabled=False) == []
    moodle_rig.reader = moodle_rig.make_poller()
    assert await moodle_rig.poll(later=HOUR) == 1
    assert await moodle_rig.issue_codes() == []


async def test_completions_without_any_course_idnumber_are_a_finding(moodle_rig: MoodleRig) -> None:
    complete_as(moodle_rig, f"{moodle_rig.vpd}-8", moodle_rig.site.courses.add("", shortname="NEWS"))
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.issue_codes() == ["report-no-courses"]


async def test_quiet_week_with_only_a_course_without_idnumber_is_no_finding(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=30 * DAY)
    complete_as(moodle_rig, f"{moodle_rig.vpd}-8", moodle_rig.site.courses.add("", shortname="NEWS"))
    await moodle_rig.poll(later=HOUR)
    assert moodle_rig.reader.get_waiting() == {}


@pytest.mark.parametrize(
    ("idnumber", "is_enrolled", "mode"), [("998-1", False, "live"), ("", True, "live"), ("EMP7", False, "plan")]
)
async def test_trust_without_completions_gets_no_finding(
    moodle_rig: MoodleRig, idnumber: str, is_enrolled: bool, mode: str
) -> None:
    for user in () if is_enrolled else moodle_rig.users:
        for course in (moodle_rig.fire, moodle_rig.moving):
            moodle_rig.site.courses.unenrol(course, user)
    complete_as(moodle_rig, idnumber, moodle_rig.fire)
    moodle_rig.reader = moodle_rig.make_poller(mode=mode)
    await moodle_rig.poll(later=HOUR)
    assert moodle_rig.reader.get_waiting() == {}
