"""The completions API: batches are accepted atomically and exactly once, and tracked by receipt.

The tests share running services. Each that stores something has its own trust, and nothing is stored for trust 911.
"""

import asyncio
import hashlib
from collections.abc import AsyncIterator, Iterator, Mapping
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

import msgspec
import pytest
import pytest_asyncio
from sqlalchemy import select, update

from services.competency.training.store import people as competency
from services.ingest.lms.batch import MAX_BATCH_RECORDS
from services.ingest.schema import FILES
from shared.contracts.operation import MAX_BODY_BYTES
from tests.service.harness import RunningService, running
from tests.support.ingest.completions import item
from tests.support.ingest.completions_api import (
    MAPPED,
    add_known_people,
    archived_names,
    begin_as,
    get,
    post,
    wait_for_outcomes,
)
from tests.support.trust_settings import build_bridge_config

pytestmark = [pytest.mark.fresh_sessions, pytest.mark.asyncio(loop_scope="module")]

SPARE_TRUSTS = [str(vpd) for vpd in range(940, 951)]
"""One for each test that takes the fixture ``vpd``."""
CONFIG = build_bridge_config(
    {
        "trusts": [{"vpd": vpd} | MAPPED for vpd in ("910", "911", "991", *SPARE_TRUSTS)]
        + [
            {"vpd": vpd, "agreements": [{"trust": other, "purpose": "shared-site"}]} | MAPPED
            for vpd, other in (("931", "932"), ("932", "931"))
        ]
    }
)


@pytest.fixture(scope="module")
def unused_trusts() -> Iterator[str]:
    return iter(SPARE_TRUSTS)


@pytest.fixture
def vpd(unused_trusts: Iterator[str]) -> str:
    return next(unused_trusts)


@pytest.fixture(scope="module")
def files_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("completions")


@pytest.fixture(scope="module")
def rows(shared_database: str, passwords: Mapping[str, str]) -> Any:
    return partial(begin_as, shared_database, passwords)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def ingest(
    shared_database: str, passwords: Mapping[str, str], purged_vhost: str, files_folder: Path, rows: Any
) -> AsyncIterator[RunningService]:
    """Ingest, with competency running beside it."""
    async with rows("competency") as connection:
        await add_known_people(connection, ["931", *SPARE_TRUSTS])
    start = partial(running, database=shared_database, broker=purged_vhost, files=files_folder, config=CONFIG)
    async with (
        start("competency", password=passwords["competency"]),
        start("ingest", password=passwords["ingest"]) as started,
    ):
        yield started


# --- accepted ---------------------------------------------------------------------------------------------------


async def test_batch_gets_a_receipt_and_is_processed_like_a_file(ingest: RunningService, vpd: str) -> None:
    response = await ingest.client.post(
        f"/v1/trusts/{vpd}/completions", json={"event": "done", "completions": [item(vpd, 1), item(vpd, 2)]}
    )
    assert response.status_code == 202
    result = response.json()
    assert result == {
        "receipt": result["receipt"],
        "records": 2,
        "status_url": f"/v1/trusts/{vpd}/receipts/{result['receipt']}",
    }
    assert response.headers["location"] == result["status_url"]
    receipt = await wait_for_outcomes(ingest, result["status_url"])
    [file] = await get(ingest, f"/v1/trusts/{vpd}/files")
    assert (file["name"], file["status"], file["records"]) == (f"api-{result['receipt']}.csv", "complete", 2)
    assert (receipt["status"], receipt["records"], receipt["accounted"]) == ("complete", 2, file["accounted"])
    assert receipt["accounted"]["applied"] == 2
    assert [(entry["reference"], entry["line"], entry["fate"], entry["rule"]) for entry in receipt["completions"]] == [
        ("r1", 2, "applied", "applied"),
        ("r2", 3, "applied", "applied"),
    ]


