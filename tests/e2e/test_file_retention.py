"""Raw files leave the trust's folders when ``archive_days`` has passed, and only those that may."""

import json
import os
from datetime import UTC, datetime
from zipfile import ZipFile

import pytest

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
