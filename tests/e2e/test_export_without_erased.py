"""``admin export`` has nothing of erased people, names what it leaves out, and can be imported."""

import json
from datetime import date
from zipfile import ZipFile

import pytest

from tests.e2e import feed, story
from tests.e2e.erasure_story import IDENTITY, LEFT, MANAGER, STAYS, VOLUNTEER, VPD
from tests.e2e.trusts import write_settings
from tests.support.cli import run_cli

WHY = ("--why", "a test")
NOW = ("--now", "2026-03-05T06:00")


def put_file(folder, number, records):
    day, is_full = date(2026, 3, number), number == 1
    name = feed.name(VPD, day, number, full=is_full)
    story.put(folder, VPD, name, feed.feed(VPD, day, number, records, full=is_full))
    return name


@pytest.mark.usefixtures("reused_database")
def test_a_handover_leaves_out_the_files_of_erased_people_and_says_which_are_needed(tmp_path):
    folder, home, file = tmp_path, tmp_path / "home", tmp_path / "export.zip"
    write_settings(folder, {VPD: {}})
    leaver = feed.person(MANAGER, **IDENTITY | LEFT)
    full = put_file(folder, 1, [leaver, feed.person(STAYS), feed.assignment(STAYS)])
    put_file(folder, 2, [feed.person(STAYS, title="Dr")])
    (folder / VPD / "from-trust").mkdir()
    (folder / VPD / "from-trust/list.csv").write_text(VOLUNTEER.format("V-1", "2025-12-31"))
    (folder / VPD / "from-lms").mkdir(exist_ok=True)
    (folder / VPD / "from-lms/report.csv").write_text("Employee number,Course\n27700001,Fire\n")
    run_cli("once", folder, *NOW, code=None)
    for person in (MANAGER, "N-V-1"):
        run_cli("people", "erase", folder, person, "--yes", *WHY, *NOW)
    unread = put_file(folder, 3, [leaver, feed.person(STAYS, title="Prof")])

    output = run_cli("admin", "export", VPD, file, "--folder", folder, "--hand-over", *WHY).stdout

    with ZipFile(file) as bundle:
        content = b"".join(map(bundle.read, bundle.namelist())).decode()
        manifest = json.loads(bundle.read("manifest.json"))
    assert [value for value in (*IDENTITY.values(), "27700001", "Vantongeren") if value in content] == []
    left_out = {entry["name"]: entry["is_needed"] for entry in manifest["left_out"]}
    assert (left_out, manifest["raw_files"]) == (
        {full: False, "list.csv": False, "report.csv": False, f"from-esr/{unread}": True},
        1,
    )
    assert f"{unread} has records that are not loaded yet" in output

    home.mkdir()
    write_settings(home, {VPD: {}})
    assert unread in run_cli("admin", "import", VPD, file, "--folder", home, "--yes", *WHY).stdout
    put_file(home, 3, [leaver, feed.person(STAYS, title="Prof")])
    status = json.loads(run_cli("once", home, "--json", *NOW, code=None).stdout)["trusts"][VPD]
    assert {entry["status"] for entry in status["files"] if entry["name"] != "report.csv"} == {"complete"}
    assert "file-lost" not in [issue["what"] for issue in status["needs_somebody"]]
