"""``esrbridge completions`` on a folder, and the same queries over HTTP."""

import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from tests.e2e import story
from tests.e2e.trusts import (
    FILES_LMS,
    write_settings,
)
from tests.service.confirmations.rig import (
    OTHER,
    SENT,
    completion_sent,
    confirmation_line,
    file_completed,
    file_header,
    running_rigs,
)
from tests.service.conftest import Serve
from tests.service.harness import RunningService
from tests.support.cli import run_cli
from tests.support.embedded import keep_database_running

VPD = "999"
SENT_FILE = story.SENT.format(vpd=VPD)
LOADED, REFUSED = f"L{VPD}-0000000001", f"L{VPD}-0000000002"


def run(*arguments: str | Path, code: int = 0) -> Any:
    result = run_cli("completions", *arguments, code=code)
    assert [name for name in ("Fern", "Rowan", "Sampleton", "Mockford") if name in result.output] == []
    return json.loads(result.stdout) if not code else result.stderr


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    folder = tmp_path_factory.mktemp("completions")
    write_settings(folder, {VPD: FILES_LMS})
    for name, content in story.files(VPD)[:3]:
        story.put(folder, VPD, name, content)
    run_cli("once", str(folder), "--now", story.NOW, "--json", code=None)
    story.put(folder, VPD, story.ANSWERS, story.answers(VPD))
    result = run_cli("once", str(folder), "--now", "2026-03-04T07:00", "--json", code=None)
    report = json.loads(result.stdout)["trusts"][VPD]
    assert (report["refused_by_esr"], report["answers_of_esr"]) == (
        {"B202": 1}, {"open": 0, "overdue": 0, "unmatched": 1}
    )  # fmt: skip
    assert report["events"]["confirmations.ConfirmationUnmatched"] == 1
    with keep_database_running(folder):
        yield folder


def test_items_are_listed_and_filtered(folder: Path) -> None:
    everything = run("list", folder)
    assert [(entry["sent"]["reference"], entry["state"], entry["code"]) for entry in everything] == [
        (LOADED, "confirmed", ""),
        (REFUSED, "rejected", "B202"),
    ]
    assert run("list", folder, "--state", "rejected") == run("list", folder, "--code", "B202") == everything[1:]
    assert run("list", folder, "--person", "9000001") == run("list", folder, "--reference", LOADED) == everything[:1]
    assert run("list", folder, "--file", SENT_FILE, "--after", f"{SENT_FILE}~1", "--limit", "1") == everything[1:]
    assert run("list", folder, "--file", "none.DAT") == run("list", folder, "--overdue") == []
    assert "--after is not" in run("list", folder, "--after", "odd", code=2)


def test_the_ledger_shows_a_completion_from_the_lms_to_now(folder: Path) -> None:
    (completion,) = run("show", folder, "--person", "9000002")["completions"]
    assert (completion["completed"]["certification"], completion["completed"]["stream"]) == ("BLS", "lms")
    (item,) = completion["items"]
    assert (item["sent"]["reference"], item["answers"][0]["code"]) == (REFUSED, "B202")
    assert (completion["now"]["state"], completion["now"]["code"]) == ("rejected", "B202")
    assert run("show", folder, "--file", SENT_FILE, "--limit", "1")["next"]
    assert run("show", folder, "--key", completion["key"])["completions"] == [completion]


def test_text_from_esr_needs_reveal(folder: Path) -> None:
    assert [item["text"] for item in run("list", folder)] == ["", "***"]
    assert [item["text"] for item in run("list", folder, "--reveal")] == ["", "Last name does not match"]


def test_files_and_nights_add_up(folder: Path) -> None:
    (file,) = run("files", folder)["files"]
    assert (file["file"], file["sent"], file["confirmed"], file["refused"], file["open"]) == (SENT_FILE, 2, 1, 1, 0)
    assert run("files", folder, "--file", SENT_FILE)["files"] == [file]
    assert run("files", folder, "--file", "none.DAT")["files"] == []
    (night,) = run("night", folder, "--since", "2026-03-01")
    assert (night["files"], night["sent"], night["open"], night["named"]) == (1, 2, 0, [])
    assert run("night", folder, "--until", "2026-03-01") == []


def test_rejections_and_anomalies_are_listed_with_their_codes(folder: Path) -> None:
    (refused,) = run("refused", folder)
    assert (refused["code"], refused["number"], refused["remedy"]) == ("B202", 1, "person")
    (anomaly,) = run("unmatched", folder)["unmatched"]
    assert (anomaly["code"], anomaly["reference"], anomaly["line"]) == ("C102", f"L{VPD}-0000009999", 5)


async def get(running: RunningService, path: str, status: int = 200) -> Any:
    response = await running.client.get(f"/v1/trusts/991/completions/{path}")
    assert response.status_code == status, response.text
    return response.json()


async def test_http_api_returns_the_same_data_in_pages(
    serve: Serve, module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(
            completion_sent("R1"),
            completion_sent("R2", 2),
            completion_sent("R3", file=OTHER),
            file_header(),
            confirmation_line(),
            confirmation_line("R9", 4),
            file_completed(),
        )
        await rig.run_monitor()
    async with serve("confirmations") as running:
        assert [entry["file"] for entry in (await get(running, "files"))["files"]] == [OTHER, SENT]
        assert [entry["file"] for entry in (await get(running, f"files?file={SENT}"))["files"]] == [SENT]
        first = await get(running, "files?limit=1")
        assert [entry["file"] for entry in (await get(running, f"files?after={first['next']}"))["files"]] == [SENT]
        assert (await get(running, "nights"))[0]["sent"] == 3
        assert await get(running, "refused") == []
        assert [entry["code"] for entry in (await get(running, "unmatched"))["unmatched"]] == ["C107", "C102"]
        page = await get(running, "ledger?limit=2")
        assert [entry["key"] for entry in page["completions"]] == ["K-R1", "K-R2"]
        rest = await get(running, f"ledger?limit=2&after={page['next']}")
        assert ([entry["key"] for entry in rest["completions"]], rest["next"]) == (["K-R3"], "")
        assert len((await get(running, f"ledger?file={OTHER}"))["completions"]) == 1
        for invalid_path in (
            "files?after=odd",
            "ledger?after=odd",
            "unmatched?after=odd",
            "ledger?key=a%00b",
            "files?limit=0",
        ):
            await get(running, invalid_path, 422)
