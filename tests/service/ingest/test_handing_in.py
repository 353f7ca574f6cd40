"""Files that operators upload over HTTP."""

from pathlib import Path

from tests.service.conftest import Serve
from tests.service.ingest.test_disks import FULL, FULL_BYTES


async def test_a_file_that_is_handed_in_goes_the_way_of_every_file(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        for _ in range(2):  # a second time changes nothing
            taken = await running.client.post("/v1/trusts/991/files", params={"name": FULL}, content=FULL_BYTES)
            assert (taken.status_code, taken.json()["name"]) == (202, FULL)
        await running.wait_for_json("/v1/trusts/991/files", lambda body: [file["status"] for file in body] == ["split"])
        said = (await running.client.get(f"/v1/trusts/991/files/{FULL}")).json()
        assert [(one["kind"], one["code"]) for one in said] == [("CSF", "")]


async def test_names_that_are_passed_over_and_trusts_of_others_are_refused(serve: Serve) -> None:
    async with serve("ingest") as running:
        for vpd, name, status in (("991", "export.csv.filepart", 422), ("991", "../x", 422), ("555", FULL, 404)):
            answer = await running.client.post(f"/v1/trusts/{vpd}/files", params={"name": name}, content=b"x")
            assert (name, answer.status_code) == (name, status)


async def test_files_of_one_name_are_versions_wherever_they_belong_and_stop_nobodys_files(serve: Serve) -> None:
    headings = "reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method"
    completions = f"{headings}\nr,992-1,FIRE,2026-03-03T10:00:00,,,\n"
    people = "reference,kind,first_name,last_name,start\nV1,volunteer,Orla,Specimen,2026-01-01\n"
    async with serve("ingest") as running:
        names = []
        for origin, content in (("lms", completions), ("trust", people)):
            said = {"name": "export.csv", "origin": origin}
            taken = await running.client.post("/v1/trusts/992/files", params=said, content=content.encode())
            names.append(taken.json()["name"])
        assert names == ["export.csv", "export (2).csv"]
        await running.wait_for_json(
            "/v1/trusts/992/files", lambda body: [file["status"] for file in body] == ["split"] * 2
        )
