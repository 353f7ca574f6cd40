"""After a database restore: archived files are ingested again, and no number or reference is used twice."""

import hashlib
import os
import shutil
from pathlib import Path
from typing import Any

import httpx2
import pytest
from fastapi import FastAPI

from esrbridge.folder import STATE, archive_of
from esrbridge.once import log_file
from services.ingest.arrival.archive import Archive
from tests.e2e import story
from tests.e2e.trusts import Trust, open_trust

VPD = "999"
HEADER = "reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method"
ROWANS_COMPLETION = f"C0000000009,{VPD}-9000002,BLS,2026-03-03T15:15:02+00:00,2027-03-03,BLS-F2F,Course Attendance"
FIRST_RELEASES_VOLUNTEER = (
    b"reference,action,kind,first_name,middle_names,last_name,email,birth_date,start,end,organisation_id,position_name\r\n"
    b"V-1,put,volunteer,Ash,,Thistledown,,,2026-01-05,,,\r\n"
)

pytestmark = pytest.mark.usefixtures("reused_database")


@pytest.mark.parametrize("collected", [False, True], ids=["files still lie there", "ESR has taken the files away"])
async def test_after_a_restore_no_number_and_no_reference_is_used_twice(
    tmp_path: Path, restore_afterwards, *, collected: bool
) -> None:
    (tmp_path / STATE).mkdir()
    outbox = tmp_path / VPD / "to-esr"
    with log_file(tmp_path):
        async with open_trust(tmp_path, VPD) as trust:
            trust.put(story.FULL, story.sample(VPD, story.FULL))
            await trust.run_night()
        with restore_afterwards():
            async with open_trust(tmp_path, VPD) as trust:
                trust.put(story.FIRST_CHANGES, story.sample(VPD, story.FIRST_CHANGES))
                lms = trust.put(story.COMPLETED, story.completions(VPD))
                await trust.run_night()
                (first,) = trust.sent("CMP")
                assert len(trust.sent("CTC")) == 2
        before = {path.name: path.read_bytes() for path in outbox.iterdir()}
        lms.unlink()
        for name in before if collected else ():
            (outbox / name).unlink()
        async with open_trust(tmp_path, VPD) as trust:
            trust.put("completions_{vpd}_20260303_00000002.csv", f"{HEADER}\r\n{ROWANS_COMPLETION}\r\n".encode())
            trust.put(story.ANSWERS, story.answers(VPD))
            report = await trust.run_night()
            new = {path.name: path.read_bytes() for path in outbox.iterdir()}
            assert before.items() <= new.items() or collected

            # Fern's completion is recovered from the archive. ESR's confirmation of the file that the database lost
            # confirms neither completion.
            assert report["completions"] == {"sent": 2}
            second = trust.sent("CMP")[-1]
            assert second[0][1] == f"CS_{VPD}_CST_CMP_20260303_00000002.DAT"
            assert second[0][4] == first[0][5]  # its window begins where that of the lost file ended
            assert {line[1] for line in first[1:-1]}.isdisjoint(line[1] for line in second[1:-1])
            assert trust.sent("CTC")[0 if collected else 2][0][1][-12:] == "00000003.DAT"


async def call_ingest(trust: Trust, method: str, path: str, **options: Any) -> httpx2.Response:
    app = FastAPI()
    app.include_router(trust.bridge.components["ingest"].router)
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://ingest") as client:
        return await client.request(method, f"/v1/trusts/{VPD}/{path}", **options)


async def list_volunteers(trust: Trust) -> list[str]:
    accounts = (await trust.snapshot())["accounts"]
    return sorted(name for name in ("Thistledown", "Older", "Newer") if name in repr(accounts))


