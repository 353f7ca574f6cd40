"""``status`` notices a folder that nothing runs, and a run that a scheduler ends leaves nothing behind."""

import json
import os
import signal
import subprocess
import sys
from datetime import UTC, datetime, timedelta

import pytest

from esrbridge.local.cluster import Cluster
from esrbridge.local.processes import wait_until
from services.ingest.arrival.archive import ArchivePurger
from tests.e2e import story
from tests.e2e.trusts import FILES_LMS, write_settings
from tests.support.cli import run_cli
from tests.support.embedded import copied_bridge, keep_database_running
from tests.support.waiting import TIMEOUT_SECONDS

VPD = "999"
LAST_NIGHT, WEEKS_LATER = "2026-03-02T06:00", "2026-03-23T06:00"
NOT_RUN = [("step-late", "not-run")]


def prepare(folder):
    write_settings(folder, {VPD: FILES_LMS})
    story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))


@pytest.fixture(scope="module")
def prepared_folder(tmp_path_factory):
    prepare(folder := tmp_path_factory.mktemp("unattended"))
    with keep_database_running(folder):
        run_cli("once", folder, "--now", LAST_NIGHT)
    return folder


@pytest.fixture
def folder(prepared_folder, tmp_path):
    with copied_bridge(prepared_folder, tmp_path / "bridge") as copy:
        yield copy


def list_issues(folder, *options):
    result = run_cli("status", folder, "--json", *options, code=None)
    issues = json.loads(result.stdout)["trusts"][VPD]["needs_somebody"]
    assert result.exit_code == any(issue["category"] == "incident" for issue in issues)
    return [(issue["what"], issue["code"]) for issue in issues if issue["what"] == "step-late"]


@pytest.mark.parametrize("is_recorded", [True, False], ids=["run by this release", "by an earlier one"])
def test_a_missed_night_needs_attention_until_the_next_run(folder, is_recorded):
    if not is_recorded:
        (folder / "state" / "last-run").unlink()
    assert list_issues(folder, "--now", "2026-03-03T07:00") == []
    assert list_issues(folder, "--now", WEEKS_LATER) == NOT_RUN
    assert "Run `esrbridge once`" in run_cli("status", folder, "--now", WEEKS_LATER, code=1).stdout
    run_cli("once", folder, "--now", WEEKS_LATER, code=None)
    assert list_issues(folder, "--now", WEEKS_LATER) == []


def test_without_now_a_rehearsal_ages_from_when_it_really_ran(folder):
    assert list_issues(folder) == []
    (folder / "state" / "last-run").write_text(f"{LAST_NIGHT}Z {(datetime.now(UTC) - timedelta(days=2)).isoformat()}")
    assert list_issues(folder) == NOT_RUN


def test_a_file_that_waits_for_the_first_run_needs_attention_after_a_day(tmp_path):
    prepare(tmp_path)
    arrival = datetime.fromisoformat(f"{LAST_NIGHT}Z").timestamp()
    for path in (tmp_path / VPD / "from-esr").iterdir():
        os.utime(path, (arrival, arrival))
    with keep_database_running(tmp_path):
        assert list_issues(tmp_path, "--now", "2026-03-03T06:00") == []
        assert list_issues(tmp_path, "--now", WEEKS_LATER) == NOT_RUN


def test_a_step_that_runs_keep_failing_needs_attention(folder, monkeypatch):
    async def fail(*_):
        raise PermissionError

    monkeypatch.setattr(ArchivePurger, "purge_trust", fail)
    run_cli("once", folder, "--now", "2026-03-03T09:00", code=1)
    assert list_issues(folder, "--now", "2026-03-03T09:00") == [("step-late", "purge")]


def test_a_terminated_run_stops_its_database_and_the_next_run_finishes(tmp_path):
    prepare(tmp_path)
    command = [sys.executable, "-m", "esrbridge.cli", "once", tmp_path, "--now", LAST_NIGHT]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        assert wait_until(lambda: any(tmp_path.glob(f"state/archive/{VPD}/*.dat")), TIMEOUT_SECONDS, interval=0.005)
        process.terminate()
    assert process.returncode == -signal.SIGTERM
    assert not Cluster(tmp_path.resolve() / "state" / "postgres").is_running()
    report = json.loads(run_cli("once", tmp_path, "--now", LAST_NIGHT, "--json").stdout)["trusts"][VPD]
    assert [file["status"] for file in report["files"]] == ["complete"]
    assert report["accounts"]["permanent"]
