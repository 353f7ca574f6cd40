"""Registering an LMS product is enough to read its settings, send it accounts and poll it for completions."""

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.e2e import story
from tests.e2e.trusts import (
    write_settings,
)
from tests.support.e2e.moodle_learning import FERN, VPD, competences_sent
from tests.support.embedded import keep_database_running


@pytest.fixture
def _running_database(tmp_path: Path) -> Iterator[None]:
    with keep_database_running(tmp_path):
        yield


def run_once(folder: Path, lms: dict[str, Any], now: str) -> subprocess.CompletedProcess[str]:
    write_settings(folder, {VPD: {"lms": lms}})
    command = [sys.executable, "-m", "tests.e2e.tiny_lms", "once", str(folder), "--now", now, "--json"]
    return subprocess.run(command, cwd=Path(__file__).parents[2], capture_output=True, text=True, check=False)


def test_a_new_product_validates_its_own_settings(tmp_path: Path) -> None:
    result = run_once(tmp_path, {"driver": "tiny"}, "2026-03-03T18:30")
    assert result.returncode != 0
    assert "driver 'tiny' needs 'tiny.site'" in " ".join((result.stdout + result.stderr).split())


@pytest.mark.usefixtures("_running_database")
def test_a_new_product_gets_accounts_and_its_completion_reaches_esr(tmp_path: Path) -> None:
    lms, site = {"driver": "tiny", "tiny": {"site": "site"}}, tmp_path / "site"
    site.mkdir()
    (site / "completions.json").write_text("[]")
    story.put(tmp_path, VPD, story.FULL, story.sample(VPD, story.FULL))
    first = run_once(tmp_path, lms, "2026-03-03T18:30")
    assert (site / f"{FERN}.account").exists(), first.stderr

    (site / "completions.json").write_text(json.dumps([["T1", FERN, "BLS", "2026-03-04T09:30:00+00:00"]]))
    report = json.loads(run_once(tmp_path, lms, "2026-03-04T18:30").stdout)
    (file,) = [file for file in report["trusts"][VPD]["files"] if file["name"].startswith("api-tiny-")]
    assert (file["status"], file["records"]) == ("complete", 1)
    assert competences_sent(tmp_path) == [(FERN.partition("-")[2], story.RESUSCITATION)]
