"""Ingest reports a full or lost disk, stores nothing partially, and recovers without intervention."""

import shutil
from pathlib import Path

from tests.service.conftest import Serve
from tests.support.disks import full_disk

SAMPLES = Path(__file__).parents[2] / "samples"
FULL = "CS_991_CST_CSF_20260302_00000001.DAT"
FULL_BYTES = (SAMPLES / FULL.replace("991", "999")).read_bytes().replace(b"999", b"991")

COMPLETION = {
    "reference": "r1", "person_id": "9000001", "certification_idnumber": "FIRE",
    "completed_at": "2026-03-03T14:22:10+00:00",
}  # fmt: skip


def put(folder: Path, name: str = FULL, content: bytes = FULL_BYTES) -> Path:
    path = folder / "991" / "from-esr" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path


async def test_a_full_archive_is_told_as_such_and_files_are_taken_once_there_is_room(
    serve: Serve, tmp_path: Path
) -> None:
    archive = tmp_path / "archive"
    with full_disk(archive) as free_space:
        async with serve("ingest") as running:
            put(tmp_path)
            said = await running.wait_for_json("/health/ready", lambda body: bool(body["waiting"]))
            assert said["waiting"] == {"door": "STORAGE_UNAVAILABLE"}
            assert (await running.client.get("/health/ready")).status_code == 503
            assert (await running.client.get("/v1/trusts/991/files")).json() == []
            assert [one.name for one in archive.rglob("*.part")] == []
            refused = await running.client.post("/v1/trusts/991/completions", json={"completions": [COMPLETION]})
            assert (refused.status_code, refused.json()["detail"][:16]) == (503, "the disk is full")
            free_space()
            await running.wait_for_json("/v1/trusts/991/files", lambda body: [file["name"] for file in body] == [FULL])
            await running.wait_for_json("/health/ready", lambda body: body["waiting"] == {})


async def test_a_receipt_tells_what_it_can_when_the_archive_was_lost(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        taken = await running.client.post("/v1/trusts/992/completions", json={"completions": [COMPLETION]})
        receipt = taken.json()["status_url"]
        await running.wait_for_json(receipt, lambda body: body["status"] == "split")
        shutil.rmtree(tmp_path / "archive")
        said = (await running.client.get(receipt)).json()
        assert (said["purged"], said["records"], said["completions"]) == (True, 1, [])


async def test_a_trust_whose_folder_is_shut_keeps_no_other_from_its_confirmations_and_requests(
    serve: Serve, tmp_path: Path
) -> None:
    shut = tmp_path / "991" / "to-esr"
    shut.parent.mkdir()
    shut.write_text("no folder")
    async with serve("ingest") as running:
        for vpd in ("991", "992"):
            inbox = tmp_path / vpd / "from-esr"
            inbox.mkdir(parents=True)
            (inbox / FULL.replace("991", vpd)).write_bytes(b"no file of ESR's")
            asked = await running.client.post(f"/v1/trusts/{vpd}/snapshot-requests", json={"who": "sam", "why": "test"})
            assert asked.status_code == 202
        await running.wait_for_json(
            "/health/ready", lambda body: body["waiting"].get("answers") == "STORAGE_UNAVAILABLE"
        )
        await running.wait_for_json("/v1/trusts/992/files", lambda body: body[0]["answered"])
        await running.wait_for_json("/v1/trusts/992/snapshot-requests", lambda body: body[0]["delivered"])
        shut.unlink()
        await running.wait_for_json("/health/ready", lambda body: "answers" not in body["waiting"])
        assert len(list(shut.glob("*_CTC_*"))) == 1