@pytest.mark.parametrize("with_records", [True, False], ids=["archived by this release", "by an earlier release"])
async def test_acknowledged_batches_reach_esr_and_the_lms_after_a_restore(
    tmp_path: Path, restore_afterwards, *, with_records: bool
) -> None:
    (tmp_path / STATE).mkdir()
    completion = dict(zip(HEADER.split(","), ROWANS_COMPLETION.split(","), strict=True))
    volunteer = {
        "reference": "V-1",
        "kind": "volunteer",
        "first_name": "Ash",
        "last_name": "Thistledown",
        "start": "2026-01-05",
    }
    with log_file(tmp_path):
        async with open_trust(tmp_path, VPD) as trust:
            trust.put(story.FULL, story.sample(VPD, story.FULL))
            trust.put(story.FIRST_CHANGES, story.sample(VPD, story.FIRST_CHANGES))
            await trust.run_night()
        with restore_afterwards():
            async with open_trust(tmp_path, VPD) as trust:
                responses = [
                    await call_ingest(trust, "POST", "completions", json={"completions": [completion]}),
                    await call_ingest(trust, "POST", "non-staff", json={"people": [volunteer]}),
                ]
                assert [response.status_code for response in responses] == [202, 202], responses[1].text
        receipts = [response.json()["receipt"] for response in responses]
        if not with_records:
            archive = archive_of(tmp_path) / VPD
            shutil.rmtree(archive / "arrivals", ignore_errors=True)
            (batch,) = archive.glob(f"{receipts.pop()}*.dat")
            checksum = hashlib.sha256(FIRST_RELEASES_VOLUNTEER).hexdigest()
            batch.rename(archive / f"{checksum}.dat").write_bytes(FIRST_RELEASES_VOLUNTEER)
            receipts.append(checksum[:32])

        async with open_trust(tmp_path, VPD) as trust:
            await trust.run_night()
            for number in receipts:
                receipt = await call_ingest(trust, "GET", f"receipts/{number}")
                assert (receipt.status_code, receipt.json().get("accounted", {}).get("applied")) == (200, 1)
            assert await list_volunteers(trust) == ["Thistledown"]
            [sent] = trust.sent("CMP")
            assert [("9000002" in line) for line in sent[1:-1]] == [True]


async def test_files_that_left_their_folder_are_ingested_again_in_their_order(
    tmp_path: Path, restore_afterwards
) -> None:
    (tmp_path / STATE).mkdir()
    staff = tmp_path / VPD / "from-trust" / "staff.csv"
    staff.parent.mkdir(parents=True)
    with log_file(tmp_path):
        async with open_trust(tmp_path, VPD) as trust:
            trust.put(story.FULL, story.sample(VPD, story.FULL))
            await trust.run_night()
        with restore_afterwards():
            async with open_trust(tmp_path, VPD) as trust:
                changes = trust.put(story.FIRST_CHANGES, story.sample(VPD, story.FIRST_CHANGES))
                for second, name in enumerate(("Older", "Newer"), start=1000):
                    staff.write_text(
                        f"reference,kind,start,first_name,last_name\nV-1,volunteer,2026-01-05,Ash,Thistledown {name}\n"
                    )
                    os.utime(staff, (second, second))
                    before = await trust.run_night()
        changes.unlink()

        async with open_trust(tmp_path, VPD) as trust:
            after = await trust.run_night()
            assert await list_volunteers(trust) == ["Newer", "Thistledown"]
    keys = ("name", "status", "repeats", "received_at", "accounted")
    assert [[file[key] for key in keys] for file in after["files"]] == [
        [file[key] for key in keys] for file in before["files"]
    ]


async def test_file_archived_before_a_crash_is_ingested_once_under_its_name(
    tmp_path: Path,
) -> None:
    (tmp_path / STATE).mkdir()
    completions = story.put(tmp_path, VPD, story.COMPLETED, story.completions(VPD))
    Archive(archive_of(tmp_path)).store_file(VPD, completions)
    with log_file(tmp_path):
        async with open_trust(tmp_path, VPD) as trust:
            assert [file["name"] for file in (await trust.run_night())["files"]] == [completions.name]
