"""A simulated Moodle with a report of completions, and the poller that reads it."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncEngine

from sandbox.moodle.site import SandboxMoodle
from services.ingest.arrival.archive import Archive
from services.ingest.lms.readers import FeedPoller
from services.ingest.schema import FILES, MOODLE_READS
from shared.common.clock import FixedClock
from shared.config.lms import LmsSettings
from shared.lms.files import native_profile, read_completions, status_profile
from shared.lms.products.moodle.settings import MoodleCompletions, MoodleSettings
from tests.support.features import find_issues
from tests.support.trust_settings import build_trust_config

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
        trust = build_trust_config(vpd="999").model_copy(update={"vpd": self.vpd, "lms": lms})
        async with self.engine.connect() as connection:
            issues = await find_issues("ingest", connection, [trust], datetime.fromtimestamp(self.now.seconds, UTC))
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
