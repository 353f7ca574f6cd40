"""``esrbridge accounts`` as users run it, on a one-shot folder with an in-process LMS; and the API of ``outbound``."""

import json
from collections.abc import Iterator, Mapping
from datetime import date
from pathlib import Path
from typing import Any

import pytest
from openpyxl import load_workbook

from sandbox.lms.operations import EnsureAccount
from sandbox.lms.site import SandboxLms
from shared.config import BridgeConfig
from tests.e2e import feed, story
from tests.e2e.trusts import (
    open_lms,
    write_settings,
)
from tests.service.harness import running
from tests.support.cli import run_cli
from tests.support.e2e.commands import run
from tests.support.embedded import copied_bridge, keep_database_running
from tests.support.trust_settings import build_trust_config

VPD = "999"
NOW = ("--now", "2026-03-03T18:30")
LATER = ("--now", "2026-03-04T18:30")
WHY = ("--why", "agreed with workforce")
MATCHED_PERSON = 9_000_001
LINK = {"by": "employee_number", "employee_number_field": "esr"}


def lms(folder: Path) -> SandboxLms:
    return open_lms(folder, VPD)


@pytest.fixture(scope="module")
def prepared_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Ten people hired, of whom one had an account under another name; the next day seven of them have left."""
    folder = tmp_path_factory.mktemp("accounts")
    write_settings(folder, {VPD: {"accounts": {"link": LINK}}})
    existing_account = EnsureAccount(
        operation="ensure_account", idnumber="by-hand", username="fern", firstname="Staff", lastname="Before",
        email="fern@lms.example", account_type="PERM", fields={"esr": str(MATCHED_PERSON + 20_000_000)},
    )  # fmt: skip
    lms(folder).apply([existing_account])
    people = range(MATCHED_PERSON, MATCHED_PERSON + 10)
    first = feed.feed(VPD, date(2026, 3, 3), 1, feed.staff(people), full=True)
    story.put(folder, VPD, feed.name(VPD, date(2026, 3, 3), 1, full=True), first)
    with keep_database_running(folder):
        run("once", folder, *NOW, "--json")
        leaver_fields = {"system_person_type": "EX_EMP", "actual_termination_date": "2026-03-03"}
        leavers = [feed.person(person_id, **leaver_fields) for person_id in list(people)[1:8]]
        second = feed.feed(VPD, date(2026, 3, 4), 2, leavers)
        story.put(folder, VPD, feed.name(VPD, date(2026, 3, 4), 2), second)
        run("once", folder, *LATER, "--json")
    return folder


@pytest.fixture
def folder(prepared_folder: Path, tmp_path: Path) -> Iterator[Path]:
    with copied_bridge(prepared_folder, tmp_path / "bridge") as copy:
        yield copy


def accounts_json(*arguments: str | Path) -> Any:
    return json.loads(run("accounts", *arguments))


def test_report_lists_pending_operator_decisions(folder: Path) -> None:
    trust = json.loads(run("status", folder, *LATER, "--json"))["trusts"][VPD]
    assert trust["operator"] == {"matches": 1, "suspensions": 7}
    assert "over the trust's daily limit (7 affected)" in run("status", folder, *LATER)


def test_match_is_shown_masked_and_revealed_then_decided_and_undone(folder: Path) -> None:
    (match,) = accounts_json("matches", folder)
    assert (match["person_id"], match["reason"]) == (str(MATCHED_PERSON), "name-differs")
    assert "Before" not in json.dumps(match)
    (waiting,) = accounts_json("waiting", folder)
    assert (waiting["person_id"], waiting["made"], waiting["matched"]) == (str(MATCHED_PERSON), False, "asked")
    assert accounts_json("waiting", folder, "--after", str(MATCHED_PERSON)) == []
    (revealed,) = accounts_json("matches", folder, "--reveal")
    (candidate,) = revealed["candidates"]
    assert candidate["account"]["last_name"] == "Before"

    accounts_json("link", folder, str(MATCHED_PERSON), "77", *WHY, *LATER)
    workbook = folder / "matches.xlsx"
    run("accounts", "matches", folder, "--workbook", workbook)
    book = load_workbook(workbook)
    assert "no account with the ID that was chosen" in list(book.active.values)[1][-1]
    book.active["C2"] = "link"
    book.save(workbook)
    accounts_json("decide", folder, workbook, *WHY, *LATER)
    account = lms(folder).account(f"{VPD}-{MATCHED_PERSON}")
    assert account is not None
    assert (account["lastname"], account["username"]) == ("Invented", "fern")  # their login name is preserved
    assert accounts_json("matches", folder) == []

    accounts_json("undo", folder, str(MATCHED_PERSON), *WHY, *LATER)
    before = lms(folder).account("by-hand")
    assert before is not None
    assert (before["lastname"], before["username"]) == ("Before", "fern")
    accounts_json("new", folder, str(MATCHED_PERSON), *WHY, *LATER)
    assert lms(folder).account(f"{VPD}-{MATCHED_PERSON}") is not None
    assert accounts_json("waiting", folder) == []
    assert [
        decision["decision"] for decision in accounts_json("decisions", folder, "--subject", str(MATCHED_PERSON))
    ] == ["new", "undo", "link", "cancel", "link"]


def decide_suspensions(folder: Path, verdict: str, *options: str) -> int:
    checksum = json.loads(run("approvals", "show", folder, "suspensions", "--json", *LATER))["checksum"]
    decision = ("--checksum", checksum, *options, *WHY, "--json", *LATER)
    return json.loads(run("approvals", verdict, folder, "suspensions", *decision))["decided"]


def test_held_suspensions_are_shown_and_released(folder: Path) -> None:
    assert decide_suspensions(folder, "reject") == 7
    hold = json.loads(run("approvals", "show", folder, "suspensions", "--json", *LATER))
    rejected = [change["person_id"] for change in hold["changes"]]
    assert decide_suspensions(folder, "approve", "--only", ",".join(rejected)) == 7
    assert sum(account["suspended"] for account in lms(folder).accounts()) == 7
    assert accounts_json("show", folder, str(MATCHED_PERSON + 1))["suspended"] is True


def test_unknown_person_is_refused_with_a_message(folder: Path) -> None:
    assert "NO_SUCH_PERSON" in run_cli("accounts", "show", folder, "nobody", code=1).stderr
    assert "NO_SUCH_PERSON" in run_cli("accounts", "new", folder, "nobody", *WHY, code=1).stderr


async def test_api_returns_the_same_data_and_refuses_invalid_decisions(
    database: str, passwords: Mapping[str, str], rabbitmq_url: str, tmp_path: Path
) -> None:
    config = BridgeConfig(trusts=(build_trust_config(vpd=VPD),))
    async with running(
        "outbound", database=database, password=passwords["outbound"], broker=rabbitmq_url, files=tmp_path,
        config=config,
    ) as service:  # fmt: skip
        path = f"/v1/trusts/{VPD}"
        assert (await service.client.get(f"{path}/matches")).json() == []
        assert (await service.client.get(f"{path}/accounts")).json() == []
        assert (await service.client.get(f"{path}/accounts/1")).status_code == 503  # people is not running
        assert (await service.client.get(f"{path}/accounts/id:1")).status_code == 404
        site = (await service.client.get(f"{path}/site")).json()
        assert site == {"waits": False, "code": "", "failures": 0, "findings": []}
        assert (await service.client.get("/v1/trusts/998/site")).status_code == 404
        attribution = {"who": "a.nother", "why": "agreed"}
        link = await service.relayed.post(f"{path}/matches/id:1/decision", json={**attribution, "decision": "new"})
        assert (link.status_code, "this person is not known" in link.json()["detail"]) == (409, True)
        for verdict in ("approve", "reject"):
            decision = attribution | {"checksum": "0123456789abcdef"}
            refusal = await service.relayed.post(f"{path}/approvals/suspensions/{verdict}", json=decision)
            assert (refusal.status_code, "no such checksum" in refusal.json()["detail"]) == (409, True)
        waiting = (await service.client.get(f"{path}/approvals/suspensions")).json()
        assert (waiting["count"], waiting["changes"], waiting["daily_limit"]["used_today"]) == (0, [], 0)
        assert (await service.client.get("/v1/trusts/998/approvals/suspensions")).status_code == 404
        invalid = await service.relayed.post(f"{path}/matches/1/decision", json={**attribution, "decision": "merge"})
        assert invalid.status_code == 422
