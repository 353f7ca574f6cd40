"""Without the plugin, courses in Moodle become competences in ESR."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from rich.console import Console

from esrbridge.once import run_once
from esrbridge.reports.report import collect_report
from esrbridge.tables import with_tables
from sandbox.moodle import http as moodle_http
from sandbox.moodle.schema import TOKEN
from sandbox.moodle.site import SandboxMoodle
from sandbox.products import KNOWN_USER_IDNUMBER, create_moodle_site
from shared.common.clock import FixedClock
from tests.e2e import story
from tests.e2e.trusts import write_settings
from tests.support.e2e.moodle_learning import FERN, VPD, competences_sent
from tests.support.serving import serve_app

pytestmark = pytest.mark.usefixtures("reused_database")

COMPLETED_AT = datetime(2026, 3, 4, 9, 30, 17, tzinfo=UTC)


class MoodleSite:
    """A Moodle whose clock the test sets, with a course and a report."""

    def __init__(self, folder: Path) -> None:
        create_moodle_site(folder / "moodle.sqlite")
        self.now = datetime(2026, 3, 3, 18, tzinfo=UTC)
        self.moodle = SandboxMoodle(folder / "moodle.sqlite", clock=self.clock)
        self.course = self.moodle.courses.add("BLS")
        self.report = self.moodle.reports.add()

    def clock(self) -> float:
        return self.now.timestamp()

    def account_id(self, idnumber: str) -> int:
        (user_id,) = [user["id"] for user in self.moodle.accounts() if user["idnumber"] == idnumber]
        return int(user_id)


@pytest.fixture
def site(tmp_path: Path) -> MoodleSite:
    return MoodleSite(tmp_path)


def configure(folder: Path, url: str, site: MoodleSite) -> None:
    folder.mkdir()
    (folder / "token").write_text(TOKEN)
    lms = {"driver": "moodle-rest", "url": url, "token_file": "token"}
    moodle = {"known_user": KNOWN_USER_IDNUMBER, "completions": {"report": site.report}}
    write_settings(folder, {VPD: {"lms": lms | {"moodle": moodle}}})


async def run_night(folder: Path, site: MoodleSite, now: datetime) -> dict[str, Any]:
    """Run the bridge once, as from the command line, and return the trust's part of the report."""
    site.now = now
    report = await run_once(folder, now, Console(quiet=True), bars=False)
    assert report["waiting_for"] == ""
    trust: dict[str, Any] = report["trusts"][VPD]
    assert all(file["adds_up"] for file in trust["files"] if file["status"] == "complete")
    return trust


async def test_competence_goes_to_a_file_and_a_course_becomes_a_competence(tmp_path: Path, site: MoodleSite) -> None:
    folder = tmp_path / "bridge"
    with serve_app(moodle_http.create_app(site.moodle)) as url:
        configure(folder, url, site)
        story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))
        first = await run_night(folder, site, datetime(2026, 3, 3, 18, 30, tzinfo=UTC))
        assert list((folder / VPD / "to-lms").glob("record_completion_*"))
        assert first["certifications"]["delivered"] >= 2

        learner = site.account_id(FERN)
        site.moodle.courses.enrol(site.course, learner)
        site.now = COMPLETED_AT
        site.moodle.courses.complete_activity(site.course, learner)
        second = await run_night(folder, site, datetime(2026, 3, 4, 18, 30, tzinfo=UTC))
        (file,) = [entry for entry in second["files"] if entry["name"].startswith("moodle-")]
        assert (file["status"], file["records"]) == ("complete", 1)
        assert competences_sent(folder) == [(FERN.partition("-")[2], story.RESUSCITATION)]

        third = await run_night(folder, site, datetime(2026, 3, 5, 18, 30, tzinfo=UTC))
        assert len(competences_sent(folder)) == 1
        assert len([entry for entry in third["files"] if entry["name"].startswith("moodle-")]) == 1


def confirm_all(folder: Path, now: datetime) -> list[tuple[str, str]]:
    """Answer as ESR that it has loaded each new file. Return the day and change reason of every record sent so far."""
    changes = []
    for number, path in enumerate(sorted((folder / VPD / "to-esr").glob("*_CMP_*")), start=1):
        records = [line.split("~") for line in path.read_text(encoding="iso-8859-1").splitlines()[1:-1]]
        changes += [(record[12], record[18]) if record[0] == "TCA" else ("", record[0]) for record in records]
        lines = [f"CFH~{path.name}~SUCCESS~{len(records)}~{len(records)}~0~0~~~"] + [
            f"CFD~{line}~{record[0]}~{record[1]}~SUCCESS~~~~{record[3]}~12000101~"
            for line, record in enumerate(records, start=1)
        ]
        if not list((folder / VPD / "from-esr").glob(f"*_CMC_*_{number:08}.DAT")):
            name, stamp = f"CS_{VPD}_CST_CMC_{now:%Y%m%d}_{number:08}.DAT", f"{now:%Y%m%d %H%M%S}"
            story.put(folder, VPD, name, story.build_file(VPD, name, stamp, stamp, stamp, lines))
    return changes


async def test_edited_date_is_one_correction_and_a_retake_is_one_new_record(tmp_path: Path, site: MoodleSite) -> None:
    folder, courses = tmp_path / "bridge", site.moodle.courses
    nights = (datetime(2026, 3, 3, 18, 30, tzinfo=UTC) + timedelta(days=days) for days in (0, 1, 2, 3, 4, 12, 13))
    with serve_app(moodle_http.create_app(site.moodle)) as url:
        configure(folder, url, site)
        story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))
        await run_night(folder, site, next(nights))
        learner = site.account_id(FERN)
        courses.enrol(site.course, learner)
        site.now = COMPLETED_AT
        courses.complete_activity(site.course, learner)
        await run_night(folder, site, next(nights))
        for days in (2, 0, 2):
            confirm_all(folder, site.now)
            courses.set_completion_time(site.course, learner, int((COMPLETED_AT - timedelta(days=days)).timestamp()))
            await run_night(folder, site, next(nights))
        confirm_all(folder, site.now)
        courses.reset(site.course, learner)
        await run_night(folder, site, next(nights))
        courses.complete_activity(site.course, learner)
        await run_night(folder, site, next(nights))
    assert confirm_all(folder, site.now) == [
        ("20260304", "NEW"),
        ("20260302", "CORRECTION"),
        ("20260304", "CORRECTION"),
        ("20260302", "CORRECTION"),
        ("20260315", "NEW"),
    ]


async def test_wrongly_built_report_fails_the_run_and_shows_in_the_status(tmp_path: Path, site: MoodleSite) -> None:
    folder = tmp_path / "bridge"
    site.report = site.moodle.reports.add(columns=("course:idnumber", "user:idnumber", "completion:timecompleted"))
    learner = site.moodle.add_account(username="fern", idnumber=FERN)
    site.moodle.courses.enrol(site.course, learner)
    site.moodle.courses.complete_activity(site.course, learner)
    now = site.now + timedelta(hours=1)
    with serve_app(moodle_http.create_app(site.moodle)) as url:
        configure(folder, url, site)
        run = await run_once(folder, now, Console(quiet=True), bars=False)
    for report in (run, await with_tables(folder, FixedClock(now), collect_report)):
        trust = report["trusts"][VPD]
        assert report["exit"] == 1
        assert ("lms-waits", "report-columns-wrong") in [
            (item["what"], item["code"]) for item in trust["needs_somebody"]
        ]
        assert [finding["code"] for finding in trust["findings"]] == ["report-columns-wrong"]
