"""Ingest reports a full or lost disk, stores nothing partially, and recovers without intervention."""

import errno
import shutil
from pathlib import Path

import pytest

from services.ingest.arrival import inbox_scanner
from services.ingest.checking import admission
from services.ingest.splitting import splitter
from tests.service.conftest import Serve
from tests.support.disks import full_disk
from tests.support.ingest.files import FULL, drop_file
from tests.support.waiting import eventually_sync

COMPLETION = {
    "reference": "r1", "person_id": "9000001", "certification_idnumber": "FIRE",
    "completed_at": "2026-03-03T14:22:10+00:00",
}  # fmt: skip


async def test_full_archive_is_reported_and_recovers_when_space_is_freed(serve: Serve, tmp_path: Path) -> None:
    archive = tmp_path / "archive"
    with full_disk(archive) as free_space:
        async with serve("ingest") as running:
            drop_file(tmp_path)
            payload = await running.wait_for_json("/health/ready", lambda body: "door" in body["waiting"])
            assert payload["waiting"] == dict.fromkeys(("door", "door 991/esr"), "STORAGE_UNAVAILABLE")
            assert (await running.client.get("/health/ready")).status_code == 200
            assert (await running.client.get("/v1/trusts/991/files")).json() == []
            eventually_sync(lambda: not any(archive.rglob("*.part")))  # the next attempt may be writing one
            refused = await running.client.post("/v1/trusts/991/completions", json={"completions": [COMPLETION]})
            assert (refused.status_code, refused.json()["detail"][:16]) == (503, "the disk is full")
            free_space()
            await running.wait_for_json("/v1/trusts/991/files", lambda body: [file["name"] for file in body] == [FULL])
            await running.wait_for_json("/health/ready", lambda body: body["waiting"] == {})


async def test_receipt_keeps_its_totals_when_the_archive_is_lost(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        response = await running.client.post("/v1/trusts/992/completions", json={"completions": [COMPLETION]})
        receipt = response.json()["status_url"]
        await running.wait_for_json(receipt, lambda body: body["status"] == "split")
        shutil.rmtree(tmp_path / "archive")
        payload = (await running.client.get(receipt)).json()
        assert (payload["purged"], payload["records"], payload["completions"]) == (True, 1, [])


async def test_unwritable_folder_of_one_trust_does_not_block_others(serve: Serve, tmp_path: Path) -> None:
    blocked = tmp_path / "991" / "to-esr"
    blocked.parent.mkdir()
    blocked.write_text("no folder")
    async with serve("ingest") as running:
        for vpd in ("991", "992"):
            inbox = tmp_path / vpd / "from-esr"
            inbox.mkdir(parents=True)
            (inbox / FULL.replace("991", vpd)).write_bytes(b"no file of ESR's")
            response = await running.client.post(
                f"/v1/trusts/{vpd}/snapshot-requests", json={"who": "sam", "why": "test"}
            )
            assert response.status_code == 202
        await running.wait_for_json(
            "/health/ready", lambda body: body["waiting"].get("answers") == "STORAGE_UNAVAILABLE"
        )
        await running.wait_for_json("/v1/trusts/992/files", lambda body: body[0]["answered"])
        await running.wait_for_json("/v1/trusts/992/snapshot-requests", lambda body: body[0]["delivered"])
        assert (await running.client.get("/health/ready")).status_code == 200
        blocked.unlink()
        await running.wait_for_json("/health/ready", lambda body: "answers" not in body["waiting"])
        assert len(list(blocked.glob("*_CTC_*"))) == 1


async def test_unreadable_file_is_its_trusts_fault_at_every_step(
    serve: Serve, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> None:
        raise PermissionError(errno.EACCES, "Permission denied", "991")

    steps = {
        "door 991/esr": (inbox_scanner, "write_record"),
        "judge 991": (admission, "estimate_text_bytes"),
        "split 991": (splitter, "ChunkReader"),
    }
    originals = {key: getattr(*step) for key, step in steps.items()}
    for step in steps.values():
        monkeypatch.setattr(*step, refuse)
    async with serve("ingest") as running:
        drop_file(tmp_path)
        for key, step in steps.items():
            await running.wait_for_json("/health/ready", lambda body, key=key: key in body["waiting"])
            assert (await running.client.get("/health/ready")).status_code == 200
            monkeypatch.setattr(*step, originals[key])
        await running.wait_for_json("/health/ready", lambda body: "judge 991" not in body["waiting"])
