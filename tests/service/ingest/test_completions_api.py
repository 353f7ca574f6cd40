"""The completions API: batches are accepted atomically and exactly once, and tracked by receipt."""

import asyncio
import hashlib
import subprocess
import sys
import textwrap
from collections.abc import AsyncIterator, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import msgspec
import pytest
from sqlalchemy import insert, select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.embedded import as_role
from services.competency.training.store import people as competency
from services.ingest.lms.api import MAX_BODY_BYTES
from services.ingest.lms.batch import MAX_BATCH_RECORDS
from services.ingest.schema import FILES, LINE_CODES
from shared.accounting import Fate
from shared.config import BridgeConfig
from shared.db.engine import make_engine
from shared.db.ledger import OutcomeLedger
from tests.integration.faulty_network import FaultyNetwork
from tests.service.conftest import Serve
from tests.service.harness import RunningService, running
from tests.support.ingest.completions import item
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.fresh_sessions

CONFIG = BridgeConfig.model_validate(
    {
        "trusts": [
            {"vpd": vpd, "mappings": [{"competence_id": "3100001", "certification": "FIRE"}]}
            for vpd in ("991", "992", "910", "911")
        ]
        + [
            {
                "vpd": vpd,
                "mappings": [{"competence_id": "3100001", "certification": "FIRE"}],
                "agreements": [{"trust": other, "purpose": "shared-site"}],
            }
            for vpd, other in (("931", "932"), ("932", "931"))
        ]
    }
)
FIRE = {"competence_id": "3100001", "competence_name": "NHS|CSTF|Fire Safety - 2 Years|", "date_from": "2020-01-01"}


async def post(running: RunningService, vpd: str, *items: object, status: int = 202) -> dict[str, Any]:
    response = await running.client.post(f"/v1/trusts/{vpd}/completions", json={"completions": items})
    assert response.status_code == status, response.text
    result: dict[str, Any] = response.json()
    return result


async def get(running: RunningService, path: str, status: int = 200) -> Any:
    response = await running.client.get(path)
    assert response.status_code == status, response.text
    return response.json()


async def wait_for_outcomes(running: RunningService, url: str) -> dict[str, Any]:
    """Poll a receipt until every completion has an outcome."""
    result: dict[str, Any] = await running.wait_for_json(url, lambda body: bool(body["adds_up"]))
    return result


def archived_names(folder: Path) -> list[str]:
    return sorted(path.name for path in (folder / "archive").glob("*/*") if path.is_file())


@pytest.fixture
def serve(database: str, passwords: Mapping[str, str], rabbitmq_url: str, tmp_path: Path) -> Serve:
    """Like the shared fixture, but with a database per test, so that the files table matches the archive."""

    def start(
        service: str, *, database: str = database, broker: str = rabbitmq_url
    ) -> AbstractAsyncContextManager[RunningService]:
        password = passwords[service]
        return running(service, database=database, password=password, broker=broker, files=tmp_path, config=CONFIG)

    return start


@pytest.fixture
def rows(database: str, passwords: Mapping[str, str]) -> Any:
    """``async with rows("ingest") as connection``: a transaction with the service's own login."""

    @asynccontextmanager
    async def begin(service: str) -> AsyncIterator[AsyncConnection]:
        engine = make_engine(as_role(database, service, passwords[service]), name="test")
        try:
            async with engine.begin() as connection:
                yield connection
        finally:
            await engine.dispose()

    return begin


@asynccontextmanager
async def run_services(serve: Serve, rows: Any, vpd: str, people: int) -> AsyncIterator[RunningService]:
    """Run ingest and competency, with fire safety defined and people 9000001 ... known in the trust."""
    async with rows("competency") as connection:
        definition = {"entity": "competence", "key": "3100001", "slice": "", "owner": "", "data": FIRE}
        source = {"file": "CS.DAT", "file_no": 1, "line": 2}
        await connection.execute(insert(competency.FACTS).values(vpd=vpd, **definition, **source))
        known = [
            {"vpd": vpd, "person_id": str(9000000 + number), "state": "employee", "revision": 1}
            for number in range(1, people + 1)
        ]
        await connection.execute(insert(competency.PEOPLE), known)
    async with serve("competency"), serve("ingest") as running:
        yield running


# --- accepted ---------------------------------------------------------------------------------------------------