async def test_receipt_reports_the_outcome_of_each_reference(ingest: RunningService, vpd: str) -> None:
    result = await post(
        ingest,
        vpd,
        item(vpd, 1),
        item(vpd, 4, reference="r2"),  # an unknown person
        item(vpd, 1, reference="r3", certification_idnumber="KNITTING"),
        item(vpd, 1, reference="r4", course_idnumber="C1"),
    )
    receipt = await wait_for_outcomes(ingest, result["status_url"])
    outcomes = {entry["reference"]: (entry["fate"], entry["rule"]) for entry in receipt["completions"]}
    # The fourth item is a later report of the same completion. The first is superseded, unless it was applied before
    # the fourth arrived.
    assert outcomes.pop("r1") in {("superseded", "superseded"), ("applied", "applied")}
    assert outcomes == {
        "r2": ("parked", "parked_person_unknown"),
        "r3": ("ignored", "ignored_unmapped_certification"),
        "r4": ("applied", "applied"),
    }
    assert all(entry["reason"] for entry in receipt["completions"])
    assert sum(receipt["accounted"].values()) == receipt["records"] == 4
    assert sum(receipt["reasons"].values()) == 2


async def test_the_same_batch_again_gives_the_same_receipt_and_no_second_file(ingest: RunningService, vpd: str) -> None:
    first = await post(ingest, vpd, item(vpd, 1))
    await wait_for_outcomes(ingest, first["status_url"])
    assert await post(ingest, vpd, item(vpd, 1), item(vpd, 1)) == first
    [file] = await get(ingest, f"/v1/trusts/{vpd}/files")
    assert (file["repeats"], file["accounted"]["applied"]) == (0, 1)


async def test_resending_a_batch_after_a_withdrawal_applies_it_again(
    ingest: RunningService, vpd: str, rows: Any
) -> None:
    completion, other = item(vpd, 1), item(vpd, 2)
    first = await post(ingest, vpd, completion)
    withdrawal = await post(ingest, vpd, completion | {"withdrawn": "yes"})
    await post(ingest, vpd, other)
    again = await post(ingest, vpd, completion)
    assert len({first["receipt"], withdrawal["receipt"], again["receipt"]}) == 3
    assert await post(ingest, vpd, completion) == again
    assert (await wait_for_outcomes(ingest, again["status_url"]))["accounted"]["applied"] == 1
    async with rows("ingest") as connection:
        files = await connection.execute(select(FILES.c.name).where(FILES.c.vpd == vpd).order_by(FILES.c.number))
        names = [name.removeprefix("api-").removesuffix(".csv") for name in files.scalars()]
    assert (names[0], names[1], names[3]) == (first["receipt"], withdrawal["receipt"], again["receipt"])


async def test_repeated_completion_is_unchanged_but_a_new_expiry_applies(
    ingest: RunningService, vpd: str, rows: Any
) -> None:
    await wait_for_outcomes(ingest, (await post(ingest, vpd, item(vpd, 1), item(vpd, 2)))["status_url"])
    other = await post(ingest, vpd, item(vpd, 1), item(vpd, 2, expires_on="2027-03-03"), item(vpd, 3))
    receipt = await wait_for_outcomes(ingest, other["status_url"])
    assert [entry["fate"] for entry in receipt["completions"]] == ["unchanged", "applied", "applied"]
    # a different completion despite the same reference
    later = item(vpd, 1, completed_at="2026-03-04T09:00:00+00:00")
    receipt = await wait_for_outcomes(ingest, (await post(ingest, vpd, later))["status_url"])
    assert [entry["fate"] for entry in receipt["completions"]] == ["applied"]
    async with rows("competency") as connection:
        keys = (await connection.execute(competency.FACTS.select().where(competency.FACTS.c.owner == "9000001"))).all()
    assert len([fact for fact in keys if fact.vpd == vpd]) == 2


async def test_concurrent_identical_batches_share_one_receipt_and_file(
    ingest: RunningService, vpd: str, files_folder: Path
) -> None:
    items = [item(vpd, number) for number in range(300)]
    results = await asyncio.gather(*(post(ingest, vpd, *items) for _ in range(6)))
    assert [entry == results[0] for entry in results] == [True] * 6
    [file] = await get(ingest, f"/v1/trusts/{vpd}/files")
    assert file["sha256"].startswith(results[0]["receipt"])
    [name] = archived_names(files_folder, vpd)
    assert hashlib.sha256((files_folder / "archive" / vpd / name).read_bytes()).hexdigest() == file["sha256"]


