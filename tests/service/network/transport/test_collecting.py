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
from shared.network.transport.port import Entry
from tests.integration.network.transport.servers import CuttableProxy, Server, ftps
from tests.service.network.transport.conftest import (
    BIG,
    CLOCK,
    CollectorFactory,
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
from tests.support.disks import full_disk, small_disk


async def test_files_are_collected_with_mtimes_and_left_on_the_server(
    server: Server, vpd: str, files: Path, collector: CollectorFactory
) -> None:
    connection = server.connection(vpd)
    write_files(server.root / vpd / "Out", A=b"", B=BIG)
    (server.root / vpd / "Out" / "c.dat").write_bytes(b"3")
    (server.root / vpd / "Out" / "notes.txt").write_bytes(b"4")
    os.utime(server.root / vpd / "Out" / "B.DAT", (1_700_000_000, 1_700_000_000))

    await run_until_idle(collector(connection))

    local = files / vpd / "from-esr"
    assert names(local) == ["A.DAT", "B.DAT", "c.dat"]
    assert (local / "B.DAT").read_bytes() == BIG
    assert (local / "B.DAT").stat().st_mtime == 1_700_000_000
    assert names(server.root / vpd / "Out") == ["A.DAT", "B.DAT", "c.dat", "notes.txt"]


async def test_file_is_collected_once_across_polls_and_restarts(
    server: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    connection = server.connection(vpd)
    write_files(server.root / vpd / "Out", A=b"1")
    first = collector(connection)
    await run_until_idle(first)
    (files / vpd / "from-esr" / "A.DAT").unlink()
    for _ in range(3):
        now.seconds += 60
        assert await first.run() in (0, 1)
        await run_until_idle(first)
    await run_until_idle(collector(connection))
    assert names(files / vpd / "from-esr") == []


async def test_a_name_that_comes_again_with_other_content_is_fetched_again(
    server: Server, vpd: str, files: Path, collector: CollectorFactory, inbox_scanner: InboxScanner
) -> None:
    connection = server.connection(vpd)
    for content, mtime in ((b"first", 1_000_000_000), (b"second", 1_000_000_000), (b"SECOND", 1_000_000_060)):
        write_files(server.root / vpd / "Out", A=content)
        os.utime(server.root / vpd / "Out" / "A.DAT", (mtime, mtime))
        await run_until_idle(collector(connection))
        assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == content
        assert await inbox_scanner.run() == 1


async def test_file_that_waits_for_a_correct_profile_is_not_overwritten(files, inbox_scanner):
    (files / "unread" / "from-esr").mkdir(parents=True)
    write_files(files / "unread" / "from-esr", A=b"first")
    assert await inbox_scanner.would_overwrite("unread", "esr", Entry("A.DAT", 6, 0))


async def test_unarchived_file_is_not_overwritten_by_a_newer_version(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory, inbox_scanner: InboxScanner, now: ManualClock
) -> None:
    job = collector(ssh.connection(vpd, remove=True))
    remote_folder, local = ssh.root / vpd / "Out", files / vpd / "from-esr" / "A.DAT"
    write_files(remote_folder, A=b"first")
    await run_until_idle(job)
    (files / "archive").write_text("no folder, so nothing can be kept in it")
    write_files(remote_folder, A=b"second")
    for _ in range(2):
        now.seconds += 600
        await run_until_idle(job)
        with pytest.raises(StorageUnavailableError):
            await inbox_scanner.run()
    assert (local.read_bytes(), names(remote_folder)) == (b"first", ["A.DAT"])

    (files / "archive").unlink()
    assert await inbox_scanner.run() == 1
    now.seconds += 600
    await run_until_idle(job)
    assert (local.read_bytes(), names(remote_folder)) == (b"second", [])
    assert await inbox_scanner.run() == 1


async def test_thousands_of_old_names_cost_no_more_queries_than_one(
    servers: dict[str, Server],
    vpd: str,
    engine_of: EngineFactory,
    files: Path,
    now: ManualClock,
    inbox_scanner: InboxScanner,
) -> None:
    connection = servers["folder"].connection(vpd)
    engine = engine_of("ingest")
    job = FileCollector(
        work("ingest", engine),
        config({vpd: connection}),
        files,
        0,
        inbox_scanner.would_overwrite,
        PollSettings(clock=now),
    )
    remote_folder = servers["folder"].root / vpd / "Out"
    statements: list[str] = []
    event.listen(engine.sync_engine, "before_cursor_execute", lambda *args: statements.append(args[2]))

    async def count_queries() -> int:
        now.seconds += 60
        statements.clear()
        await run_until_idle(job)
        return len(statements)

    write_files(remote_folder, A=b"")
    new_file_queries = await count_queries()
    old_file_queries = await count_queries()
    write_files(remote_folder, **{f"{number:05d}": b"" for number in range(3_000)})
    old = {"vpd": vpd, "folder": f"esr:{vpd}/Out", "size": 0, "sha256": "", "collected_at": CLOCK.now()}
    rows = [old | {"name": path.name, "mtime_ns": path.stat().st_mtime_ns} for path in remote_folder.glob("0*")]
    async with engine.begin() as db_connection:
        await db_connection.execute(insert(COLLECTED), rows)
    assert await count_queries() == old_file_queries < new_file_queries
    assert names(files / vpd / "from-esr") == ["A.DAT"]


async def test_growing_file_is_left_until_it_is_stable(
    server: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    connection = server.connection(vpd)
    job = collector(connection, settle=10)
    for content in (b"1", b"12", b"123"):
        write_files(server.root / vpd / "Out", A=content)
        await run_until_idle(job)
        now.seconds += 10
    assert names(files / vpd / "from-esr") == []
    await run_until_idle(job)
    now.seconds += 10
    await run_until_idle(job)
    assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == b"123"


async def test_file_must_be_unchanged_for_the_whole_settle_time(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    job = collector(ssh.connection(vpd), settle=10)
    write_files(ssh.root / vpd / "Out", A=b"1")
    await run_until_idle(job)
    now.seconds += 9
    await run_until_idle(job)
    assert names(files / vpd / "from-esr") == []
    now.seconds += 1
    await run_until_idle(job)
    assert names(files / vpd / "from-esr") == ["A.DAT"]


@pytest.mark.parametrize("change", [b"more", b""], ids=["grows", "is begun anew"])
async def test_file_that_changes_during_download_is_discarded(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock, change: bytes
) -> None:
    remote = ssh.root / vpd / "Out" / "A.DAT"
    ssh.connection(vpd)
    remote.write_bytes(BIG)
    os.utime(remote, (1_000_000_000, 1_000_000_000))

    def touch() -> None:
        if change:
            with remote.open("ab") as file:
                file.write(change)
        else:
            remote.write_bytes(BIG[::-1])

    (port,) = free_ports(1)
    async with CuttableProxy((port, ssh.port), at=(500_000, touch)):
        job = collector(ssh.connection(vpd, port=port))
        await run_until_idle(job)
        assert names(files / vpd / "from-esr") == []
        now.seconds += 60
        await run_until_idle(job)
    assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == remote.read_bytes()


async def test_cut_connection_leaves_no_partial_file_and_is_retried(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    write_files(ssh.root / vpd / "Out", A=BIG, B=BIG)
    local = files / vpd / "from-esr"
    (port,) = free_ports(1)
    job = collector(ssh.connection(vpd, port=port))
    for cut_after in (100, 2_000, 6_000, 300_000, 900_000, 1_500_000):
        async with CuttableProxy((port, ssh.port), cut_after=cut_after):
            await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
        assert all(path.name.startswith(".") or path.read_bytes() == BIG for path in local.glob("*"))
        now.seconds += 300
    async with CuttableProxy((port, ssh.port)):
        await run_until_idle(job)
    assert job.waiting == {}
    assert names(local) == ["A.DAT", "B.DAT"]
    assert [(local / name).read_bytes() == BIG for name in names(local)] == [True, True]


async def test_truncated_ftp_transfer_leaves_no_file_on_either_side(
    vpd: str, tmp_path: Path, files: Path, collector: CollectorFactory, deliverer: DelivererFactory, now: ManualClock
) -> None:
    """Only the data connection is cut, which FTP cannot distinguish from the end of the file."""
    port, *free = free_ports(17)
    passive = list(zip(free[:8], free[8:], strict=True))
    data = [(announced, accepted) for accepted, announced in passive]
    write_files(files / vpd / "to-esr", B=BIG)
    with ftps(tmp_path / "ftpd", passive=passive) as server:
        connection = server.connection(port=port, timeout_seconds=5)
        write_files(server.root / "Out", A=BIG)
        collect_job, deliver_job = collector(connection), deliverer(connection)
        async with CuttableProxy((port, server.port)):
            for job in (collect_job, deliver_job):
                async with CuttableProxy(*data, cut_after=700_000):
                    await run_until_idle(job)
                assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}
            assert names(files / vpd / "from-esr") + names(server.root / "In") == []
            now.seconds += 5
            async with CuttableProxy(*data):
                for job in (collect_job, deliver_job):
                    await run_until_idle(job)
                    assert job.waiting == {}
        assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == BIG
        assert (server.root / "In" / "B.DAT").read_bytes() == BIG


async def test_short_read_during_comparison_is_not_a_conflict(
    odd: Server, vpd: str, files: Path, deliverer: DelivererFactory
) -> None:
    write_files(files / vpd / "to-esr", short=b"123456789")
    write_files(odd.root, short=b"1234")  # listed as five bytes longer than it is
    job = deliverer(Connection.model_validate(odd.settings))
    await run_until_idle(job)
    assert job.waiting == {f"{vpd}/esr": "TRANSPORT_UNAVAILABLE"}


async def test_full_local_disk_is_a_storage_error_with_no_partial_file(
    server: Server, vpd: str, tmp_path: Path, files: Path, collector: CollectorFactory, now: ManualClock
) -> None:
    connection = server.connection(vpd)
    write_files(server.root / vpd / "Out", A=BIG)
    job = collector(connection)
    with small_disk(files, 300_000):
        await run_until_idle(job)
        assert job.waiting == {f"{vpd}/esr": "STORAGE_UNAVAILABLE"}
        assert names(files / vpd / "from-esr") == []
    now.seconds += 5
    await run_until_idle(job)
    assert (files / vpd / "from-esr" / "A.DAT").read_bytes() == BIG


async def test_partial_download_of_a_killed_process_is_removed(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory
) -> None:
    local = files / vpd / "from-esr"
    local.mkdir(parents=True)
    (local / ".collecting.gone.DAT.part").write_bytes(b"half")
    (local / ".someone-elses.part").write_bytes(b"half")
    await run_until_idle(collector(ssh.connection(vpd)))
    assert names(local) == [".someone-elses.part"]


async def test_remote_file_is_removed_only_once_stored_and_recorded(
    server: Server, vpd: str, files: Path, collector: CollectorFactory
) -> None:
    connection = server.connection(vpd, remove=True)
    write_files(server.root / vpd / "Out", A=b"1")
    (server.root / vpd / "Out" / "notes.txt").write_bytes(b"2")
    with full_disk(files):
        await run_until_idle(collector(connection))
    assert names(server.root / vpd / "Out") == ["A.DAT", "notes.txt"]
    await run_until_idle(collector(connection))
    assert names(server.root / vpd / "Out") == ["notes.txt"]
    assert names(files / vpd / "from-esr") == ["A.DAT"]


async def test_collected_file_left_on_the_server_is_removed_later(
    server: Server, vpd: str, collector: CollectorFactory
) -> None:
    write_files(server.root / vpd / "Out", A=b"1")
    await run_until_idle(collector(server.connection(vpd)))
    await run_until_idle(collector(server.connection(vpd, remove=True)))
    assert names(server.root / vpd / "Out") == []


async def test_unrecorded_file_is_fetched_again_with_the_same_mtime(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory, engine_of: EngineFactory
) -> None:
    connection = ssh.connection(vpd)
    write_files(ssh.root / vpd / "Out", A=b"1")
    async with revoked(engine_of(""), "INSERT ON ingest.collected", "esrbridge_ingest"):
        with pytest.raises(Exception, match="permission denied"):
            await run_until_idle(collector(connection))
    first = (files / vpd / "from-esr" / "A.DAT").stat()
    await run_until_idle(collector(connection))
    second = (files / vpd / "from-esr" / "A.DAT").stat()
    # so the inbox scanner sees no new file
    assert (first.st_size, first.st_mtime_ns) == (second.st_size, second.st_mtime_ns)
    assert first.st_ino != second.st_ino


async def test_only_one_replica_collects_from_a_connection(
    ssh: Server, vpd: str, files: Path, collector: CollectorFactory, engine_of: EngineFactory
) -> None:
    write_files(ssh.root / vpd / "Out", **{f"{number:03d}": b"x" for number in range(20)})
    replicas = [collector(ssh.connection(vpd)) for _ in range(3)]
    await asyncio.gather(*map(run_until_idle, replicas))
    assert len(names(files / vpd / "from-esr")) == 20
    assert files_transferred("collect", vpd, *replicas) == 20
    assert [job.waiting for job in replicas] == [{}, {}, {}]
    inodes = {path.stat().st_ino for path in (files / vpd / "from-esr").iterdir()}
    await asyncio.gather(*map(run_until_idle, [collector(ssh.connection(vpd)) for _ in range(3)]))
    assert {path.stat().st_ino for path in (files / vpd / "from-esr").iterdir()} == inodes
    async with engine_of("").connect() as connection:
        recorded = await connection.scalars(select(COLLECTED.c.name).where(COLLECTED.c.vpd == vpd))
        assert len(recorded.all()) == 20


async def test_completion_files_are_collected_for_the_lms(
    server: Server, vpd: str, files: Path, collector: CollectorFactory
) -> None:
    connection = server.connection(vpd)
    (server.root / vpd / "Out" / "completions.CSV").write_bytes(b"reference\n")
    write_files(server.root / vpd / "Out", A=b"1")
    await run_until_idle(collector(connection, folder="lms"))
    assert names(files / vpd / "from-lms") == ["completions.CSV"]


async def test_a_file_past_the_size_limit_is_reported_and_the_others_are_collected(
    server: Server, vpd: str, files: Path, collector: CollectorFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("services.ingest.arrival.collector.MOST_BYTES", 3)
    write_files(server.root / vpd / "Out", A=b"1234", B=b"123")
    job = collector(server.connection(vpd))
    await run_until_idle(job)
    assert (names(files / vpd / "from-esr"), job.waiting) == (["B.DAT"], {f"{vpd}/esr": "TRANSPORT_FOLDER"})
