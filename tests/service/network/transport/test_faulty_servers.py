"""Servers that misreport files, lose data, refuse access or hang, and the effect on other files and trusts."""

import os
import socket
from pathlib import Path

import pytest
from sqlalchemy import select
from structlog.testing import capture_logs

from services.outbound.store.schema import DELIVERED
from shared.common.config_types.connections import Connection
from tests.integration.network.transport.servers import PASSWORD, Server
from tests.service.network.transport.conftest import (
    CollectorFactory,
    DelivererFactory,
    EngineFactory,
    ManualClock,
    names,
    run_until_idle,
    write_files,
)


async def test_hostile_file_names_are_skipped_and_the_rest_is_collected(
    odd: Server, vpd: str, tmp_path: Path, files: Path, collector: CollectorFactory
) -> None:
    write_files(odd.root, B=b"x")
    job = collector(Connection.model_validate(odd.settings))
    await run_until_idle(job)
    assert names(files / vpd / "from-esr") == ["B.DAT"]
    assert names(files / vpd) == ["from-esr"]
    assert "escaped.DAT" not in names(tmp_path) + names(files) + names(Path("/tmp"))
    assert job.waiting == {}  # "gone.DAT" was listed but has since been removed, which is not an error


async def test_file_shorter_than_its_listed_size_is_not_collected(
    odd: Server, vpd: str, files: Path, collector: CollectorFactory
) -> None:
    write_files(odd.root, short=b"x")
    job = collector(Connection.model_validate(odd.settings))
    await run_until_idle(job)
    assert names(files / vpd / "from-esr") == []
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}


async def test_forbidden_file_does_not_block_others(
    odd: Server, vpd: str, files: Path, collector: CollectorFactory
) -> None:
    write_files(odd.root, a_closed=b"x", b=b"x")
    job = collector(Connection.model_validate(odd.settings))
    await run_until_idle(job)
    assert names(files / vpd / "from-esr") == ["b.DAT"]
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_FOLDER"}


async def test_failing_file_is_tried_last_on_the_next_attempt(
    odd: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    write_files(odd.root, short=b"x", z=b"x")
    job = collector(Connection.model_validate(odd.settings))
    await run_until_idle(job)
    now.seconds += 300
    await run_until_idle(job)
    assert names(files / vpd / "from-esr") == ["z.DAT"]
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}


async def test_file_changed_since_it_was_listed_is_not_removed(
    odd: Server, vpd: str, files: Path, collector: CollectorFactory
) -> None:
    for name in ("stale", "other"):
        write_files(odd.root, **{name: b"1"})
        os.utime(odd.root / f"{name}.DAT", (1, 1))
    await run_until_idle(collector(Connection.model_validate(odd.settings)))
    assert names(files / vpd / "from-esr") == ["other.DAT", "stale.DAT"]
    write_files(odd.root, stale=b"2")
    await run_until_idle(collector(Connection.model_validate(odd.settings | {"remove": True})))
    assert names(odd.root) == ["stale.DAT"]


@pytest.mark.parametrize("name", ["lossy", "crumbling"])
async def test_a_server_that_loses_the_end_of_a_file_is_noticed(
    odd: Server, vpd: str, files: Path, deliverer: DelivererFactory, engine_of: EngineFactory, name: str
) -> None:
    write_files(files / vpd / "to-esr", **{name: b"whole file"})
    job = deliverer(Connection.model_validate(odd.settings))
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
    assert names(odd.root) == ([] if name == "lossy" else ["crumbling.DAT"])
    async with engine_of("").connect() as connection:
        assert not (await connection.scalars(select(DELIVERED.c.name).where(DELIVERED.c.vpd == vpd))).all()


async def test_file_in_a_write_only_folder_is_recognised_by_size(
    odd: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    write_files(files / vpd / "to-esr", secret1=b"123", secret2=b"123")
    write_files(odd.root, secret1=b"123", secret2=b"1234")
    job = deliverer(Connection.model_validate(odd.settings))
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_CONFLICT"}
    assert (odd.root / "secret2.DAT").read_bytes() == b"1234"
    (odd.root / "secret2.DAT").unlink()
    retry_job = deliverer(Connection.model_validate(odd.settings))
    await run_until_idle(retry_job)
    assert (odd.root / "secret2.DAT").read_bytes() == b"123"
    assert retry_job.waiting == {}


async def test_a_dead_server_delays_no_other_trust(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    write_files(ssh.root / vpd / "Out", A=b"1")
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.listen()
        dead = ssh.connection(f"{vpd}-dead", port=silent.getsockname()[1], timeout_seconds=60)
        job = collector(ssh.connection(vpd, every_seconds=1), dead=dead)
        while names(files / vpd / "from-esr") != ["A.DAT"]:
            await job.run()
        write_files(ssh.root / vpd / "Out", B=b"1")
        now.seconds += 1
        while len(names(files / vpd / "from-esr")) < 2:
            await job.run()
        assert job.waiting == {}  # both files arrived while the first attempt on the dead server was still open
    await run_until_idle(job)
    assert job.waiting == {"dead/esr": "TRANSPORT_UNAVAILABLE"}


async def test_refused_login_waits_15_minutes_and_logs_nothing_private(
    servers: dict[str, Server], vpd: str, tmp_path: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    ftp = servers["ftps"]
    (tmp_path / "password").write_text("wrong-canary-password")
    connection = ftp.connection(vpd, password_file=tmp_path / "password")
    (ftp.root / vpd / "Out" / "Jane Canary.DAT").write_bytes(b"x")
    job = collector(connection)
    with capture_logs() as logs:
        await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_REFUSED"}
        (tmp_path / "password").write_text(PASSWORD)
        now.seconds += 899
        await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_REFUSED"}
        now.seconds += 1
        await run_until_idle(job)
    assert job.waiting == {}
    assert [entry["event"] for entry in logs] == [
        "connection failed, retrying",
        "files collected",
        "connection restored",
    ]
    assert "anary" not in repr(logs)


async def test_missing_folder_is_reported_and_used_once_created(
    server: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    job = collector(server.connection(vpd, collect_from=f"{vpd}/Later"))
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_FOLDER"}
    write_files(server.root / vpd / "Later", A=b"1")
    now.seconds += 5
    await run_until_idle(job)
    assert job.waiting == {}
    assert names(files / vpd / "from-esr") == ["A.DAT"]