async def test_batch_gets_a_receipt_and_is_processed_like_a_file(serve: Serve, rows: Any) -> None:
    async with run_services(serve, rows, "910", people=2) as running:
        response = await running.client.post(
            "/v1/trusts/910/completions", json={"event": "done", "completions": [item("910", 1), item("910", 2)]}
        )
        assert response.status_code == 202
        result = response.json()
        assert result == {
            "receipt": result["receipt"],
            "records": 2,
            "status_url": f"/v1/trusts/910/receipts/{result['receipt']}",
        }
        assert response.headers["location"] == result["status_url"]
        receipt = await wait_for_outcomes(running, result["status_url"])
        [file] = await get(running, "/v1/trusts/910/files")
    assert (file["name"], file["status"], file["records"]) == (f"api-{result['receipt']}.csv", "complete", 2)
    assert (receipt["status"], receipt["records"], receipt["accounted"]) == ("complete", 2, file["accounted"])
    assert receipt["accounted"]["applied"] == 2
    assert [(entry["reference"], entry["line"], entry["fate"], entry["rule"]) for entry in receipt["completions"]] == [
        ("r1", 2, "applied", "applied"),
        ("r2", 3, "applied", "applied"),
    ]


async def test_receipt_reports_the_outcome_of_each_reference(serve: Serve, rows: Any) -> None:
    async with run_services(serve, rows, "911", people=1) as running:
        result = await post(
            running,
            "911",
            item("911", 1),
            item("911", 2),  # an unknown person
            item("911", 1, reference="r3", certification_idnumber="KNITTING"),
            item("911", 1, reference="r4", course_idnumber="C1"),
        )
        receipt = await wait_for_outcomes(running, result["status_url"])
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


async def test_the_same_batch_again_gives_the_same_receipt_and_no_second_file(serve: Serve, rows: Any) -> None:
    async with run_services(serve, rows, "910", people=1) as running:
        first = await post(running, "910", item("910", 1))
        await wait_for_outcomes(running, first["status_url"])
        assert await post(running, "910", item("910", 1), item("910", 1)) == first
        [file] = await get(running, "/v1/trusts/910/files")
        assert (file["repeats"], file["accounted"]["applied"]) == (0, 1)


async def test_resending_a_batch_after_a_withdrawal_applies_it_again(serve: Serve, rows: Any) -> None:
    async with run_services(serve, rows, "911", 2) as running:
        completion, other = item("911", 1), item("911", 2)
        first = await post(running, "911", completion)
        withdrawal = await post(running, "911", completion | {"withdrawn": "yes"})
        await post(running, "911", other)
        again = await post(running, "911", completion)
        assert len({first["receipt"], withdrawal["receipt"], again["receipt"]}) == 3
        assert await post(running, "911", completion) == again
        assert (await wait_for_outcomes(running, again["status_url"]))["accounted"]["applied"] == 1
    async with rows("ingest") as connection:
        files = await connection.execute(select(FILES.c.name).where(FILES.c.vpd == "911").order_by(FILES.c.number))
        names = [name.removeprefix("api-").removesuffix(".csv") for name in files.scalars()]
    assert (names[0], names[1], names[3]) == (first["receipt"], withdrawal["receipt"], again["receipt"])


async def test_repeated_completion_is_unchanged_but_a_new_expiry_applies(serve: Serve, rows: Any) -> None:
    async with run_services(serve, rows, "911", people=3) as running:
        await wait_for_outcomes(running, (await post(running, "911", item("911", 1), item("911", 2)))["status_url"])
        other = await post(running, "911", item("911", 1), item("911", 2, expires_on="2027-03-03"), item("911", 3))
        receipt = await wait_for_outcomes(running, other["status_url"])
        assert [entry["fate"] for entry in receipt["completions"]] == ["unchanged", "applied", "applied"]
        # a different completion despite the same reference
        later = item("911", 1, completed_at="2026-03-04T09:00:00+00:00")
        receipt = await wait_for_outcomes(running, (await post(running, "911", later))["status_url"])
        assert [entry["fate"] for entry in receipt["completions"]] == ["applied"]
    async with rows("competency") as connection:
        keys = (await connection.execute(competency.FACTS.select().where(competency.FACTS.c.owner == "9000001"))).all()
    assert len([fact for fact in keys if fact.vpd == "911"]) == 2


