"""The ``esrbridge people`` commands on a folder, and their HTTP equivalents."""

import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import insert

from esrbridge.embedded import as_role
from services.people import schema
from shared.db.engine import make_engine
from tests.service.conftest import Serve
from tests.service.harness import RunningService
from tests.support.cli import run_cli
from tests.support.embedded import copied_bridge
from tests.support.settings_files import write_settings
from tests.support.trust_settings import format_settings

VPD = "999"
WHO = {"who": "sam", "why": "checked"}
# With any other birthday than 1 January, the two would be merged without a question.
NON_STAFF_CSV = (
    "reference,kind,first_name,last_name,birth_date,start\n"
    "V1,volunteer,Orla,Mockford,1990-01-01,2026-01-01\nV2,bank,Orla,Mockford,1990-01-01,2026-02-01\n"
)


def run(*arguments: str | Path, code: int | None = 0) -> Any:
    result = run_cli("people", *arguments, code=code or 0)
    return json.loads(result.stdout) if code == 0 else result.stderr


@pytest.fixture(scope="module")
def prepared_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("people")
    (folder / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": VPD}]}))
    (folder / VPD / "from-trust").mkdir(parents=True)
    (folder / VPD / "from-trust" / "list.csv").write_text(NON_STAFF_CSV)
    result = run_cli("once", str(folder), "--now", "2026-03-03T06:00", "--json", code=None)
    assert json.loads(result.stdout)["trusts"][VPD]["people"] == {"non_staff": 2}
    return folder


@pytest.fixture
def folder(prepared_folder: Path, tmp_path: Path) -> Iterator[Path]:
    with copied_bridge(prepared_folder, tmp_path / "bridge") as copy:
        yield copy


def test_people_from_a_non_staff_list_are_shown_masked(folder: Path) -> None:
    (shown,) = run("show", folder, "N-V1")
    assert (shown["state"], shown["kind"], shown["birth_date"]) == ("non_staff", "volunteer", "***")
    assert shown["facts"][0]["file"] == "list.csv"
    assert shown["facts"][0]["columns"]["last_name"] == "***"
    assert not any(value in json.dumps(shown) for value in ("Orla", "Mockford", "1990"))
    (revealed,) = run("show", folder, "N-V1", "--reveal")
    assert (shown["first_name"], revealed["first_name"]) == ("***", "Orla")
    assert (revealed["birth_date"], revealed["facts"][0]["columns"]["last_name"]) == ("1990-01-01", "Mockford")
    assert "nobody in this trust" in run("show", folder, "7", code=1)


def test_duplicates_are_listed_masked_decided_and_undone(folder: Path) -> None:
    (pair,) = run("duplicates", folder)
    assert (pair["agree"], pair["people"][0]) == (
        ["birth_date", "last_name"], {"person_id": "N-V1", "state": "non_staff"},
    )  # fmt: skip
    (revealed,) = run("duplicates", folder, "--reveal")
    assert revealed["people"][1]["first_name"] == "Orla"
    assert run("same", folder, "N-V1", "N-V2", "--why", "asked her")["state"] == "same"
    assert run("show", folder, "N-V1")[0]["same_human"] == ["N-V2"]
    assert run("duplicates", folder, "--state", "same")[0]["why"] == "asked her"
    assert run("undo", folder, "N-V1", "N-V2", "--why", "twins after all")["state"] == "open"
    assert run("different", folder, "N-V1", "N-V2", "--why", "twins")["state"] == "different"
    assert "NO_SUCH_PERSON" in run("same", folder, "N-V1", "nobody", "--why", "x", code=1)


def test_a_restriction_is_shown_and_applied(folder: Path) -> None:
    assert run("restriction", "show", folder)["waiting"] is None
    assert run("due", folder) == []
    approve = ("approvals", "approve", folder, "restriction", "--why", "bank staff learn elsewhere", "--checksum")
    assert "no restriction change to decide" in run_cli(*approve, "1", code=2).stderr
    write_settings(folder, {"vpd": VPD, "people": {"exclude": {"payrolls": ["Bank"]}}})
    assert run("restriction", "show", folder)["waiting"] == {"exclude": {"payrolls": ["Bank"]}}
    assert "another checksum" in run_cli(*approve, "1", code=2).stderr
    run_cli(*approve, json.loads(run_cli("approvals", "show", folder, "restriction", "--json").stdout)["checksum"])
    assert run("restriction", "show", folder)["waiting"] is None


async def get(service: RunningService, path: str, status: int = 200) -> Any:
    response = await service.client.get(f"/v1/trusts/991{path}")
    assert response.status_code == status, response.text
    return response.json()


async def test_http_api_offers_the_same_and_requires_a_token(
    serve: Serve, module_database: str, passwords: Mapping[str, str]
) -> None:
    engine = make_engine(as_role(module_database, "people", passwords["people"]), name="test")
    rows = [
        {
            "vpd": "991",
            "person_id": person_id,
            "state": "employee",
            "revision": 1,
            "file_no": 1,
            "employee_number": "20001",
            "person": {
                "person_id": person_id,
                "state": "employee",
                "employee_number": "20001",
                "ni_number": "QQ123456C",
                "email": "orla@trust.example",
            },
        }
        for person_id in ("1", "2")
    ]
    async with engine.begin() as connection:
        await connection.execute(insert(schema.PEOPLE), rows)
    await engine.dispose()
    async with serve("people") as service:
        assert [entry["person_id"] for entry in await get(service, "/people?q=20001")] == ["1", "2"]
        masked = await get(service, "/people/1")
        assert (masked["ni_number"], masked["email"], masked["employee_number"]) == ("***", "***", "20001")
        assert (await get(service, "/people/1?reveal=true"))["ni_number"] == "QQ123456C"
        assert await get(service, "/people/due") == []
        assert await get(service, "/duplicates") == []
        assert (await get(service, "/restriction"))["waiting"] is None
        post = service.relayed.post
        assert (
            await post("/v1/trusts/991/approvals/restriction/approve", json=WHO | {"checksum": "1"})
        ).status_code == 409
        assert (await post("/v1/trusts/991/duplicates/1/2", json=WHO | {"decision": "merge"})).status_code == 422
        decided = await post("/v1/trusts/991/duplicates/1/2", json=WHO | {"decision": "same"})
        assert (decided.status_code, decided.json()["state"]) == (200, "same")
        assert (await get(service, "/duplicates?state=same"))[0]["who"] == "sam"
        for path in ("/duplicates", "/restriction", "/people/due"):
            assert (await service.anonymous.get(f"/v1/trusts/991{path}")).status_code == 401


async def test_posting_non_staff_is_idempotent_and_returns_a_receipt(serve: Serve) -> None:
    student = {
        "reference": "V9",
        "kind": "student",
        "first_name": "Orla",
        "last_name": "Specimen",
        "start": "2026-01-01",
    }
    async with serve("ingest") as service:
        post = service.client.post
        first = await post("/v1/trusts/991/non-staff", json={"people": [student]})
        again = await post("/v1/trusts/991/non-staff", json={"people": [student]})
        assert (first.status_code, first.json()) == (202, again.json())
        receipt = (await service.client.get(first.json()["status_url"])).json()
        assert (receipt["records"], [entry["reference"] for entry in receipt["people"]]) == (1, ["V9"])
        refused = await post("/v1/trusts/991/non-staff", json={"people": [student | {"kind": "ghost"}]})
        assert (refused.status_code, refused.json()["faults"][0]["field"]) == (422, "kind")
        assert (await post("/v1/trusts/909/non-staff", json={"people": [student]})).status_code == 404


def test_subject_access_export_needs_a_reason(folder: Path, tmp_path: Path) -> None:
    export = run("file", folder, "N-V1", "--why", "request 12")
    assert export["person_id"] == "N-V1"
    parts = {entry["service"]: {part["name"] for part in entry["sections"]} for entry in export["services"]}
    assert {"facts", "people", "duplicates"} <= parts["people"]
    assert "Mockford" in json.dumps(export)
    [people] = [part for part in export["services"][0]["sections"] if part["name"] == "people"]
    assert [row["person_id"] for row in people["rows"]] == ["N-V1"]
    run("file", folder, "N-V1", "--why", "request 12", "--format", "csv", "--output", tmp_path / "file.csv", code=None)
    assert not (tmp_path / "file.csv").stat().st_mode & 0o007
    assert "people,facts,1,data.last_name,Mockford" in (tmp_path / "file.csv").read_text(encoding="utf-8")
    assert "NO_SUCH_PERSON" in run("file", folder, "N-V9", "--why", "request 12", code=1)
    assert "--why" in run("file", folder, "N-V1", "--why", " ", code=2)
    result = run_cli("status", str(folder), "--now", "2026-03-03T06:00", "--json")
    assert {entry["what"] for entry in json.loads(result.stdout)["trusts"][VPD]["needs_somebody"]} <= {
        "duplicates", "feed-silent", "file-late",
    }  # fmt: skip


@pytest.mark.usefixtures("reused_database")
def test_record_of_another_trust_is_decided_only_under_an_agreement(tmp_path: Path) -> None:
    halves = {VPD: "992", "992": VPD}
    trusts = [{"vpd": vpd, "agreements": [{"trust": other, "purpose": "shared-site"}]} for vpd, other in halves.items()]
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": trusts}))
    header, *rows = NON_STAFF_CSV.splitlines()
    for vpd, row in zip(halves, rows, strict=True):
        (tmp_path / vpd / "from-trust").mkdir(parents=True)
        (tmp_path / vpd / "from-trust" / "list.csv").write_text(f"{header}\n{row}\n")
    run_cli("once", str(tmp_path), "--now", "2026-03-03T06:00", code=None)
    ours = (tmp_path, "--trust", VPD)
    assert [(pair["other_trust"], pair["other_person_id"]) for pair in run("duplicates", *ours)] == [("992", "N-V2")]
    decision = ("same", *ours, "N-V1", "N-V2", "--why", "asked her", "--other-trust")
    assert "no shared-site agreement" in run(*decision, "993", code=2)
    assert run(*decision, "992")["state"] == "same"
    (link,) = run("links", tmp_path, "--trust", "992")
    assert (link["person_id"], link["other_person_id"], link["state"]) == ("N-V2", "N-V1", "active")
    export = json.dumps(run("file", tmp_path, "N-V2", "--trust", "992", "--why", "request 12"))
    assert ("links: started" in export, "asked her" in export) == (True, False)