async def test_receipt_is_paginated(ingest: RunningService, vpd: str) -> None:
    result = await post(ingest, vpd, *(item(vpd, number) for number in range(250)))
    references: list[str] = []
    offset: int | None = 0
    sizes = []
    while offset is not None:
        page = await get(ingest, f"{result['status_url']}?offset={offset}")
        sizes.append(len(page["completions"]))
        references += [entry["reference"] for entry in page["completions"]]
        offset = page["next_offset"]
    assert page["records"] == 250
    assert sizes == [100, 100, 50]
    assert references == [f"r{number}" for number in range(250)]
    page = await get(ingest, f"{result['status_url']}?offset=240&limit=5")
    assert (page["completions"][0]["reference"], page["next_offset"]) == ("r240", 245)
    assert (await get(ingest, f"{result['status_url']}?offset=240&limit=10"))["next_offset"] is None
    for invalid_query in ("offset=-1", "limit=0", "limit=1001", "offset=x"):
        await get(ingest, f"{result['status_url']}?{invalid_query}", 422)


async def test_receipt_of_a_purged_file_still_has_totals(ingest: RunningService, vpd: str, rows: Any) -> None:
    result = await post(ingest, vpd, item(vpd, 1))
    await wait_for_outcomes(ingest, result["status_url"])
    async with rows("ingest") as connection:
        await connection.execute(
            update(FILES).where(FILES.c.vpd == vpd).values(purged_at=datetime(2027, 3, 3, tzinfo=UTC))
        )
    receipt = await get(ingest, result["status_url"])
    assert (receipt["purged"], receipt["completions"], receipt["next_offset"]) == (True, [], None)
    assert (receipt["records"], receipt["accounted"]["applied"]) == (1, 1)


async def test_a_receipt_belongs_to_its_trust(ingest: RunningService, vpd: str) -> None:
    result = await post(ingest, vpd, item(vpd, 1))
    await get(ingest, result["status_url"])
    await get(ingest, result["status_url"].replace(f"/{vpd}/", "/911/"), 404)
    await get(ingest, f"/v1/trusts/{vpd}/receipts/{'0' * 32}", 404)
    await get(ingest, f"/v1/trusts/{vpd}/receipts/..%2Ffiles", 404)
    await get(ingest, f"/v1/trusts/{vpd}/receipts/{'_' * 32}", 422)


# --- refused ----------------------------------------------------------------------------------------------------


async def assert_nothing_stored(running: RunningService, vpd: str, folder: Path) -> None:
    assert await get(running, f"/v1/trusts/{vpd}/files") == []
    assert archived_names(folder, vpd) == []


async def test_invalid_batch_is_rejected_listing_errors_without_values(
    ingest: RunningService, files_folder: Path
) -> None:
    result = await post(
        ingest,
        "911",
        item("911", 1),
        item("911", 2, completed_at="Canary", reference="Canary"),
        item("910", 3, colour="Canary"),
        item("911", 4, method=None),
        item("911", 4, method="Canary"),
        status=422,
    )
    await assert_nothing_stored(ingest, "911", files_folder)
    assert [(error["index"], error["field"], error["code"]) for error in result["faults"]] == [
        (1, "completed_at", "L103"),
        (2, "colour", "L105"),
        (2, "user_idnumber", "L102"),
        (4, "reference", "L106"),
    ]
    assert all(error["text"] for error in result["faults"])
    assert "Canary" not in str(result)


async def test_a_batch_with_impossible_dates_is_refused(ingest: RunningService) -> None:
    dates = [{"completed_at": "1970-01-01"}, {"completed_at": "2962-03-01"}, {"expires_on": "1970-01-01"}]
    items = [item("911", number, **changes) for number, changes in enumerate(dates)]
    refusal = await post(ingest, "911", *items, status=422)
    assert [(fault["code"], fault["field"]) for fault in refusal["faults"]] == [
        ("L110", "completed_at"),
        ("L110", "completed_at"),
        ("L110", "expires_on"),
    ]


