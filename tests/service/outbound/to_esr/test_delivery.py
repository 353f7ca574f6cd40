"""A written file is delivered unchanged despite any crash, and counts as delivered only once ESR has it."""

import hashlib
import shutil
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final

import pytest
from sqlalchemy import event, text

from services.outbound.scheduled_tasks import build_purge_task
from services.outbound.store.locks import trust_lock
from services.outbound.store.to_esr import outfile_store
from services.outbound.to_esr import delivery
from shared import events
from shared.common.atomic_files import write_atomically
from shared.db.outbox import Outbox
from shared.platform.scheduler.tasks import StepRun
from tests.service.outbound.to_esr.bench import VPD, CompletionBench, completion_bench
from tests.support.sweeps import choose_part

REMOTE: Final = {
    "esr": {"transport": "folder", "path": "away", "deliver_to": "In"},
    "completions": {"rows_per_file": 1},
}
NOW = datetime(2026, 3, 4, 18, 30, tzinfo=UTC)

BenchFactory = Callable[..., AbstractAsyncContextManager[CompletionBench]]


@pytest.fixture
def open_bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> BenchFactory:
    def open_(**settings: Any) -> AbstractAsyncContextManager[CompletionBench]:
        return completion_bench(database, passwords, tmp_path, **settings)

    return open_


@pytest.fixture
async def bench(open_bench: BenchFactory) -> AsyncIterator[CompletionBench]:
    async with open_bench() as bench:
        await bench.send_person()
        await bench.send_completion()
        yield bench


# Into the folder


async def test_undelivered_file_is_written_again_byte_for_byte(bench: CompletionBench) -> None:
    await bench.files.write(VPD)
    (row,) = await bench.query("SELECT content FROM outbound.outfiles")
    bench.clock.set(NOW + timedelta(days=1))
    await bench.send_person(last_name="Other")
    await bench.files.deliver()
    (name,) = bench.file_names
    assert (bench.to_esr / name).read_bytes() == row["content"]


async def test_the_same_file_in_the_folder_is_left_as_it_is(bench: CompletionBench) -> None:
    await bench.files.write(VPD)
    (row,) = await bench.query("SELECT name, content FROM outbound.outfiles")
    bench.to_esr.mkdir(parents=True)
    (bench.to_esr / row["name"]).write_bytes(row["content"])
    before = (bench.to_esr / row["name"]).stat().st_ino
    await bench.files.deliver()
    assert (bench.to_esr / row["name"]).stat().st_ino == before
    assert len(bench.events_of(events.CompletionSent)) == 1


async def test_conflicting_file_is_kept_and_blocks_later_files(
    bench: CompletionBench,
) -> None:
    files = bench.files
    await files.write(VPD)
    await bench.send_completion(key="later", competence_id="5002")
    await files.write(VPD)
    (first, _) = await bench.query("SELECT name FROM outbound.outfiles ORDER BY number")
    bench.to_esr.mkdir(parents=True)
    (bench.to_esr / first["name"]).write_bytes(b"other")
    assert await files.deliver() == 0
    assert files.waiting == {VPD: "TRANSPORT_CONFLICT"}
    assert bench.file_names == [first["name"]]
    assert (bench.to_esr / first["name"]).read_bytes() == b"other"
    assert bench.events_of(events.CompletionSent) == []
    (bench.to_esr / first["name"]).unlink()
    await files.deliver()
    assert files.waiting == {}
    assert len(bench.file_names) == len(bench.events_of(events.CompletionSent)) == 2


async def test_delivery_waits_until_the_folder_is_writable(bench: CompletionBench) -> None:
    files = bench.files
    await files.write(VPD)
    bench.to_esr.parent.mkdir(parents=True)
    bench.to_esr.write_text("no folder")
    assert await files.deliver() == 0
    assert files.waiting == {VPD: "STORAGE_UNAVAILABLE"}
    bench.to_esr.unlink()
    await files.deliver()
    assert len(bench.events_of(events.CompletionSent)) == 1


