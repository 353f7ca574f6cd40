"""``esrbridge reconciliation run`` and the nightly step as users run them, on a folder and on a running service."""

import json
import shutil
from collections.abc import Iterator
from datetime import date
from pathlib import Path

import pytest

from sandbox.lms.http import create_app
from shared.config import BridgeConfig
from tests.e2e import feed, story
from tests.e2e.trusts import LMS, open_lms, write_settings
from tests.service.harness import listening, running
from tests.support.e2e.commands import run
from tests.support.embedded import copied_bridge, keep_database_running
from tests.support.trust_settings import build_trust_config

VPD = "999"
PEOPLE = range(9_000_001, 9_000_006)
EVENING = ("--now", "2026-03-04T18:30")
NEXT_MORNING = ("--now", "2026-03-05T04:30")
WHY = ("--why", "restored on purpose")


def list_suspended(folder: Path) -> list[bool]:
    return [account["suspended"] for account in open_lms(folder, VPD).accounts()]


def make_record(person_id: int, **columns: str) -> tuple[str, dict[str, str]]:
    """Return a person with a birth date of their own, so that nobody looks like a duplicate."""
    return feed.person(person_id, date_of_birth=f"198{person_id % 10}-01-01", **columns)


def put_leaver(folder: Path, day: date, number: int, person_id: int) -> None:
    leaver = make_record(person_id, system_person_type="EX_EMP", actual_termination_date="2026-03-03")
    story.put(folder, VPD, feed.name(VPD, day, number), feed.feed(VPD, day, number, [leaver]))


@pytest.fixture(scope="module")
def prepared_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Five people, of whom the first has left. Then the LMS was restored to before that."""
    folder = tmp_path_factory.mktemp("reconciliation")
    write_settings(folder, {VPD: {"reconciliation": {"max_changes_always": 2}}})
    day, records = date(2026, 3, 3), [*map(make_record, PEOPLE), *map(feed.assignment, PEOPLE)]
    story.put(folder, VPD, feed.name(VPD, day, 1, full=True), feed.feed(VPD, day, 1, records, full=True))
    with keep_database_running(folder):
        run("once", folder, "--now", "2026-03-03T18:30")
        shutil.copy(folder / LMS.format(vpd=VPD), folder / "backup.sqlite")
        put_leaver(folder, date(2026, 3, 4), 2, PEOPLE[0])
        assert "5 accounts and 0 training records checked; 0 repaired" in run("once", folder, *EVENING)
    shutil.copy(folder / "backup.sqlite", folder / LMS.format(vpd=VPD))
    return folder


@pytest.fixture
def folder(prepared_folder: Path, tmp_path: Path) -> Iterator[Path]:
    with copied_bridge(prepared_folder, tmp_path / "bridge") as copy:
        yield copy


def test_the_next_nights_run_repairs_a_restore(folder: Path) -> None:
    run("once", folder, *EVENING)
    assert list_suspended(folder) == [False] * 5
    report = json.loads(run("once", folder, *NEXT_MORNING, "--json"))
    assert report["trusts"][VPD]["reconciliation"]["repairs"] == {"account-open": 1}
    assert list_suspended(folder) == [True] + [False] * 4


def test_dry_run_writes_nothing_even_with_a_file_waiting_and_a_step_due(folder: Path) -> None:
    put_leaver(folder, date(2026, 3, 5), 3, PEOPLE[1])
    output = run("reconciliation", "run", folder, "--dry-run", *NEXT_MORNING, code=1)
    assert "0 repaired; 1 to repair; 0 need attention (dry run)" in output
    assert "person 9000001: the account is active, but should be suspended [account-open]" in output
    assert list_suspended(folder) == [False] * 5
    status = json.loads(run("status", folder, "--json", *EVENING))["trusts"][VPD]
    assert "lms-differs" in [issue["what"] for issue in status["needs_somebody"]]
    assert json.loads(run("reconciliation", "run", folder, "--json", *NEXT_MORNING))["repaired"] == 1
    assert list_suspended(folder) == [True, True, False, False, False]
    assert "1 repaired" in run("status", folder, *NEXT_MORNING)


def decide_repairs(folder: Path, verdict: str) -> int:
    """Decide every repair by its key, which also reverses a rejection."""
    hold = json.loads(run("approvals", "show", folder, "repairs", "--json", *EVENING))
    only = ",".join(change["key"] for change in hold["changes"])
    decision = ("--checksum", hold["checksum"], "--only", only, *WHY, "--json", *EVENING)
    return json.loads(run("approvals", verdict, folder, "repairs", *decision))["decided"]


def test_empty_lms_is_filled_after_one_approval(folder: Path) -> None:
    (folder / LMS.format(vpd=VPD)).unlink()
    assert f"esrbridge approvals show {folder} repairs --trust {VPD}" in run(
        "reconciliation", "run", folder, *EVENING, code=1
    )
    assert json.loads(run("reconciliation", "show", folder, *EVENING))["held"] == 4
    assert decide_repairs(folder, "reject") == 4
    assert list_suspended(folder) == []
    assert decide_repairs(folder, "approve") == 4
    assert list_suspended(folder) == [False] * 4
    assert "4 repaired" in run("status", folder, *EVENING)


def test_difference_that_returned_is_accepted_then_repaired(folder: Path) -> None:
    run("reconciliation", "run", folder, *EVENING)
    shutil.copy(folder / "backup.sqlite", folder / LMS.format(vpd=VPD))
    assert "1 needs attention" in run("reconciliation", "run", folder, *EVENING, code=1)
    (entry,) = json.loads(run("reconciliation", "list", folder, *EVENING))
    assert "either the ID" in run("reconciliation", "accept", folder, *WHY, code=2)
    assert "has this ID" in run("reconciliation", "accept", folder, "unknown", *WHY, *EVENING, code=2)
    run("reconciliation", "accept", folder, entry["id"], *WHY, *EVENING)
    run("status", folder, *EVENING)
    run("reconciliation", "repair", folder, entry["id"], *WHY, *EVENING)
    assert list_suspended(folder)[0]


def test_unreadable_lms_is_a_failure_and_changes_nothing(folder: Path, monkeypatch) -> None:
    monkeypatch.setattr("sandbox.lms.http.create_app", lambda site, **_: create_app(site, token="another token"))
    assert "has not finished (LMS_MISCONFIGURED" in run("reconciliation", "run", folder, *EVENING, code=2)
    assert json.loads(run("reconciliation", "list", folder, "--view", "repairs")) == []


async def test_command_waits_for_a_running_service(database, passwords, rabbitmq_url, tmp_path) -> None:
    config = BridgeConfig(trusts=(build_trust_config(vpd=VPD),))
    options = {"database": database, "password": passwords["outbound"], "broker": rabbitmq_url, "files": tmp_path}
    async with running("outbound", config=config, **options) as service, listening(service) as address:
        result = json.loads(await address.run("reconciliation run", "--trust", VPD, "--json"))
        assert (result["state"], result["accounts"]["verified"]) == ("done", False)
        base = f"/v1/trusts/{VPD}/reconciliation"
        assert (await service.client.get(f"{base}/runs/999")).status_code == 404
        assert (await service.client.get(f"{base}/runs/{2**63}")).status_code == 422
        assert (await service.client.get("/v1/trusts/998/reconciliation")).status_code == 404
