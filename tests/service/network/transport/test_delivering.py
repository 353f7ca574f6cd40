"""Delivering files to remote servers: each file arrives once and complete."""

import asyncio
import os
from pathlib import Path

import pytest
from sqlalchemy import select

from esrbridge.local.processes import free_ports
from services.ingest.arrival.collector import FileCollector
from services.outbound.delivery import FileDeliverer
from services.outbound.store.schema import DELIVERED
from shared.network.transport.poller import PollSettings
from tests.integration.network.transport.servers import SERVERS, CuttableProxy, Server, openssh
from tests.service.network.transport.conftest import (
    BIG,
    DelivererFactory,
    EngineFactory,
    ManualClock,
    config,
    files_transferred,
    names,
    revoked,
    run_until_idle,
    work,
    write_files,
)
from tests.support.disks import small_disk
from tests.support.waiting import TIMEOUT_SECONDS, eventually


async def test_file_is_delivered_once_and_kept_locally(
    server: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    connection = server.connection(vpd)
    local, remote = files / vpd / "to-esr", server.root / vpd / "In"
    write_files(local, A=BIG, B=b"")
    (local / ".C.DAT.part").write_bytes(b"half")
    first = deliverer(connection)
    await run_until_idle(first)
    assert names(remote) == ["A.DAT", "B.DAT"]
    assert (remote / "A.DAT").read_bytes() == BIG
    assert names(local) == [".C.DAT.part", "A.DAT", "B.DAT"]
    (remote / "A.DAT").unlink()  # collected
    await run_until_idle(first)
    await run_until_idle(deliverer(connection))
    assert names(remote) == ["B.DAT"]


async def test_new_file_is_delivered_at_the_next_poll(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    job = deliverer(ssh.connection(vpd))
    assert await job.run() == 0
    write_files(files / vpd / "to-esr", A=b"1")
    await run_until_idle(job)
    write_files(files / vpd / "to-esr", B=b"2")
    await run_until_idle(job)
    assert names(ssh.root / vpd / "In") == ["A.DAT", "B.DAT"]


async def test_folder_is_rescanned_only_when_an_entry_is_added(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    folder = files / vpd / "to-esr"
    write_files(folder, A=b"first")
    job = deliverer(ssh.connection(vpd))
    await run_until_idle(job)
    os.utime(folder, (1_000_000_000, 1_000_000_000))
    await run_until_idle(job)
    (folder / "A.DAT").write_bytes(b"other")  # an in-place change, which would be a conflict if noticed
    await run_until_idle(job)
    assert job.waiting == {}
    write_files(folder, B=b"new")
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_CONFLICT"}
    assert names(ssh.root / vpd / "In") == ["A.DAT", "B.DAT"]


async def test_file_added_within_the_same_clock_tick_is_seen(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    folder = files / vpd / "to-esr"
    write_files(folder, A=b"1", B=b"2")
    job = deliverer(ssh.connection(vpd))
    await run_until_idle(job)
    await run_until_idle(job)
    tick = folder.stat().st_mtime_ns
    (folder / "B.DAT").rename(folder / "C.DAT")
    os.utime(folder, ns=(tick, tick))
    await run_until_idle(job)
    assert names(ssh.root / vpd / "In") == ["A.DAT", "B.DAT", "C.DAT"]


async def test_file_delivered_by_a_replica_while_connecting_is_not_resent(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    write_files(files / vpd / "to-esr", A=b"1")
    remote = ssh.root / vpd / "In"
    replica = deliverer(ssh.connection(vpd))

    async def overtake() -> None:
        await run_until_idle(replica)
        (remote / "A.DAT").unlink()  # the receiver has collected it

    (port,) = free_ports(1)
    async with CuttableProxy((port, ssh.port), at=(1_000, overtake)):
        job = deliverer(ssh.connection(vpd, port=port))
        await run_until_idle(job)
    assert job.waiting == {}
    assert names(remote) == []
    assert files_transferred("deliver", vpd, job, replica) == 1


async def test_many_connections_do_not_exhaust_the_database_pool(
    ssh: Server, vpd: str, files: Path, engine_of: EngineFactory, now: ManualClock, inbox_scanner
) -> None:
    connections = {f"{vpd}-{number}": ssh.connection(f"{vpd}-{number}") for number in range(12)}
    for trust_vpd in connections:
        write_files(ssh.root / trust_vpd / "Out", A=b"1")
        write_files(files / trust_vpd / "to-esr", B=b"1")
    for service, job_class in (("ingest", FileCollector), ("outbound", FileDeliverer)):
        extra_args = (
            {"settle_seconds": 0, "would_overwrite": inbox_scanner.would_overwrite}
            if job_class is FileCollector
            else {}
        )
        job = job_class(
            work(service, engine_of(service, pool=6)),
            config(connections),
            files,
            **extra_args,
            pace=PollSettings(clock=now),
        )
        await asyncio.wait_for(run_until_idle(job), 30)
        assert job.waiting == {}
    assert [
        names(files / trust_vpd / "from-esr") + names(ssh.root / trust_vpd / "In") for trust_vpd in connections
    ] == [["A.DAT", "B.DAT"]] * 12


async def test_no_connection_is_opened_without_new_files(
    vpd: str, tmp_path: Path, files: Path, deliverer: DelivererFactory
) -> None:
    with openssh(tmp_path / "sshd") as server:
        connection = server.connection()
        write_files(files / vpd / "to-esr", A=b"1")
        await run_until_idle(deliverer(connection))
        server.kill()
        job = deliverer(connection)
        await run_until_idle(job)
        assert job.waiting == {}
        write_files(files / vpd / "to-esr", B=b"1")
        await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}


async def test_different_file_with_a_delivered_name_is_a_conflict(
    server: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    connection = server.connection(vpd)
    write_files(files / vpd / "to-esr", A=b"first")
    await run_until_idle(deliverer(connection))
    write_files(files / vpd / "to-esr", A=b"other", B=b"new")
    job = deliverer(connection)
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_CONFLICT"}
    assert (server.root / vpd / "In" / "A.DAT").read_bytes() == b"first"
    assert (server.root / vpd / "In" / "B.DAT").read_bytes() == b"new"
    assert names(server.root / vpd / "In") == ["A.DAT", "B.DAT"]


async def test_delivered_but_unrecorded_file_is_not_resent(
    server: Server, vpd: str, files: Path, deliverer: DelivererFactory, engine_of: EngineFactory
) -> None:
    connection = server.connection(vpd)
    write_files(files / vpd / "to-esr", A=BIG)
    async with revoked(engine_of(""), "INSERT ON outbound.delivered", "esrbridge_outbound"):
        with pytest.raises(Exception, match="permission denied"):
            await run_until_idle(deliverer(connection))
    first = (server.root / vpd / "In" / "A.DAT").stat()
    job = deliverer(connection)
    await run_until_idle(job)
    assert (server.root / vpd / "In" / "A.DAT").stat() == first or job.waiting == {}
    assert (server.root / vpd / "In" / "A.DAT").stat().st_ino == first.st_ino
    async with engine_of("").connect() as db_connection:
        [recorded] = (await db_connection.execute(select(DELIVERED).where(DELIVERED.c.vpd == vpd))).all()
    assert (recorded.name, recorded.size, recorded.folder) == ("A.DAT", len(BIG), f"esr:{vpd}/In")


async def test_leftover_partial_upload_is_overwritten(
    server: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    connection = server.connection(vpd)
    (server.root / vpd / "In" / ".A.DAT.part").write_bytes(BIG + b"too long")
    write_files(files / vpd / "to-esr", A=BIG)
    await run_until_idle(deliverer(connection))
    assert names(server.root / vpd / "In") == ["A.DAT"]
    assert (server.root / vpd / "In" / "A.DAT").read_bytes() == BIG


async def test_cut_connection_delivers_no_partial_file_and_is_retried(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory, now: ManualClock
) -> None:
    write_files(files / vpd / "to-esr", A=BIG)
    remote = ssh.root / vpd / "In"
    (port,) = free_ports(1)
    job = deliverer(ssh.connection(vpd, port=port))
    for cut_after in (100, 3_000, 6_000, 300_000, 900_000):
        async with CuttableProxy((port, ssh.port), cut_after=cut_after):
            await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
        assert not (remote / "A.DAT").exists()
        now.seconds += 300
    async with CuttableProxy((port, ssh.port)):
        await run_until_idle(job)
    assert (job.waiting, names(remote)) == ({}, ["A.DAT"])
    assert (remote / "A.DAT").read_bytes() == BIG


@pytest.mark.parametrize("kind", ["sftp", "ftps", "folder"])
async def test_full_remote_disk_backs_off_and_leaves_no_partial_file(
    kind: str, vpd: str, tmp_path: Path, files: Path, deliverer: DelivererFactory, now: ManualClock
) -> None:
    write_files(files / vpd / "to-esr", A=BIG)
    with (
        small_disk(tmp_path / "disk", 300_000) as disk,
        SERVERS[kind](tmp_path / "server", root=disk / "root") as server,
    ):
        job = deliverer(server.connection(timeout_seconds=3))
        await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
        # The FTPS server no longer responds, and removes the file in its own time.
        await eventually(lambda: not names(server.root / "In"))


async def test_file_collected_immediately_is_delivered_only_once(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    write_files(files / vpd / "to-esr", **{f"{number:03d}": b"x" for number in range(30)})
    remote = ssh.root / vpd / "In"
    job = deliverer(ssh.connection(vpd))
    collected: list[str] = []

    async def collect() -> None:
        while len(collected) < 30:
            for path in remote.glob("*.DAT"):
                path.unlink()
                collected.append(path.name)
            await asyncio.sleep(0)

    collecting = asyncio.create_task(collect())
    await run_until_idle(job)
    await asyncio.wait_for(collecting, TIMEOUT_SECONDS)
    await run_until_idle(deliverer(ssh.connection(vpd)))
    assert sorted(collected) == [f"{number:03d}.DAT" for number in range(30)]
    assert names(remote) == []


async def test_unreadable_local_file_does_not_block_others(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    write_files(files / vpd / "to-esr", B=b"1")
    (files / vpd / "to-esr" / "A.DAT").symlink_to("/proc/self/mem")  # its first byte cannot be read
    job = deliverer(ssh.connection(vpd))
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "STORAGE_UNAVAILABLE"}
    assert names(ssh.root / vpd / "In") == ["B.DAT"]


async def test_missing_remote_folder_is_reported_and_used_once_created(
    server: Server, vpd: str, files: Path, deliverer: DelivererFactory, now: ManualClock
) -> None:
    write_files(files / vpd / "to-esr", A=b"1")
    job = deliverer(server.connection(vpd, deliver_to=f"{vpd}/Later"))
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_FOLDER"}
    (server.root / vpd / "Later").mkdir()
    now.seconds += 5
    await run_until_idle(job)
    assert names(server.root / vpd / "Later") == ["A.DAT"]


async def test_file_changed_during_upload_does_not_arrive_corrupted(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory, now: ManualClock
) -> None:
    write_files(files / vpd / "to-esr", A=BIG)
    local, remote = files / vpd / "to-esr" / "A.DAT", ssh.root / vpd / "In"
    (port,) = free_ports(1)
    async with CuttableProxy((port, ssh.port), at=(300_000, lambda: local.write_bytes(BIG[::-1]))):
        job = deliverer(ssh.connection(vpd, port=port))
        await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "STORAGE_UNAVAILABLE"}
        assert names(remote) == []
        now.seconds += 5
        await run_until_idle(job)
    assert (remote / "A.DAT").read_bytes() == BIG[::-1]


async def test_replicas_deliver_each_file_once(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory, engine_of: EngineFactory
) -> None:
    write_files(files / vpd / "to-esr", **{f"{number:03d}": b"x" for number in range(20)})
    replicas = [deliverer(ssh.connection(vpd)) for _ in range(3)]
    await asyncio.gather(*map(run_until_idle, replicas))
    assert len(names(ssh.root / vpd / "In")) == 20
    assert files_transferred("deliver", vpd, *replicas) == 20
    async with engine_of("").connect() as connection:
        recorded = await connection.scalars(select(DELIVERED.c.name).where(DELIVERED.c.vpd == vpd))
        assert len(recorded.all()) == 20


async def test_files_for_the_lms_are_delivered_too(
    ssh: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    folder = files / vpd / "to-lms"
    folder.mkdir(parents=True)
    (folder / "suspend_999_20260303_0001.csv").write_bytes(b"idnumber\n")
    await run_until_idle(deliverer(ssh.connection(vpd), folder="lms"))
    assert names(ssh.root / vpd / "In") == ["suspend_999_20260303_0001.csv"]
