"""Files that operators upload over HTTP."""

from collections.abc import AsyncIterator
from pathlib import Path

from tests.service.conftest import Serve
from tests.support.ingest.files import FULL, FULL_BYTES


async def test_uploaded_file_is_processed_like_any_other(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        for _ in range(2):  # a second time changes nothing
            response = await running.client.post("/v1/trusts/991/files", params={"name": FULL}, content=FULL_BYTES)
            assert (response.status_code, response.json()["name"]) == (202, FULL)
        await running.wait_for_json("/v1/trusts/991/files", lambda body: [file["status"] for file in body] == ["split"])
        arrivals = (await running.client.get(f"/v1/trusts/991/files/{FULL}")).json()
        assert [(arrival["kind"], arrival["code"]) for arrival in arrivals] == [("CSF", "")]


async def test_ignored_names_and_unknown_trusts_are_rejected(serve: Serve) -> None:
    async with serve("ingest") as running:
        for vpd, name, status in (("991", "export.csv.filepart", 422), ("991", "../x", 422), ("555", FULL, 404)):
            response = await running.client.post(f"/v1/trusts/{vpd}/files", params={"name": name}, content=b"x")
            assert (name, response.status_code) == (name, status)


async def test_same_name_from_different_origins_becomes_a_new_version(serve: Serve) -> None:
    headings = "reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method"
    completions = f"{headings}\nr,992-1,FIRE,2026-03-03T10:00:00,,,\n"
    people = "reference,kind,first_name,last_name,start\nV1,volunteer,Orla,Specimen,2026-01-01\n"
    async with serve("ingest") as running:
        names = []
        for origin, content in (("lms", completions), ("trust", people)):
            params = {"name": "export.csv", "origin": origin}
            response = await running.client.post("/v1/trusts/992/files", params=params, content=content.encode())
            names.append(response.json()["name"])
        assert names == ["export.csv", "export (2).csv"]
        await running.wait_for_json(
            "/v1/trusts/992/files", lambda body: [file["status"] for file in body] == ["split"] * 2
        )


async def test_a_file_of_a_large_trusts_size_is_archived_and_one_past_the_limit_leaves_nothing(
    serve: Serve, tmp_path: Path
) -> None:
    async def send(mebibytes: int) -> AsyncIterator[bytes]:
        for _ in range(mebibytes):
            yield b"x" * 2**20

    async with serve("ingest") as running:
        refused = await running.client.post("/v1/trusts/991/files", params={"name": "large"}, content=send(129))
        assert (refused.status_code, refused.json()["detail"]) == (413, "the request must be 128 MiB or smaller")
        accepted = await running.client.post("/v1/trusts/991/files", params={"name": "large"}, content=send(53))
        (archived,) = tmp_path.rglob(f"{accepted.json()['sha256']}.dat")  # noqa: ASYNC240
        assert (archived.stat().st_size, list(archived.parent.glob("*.part"))) == (53 * 2**20, [])