async def test_the_bytes_of_a_file_are_dropped_at_the_end_of_the_trusts_retention(open_bench: BenchFactory) -> None:
    async with open_bench(archive_days=10) as bench:
        await bench.send_person()
        await bench.send_completion()
        await bench.run_night()
        purge = build_purge_task(bench.work, [bench.trust], bench.to_esr.parent / "elsewhere").work
        await bench.run_night(9)
        await purge(StepRun(VPD, bench.clock.today()))
        assert (await bench.query("SELECT content FROM outbound.outfiles"))[0]["content"] is not None
        await bench.run_night(2)
        await purge(StepRun(VPD, bench.clock.today()))
        (row,) = await bench.query("SELECT content, name, sha256 FROM outbound.outfiles")
        assert row["content"] is None
        assert row["sha256"] == hashlib.sha256((bench.to_esr / row["name"]).read_bytes()).hexdigest()


# Over a connection


async def test_remote_file_counts_as_sent_once_the_server_has_it(
    open_bench: BenchFactory,
) -> None:
    async with open_bench(**REMOTE) as bench:
        await bench.send_person()
        await bench.send_completion()
        await bench.send_completion(key="later", competence_id="5002")
        (first,) = await bench.run_night()
        assert bench.events_of(events.CompletionSent) == []
        assert await bench.status() == ("written", "")
        assert await bench.files.deliver() == 0
        await record_arrival(bench, first)
        await bench.files.deliver()
        (sent,) = bench.events_of(events.CompletionSent)
        assert (sent.sent_file, sent.sent_at) == (first, NOW.isoformat())
        assert len(bench.file_names) == 2  # one at a time, as ESR counts them


async def test_other_bytes_under_the_name_do_not_count_as_delivered(open_bench: BenchFactory) -> None:
    async with open_bench(**REMOTE) as bench:
        await bench.send_person()
        await bench.send_completion()
        (name,) = await bench.run_night()
        async with bench.work.engine.begin() as connection:
            await outfile_store.record_delivery(connection, VPD, "esr:In", name, "0" * 64, 1, NOW)
        await bench.files.deliver()
        assert bench.events_of(events.CompletionSent) == []


async def record_arrival(bench: CompletionBench, name: str) -> None:
    """Record that the remote server has received a file, as the deliverer does."""
    content = (bench.to_esr / name).read_bytes()
    digest = hashlib.sha256(content).hexdigest()
    async with bench.work.engine.begin() as connection:
        await outfile_store.record_delivery(connection, VPD, "esr:In", name, digest, len(content), NOW)


# Crashes


class SimulatedCrash(BaseException):
    """A simulated crash, which no application code catches."""


class CrashPoints:
    """Counts the points at which a process can crash, and crashes at a chosen one."""

    def __init__(self) -> None:
        self.passed = 0
        self.crash_at = 0

    def __call__(self, *_: Any) -> None:
        self.passed += 1
        if self.passed == self.crash_at:
            raise SimulatedCrash


@contextmanager
def crashing(bench: CompletionBench, monkeypatch: pytest.MonkeyPatch, crash_points: CrashPoints) -> Iterator[None]:
    """Add crash points at every statement, commit, publish and rename, and around writing a file."""
    engine = bench.work.engine.sync_engine
    put, replace, publish = write_atomically, Path.replace, Outbox.publish

    def crashing_write(path: Path, content: bytes) -> None:
        crash_points()
        put(path, content)
        crash_points()

    def crashing_replace(self: Path, target: Path) -> Path:
        crash_points()
        result = replace(self, target)
        crash_points()
        return result

    async def crashing_publish(self: Outbox, *args: Any) -> None:
        crash_points()
        await publish(self, *args)
        crash_points()

    with monkeypatch.context() as patched:
        patched.setattr(delivery, "write_atomically", crashing_write)
        patched.setattr(Path, "replace", crashing_replace)
        patched.setattr(Outbox, "publish", crashing_publish)
        event.listen(engine, "before_cursor_execute", crash_points)
        event.listen(engine, "commit", crash_points)
        try:
            yield
        finally:
            event.remove(engine, "before_cursor_execute", crash_points)
            event.remove(engine, "commit", crash_points)


