"""The completions API while competency, the database, the broker or the disk is missing, and after a crash."""

import asyncio
import subprocess
import sys
import textwrap
from collections.abc import AsyncIterator, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import insert

from services.ingest.lms.batch import MAX_BATCH_RECORDS
from services.ingest.schema import LINE_CODES
from shared.accounting import Fate
from shared.db.ledger import OutcomeLedger
from tests.integration.faulty_network import FaultyNetwork
from tests.service.conftest import Serve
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
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.fresh_sessions

CONFIG = build_bridge_config({"trusts": [{"vpd": vpd} | MAPPED for vpd in ("910", "911")]})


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
    return partial(begin_as, database, passwords)


@asynccontextmanager
async def run_services(serve: Serve, rows: Any, vpd: str) -> AsyncIterator[RunningService]:
    async with rows("competency") as connection:
        await add_known_people(connection, [vpd])
    async with serve("competency"), serve("ingest") as running:
        yield running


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


async def test_batch_of_the_maximum_size_is_accepted(serve: Serve) -> None:
    async with serve("ingest") as running:
        result = await post(running, "910", *(item("910", number) for number in range(MAX_BATCH_RECORDS)))
    assert result["records"] == MAX_BATCH_RECORDS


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
    from tests.service.harness import running
    from tests.support.trust_settings import build_bridge_config

    moment, database, password, broker, files = sys.argv[1:]
    write = accept.write_atomically

    def last_act(path, content):
        if moment == "after the archive":
            write(path, content)
        os.kill(os.getpid(), signal.SIGKILL)

    async def main():
        config = build_bridge_config({"trusts": [{"vpd": "910"}, {"vpd": "911"}]})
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
    async with run_services(serve, rows, vpd) as running:
        assert await get(running, f"/v1/trusts/{vpd}/files") == []
        completion = item(vpd, 1, expires_on=None)
        result = await post(running, vpd, completion)
        assert (await wait_for_outcomes(running, result["status_url"]))["accounted"]["applied"] == 1
    [name] = archived_names(tmp_path)
    assert name.startswith(result["receipt"])


async def test_accepted_batch_is_processed_after_a_restart(serve: Serve, rows: Any, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        result = await post(running, "910", item("910", 1))  # the service stops straight afterwards
    async with run_services(serve, rows, "910") as running:
        assert (await wait_for_outcomes(running, result["status_url"]))["accounted"]["applied"] == 1
