"""Raw files leave the trust's folders when ``archive_days`` has passed, and only those that may."""

import json
import os
import re
import shutil
from datetime import UTC, datetime, timedelta
from unittest.mock import AsyncMock
from zipfile import ZipFile

import pytest

from esrbridge import folder_database
from esrbridge.migrations.own_folders import mark_folders_of_init
from shared.common.own_folders import MARKER
from tests.e2e import story
from tests.support.cli import run_cli
from tests.support.trust_settings import format_settings

VPD = "999"


@pytest.mark.usefixtures("reused_database")
def test_fetched_and_written_files_are_purged_and_those_of_others_by_a_setting(tmp_path):
    folder, server = tmp_path / "bridge", tmp_path / "server"
    trust = story.trust(VPD, {"driver": "files"}) | {"archive_days": 30, "esr": {"path": str(server)}}
    for path in (folder / VPD / "from-trust", server / "Out", server / "In"):
        path.mkdir(parents=True)
    (server / "Out" / story.FULL.format(vpd=VPD)).write_bytes(story.sample(VPD, story.FULL))
    volunteers = folder / VPD / "from-trust/volunteers.csv"
    volunteers.write_text(
        "reference,kind,first_name,last_name,birth_date,start\nV1,volunteer,Val,Mockford,1990-01-15,2026-01-01\n"
    )

    def run_night(now, **settings):
        (folder / "bridge.yaml").write_text(format_settings({"trusts": [trust | settings]}))
        report = json.loads(run_cli("once", folder, "--now", now, "--json", code=None).stdout)
        assert all(file["adds_up"] for file in report["trusts"][VPD]["files"])
        return {path.parent.name for path in (folder / VPD).glob("*-*/*") if path.is_file() and path.suffix != ".json"}

    everywhere = {"from-esr", "from-trust", "to-esr", "to-lms"}
    upload, log, other = (
        "completion-upload/ready/esrbridge-evidence-999-20260302-060000-000001.csv",
        "hr-import/reports/log.csv",
        "hr-import/ready/notes.txt",
    )
    for path in (folder / VPD / name for name in ("hr-import/ready/user.csv", upload, log, other)):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("a name")
        if "2026" not in path.name:
            os.utime(path, (0, datetime(2026, 3, 2, tzinfo=UTC).timestamp()))

    def list_drop_folders():
        return {path.name for path in (folder / VPD).glob("*/re*/*")}

    assert run_night("2026-03-02T06:00") == everywhere
    assert run_night("2026-03-31T06:00") == everywhere
    assert len(list_drop_folders()) == 4
    run_cli("admin", "export", VPD, tmp_path / "all.zip", "--folder", folder, "--why", "a test")
    with ZipFile(tmp_path / "all.zip") as bundle:
        assert volunteers.read_bytes() in map(bundle.read, bundle.namelist())

    (server / "In").rename(server / "Away")
    undelivered = folder / VPD / "to-esr/CS_999_CST_CTC_20260302_00000009.DAT"
    undelivered.write_text("not delivered yet")
    assert run_night("2026-06-01T06:00") - {"to-lms"} == {"from-trust", "to-esr"}
    assert list(undelivered.parent.iterdir()) == [undelivered]
    assert list((folder / VPD / "to-lms").glob("*_202603*")) == []
    assert list_drop_folders() == {".user.csv.purged", "log.csv", "notes.txt"}

    # Of the same size as the purged file, but with other bytes.
    newer = volunteers.with_name("newer.csv")
    newer.write_text(volunteers.read_text().replace("V1", "V2"))
    run_night("2026-06-02T06:00", retention={"purge_delivered_files": True})
    assert list(volunteers.parent.iterdir()) == [newer]
    assert "log.csv" not in list_drop_folders()
    assert list((folder / VPD / "from-esr").iterdir()) == []


@pytest.mark.parametrize("made_by", ["this release", "an earlier release"])
def test_the_period_is_true_of_the_folders_that_init_made_and_of_no_other(tmp_path, monkeypatch, made_by):
    folder, share = tmp_path / "bridge", tmp_path / "share"
    inbox, content = folder / VPD / "from-esr", story.sample(VPD, story.FULL)
    run_cli("init", folder, "--vpd", VPD, "--lms", "files")
    if made_by == "an earlier release":
        settings = folder / "bridge.yaml"
        settings.write_text(re.sub("# raw files.*", "# raw files", settings.read_text()))
        for marker in folder.rglob(MARKER):
            marker.unlink()
        monkeypatch.setattr(folder_database, "migrate_if_behind", AsyncMock(return_value=True))
    share.mkdir()
    shutil.rmtree(folder / VPD / "from-trust")
    (folder / VPD / "from-trust").symlink_to(share)
    (inbox / "old").mkdir()
    (inbox / "linked").symlink_to(share)
    full = inbox / story.FULL.format(vpd=VPD)
    kept = {share / "list.csv", share / "upload.part", inbox / ".settings"}
    others = (
        "repeated.DAT",
        "upload.filepart",
        ".upload.part",
        "old/file.DAT",
        "../from-lms/a.csv",
        "../from-posts/a.csv",
    )
    for path in (full, *kept, *(inbox / name for name in others)):
        path.write_bytes(content)
        os.utime(path, (0, 1_000_000_000))
    (inbox / "cut.DAT").write_bytes(content[:-30])

    def list_copies(days):
        run_cli("once", folder, "--now", f"{datetime.now(UTC) + timedelta(days):%Y-%m-%dT06:00}", code=None)
        files = [path for path in tmp_path.rglob("*") if path.is_file() and "postgres" not in path.parts]
        return {path for path in files if content[:-30] in path.read_bytes()}

    assert list_copies(0) == list_copies(398) > kept | {full, inbox / "old/file.DAT"}
    assert list_copies(402) == kept

    full.write_bytes(content)
    os.utime(full, (0, 900_000_000))
    list_copies(403)
    assert list_copies(404) == kept


def test_init_does_not_claim_a_folder_that_exists(tmp_path):
    (tmp_path / VPD / "from-esr").mkdir(parents=True)
    (tmp_path / VPD).chmod(0o750)
    run_cli("init", tmp_path, "--vpd", VPD, "--lms", "files")
    mark_folders_of_init(tmp_path)
    assert {marker.parent.name for marker in tmp_path.rglob(MARKER)} == {"from-lms", "from-posts", "from-trust"}
