"""Services and one-shot runs that collect and deliver by themselves."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

import httpx2
import pytest
from fastapi import FastAPI
from rich.console import Console
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.local.processes import wait_until
from esrbridge.once import run_once
from services.ingest import main as ingest
from services.outbound import main as outbound
from shared.config import BridgeConfig
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.platform.service.component import Component, Context
from shared.platform.service.loops import ServiceLoops
from shared.platform.service.web import health_routes
from tests.integration.network.transport.servers import Server, make_key, openssh
from tests.service.network.transport.conftest import (
    CLOCK,
    CollectorFactory,
    EngineFactory,
    ManualClock,
    config,
    names,
    run_until_idle,
    write_files,
)
from tests.support.settings_files import write_settings


def make_context(service: str, engine: AsyncEngine, bridge_config: BridgeConfig, files: Path) -> Context:
    broker = MemoryBroker()
    return Context(
        embedded=True,
        config=bridge_config,
        work=UnitOfWorkFactory(service, engine, broker, CLOCK),
        broker=broker,
        clock=CLOCK,
        reader=TrustReader(engine, service),
        files=files,
        archive=files / "archive",
    )


def with_only_task(job: str, component: Component) -> Component:
    [chosen] = [task for task in component.jobs if task.name == job]
    return replace(component, consumers=(), jobs=(chosen,))


async def test_the_services_collect_and_deliver_by_themselves(
    ssh: Server, files: Path, engine_of: EngineFactory
) -> None:
    vpd = "997"
    bridge_config = config({vpd: ssh.connection(vpd)})
    write_files(ssh.root / vpd / "Out", A=b"1")
    write_files(files / vpd / "to-esr", B=b"2")
    ingest_component = ingest.build(make_context("ingest", engine_of("ingest"), bridge_config, files))
    outbound_component = outbound.build(make_context("outbound", engine_of("outbound"), bridge_config, files))
    assert [job.name for job in ingest_component.jobs][:5] == [
        "totara-standings",
        "moodle-completions",
        "moodle-statuses",
        "collect",
        "door",
    ]  # new files are scanned in the same pass

    def arrived() -> bool:
        return names(files / vpd / "from-esr") == ["A.DAT"] and names(ssh.root / vpd / "In") == ["B.DAT"]

    async with (
        ServiceLoops(with_only_task("collect", ingest_component), 0.05).running(),
        ServiceLoops(with_only_task("deliver", outbound_component), 0.05).running(),
    ):
        assert await asyncio.to_thread(wait_until, arrived, 20)


async def test_server_may_have_unread_files_until_it_is_polled_or_fails(
    ssh: Server, collector: CollectorFactory, vpd: str, now: ManualClock
) -> None:
    write_files(ssh.root / vpd / "Out", A=b"1")
    job = collector(
        ssh.connection(vpd), settle=5, failing=ssh.connection(vpd).model_copy(update={"collect_from": "/none"})
    )
    assert [await job.has_unread(trust, "esr") for trust in (vpd, "failing", "unconnected")] == [True, True, False]
    await run_until_idle(job)
    assert [await job.has_unread(trust, "esr") for trust in (vpd, "failing")] == [True, False]
    now.seconds += 5
    await run_until_idle(job)
    assert not await job.has_unread(vpd, "esr")


SAMPLES = Path(__file__).parents[3] / "samples"


def write_sftp_settings(folder: Path, server: Server) -> None:
    login = {name: str(server.settings[name]) for name in ("user", "key_file", "host_key")}
    esr = {"transport": "sftp", "host": "127.0.0.1", "port": server.settings["port"]} | login
    mapping = {"competence": "NHS|CSTF|Fire Safety - 2 Years|", "certification": "FIRE-2Y"}
    write_settings(folder, {"vpd": "999", "esr": esr, "mappings": [mapping]})


COMPLETION = """reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method
C0000000001,999-9000001,FIRE-2Y,2026-03-03T14:22:10+00:00,2028-03-03,FIRE-EL-01,Course Attendance
"""


@pytest.mark.usefixtures("reused_database")
async def test_one_shot_run_collects_and_delivers_idempotently(tmp_path: Path) -> None:
    folder = tmp_path / "once"
    write_files(folder / "999" / "from-lms")
    (folder / "999" / "from-lms" / "completions.csv").write_text(COMPLETION)
    with openssh(tmp_path / "sshd") as server:
        server.connection()
        write_sftp_settings(folder, server)
        for sample in SAMPLES.glob("*_CS[FC]_*"):
            (server.root / "Out" / sample.name).write_bytes(sample.read_bytes())
        reports = []
        for _ in range(2):
            reports.append(
                await run_once(folder, datetime(2026, 3, 3, 18, tzinfo=UTC), Console(quiet=True), bars=False)
            )
            delivered = [name for name in names(server.root / "In") if "_CMP_" in name]
            assert len(delivered) == 1
            assert names(server.root / "In") == names(folder / "999" / "to-esr")
    files = [file for file in reports[1]["trusts"]["999"]["files"] if file["kind"] in ("CSF", "CSC")]
    assert [file["status"] for file in files] == ["complete", "complete"]
    assert [file["repeats"] for file in files] == [0, 0]


@pytest.mark.usefixtures("reused_database")
async def test_one_shot_run_reports_a_down_server_and_does_the_rest(tmp_path: Path) -> None:
    folder = tmp_path / "once"
    write_files(folder / "999" / "from-esr")
    for sample in SAMPLES.glob("*_CSF_*"):
        (folder / "999" / "from-esr" / sample.name).write_bytes(sample.read_bytes())
    with openssh(tmp_path / "sshd") as server:
        server.kill()
        write_sftp_settings(folder, server)
        report = await run_once(folder, datetime(2026, 3, 3, 18, tzinfo=UTC), Console(quiet=True), bars=False)
    assert (report["exit"], report["waiting_for"]) == (1, "TRANSPORT_UNAVAILABLE")
    assert [file["status"] for file in report["trusts"]["999"]["files"]] == ["complete"]


async def test_health_lists_a_failing_connection_but_stays_ready(
    ssh: Server, tmp_path: Path, files: Path, engine_of: EngineFactory
) -> None:
    make_key(tmp_path / "stranger")
    bridge_config = config({"997": ssh.connection("997", key_file=tmp_path / "stranger")})
    built = make_context("ingest", engine_of("ingest"), bridge_config, files)
    loops = ServiceLoops(with_only_task("collect", ingest.build(built)), 0.05)
    app = FastAPI()
    app.include_router(health_routes("ingest", built, loops, SimpleNamespace(faults=())))
    async with (
        loops.running(),
        httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://service") as client,
    ):
        assert await asyncio.to_thread(wait_until, lambda: bool(loops.waits), 20)
        ready = await client.get("/health/ready")
    assert (ready.status_code, ready.json()) == (200, {"waiting": {"collect 997/esr": "TRANSPORT_REFUSED"}})


async def test_unreadable_secret_file_pauses_only_its_connection(
    ssh: Server, tmp_path: Path, files: Path, engine_of: EngineFactory
) -> None:
    bridge_config = config({"997": ssh.connection("997", key_file=tmp_path / "absent")})
    built = ingest.build(make_context("ingest", engine_of("ingest"), bridge_config, files))
    [collect] = with_only_task("collect", built).jobs
    await collect.run()
    assert collect.waiting() == {"997/esr": "CONFIGURATION"}
