"""The scheduled completion file step: it waits for concurrent writers and can be rerun manually."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from datetime import date, timedelta
from pathlib import Path

import pytest

from services.outbound import scheduled_tasks
from services.outbound.features.completions import schedule_cut_off
from services.outbound.store.locks import trust_lock
from services.outbound.store.schema import METADATA
from services.outbound.to_esr.cut_off_wait import MAX_WAIT, CutOffWait
from shared import events
from shared.events.files_read import REPORT_LEAD
from shared.events.terms import NO_CAUSE
from shared.platform.scheduler.runner import Scheduler
from shared.platform.scheduler.schedule import compute_due_at
from tests.service.outbound.to_esr.bench import VPD, CompletionBench, completion_bench
from tests.support.waiting import eventually

DAY = date(2026, 3, 3)


@pytest.fixture
async def bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[CompletionBench]:
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.send_person()
        yield bench


def make_scheduler(bench: CompletionBench) -> Scheduler:
    """Return the scheduler of a new replica."""
    task = scheduled_tasks.build_completion_task(bench.files, CutOffWait(bench.work, [bench.trust]))
    return Scheduler(bench.work, [bench.trust], {schedule_cut_off: task}, METADATA)


async def states(bench: CompletionBench) -> list[str]:
    return [row["state"] for row in await bench.query("SELECT state FROM outbound.nights ORDER BY day")]


async def test_the_step_writes_the_nights_file_and_delivers_it(bench: CompletionBench) -> None:
    await bench.send_completion()
    assert await make_scheduler(bench).run() == 1
    assert len(bench.file_names) == 1
    assert await bench.status() == ("sent", "")
    assert await make_scheduler(bench).run() == 0
    assert await states(bench) == ["done", "due"]


@pytest.mark.parametrize("does_ingest_report", [True, False])
async def test_cut_off_after_an_outage_waits_for_ingest_but_not_for_ever(bench, does_ingest_report):
    async def report_files_read(at):
        await bench.handle_events(events.FilesRead(vpd=VPD, cause=NO_CAUSE, at=at.isoformat()))

    due_at = compute_due_at(DAY, bench.trust.completions.cut_off)
    await report_files_read(due_at - timedelta(hours=1))
    await bench.send_completion()
    scheduler = make_scheduler(bench)
    assert (await scheduler.run(), bench.file_names) == (0, [])
    if does_ingest_report:
        await report_files_read(due_at - REPORT_LEAD)
    else:
        bench.clock.set(bench.clock.now() + MAX_WAIT)
    assert (await scheduler.run(), len(bench.file_names)) == (1, 1)


async def test_step_waits_while_another_process_writes_for_the_trust(
    bench: CompletionBench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scheduled_tasks, "POLL_INTERVAL_SECONDS", 0.01)
    await bench.send_completion()
    async with trust_lock(bench.work.engine, "completions", VPD) as free:
        assert free
        running = asyncio.create_task(make_scheduler(bench).run())
        await eventually(lambda: states(bench), lambda current: "running" in current)
        done, _ = await asyncio.wait([running], timeout=0.5)
        assert (done, bench.file_names, await states(bench)) == (set(), [], ["running", "due"])
    assert await running == 1
    assert len(bench.file_names) == 1
    assert (await states(bench))[0] == "done"


async def test_blocked_step_times_out_and_can_be_rerun(bench: CompletionBench, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(scheduled_tasks, "POLL_INTERVAL_SECONDS", 0.01)
    await bench.send_completion()
    stuck = make_scheduler(bench)
    with monkeypatch.context() as patch:
        patch.setattr("shared.platform.scheduler.runner.STEP_TIMEOUT_SECONDS", 0.2)
        async with trust_lock(bench.work.engine, "completions", VPD) as free:
            assert free
            assert await stuck.run() == 1
    assert (await states(bench))[0] == "failed"
    assert stuck.waiting == {f"completion-file {VPD}": "TimeoutError"}
    (step,) = (await stuck.run_manually(VPD, "completion-file", DAY, "a.nother", "it was stuck")).steps
    assert (step.state, step.result) == ("done", {"completions": 1})


async def test_manual_rerun_sends_only_new_completions(bench: CompletionBench) -> None:
    await bench.send_completion()
    replica = make_scheduler(bench)
    await replica.run()
    await bench.send_completion(key="later", competence_id="3100002")
    results = [
        (await replica.run_manually(VPD, "completion-file", DAY, "a.nother", "it missed one")).result for _ in range(2)
    ]
    assert results == [{"completions": 1}, {"completions": 0}]
    assert [line for line, _ in bench.lines()] == ["NEW", "NEW"]


async def test_profile_without_completion_files_has_no_step(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    async with completion_bench(database, passwords, tmp_path, profile="esr-go-gdw") as bench:
        assert make_scheduler(bench).steps(VPD) == []
        assert await make_scheduler(bench).run() == 0
