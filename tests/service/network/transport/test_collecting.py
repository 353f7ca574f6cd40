"""Collecting files from remote servers: each file arrives once and complete."""

import asyncio
import os
from pathlib import Path

import pytest
from sqlalchemy import event, insert, select

from esrbridge.local.processes import free_ports
from services.ingest.arrival.collector import FileCollector
from services.ingest.arrival.inbox_scanner import InboxScanner
from services.ingest.schema import COLLECTED
from shared.common.config_types.connections import Connection
from shared.errors import StorageUnavailableError
from shared.network.transport.poller import PollSettings
from tests.integration.network.transport.servers import Cable, Server, ftps
from tests.service.network.transport.conftest import (
    BIG,
    CLOCK,
    Collect,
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
from tests.support.disks import full_disk, small_disk


async def test_files_come_in_whole_with_their_times_and_stay_on_the_server(
    server: Server, vpd: str, files: Path, collector: Collect
) -> None:
    connection = server.connection(vpd)
    put(server.root / vpd / "Out", A=b"", B=BIG)
    (server.root / vpd / "Out" / "c.dat").write_bytes(b"3")
    (server.root / vpd / "Out" / "notes.txt").write_bytes(b"4")
    os.utime(server.root / vpd / "Out" / "B.DAT", (1_700_000_000, 1_700_000_000))

    await all_of(collector(connection))

    here = files / vpd / "from-esr"
    assert names(here) == ["A.DAT", "B.DAT", "c.dat"]
    assert (here / "B.DAT").read_bytes() == BIG
    assert (here / "B.DAT").stat().st_mtime == 1_700_000_000
    assert names(server.root / vpd / "Out") == ["A.DAT", "B.DAT", "c.dat", "notes.txt"]


async def test_a_file_comes_in_once_however_often_we_look_and_start(
    server: Server, vpd: str, files: Path, collector: Collect, now: Now
) -> None:
    connection = server.connection(vpd)
    put(server.root / vpd / "Out", A=b"1")
    first = collector(connection)
    await all_of(first)
    (files / vpd / "from-esr" / "A.DAT").unlink()
    for _ in range(3):
        now.seconds += 60
        assert await first.run() in (0, 1)
        await all_of(first)
    await all_of(collector(connection))
    assert names(files / vpd / "from-esr") == []


async def test_a_name_that_comes_again_with_other_content_is_fetched_again(
    server: Server, vpd: str, files: Path, collector: Collect, door: InboxScanner
) -> None:
    connection = server.connection(vpd)
    for content, mtime in ((b"first", 1_000_000_000), (b"second", 1_000_000_000), (b"SECOND", 1_000_000_060)):
        put(server.root / vpd / "Out", A=content)
        os.utime(server.root / vpd / "Out" / "A.DAT", (mtime, mtime))
        await all_of(collector(connection))
        assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == content
        assert await door.run() == 1


async def test_a_file_that_could_not_be_archived_yet_is_not_lost_to_the_next_of_its_name(
    ssh: Server, vpd: str, files: Path, collector: Collect, door: InboxScanner, now: Now
) -> None:
    job = collector(ssh.connection(vpd, remove=True))
    out, here = ssh.root / vpd / "Out", files / vpd / "from-esr" / "A.DAT"
    put(out, A=b"first")
    await all_of(job)
    (files / "archive").write_text("no folder, so nothing can be kept in it")
    put(out, A=b"second")
    for _ in range(2):
        now.seconds += 600
        await all_of(job)
        with pytest.raises(StorageUnavailableError):
            await door.run()
    assert (here.read_bytes(), names(out)) == (b"first", ["A.DAT"])

    (files / "archive").unlink()
    assert await door.run() == 1
    now.seconds += 600
    await all_of(job)
    assert (here.read_bytes(), names(out)) == (b"second", [])
    assert await door.run() == 1


async def test_thousands_of_old_names_cost_no_more_queries_than_one(
    servers: dict[str, Server], vpd: str, engine_of: Open, files: Path, now: Now, door: InboxScanner
) -> None:
    connection = servers["folder"].connection(vpd)
    engine = engine_of("ingest")
    job = FileCollector(
        work("ingest", engine), config({vpd: connection}), files, 0, door.would_overwrite, PollSettings(clock=now)
    )
    out = servers["folder"].root / vpd / "Out"
    statements: list[str] = []
    event.listen(engine.sync_engine, "before_cursor_execute", lambda *said: statements.append(said[2]))

    async def cost() -> int:
        now.seconds += 60
        statements.clear()
        await all_of(job)
        return len(statements)

    put(out, A=b"")
    for_a_new_one = await cost()
    for_an_old_one = await cost()
    put(out, **{f"{number:05d}": b"" for number in range(3_000)})
    old = {"vpd": vpd, "folder": f"esr:{vpd}/Out", "size": 0, "sha256": "", "collected_at": CLOCK.now()}
    rows = [old | {"name": path.name, "mtime_ns": path.stat().st_mtime_ns} for path in out.glob("0*")]
    async with engine.begin() as connected:
        await connected.execute(insert(COLLECTED), rows)
    assert await cost() == for_an_old_one < for_a_new_one
    assert names(files / vpd / "from-esr") == ["A.DAT"]


async def test_a_file_that_still_grows_is_left_until_it_has_stood_still(
    server: Server, vpd: str, files: Path, collector: Collect, now: Now
) -> None:
    connection = server.connection(vpd)
    job = collector(connection, settle=10)
    for content in (b"1", b"12", b"123"):
        put(server.root / vpd / "Out", A=content)
        await all_of(job)
        now.seconds += 10
    assert names(files / vpd / "from-esr") == []
    await all_of(job)
    now.seconds += 10
    await all_of(job)
    assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == b"123"


async def test_two_looks_at_a_file_are_apart_by_the_time_it_must_stand_still(
    ssh: Server, vpd: str, files: Path, collector: Collect, now: Now
) -> None:
    job = collector(ssh.connection(vpd), settle=10)
    put(ssh.root / vpd / "Out", A=b"1")
    await all_of(job)
    now.seconds += 9
    await all_of(job)
    assert names(files / vpd / "from-esr") == []
    now.seconds += 1
    await all_of(job)
    assert names(files / vpd / "from-esr") == ["A.DAT"]


@pytest.mark.parametrize("change", [b"more", b""], ids=["grows", "is begun anew"])
async def test_a_file_that_changes_while_it_is_fetched_is_not_taken(
    ssh: Server, vpd: str, files: Path, collector: Collect, now: Now, change: bytes
) -> None:
    there = ssh.root / vpd / "Out" / "A.DAT"
    ssh.connection(vpd)
    there.write_bytes(BIG)
    os.utime(there, (1_000_000_000, 1_000_000_000))

    def touch() -> None:
        if change:
            with there.open("ab") as file:
                file.write(change)
        else:
            there.write_bytes(BIG[::-1])

    (port,) = free_ports(1)
    async with Cable((port, ssh.port), at=(500_000, touch)):
        job = collector(ssh.connection(vpd, port=port))
        await all_of(job)
        assert names(files / vpd / "from-esr") == []
        now.seconds += 60
        await all_of(job)
    assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == there.read_bytes()


async def test_a_connection_that_is_cut_leaves_no_half_file_and_the_next_attempt_brings_it_whole(
    ssh: Server, vpd: str, files: Path, collector: Collect, now: Now
) -> None:
    put(ssh.root / vpd / "Out", A=BIG, B=BIG)
    here = files / vpd / "from-esr"
    (port,) = free_ports(1)
    job = collector(ssh.connection(vpd, port=port))
    for cut_after in (100, 2_000, 6_000, 300_000, 900_000, 1_500_000):
        async with Cable((port, ssh.port), cut_after=cut_after):
            await all_of(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
        assert all(path.name.startswith(".") or path.read_bytes() == BIG for path in here.glob("*"))
        now.seconds += 300
    async with Cable((port, ssh.port)):
        await all_of(job)
    assert job.waiting == {}
    assert names(here) == ["A.DAT", "B.DAT"]
    assert [(here / name).read_bytes() == BIG for name in names(here)] == [True, True]


async def test_files_of_which_ftp_brought_a_part_are_neither_taken_nor_left_there(
    vpd: str, tmp_path: Path, files: Path, collector: Collect, deliverer: Deliver, now: Now
) -> None:
    """Only the data connection is cut, which FTP cannot distinguish from the end of the file."""
    port, *free = free_ports(17)
    passive = list(zip(free[:8], free[8:], strict=True))
    data = [(announced, accepted) for accepted, announced in passive]
    put(files / vpd / "to-esr", B=BIG)
    with ftps(tmp_path / "ftpd", passive=passive) as server:
        connection = server.connection(port=port, timeout_seconds=5)
        put(server.root / "Out", A=BIG)
        coming, going = collector(connection), deliverer(connection)
        async with Cable((port, server.port)):
            for job in (coming, going):
                async with Cable(*data, cut_after=700_000):
                    await all_of(job)
                assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
            assert names(files / vpd / "from-esr") + names(server.root / "In") == []
            now.seconds += 5
            async with Cable(*data):
                for job in (coming, going):
                    await all_of(job)
                    assert job.waiting == {}
        assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == BIG
        assert (server.root / "In" / "B.DAT").read_bytes() == BIG


async def test_a_file_that_comes_back_short_to_be_compared_is_no_conflict(
    odd: Server, vpd: str, files: Path, deliverer: Deliver
) -> None:
    put(files / vpd / "to-esr", short=b"123456789")
    put(odd.root, short=b"1234")  # listed as five bytes longer than it is
    job = deliverer(Connection.model_validate(odd.settings))
    await all_of(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}


async def test_a_full_disk_here_leaves_nothing_half_and_is_told_as_ours(
    server: Server, vpd: str, tmp_path: Path, files: Path, collector: Collect, now: Now
) -> None:
    connection = server.connection(vpd)
    put(server.root / vpd / "Out", A=BIG)
    job = collector(connection)
    with small_disk(files, 300_000):
        await all_of(job)
        assert job.waiting == {f"{vpd}/esr": "STORAGE_UNAVAILABLE"}
        assert names(files / vpd / "from-esr") == []
    now.seconds += 5
    await all_of(job)
    assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == BIG


async def test_what_a_killed_process_left_half_is_cleared_away(
    ssh: Server, vpd: str, files: Path, collector: Collect
) -> None:
    here = files / vpd / "from-esr"
    here.mkdir(parents=True)
    (here / ".collecting.gone.DAT.part").write_bytes(b"half")
    (here / ".someone-elses.part").write_bytes(b"half")
    await all_of(collector(ssh.connection(vpd)))
    assert names(here) == [".someone-elses.part"]


async def test_a_file_is_removed_from_the_server_only_once_it_is_stored_and_noted(
    server: Server, vpd: str, files: Path, collector: Collect
) -> None:
    connection = server.connection(vpd, remove=True)
    put(server.root / vpd / "Out", A=b"1")
    (server.root / vpd / "Out" / "notes.txt").write_bytes(b"2")
    with full_disk(files):
        await all_of(collector(connection))
    assert names(server.root / vpd / "Out") == ["A.DAT", "notes.txt"]
    await all_of(collector(connection))
    assert names(server.root / vpd / "Out") == ["notes.txt"]
    assert names(files / vpd / "from-esr") == ["A.DAT"]


async def test_what_was_noted_and_not_removed_before_the_end_is_removed_later(
    server: Server, vpd: str, collector: Collect
) -> None:
    put(server.root / vpd / "Out", A=b"1")
    await all_of(collector(server.connection(vpd)))
    await all_of(collector(server.connection(vpd, remove=True)))
    assert names(server.root / vpd / "Out") == []


async def test_a_process_that_ends_before_it_could_note_a_file_brings_it_again_as_the_same(
    ssh: Server, vpd: str, files: Path, collector: Collect, engine_of: Open
) -> None:
    connection = ssh.connection(vpd)
    put(ssh.root / vpd / "Out", A=b"1")
    async with without(engine_of(""), "INSERT ON ingest.collected", "esrbridge_ingest"):
        with pytest.raises(Exception, match="permission denied"):
            await all_of(collector(connection))
    first = (files / vpd / "from-esr" / "A.DAT").stat()
    await all_of(collector(connection))
    second = (files / vpd / "from-esr" / "A.DAT").stat()
    # so the inbox scanner sees no new file
    assert (first.st_size, first.st_mtime_ns) == (second.st_size, second.st_mtime_ns)
    assert first.st_ino != second.st_ino


async def test_replicas_leave_a_connection_to_whoever_is_at_work_on_it(
    ssh: Server, vpd: str, files: Path, collector: Collect, engine_of: Open
) -> None:
    put(ssh.root / vpd / "Out", **{f"{number:03d}": b"x" for number in range(20)})
    replicas = [collector(ssh.connection(vpd)) for _ in range(3)]
    await asyncio.gather(*map(all_of, replicas))
    assert len(names(files / vpd / "from-esr")) == 20
    assert carried("collect", vpd, *replicas) == 20
    assert [job.waiting for job in replicas] == [{}, {}, {}]
    inodes = {path.stat().st_ino for path in (files / vpd / "from-esr").iterdir()}
    await asyncio.gather(*map(all_of, [collector(ssh.connection(vpd)) for _ in range(3)]))
    assert {path.stat().st_ino for path in (files / vpd / "from-esr").iterdir()} == inodes
    async with engine_of("").connect() as connection:
        noted = await connection.scalars(select(COLLECTED.c.name).where(COLLECTED.c.vpd == vpd))
        assert len(noted.all()) == 20


async def test_completion_files_are_collected_for_the_lms(
    server: Server, vpd: str, files: Path, collector: Collect
) -> None:
    connection = server.connection(vpd)
    (server.root / vpd / "Out" / "completions.CSV").write_bytes(b"reference\n")
    put(server.root / vpd / "Out", A=b"1")
    await all_of(collector(connection, folder="lms"))
    assert names(files / vpd / "from-lms") == ["completions.CSV"]