async def test_concurrent_identical_batches_share_one_receipt_and_file(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        items = [item("910", number) for number in range(300)]
        results = await asyncio.gather(*(post(running, "910", *items) for _ in range(6)))
        assert [entry == results[0] for entry in results] == [True] * 6
        [file] = await get(running, "/v1/trusts/910/files")
    assert file["sha256"].startswith(results[0]["receipt"])
    [name] = archived_names(tmp_path)
    assert hashlib.sha256((tmp_path / "archive" / "910" / name).read_bytes()).hexdigest() == file["sha256"]


async def test_receipt_is_paginated(serve: Serve) -> None:
    async with serve("ingest") as running:
        result = await post(running, "911", *(item("911", number) for number in range(250)))
        references: list[str] = []
        offset: int | None = 0
        sizes = []
        while offset is not None:
            page = await get(running, f"{result['status_url']}?offset={offset}")
            sizes.append(len(page["completions"]))
            references += [entry["reference"] for entry in page["completions"]]
            offset = page["next_offset"]
        assert page["records"] == 250
        assert sizes == [100, 100, 50]
        assert references == [f"r{number}" for number in range(250)]
        page = await get(running, f"{result['status_url']}?offset=240&limit=5")
        assert (page["completions"][0]["reference"], page["next_offset"]) == ("r240", 245)
        assert (await get(running, f"{result['status_url']}?offset=240&limit=10"))["next_offset"] is None
        for invalid_query in ("offset=-1", "limit=0", "limit=1001", "offset=x"):
            await get(running, f"{result['status_url']}?{invalid_query}", 422)


async def test_receipt_shows_pending_and_dead_lettered_completions(serve: Serve, rows: Any) -> None:
    async with serve("ingest") as running:
        result = await post(running, "910", item("910", 1), item("910", 2))
        [first, _] = (await get(running, result["status_url"]))["completions"]
        assert (first["fate"], first["rule"], first["reason"]) == ("pending", "pending", "not processed yet")
        name = f"api-{result['receipt']}.csv"
        async with rows("ingest") as connection:
            await OutcomeLedger("ingest").decide(connection, [(("910", name), 3, Fate.DEAD_LETTERED)])
            await connection.execute(insert(LINE_CODES).values(vpd="910", file=name, line=3, code="R902"))
        [_, second] = (await get(running, result["status_url"]))["completions"]
    assert (second["fate"], second["code"]) == ("dead_lettered", "R902")


async def test_receipt_of_a_purged_file_still_has_totals(serve: Serve, rows: Any) -> None:
    async with run_services(serve, rows, "911", people=1) as running:
        result = await post(running, "911", item("911", 1))
        await wait_for_outcomes(running, result["status_url"])
        async with rows("ingest") as connection:
            await connection.execute(
                update(FILES).where(FILES.c.vpd == "911").values(purged_at=datetime(2027, 3, 3, tzinfo=UTC))
            )
        receipt = await get(running, result["status_url"])
    assert (receipt["purged"], receipt["completions"], receipt["next_offset"]) == (True, [], None)
    assert (receipt["records"], receipt["accounted"]["applied"]) == (1, 1)


async def test_a_receipt_belongs_to_its_trust(serve: Serve) -> None:
    async with serve("ingest") as running:
        result = await post(running, "910", item("910", 1))
        await get(running, result["status_url"])
        await get(running, result["status_url"].replace("910", "911"), 404)
        await get(running, f"/v1/trusts/910/receipts/{'0' * 32}", 404)
        await get(running, "/v1/trusts/910/receipts/..%2Ffiles", 404)
        await get(running, f"/v1/trusts/910/receipts/{'_' * 32}", 422)


async def test_batch_of_the_maximum_size_is_accepted(serve: Serve) -> None:
    async with serve("ingest") as running:
        result = await post(running, "910", *(item("910", number) for number in range(MAX_BATCH_RECORDS)))
    assert result["records"] == MAX_BATCH_RECORDS


# --- refused ----------------------------------------------------------------------------------------------------


async def assert_nothing_stored(running: RunningService, vpd: str, folder: Path) -> None:
    assert await get(running, f"/v1/trusts/{vpd}/files") == []
    assert archived_names(folder) == []


async def test_invalid_batch_is_rejected_listing_errors_without_values(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        result = await post(
            running,
            "911",
            item("911", 1),
            item("911", 2, completed_at="Canary", reference="Canary"),
            item("910", 3, colour="Canary"),
            item("911", 4, method=None),
            item("911", 4, method="Canary"),
            status=422,
        )
        await assert_nothing_stored(running, "911", tmp_path)
    assert [(error["index"], error["field"], error["code"]) for error in result["faults"]] == [
        (1, "completed_at", "L103"),
        (2, "colour", "L105"),
        (2, "user_idnumber", "L102"),
        (4, "reference", "L106"),
    ]
    assert all(error["text"] for error in result["faults"])
    assert "Canary" not in str(result)


async def test_a_batch_with_impossible_dates_is_refused(serve: Serve) -> None:
    dates = [{"completed_at": "1970-01-01"}, {"completed_at": "2962-03-01"}, {"expires_on": "1970-01-01"}]
    async with serve("ingest") as running:
        items = [item("911", number, **changes) for number, changes in enumerate(dates)]
        refusal = await post(running, "911", *items, status=422)
    assert [(fault["code"], fault["field"]) for fault in refusal["faults"]] == [
        ("L110", "completed_at"),
        ("L110", "completed_at"),
        ("L110", "expires_on"),
    ]


@pytest.mark.parametrize("body", [b"", b"{", b'{"completions": []}', b"[" * 100_000, b"\xff\xfe{"])
async def test_malformed_body_is_l005(serve: Serve, body: bytes, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        response = await running.client.post("/v1/trusts/911/completions", content=body)
        assert (response.status_code, [error["code"] for error in response.json()["faults"]]) == (422, ["L005"])
        await assert_nothing_stored(running, "911", tmp_path)


async def test_unknown_trust_is_404_and_a_bad_token_is_401(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        assert "trust" in (await post(running, "935", item("935", 1), status=404))["detail"]
        path = "/v1/trusts/911/completions"
        for headers in ({}, {"Authorization": "Bearer wrong"}):
            response = await running.anonymous.post(path, json={"completions": [item("911", 1)]}, headers=headers)
            assert response.status_code == 401
        await assert_nothing_stored(running, "911", tmp_path)


async def oversized_body(chunk_sizes: list[int]) -> AsyncIterator[bytes]:
    """Yield a body ten times the size limit, with no declared length."""
    for _ in range(10 * MAX_BODY_BYTES // 65536):
        chunk_sizes.append(65536)
        yield b" " * 65536


async def test_too_large_a_request_is_413_before_it_is_read_to_its_end(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        items = [item("911", number) for number in range(MAX_BATCH_RECORDS + 1)]
        assert str(MAX_BATCH_RECORDS) in (await post(running, "911", *items, status=413))["detail"]
        path = "/v1/trusts/911/completions"
        oversized = await running.client.post(path, content=b" " * (MAX_BODY_BYTES + 1))
        assert oversized.status_code == 413
        padded = msgspec.json.encode({"completions": [item("911", 1)]}).ljust(MAX_BODY_BYTES)
        await assert_nothing_stored(running, "911", tmp_path)
        assert (await running.client.post(path, content=padded)).status_code == 202
        chunk_sizes: list[int] = []
        response = await running.client.post(path, content=oversized_body(chunk_sizes))
        assert response.status_code == 413
        assert sum(chunk_sizes) < 2 * MAX_BODY_BYTES


# --- crashes and outages ----------------------------------------------------------------------------------------


async def test_database_outage_returns_503_and_stores_nothing(serve: Serve, database: str, tmp_path: Path) -> None:
    async with FaultyNetwork(database) as network, serve("ingest", database=network.url) as running:
        await network.cut()
        result = await post(running, "911", item("911", 1), status=503)
        assert "Try again" in result["detail"]
        assert archived_names(tmp_path) == []
        assert (await running.client.get(f"/v1/trusts/911/receipts/{'0' * 32}")).status_code == 503
        network.restore()
        await running.wait_for_json("/health/ready", lambda body: not body["waiting"])
        result = await post(running, "911", item("911", 1))
        assert (await get(running, result["status_url"]))["records"] == 1


async def test_batch_is_accepted_during_a_broker_outage(serve: Serve, rabbitmq_url: str, tmp_path: Path) -> None:
    async with FaultyNetwork(rabbitmq_url) as network, serve("ingest", broker=network.url) as running:
        await network.cut()
        async with asyncio.timeout(TIMEOUT_SECONDS):
            result = await post(running, "910", item("910", 1))
        assert len(archived_names(tmp_path)) == 1
        network.restore()
        await running.wait_for_json(result["status_url"], lambda body: body["status"] == "split")


async def test_batch_that_cannot_be_archived_is_rejected(serve: Serve, tmp_path: Path) -> None:
    (tmp_path / "archive").mkdir()
    (tmp_path / "archive" / "911").write_text("a file where a folder should be")
    async with serve("ingest") as running:
        await post(running, "911", item("911", 1), status=503)
        assert await get(running, "/v1/trusts/911/files") == []
        (tmp_path / "archive" / "911").unlink()
        await post(running, "911", item("911", 1))
        assert len(await get(running, "/v1/trusts/911/files")) == 1


CRASH_SCRIPT = """
    import asyncio, os, signal, sys
    from pathlib import Path
    from services.ingest.arrival import accept
    from shared.config import BridgeConfig
    from tests.service.harness import running

    moment, database, password, broker, files = sys.argv[1:]
    write = accept.write_atomically

    def last_act(path, content):
        if moment == "after the archive":
            write(path, content)
        os.kill(os.getpid(), signal.SIGKILL)

    async def main():
        config = BridgeConfig.model_validate({"trusts": [{"vpd": "910"}, {"vpd": "911"}]})
        service = running(
            "ingest", database=database, password=password, broker=broker, files=Path(files), config=config
        )
        async with service as one:
            accept.write_atomically = last_act
            vpd = "910" if moment == "after the archive" else "911"
            item = {"reference": "r1", "person_id": "9000001", "certification_idnumber": "FIRE"}
            item["completed_at"] = "2026-03-03T14:22:10+00:00"
            await one.client.post(f"/v1/trusts/{vpd}/completions", json={"completions": [item]})

    asyncio.run(main())
"""


@pytest.mark.parametrize(("moment", "vpd"), [("after the archive", "910"), ("before the archive", "911")])
@pytest.mark.system
async def test_crash_before_commit_stores_nothing_and_a_retry_succeeds(
    serve: Serve,
    rows: Any,
    database: str,
    passwords: Mapping[str, str],
    rabbitmq_url: str,
    tmp_path: Path,
    moment: str,
    vpd: str,
) -> None:
    arguments = (moment, database, passwords["ingest"], rabbitmq_url, str(tmp_path))
    command = [sys.executable, "-c", textwrap.dedent(CRASH_SCRIPT), *arguments]
    died = await asyncio.to_thread(subprocess.run, command, timeout=300, check=False, capture_output=True)
    assert died.returncode == -9, died.stderr.decode()
    assert len(archived_names(tmp_path)) == (moment == "after the archive")
    async with run_services(serve, rows, vpd, people=1) as running:
        assert await get(running, f"/v1/trusts/{vpd}/files") == []
        completion = item(vpd, 1, expires_on=None)
        result = await post(running, vpd, completion)
        assert (await wait_for_outcomes(running, result["status_url"]))["accounted"]["applied"] == 1
    [name] = archived_names(tmp_path)
    assert name.startswith(result["receipt"])


async def test_accepted_batch_is_processed_after_a_restart(serve: Serve, rows: Any, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        result = await post(running, "910", item("910", 1))  # the service stops straight afterwards
    async with run_services(serve, rows, "910", people=1) as running:
        assert (await wait_for_outcomes(running, result["status_url"]))["accounted"]["applied"] == 1


async def test_folder_file_named_like_a_receipt_does_not_replace_it(serve: Serve, rows: Any, tmp_path: Path) -> None:
    """A file dropped under a receipt's name is read in the native format, and rejected if the receipt came first."""
    async with run_services(serve, rows, "911", people=1) as running:
        result = await post(running, "911", item("911", 1))
        await wait_for_outcomes(running, result["status_url"])
        folder = tmp_path / "911" / "from-lms"
        folder.mkdir(parents=True)
        (folder / f"api-{result['receipt']}.csv").write_bytes(b"not,ours\n1,2\n")
        path = "/v1/trusts/911/files"
        files = await running.wait_for_json(path, lambda body: len(body) == 2 and body[0]["status"] != "received")
        assert [(entry["status"], entry["code"]) for entry in files] == [("quarantined", "L002"), ("complete", "")]
        assert (await get(running, result["status_url"]))["status"] == "complete"


async def test_items_of_a_trust_on_the_same_site_are_ignored(serve: Serve, rows: Any) -> None:
    async with run_services(serve, rows, "931", 1) as service:
        await post(service, "931", item("931", 1), item("991", 2), status=422)
        accepted = await post(service, "931", item("932", 1), item("931", 1), item("932", 2, reference=None))
        receipt = await wait_for_outcomes(service, accepted["status_url"])
    assert [(line["reference"], line["fate"]) for line in receipt["completions"]] == [
        ("r1", "ignored"),
        ("r1", "applied"),
        ("", "ignored"),
    ]
    async with rows("competency") as connection:
        stored = select(competency.FACTS.c.vpd, competency.FACTS.c.owner).where(
            competency.FACTS.c.entity == "completion"
        )
        assert (await connection.execute(stored)).all() == [("931", "9000001")]
