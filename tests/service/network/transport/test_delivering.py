"""Delivering files to remote servers: each file arrives once and complete."""

import asyncio
import os
from pathlib import Path

import pytest
from sqlalchemy import select

from esrbridge.local.processes import free_ports
from services.ingest.arrival.collector import FileCollector
from services.outbound.delivery.deliverer import FileDeliverer
from services.outbound.schema import DELIVERED
from shared.network.transport.poller import PollSettings
from tests.integration.network.transport.servers import SERVERS, Cable, Server, openssh
from tests.service.network.transport.conftest import (
    BIG,
    Deliver,
    Now,
    Open,
    all_of,
    carried,
    config,
    names,
    put,
    without,
    work,
)
from tests.support.disks import small_disk
from tests.support.waiting import TIMEOUT_SECONDS, eventually


async def test_a_file_is_delivered_once_under_its_own_name_and_stays_here(
    server: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    connection = server.connection(vpd)
    here, there = files / vpd / "to-esr", server.root / vpd / "In"
    put(here, A=BIG, B=b"")
    (here / ".C.DAT.part").write_bytes(b"half")
    first = deliverer(connection)
    await all_of(first)
    assert names(there) == ["A.DAT", "B.DAT"]
    assert (there / "A.DAT").read_bytes() == BIG
    assert names(here) == [".C.DAT.part", "A.DAT", "B.DAT"]
    (there / "A.DAT").unlink()  # collected
    await all_of(first)
    await all_of(deliverer(connection))
    assert names(there) == ["B.DAT"]


async def test_a_file_that_appears_while_we_run_is_delivered_at_the_next_look(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    job = deliverer(ssh.connection(vpd))
    assert await job.run() == 0
    put(files / vpd / "to-esr", A=b"1")
    await all_of(job)
    put(files / vpd / "to-esr", B=b"2")
    await all_of(job)
    assert names(ssh.root / vpd / "In") == ["A.DAT", "B.DAT"]


async def test_a_folder_is_read_again_only_when_a_name_came_into_it(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    folder = files / vpd / "to-esr"
    put(folder, A=b"first")
    job = deliverer(ssh.connection(vpd))
    await all_of(job)
    os.utime(folder, (1_000_000_000, 1_000_000_000))
    await all_of(job)
    (folder / "A.DAT").write_bytes(b"other")  # an in-place change, which would be a conflict if noticed
    await all_of(job)
    assert job.waiting == {}
    put(folder, B=b"new")
    await all_of(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_CONFLICT"}
    assert names(ssh.root / vpd / "In") == ["A.DAT", "B.DAT"]


async def test_a_name_that_comes_within_the_same_tick_of_the_clock_is_seen(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    folder = files / vpd / "to-esr"
    put(folder, A=b"1", B=b"2")
    job = deliverer(ssh.connection(vpd))
    await all_of(job)
    await all_of(job)
    tick = folder.stat().st_mtime_ns
    (folder / "B.DAT").rename(folder / "C.DAT")
    os.utime(folder, ns=(tick, tick))
    await all_of(job)
    assert names(ssh.root / vpd / "In") == ["A.DAT", "B.DAT", "C.DAT"]


async def test_a_file_that_a_replica_delivered_while_we_were_connecting_is_not_sent_again(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    put(files / vpd / "to-esr", A=b"1")
    there = ssh.root / vpd / "In"
    replica = deliverer(ssh.connection(vpd))

    async def overtake() -> None:
        await all_of(replica)
        (there / "A.DAT").unlink()  # the receiver has collected it

    (port,) = free_ports(1)
    async with Cable((port, ssh.port), at=(1_000, overtake)):
        job = deliverer(ssh.connection(vpd, port=port))
        await all_of(job)
    assert job.waiting == {}
    assert names(there) == []
    assert carried("deliver", vpd, job, replica) == 1


async def test_many_connections_at_once_do_not_wait_for_each_others_database(
    ssh: Server, vpd: str, files: Path, engine_of: Open, now: Now, door
) -> None:
    several = {f"{vpd}-{number}": ssh.connection(f"{vpd}-{number}") for number in range(12)}
    for one in several:
        put(ssh.root / one / "Out", A=b"1")
        put(files / one / "to-esr", B=b"1")
    for service, make in (("ingest", FileCollector), ("outbound", FileDeliverer)):
        more = {"settle_seconds": 0, "would_overwrite": door.would_overwrite} if make is FileCollector else {}
        job = make(
            work(service, engine_of(service, pool=6)), config(several), files, **more, pace=PollSettings(clock=now)
        )
        await asyncio.wait_for(all_of(job), 30)
        assert job.waiting == {}
    assert [names(files / one / "from-esr") + names(ssh.root / one / "In") for one in several] == [
        ["A.DAT", "B.DAT"]
    ] * 12


async def test_with_nothing_new_nobody_is_called(vpd: str, tmp_path: Path, files: Path, deliverer: Deliver) -> None:
    with openssh(tmp_path / "sshd") as server:
        connection = server.connection()
        put(files / vpd / "to-esr", A=b"1")
        await all_of(deliverer(connection))
        server.kill()
        job = deliverer(connection)
        await all_of(job)
        assert job.waiting == {}
        put(files / vpd / "to-esr", B=b"1")
        await all_of(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}


async def test_another_file_of_a_delivered_name_is_not_written_over_the_first(
    server: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    connection = server.connection(vpd)
    put(files / vpd / "to-esr", A=b"first")
    await all_of(deliverer(connection))
    put(files / vpd / "to-esr", A=b"other", B=b"new")
    job = deliverer(connection)
    await all_of(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_CONFLICT"}
    assert (server.root / vpd / "In" / "A.DAT").read_bytes() == b"first"
    assert (server.root / vpd / "In" / "B.DAT").read_bytes() == b"new"
    assert names(server.root / vpd / "In") == ["A.DAT", "B.DAT"]


async def test_a_file_that_arrived_before_it_could_be_noted_is_recognised_and_not_sent_again(
    server: Server, vpd: str, files: Path, deliverer: Deliver, engine_of: Open
) -> None:
    connection = server.connection(vpd)
    put(files / vpd / "to-esr", A=BIG)
    async with without(engine_of(""), "INSERT ON outbound.delivered", "esrbridge_outbound"):
        with pytest.raises(Exception, match="permission denied"):
            await all_of(deliverer(connection))
    first = (server.root / vpd / "In" / "A.DAT").stat()
    job = deliverer(connection)
    await all_of(job)
    assert (server.root / vpd / "In" / "A.DAT").stat() == first or job.waiting == {}
    assert (server.root / vpd / "In" / "A.DAT").stat().st_ino == first.st_ino
    async with engine_of("").connect() as connected:
        [noted] = (await connected.execute(select(DELIVERED).where(DELIVERED.c.vpd == vpd))).all()
    assert (noted.name, noted.size, noted.folder) == ("A.DAT", len(BIG), f"esr:{vpd}/In")


async def test_what_was_left_half_under_its_temporary_name_is_written_over(
    server: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    connection = server.connection(vpd)
    (server.root / vpd / "In" / ".A.DAT.part").write_bytes(BIG + b"too long")
    put(files / vpd / "to-esr", A=BIG)
    await all_of(deliverer(connection))
    assert names(server.root / vpd / "In") == ["A.DAT"]
    assert (server.root / vpd / "In" / "A.DAT").read_bytes() == BIG


async def test_a_connection_that_is_cut_delivers_no_half_file_and_the_next_attempt_delivers_it_once(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver, now: Now
) -> None:
    put(files / vpd / "to-esr", A=BIG)
    there = ssh.root / vpd / "In"
    (port,) = free_ports(1)
    job = deliverer(ssh.connection(vpd, port=port))
    for cut_after in (100, 3_000, 6_000, 300_000, 900_000):
        async with Cable((port, ssh.port), cut_after=cut_after):
            await all_of(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
        assert not (there / "A.DAT").exists()
        now.seconds += 300
    async with Cable((port, ssh.port)):
        await all_of(job)
    assert (job.waiting, names(there)) == ({}, ["A.DAT"])
    assert (there / "A.DAT").read_bytes() == BIG


@pytest.mark.parametrize("kind", ["sftp", "ftps", "folder"])
async def test_a_full_disk_on_the_other_side_is_waited_for_and_not_left_full(
    kind: str, vpd: str, tmp_path: Path, files: Path, deliverer: Deliver, now: Now
) -> None:
    put(files / vpd / "to-esr", A=BIG)
    with (
        small_disk(tmp_path / "disk", 300_000) as disk,
        SERVERS[kind](tmp_path / "server", root=disk / "root") as server,
    ):
        job = deliverer(server.connection(timeout_seconds=3))
        await all_of(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
        # The FTPS server no longer responds, and removes the file in its own time.
        await eventually(lambda: not names(server.root / "In"))


async def test_whoever_collects_a_file_the_moment_it_arrives_gets_it_once(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    put(files / vpd / "to-esr", **{f"{number:03d}": b"x" for number in range(30)})
    there = ssh.root / vpd / "In"
    job = deliverer(ssh.connection(vpd))
    collected: list[str] = []

    async def collect() -> None:
        while len(collected) < 30:
            for path in there.glob("*.DAT"):
                path.unlink()
                collected.append(path.name)
            await asyncio.sleep(0)

    collecting = asyncio.create_task(collect())
    await all_of(job)
    await asyncio.wait_for(collecting, TIMEOUT_SECONDS)
    await all_of(deliverer(ssh.connection(vpd)))
    assert sorted(collected) == [f"{number:03d}.DAT" for number in range(30)]
    assert names(there) == []


async def test_a_file_here_that_cannot_be_read_keeps_no_other_back(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    put(files / vpd / "to-esr", B=b"1")
    (files / vpd / "to-esr" / "A.DAT").symlink_to("/proc/self/mem")  # its first byte cannot be read
    job = deliverer(ssh.connection(vpd))
    await all_of(job)
    assert job.waiting == {f"{vpd}/esr": "STORAGE_UNAVAILABLE"}
    assert names(ssh.root / vpd / "In") == ["B.DAT"]


async def test_a_missing_folder_on_the_other_side_is_told_and_filled_once_it_is_there(
    server: Server, vpd: str, files: Path, deliverer: Deliver, now: Now
) -> None:
    put(files / vpd / "to-esr", A=b"1")
    job = deliverer(server.connection(vpd, deliver_to=f"{vpd}/Later"))
    await all_of(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_FOLDER"}
    (server.root / vpd / "Later").mkdir()
    now.seconds += 5
    await all_of(job)
    assert names(server.root / vpd / "Later") == ["A.DAT"]


async def test_a_file_that_changes_here_while_it_is_delivered_does_not_arrive_mixed(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver, now: Now
) -> None:
    put(files / vpd / "to-esr", A=BIG)
    here, there = files / vpd / "to-esr" / "A.DAT", ssh.root / vpd / "In"
    (port,) = free_ports(1)
    async with Cable((port, ssh.port), at=(300_000, lambda: here.write_bytes(BIG[::-1]))):
        job = deliverer(ssh.connection(vpd, port=port))
        await all_of(job)
        assert job.waiting == {f"{vpd}/esr": "STORAGE_UNAVAILABLE"}
        assert names(there) == []
        now.seconds += 5
        await all_of(job)
    assert (there / "A.DAT").read_bytes() == BIG[::-1]


async def test_replicas_deliver_each_file_once(
    ssh: Server, vpd: str, files: Path, deliverer: Deliver, engine_of: Open
) -> None:
    put(files / vpd / "to-esr", **{f"{number:03d}": b"x" for number in range(20)})
    replicas = [deliverer(ssh.connection(vpd)) for _ in range(3)]
    await asyncio.gather(*map(all_of, replicas))
    assert len(names(ssh.root / vpd / "In")) == 20
    assert carried("deliver", vpd, *replicas) == 20
    async with engine_of("").connect() as connection:
        noted = await connection.scalars(select(DELIVERED.c.name).where(DELIVERED.c.vpd == vpd))
        assert len(noted.all()) == 20


async def test_files_for_the_lms_are_delivered_too(ssh: Server, vpd: str, files: Path, deliverer: Deliver) -> None:
    folder = files / vpd / "to-lms"
    folder.mkdir(parents=True)
    (folder / "suspend_999_20260303_0001.csv").write_bytes(b"idnumber\n")
    await all_of(deliverer(ssh.connection(vpd), folder="lms"))
    assert names(ssh.root / vpd / "In") == ["suspend_999_20260303_0001.csv"]
