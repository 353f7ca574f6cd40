"""Services and one-shot runs that collect and deliver by themselves."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

import httpx2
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
from tests.service.network.transport.conftest import CLOCK, Open, config, names, put


def context(service: str, engine: AsyncEngine, said: BridgeConfig, files: Path) -> Context:
    broker = MemoryBroker()
    return Context(
        embedded=True,
        config=said,
        work=UnitOfWorkFactory(service, engine, broker, CLOCK),
        broker=broker,
        clock=CLOCK,
        reader=TrustReader(engine, service),
        files=files,
        archive=files / "archive",
    )


def only(job: str, component: Component) -> Component:
    [chosen] = [one for one in component.jobs if one.name == job]
    return replace(component, consumers=(), jobs=(chosen,))


async def test_the_services_collect_and_deliver_by_themselves(ssh: Server, files: Path, engine_of: Open) -> None:
    vpd = "997"
    said = config({vpd: ssh.connection(vpd)})
    put(ssh.root / vpd / "Out", A=b"1")
    put(files / vpd / "to-esr", B=b"2")
    coming = ingest.build(context("ingest", engine_of("ingest"), said, files))
    going = outbound.build(context("outbound", engine_of("outbound"), said, files))
    assert [job.name for job in coming.jobs][:5] == [
        "collect",
        "totara-standings",
        "moodle-completions",
        "moodle-competencies",
        "door",
    ]  # new files are scanned in the same pass

    def arrived() -> bool:
        return names(files / vpd / "from-esr") == ["A.DAT"] and names(ssh.root / vpd / "In") == ["B.DAT"]

    async with (
        ServiceLoops(only("collect", coming), 0.05).running(),
        ServiceLoops(only("deliver", going), 0.05).running(),
    ):
        assert await asyncio.to_thread(wait_until, arrived, 20)


SAMPLES = Path(__file__).parents[3] / "samples"


BRIDGE = """
trusts:
  - vpd: "999"
    esr: {{transport: sftp, host: 127.0.0.1, port: {port}, user: {user}, key_file: {key}, host_key: {host_key}}}
    mappings:
      - {{competence: "NHS|CSTF|Fire Safety - 2 Years|", certification: FIRE-2Y}}
"""


COMPLETION = """reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method
C0000000001,999-9000001,FIRE-2Y,2026-03-03T14:22:10+00:00,2028-03-03,FIRE-EL-01,Course Attendance
"""


async def test_a_one_shot_run_collects_works_and_delivers_and_a_second_does_nothing(tmp_path: Path) -> None:
    once = tmp_path / "once"
    put(once / "999" / "from-lms")
    (once / "999" / "from-lms" / "completions.csv").write_text(COMPLETION)
    with openssh(tmp_path / "sshd") as server:
        server.connection()
        said = server.settings
        text = BRIDGE.format(port=said["port"], user=said["user"], key=said["key_file"], host_key=said["host_key"])
        (once / "bridge.yaml").write_text(text)
        for sample in SAMPLES.glob("*_CS[FC]_*"):
            (server.root / "Out" / sample.name).write_bytes(sample.read_bytes())
        reports = []
        for _ in range(2):
            reports.append(await run_once(once, datetime(2026, 3, 3, 18, tzinfo=UTC), Console(quiet=True), bars=False))
            delivered = [name for name in names(server.root / "In") if "_CMP_" in name]
            assert len(delivered) == 1
            assert names(server.root / "In") == names(once / "999" / "to-esr")
    files = [file for file in reports[1]["trusts"]["999"]["files"] if file["kind"] in ("CSF", "CSC")]
    assert [file["status"] for file in files] == ["complete", "complete"]
    assert [file["repeats"] for file in files] == [0, 0]


async def test_a_one_shot_run_whose_server_is_down_does_the_rest_and_tells(tmp_path: Path) -> None:
    once = tmp_path / "once"
    put(once / "999" / "from-esr")
    for sample in SAMPLES.glob("*_CSF_*"):
        (once / "999" / "from-esr" / sample.name).write_bytes(sample.read_bytes())
    with openssh(tmp_path / "sshd") as server:
        server.kill()
        said = server.settings
        text = BRIDGE.format(port=said["port"], user=said["user"], key=said["key_file"], host_key=said["host_key"])
        (once / "bridge.yaml").write_text(text)
        report = await run_once(once, datetime(2026, 3, 3, 18, tzinfo=UTC), Console(quiet=True), bars=False)
    assert (report["exit"], report["waiting_for"]) == (1, "TRANSPORT_UNAVAILABLE")
    assert [file["status"] for file in report["trusts"]["999"]["files"]] == ["complete"]


async def test_health_tells_which_connection_waits_and_the_service_is_ready_all_the_same(
    ssh: Server, tmp_path: Path, files: Path, engine_of: Open
) -> None:
    make_key(tmp_path / "stranger")
    said = config({"997": ssh.connection("997", key_file=tmp_path / "stranger")})
    built = context("ingest", engine_of("ingest"), said, files)
    loops = ServiceLoops(only("collect", ingest.build(built)), 0.05)
    app = FastAPI()
    app.include_router(health_routes("ingest", built, loops, SimpleNamespace(faults=())))
    async with (
        loops.running(),
        httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://service") as client,
    ):
        assert await asyncio.to_thread(wait_until, lambda: bool(loops.waits), 20)
        ready = await client.get("/health/ready")
    assert (ready.status_code, ready.json()) == (200, {"waiting": {"collect 997/esr": "TRANSPORT_REFUSED"}})


async def test_a_secret_file_that_cannot_be_read_keeps_only_its_connection_waiting(
    ssh: Server, tmp_path: Path, files: Path, engine_of: Open
) -> None:
    said = config({"997": ssh.connection("997", key_file=tmp_path / "absent")})
    built = ingest.build(context("ingest", engine_of("ingest"), said, files))
    [collect] = only("collect", built).jobs
    await collect.run()
    assert collect.waiting() == {"997/esr": "CONFIGURATION"}