async def run_cut_off(bench: CompletionBench) -> None:
    await bench.cut_off()


@pytest.mark.system
async def test_crash_at_any_point_gives_the_same_files_and_events(
    open_bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with open_bench(completions={"rows_per_file": 2}) as bench:
        await reset(bench)
        crash_points = CrashPoints()
        with crashing(bench, monkeypatch, crash_points):
            await run_cut_off(bench)
        expected, number = await final_state(bench), crash_points.passed
        assert len(expected["files"]) == 2
        assert number > 60
        for crash_at in choose_part(range(1, number + 1), 3, "crashes of a cut-off"):
            await reset(bench)
            crash_points = CrashPoints()
            crash_points.crash_at = crash_at
            with crashing(bench, monkeypatch, crash_points), pytest.raises(SimulatedCrash):
                await run_cut_off(bench)
            await bench.work.engine.dispose()
            await run_cut_off(bench)
            assert (crash_at, await final_state(bench)) == (crash_at, expected)
            await bench.cut_off()
            assert (crash_at, await final_state(bench)) == (crash_at, expected)


async def test_file_delivered_by_a_replica_and_collected_is_not_resent(
    bench: CompletionBench, monkeypatch: pytest.MonkeyPatch
) -> None:
    first, other = bench.files, bench.files
    assert await first.write(VPD) == 1
    lock = trust_lock

    async def other_replica_delivers() -> None:
        monkeypatch.setattr(delivery, "trust_lock", lock)
        await other.deliver()
        for path in bench.to_esr.iterdir():
            path.unlink()

    monkeypatch.setattr(delivery, "trust_lock", lambda *lock_args: _after(other_replica_delivers, lock(*lock_args)))
    await first.deliver()
    assert bench.file_names == []
    assert len(bench.events_of(events.CompletionSent)) == 1


@asynccontextmanager
async def _after(first: Callable[[], Awaitable[None]], lock: AbstractAsyncContextManager[bool]) -> AsyncIterator[bool]:
    await first()
    async with lock as free:
        yield free


async def reset(bench: CompletionBench) -> None:
    """Reset the database and folder, and queue three completions."""
    async with bench.work.engine.begin() as connection:
        for table in ("completions", "items", "outfiles", "counters", "accounts", "gates", "outbox"):
            await connection.execute(text(f"DELETE FROM outbound.{table}"))
    shutil.rmtree(bench.folder / VPD, ignore_errors=True)
    bench.published.clear()
    bench.revision = 0
    await bench.send_person()
    completions = [bench.completed(key=f"k{number}", competence_id=str(number)) for number in range(3)]
    await bench.handle_events(*completions)
    await bench.send_completion(key="k0", competence_id="0")


async def final_state(bench: CompletionBench) -> dict[str, Any]:
    """Return the final state. An event that is published twice counts once."""
    while await bench.work.outbox.sweep(age=0):
        pass
    files = await bench.query("SELECT number, name, content, records, announced FROM outbound.outfiles ORDER BY number")
    assert all((bench.to_esr / row["name"]).read_bytes() == row["content"] for row in files)
    assert len(files) == len(bench.file_names)
    sent = {
        (sent_event.sent_file, sent_event.position, sent_event.reference, sent_event.key)
        for sent_event in bench.events_of(events.CompletionSent)
    }
    return {
        "files": files,
        "items": await bench.query(
            "SELECT sent_file, position, reference, key, state FROM outbound.items ORDER BY sent_file, position"
        ),
        "completions": await bench.query("SELECT key, state FROM outbound.completions ORDER BY key"),
        "sent": sent,
        "counters": await bench.query("SELECT name, value FROM outbound.counters ORDER BY name"),
    }