@pytest.mark.parametrize("body", [b"", b"{", b'{"completions": []}', b"[" * 40, b"\xff\xfe{"])
async def test_malformed_body_is_l005(ingest: RunningService, body: bytes, files_folder: Path) -> None:
    response = await ingest.client.post("/v1/trusts/911/completions", content=body)
    assert (response.status_code, [error["code"] for error in response.json()["faults"]]) == (422, ["L005"])
    await assert_nothing_stored(ingest, "911", files_folder)


async def test_unknown_trust_is_404_and_a_bad_token_is_401(ingest: RunningService, files_folder: Path) -> None:
    assert "trust" in (await post(ingest, "935", item("935", 1), status=404))["detail"]
    path = "/v1/trusts/911/completions"
    for headers in ({}, {"Authorization": "Bearer wrong"}):
        response = await ingest.anonymous.post(path, json={"completions": [item("911", 1)]}, headers=headers)
        assert response.status_code == 401
    await assert_nothing_stored(ingest, "911", files_folder)


async def oversized_body(chunk_sizes: list[int]) -> AsyncIterator[bytes]:
    """Yield a body ten times the size limit, with no declared length."""
    for _ in range(10 * MAX_BODY_BYTES // 65536):
        chunk_sizes.append(65536)
        yield b" " * 65536


async def test_too_large_a_request_is_413_before_it_is_read_to_its_end(
    ingest: RunningService, vpd: str, files_folder: Path
) -> None:
    items = [item(vpd, number) for number in range(MAX_BATCH_RECORDS + 1)]
    assert str(MAX_BATCH_RECORDS) in (await post(ingest, vpd, *items, status=413))["detail"]
    path = f"/v1/trusts/{vpd}/completions"
    oversized = await ingest.client.post(path, content=b" " * (MAX_BODY_BYTES + 1))
    assert oversized.status_code == 413
    padded = msgspec.json.encode({"completions": [item(vpd, 1)]}).ljust(MAX_BODY_BYTES)
    await assert_nothing_stored(ingest, vpd, files_folder)
    assert (await ingest.client.post(path, content=padded)).status_code == 202
    chunk_sizes: list[int] = []
    response = await ingest.client.post(path, content=oversized_body(chunk_sizes))
    assert response.status_code == 413
    assert sum(chunk_sizes) < 2 * MAX_BODY_BYTES


async def test_folder_file_named_like_a_receipt_does_not_replace_it(
    ingest: RunningService, vpd: str, files_folder: Path
) -> None:
    """A file dropped under a receipt's name is read in the native format, and rejected if the receipt came first."""
    result = await post(ingest, vpd, item(vpd, 1))
    await wait_for_outcomes(ingest, result["status_url"])
    folder = files_folder / vpd / "from-lms"
    folder.mkdir(parents=True)
    (folder / f"api-{result['receipt']}.csv").write_bytes(b"not,ours\n1,2\n")
    path = f"/v1/trusts/{vpd}/files"
    files = await ingest.wait_for_json(path, lambda body: len(body) == 2 and body[0]["status"] != "received")
    assert [(entry["status"], entry["code"]) for entry in files] == [("quarantined", "L002"), ("complete", "")]
    assert (await get(ingest, result["status_url"]))["status"] == "complete"


async def test_items_of_a_trust_on_the_same_site_are_ignored(ingest: RunningService, rows: Any) -> None:
    await post(ingest, "931", item("931", 1), item("991", 2), status=422)
    accepted = await post(ingest, "931", item("932", 1), item("931", 1), item("932", 2, reference=None))
    receipt = await wait_for_outcomes(ingest, accepted["status_url"])
    assert [(line["reference"], line["fate"]) for line in receipt["completions"]] == [
        ("r1", "ignored"),
        ("r1", "applied"),
        ("", "ignored"),
    ]
    async with rows("competency") as connection:
        stored = select(competency.FACTS.c.vpd, competency.FACTS.c.owner).where(
            competency.FACTS.c.entity == "completion", competency.FACTS.c.vpd.not_in(SPARE_TRUSTS)
        )
        assert (await connection.execute(stored)).all() == [("931", "9000001")]
