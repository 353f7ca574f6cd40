"""Mappings over HTTP and from the command line: the same results, and refusals with a reason."""

import asyncio
import json
from pathlib import Path
from typing import Any
from unittest.mock import ANY

import pytest

from shared.config import load_config
from shared.config.mappings import mappings_from_config, mappings_from_yaml
from tests.e2e import story
from tests.service.conftest import Serve
from tests.support.cli import run_cli
from tests.support.trust_settings import format_settings

REASON = {"who": "sam", "why": "safeguarding is trained in the LMS"}
CONTENT = {"mappings": [{"competence_id": "100", "certification": "FIRE"}]}


async def test_mappings_are_drafted_checked_refused_and_discarded_by_http(serve: Serve) -> None:
    async with serve("competency") as service:

        async def call(method: str, path: str, status: int = 200, **options: Any) -> Any:
            response = await service.relayed.request(method, f"/v1/trusts/991/mappings{path}", **options)
            assert response.status_code == status, response.text
            return response.json()

        empty = {"version": 0, "in_force": {}, "later": None, "draft": None, "checksum": ANY}
        empty |= {"questions": [], "changes": [], "scheduled": [], "directions": []}
        assert await call("GET", "") == empty
        assert await call("POST", "/draft", json={**REASON, "content": CONTENT}) == {
            "version": 1,
            "mappings": 1,
            "edits": 1,
        }
        assert (await call("GET", ""))["draft"]["content"] == CONTENT
        check_result = await call("GET", "/check")
        assert [(entry["code"], entry["level"]) for entry in check_result["findings"]] == [("MW17", "warning")]
        assert (await call("GET", "/preview"))["changes"] == []
        assert await call("POST", "/discard", json=REASON) == {"discarded": 1}
        assert "no draft" in (await call("GET", "/preview", 409))["detail"]
        assert "there is no previous version" in (await call("POST", "/undo", 409, json=REASON))["detail"]
        assert "version 9 does not exist" in (await call("GET", "/versions/9", 409))["detail"]
        assert await call("GET", "/versions/0") == {}
        wrong = {**REASON, "content": {"mappings": [{"certification": "X"}]}}
        assert "mappings.0" in (await call("POST", "/draft", 409, json=wrong))["detail"]
        await call("POST", "/draft", 422, json={"who": "", "why": "", "content": CONTENT})
        assert [entry["action"] for entry in await call("GET", "/history")] == ["discard", "draft"]
        assert (await call("GET", "/missing"), await call("GET", "/definitions")) == ([], [])


async def test_empty_draft_is_applied_and_undone_for_its_own_trust_only(serve: Serve) -> None:
    async with serve("competency") as service:
        base = "/v1/trusts/992/mappings"
        await service.relayed.post(f"{base}/draft", json={**REASON, "content": {}})
        applied = await service.relayed.post(f"{base}/apply", json=REASON)
        assert (applied.status_code, applied.json()["version"]) == (202, 1)
        assert (await service.client.get(base)).json()["version"] == 1
        undone = await service.relayed.post(f"{base}/undo", json=REASON)
        assert (undone.status_code, undone.json()) == (202, {"undone": 1, "version": 2, "people": 0, "questions": []})
        assert (await service.client.get("/v1/trusts/993/mappings/history")).status_code == 404


def run(*arguments: str, code: int = 0) -> str:
    result = run_cli(*arguments, code=code)
    return result.stdout if code < 2 else result.stderr


async def load_full_file(folder: Path) -> None:
    trust = story.trust("999", {"driver": "files"})
    trust["mappings"] = [entry for entry in trust["mappings"] if entry["certification"] == "FIRE"]
    (folder / "bridge.yaml").write_text(format_settings({"trusts": [trust]}))
    story.put(folder, "999", story.FULL, story.sample("999", story.FULL))
    await asyncio.to_thread(run, "once", str(folder), "--now", "2026-03-02T06:00")


@pytest.fixture
def folder(copy_loaded_trust, tmp_path: Path) -> Path:
    """A folder with the story's full file applied and only fire safety mapped."""
    return copy_loaded_trust(load_full_file, tmp_path)


def test_mapping_is_added_checked_previewed_applied_and_undone_by_cli(folder: Path) -> None:
    def mappings(command: str, *options: str, code: int = 0) -> str:
        return run("mappings", command, str(folder), *options, code=code)

    missing = json.loads(mappings("missing"))
    (unmapped,) = [entry for entry in missing if entry["name"] == story.SAFEGUARDING]
    mappings("add", "--competence-id", unmapped["competence_id"], "--certification", "SGA1", "--why", "a test")
    (configured,) = load_config(folder / "bridge.yaml").trusts
    exported = mappings("export")
    assert mappings_from_yaml(exported).mappings[0] == mappings_from_config(configured).mappings[0]
    assert json.loads(mappings("check"))["errors"] == 0

    gained = [entry for entry in json.loads(mappings("preview"))["changes"] if entry["direction"] == "to-lms"]
    assert [(entry["certification"], entry["lose"]["people"]) for entry in gained] == [("SGA1", 0)]
    applied = json.loads(mappings("apply", "--why", "agreed", "--now", "2026-03-02T07:00"))
    assert applied["people"] == gained[0]["gain"]["people"] == 1
    assert story.SAFEGUARDING not in [entry["name"] for entry in json.loads(mappings("missing"))]
    undone = json.loads(mappings("undo", "--why", "too early", "--now", "2026-03-02T08:00"))
    assert undone["people"] == 1
    first, *_ = json.loads(mappings("history"))
    assert (first["action"], first["why"]) == ("undo", "too early")


def test_imported_draft_with_errors_fails_the_check_and_is_not_applied(folder: Path) -> None:
    mappings_file = folder / "mappings.yaml"
    mappings_file.write_text("mappings:\n  - {competence_id: 777, certification: X}\n", encoding="utf-8")
    run("mappings", "import", str(folder), str(mappings_file), "--why", "a test")
    assert json.loads(run("mappings", "check", str(folder), code=1))["errors"] == 1
    assert "ME01" in run("mappings", "apply", str(folder), "--why", "too fast", code=2)
    assert "mapping not found. Mappings in the draft: 1" in run(
        "mappings", "remove", str(folder), "2", "--why", "none", code=2
    )


def test_cli_applies_different_subjects_only_with_the_checksum_shown_and_a_confirmation(folder: Path) -> None:
    def mappings(command: str, *options: str, code: int = 0) -> str:
        return run("mappings", command, str(folder), *options, code=code)

    stale = json.loads(mappings("show"))["checksum"]
    fire = "NHS|CSTF|Fire Safety - 2 Years|"
    mappings("add", "--competence", fire, "--certification", "IG-1Y", "--why", "a slip")
    assert "the subjects differ" in mappings("check")
    checksum = json.loads(mappings("preview"))["checksum"]
    assert "add --confirm" in mappings("apply", "--checksum", checksum, "--why", "agreed", code=2)
    assert "someone else" in mappings("apply", "--checksum", stale, "--confirm", "--why", "agreed", code=2).lower()
    assert json.loads(mappings("apply", "--checksum", checksum, "--confirm", "--why", "agreed"))["version"] == 1
