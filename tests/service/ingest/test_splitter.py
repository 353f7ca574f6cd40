"""The file splitter: read-ahead, checkpointing only confirmed records, round-robin turns, and lease takeover."""

import asyncio
import threading
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from types import SimpleNamespace
from typing import Any

import pytest
from sqlalchemy import select, text

from services.ingest.schema import FILES
from services.ingest.source import SourceLine
from services.ingest.splitting import leases, splitter
from services.ingest.splitting.chunks import MAX_CHUNK_BYTES
from services.ingest.splitting.pipeline import MAX_UNCONFIRMED_CHUNKS
from services.ingest.splitting.splitter import (
    CHUNK_RECORDS,
    MAX_IN_FLIGHT,
    MAX_IN_FLIGHT_SHARED,
    MAX_INVALID_PER_TURN,
    MAX_RECORDS_PER_TURN,
    REFILL_DIVISOR,
)
from shared.accounting import Fate
from shared.db.engine import make_engine
from shared.errors import BrokerRefusedError, BrokerUnavailableError, FileRefusedError
from shared.esr.faults import Fault, FileCode, RecordCode
from shared.messaging.message import Message
from tests.support.ingest.splitter_rig import LEASE_SECONDS, SplitterRig, ingest, line
from tests.support.waiting import TIMEOUT_SECONDS

__all__ = ["ingest"]

QUIET_SECONDS = 0.2


@pytest.fixture
def room(monkeypatch: pytest.MonkeyPatch) -> None:
    """Raise the in-flight limits so that only the turn size limits these tests."""
    for limit in ("MAX_IN_FLIGHT", "MAX_IN_FLIGHT_SHARED"):
        monkeypatch.setattr(splitter, limit, 10 * MAX_RECORDS_PER_TURN)


@pytest.mark.usefixtures("room")
async def test_every_record_of_a_file_is_sent_once_and_in_order(ingest: SplitterRig) -> None:
    await ingest.admit("A", 2 * CHUNK_RECORDS + 7)
    assert await ingest.splitter().run() == 2 * CHUNK_RECORDS + 7
    assert sorted(ingest.sent_lines()) == list(range(1, 2 * CHUNK_RECORDS + 8))
    row = await ingest.file("A")
    assert (row.status, row.position, row.line, row.offset) == (
        "split",
        2 * CHUNK_RECORDS + 7,
        2 * CHUNK_RECORDS + 7,
        100 * (2 * CHUNK_RECORDS + 7),
    )
    assert await ingest.splitter().run() == 0


async def test_wrong_record_count_is_corrected(ingest: SplitterRig) -> None:
    await ingest.admit("A", 5)
    (ingest.folder / "A").write_text("3")
    await ingest.splitter().run()
    row = await ingest.file("A")
    assert (ingest.sent_lines(), row.status, row.records) == ([1, 2, 3], "split", 3)


async def test_a_file_that_no_longer_fits_its_profile_is_checked_again(
    ingest: SplitterRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> Iterator[SourceLine]:
        raise FileRefusedError(FileCode.F010, "line 3 has 44 columns")

    monkeypatch.setattr(ingest.source, "read_records", refuse)
    await ingest.admit("A", 5)
    assert await ingest.splitter().run() == 0
    row = await ingest.file("A")
    assert (row.status, row.position, row.claimed_until) == ("received", 0, None)
    assert await ingest.splitter().run() == 0


async def test_file_is_read_in_a_worker_thread(ingest: SplitterRig) -> None:
    await ingest.admit("A", 3)
    await ingest.splitter().run()
    assert threading.get_ident() not in ingest.source.threads


@pytest.mark.usefixtures("room")
async def test_read_ahead_of_broker_confirms_is_bounded(ingest: SplitterRig) -> None:
    await ingest.admit("A", MAX_RECORDS_PER_TURN)
    ingest.broker.confirming.clear()
    turn = asyncio.create_task(ingest.splitter().run())
    await ingest.broker.wait_for_batches(MAX_UNCONFIRMED_CHUNKS + 1)
    await asyncio.wait([turn], timeout=QUIET_SECONDS)
    assert ingest.broker.batches_started == MAX_UNCONFIRMED_CHUNKS + 1
    assert ingest.source.read_counts["A"] <= (MAX_UNCONFIRMED_CHUNKS + 2) * CHUNK_RECORDS
    ingest.broker.confirming.set()
    assert await asyncio.wait_for(turn, TIMEOUT_SECONDS) == MAX_RECORDS_PER_TURN


async def test_no_checkpoint_before_the_broker_confirms(ingest: SplitterRig) -> None:
    await ingest.admit("A", 10)
    ingest.broker.confirming.clear()
    turn = asyncio.create_task(ingest.splitter().run())
    await ingest.broker.wait_for_batches(1)
    await asyncio.wait([turn], timeout=QUIET_SECONDS)
    assert (await ingest.file("A")).position == 0
    ingest.broker.confirming.set()
    await turn
    assert (await ingest.file("A")).position == 10


@pytest.mark.usefixtures("room")
async def test_failure_checkpoints_confirmed_records_and_resumes_later(ingest: SplitterRig) -> None:
    await ingest.admit("A", 4 * CHUNK_RECORDS)
    ingest.broker.fails_at = 3
    with pytest.raises(BrokerRefusedError):
        await ingest.splitter().run()
    row = await ingest.file("A")
    assert (row.status, row.position) == ("splitting", 2 * CHUNK_RECORDS)
    assert row.claimed_until is None
    ingest.broker.fails_at = None
    assert await ingest.splitter().run() == 2 * CHUNK_RECORDS
    assert set(ingest.sent_lines()) == set(range(1, 4 * CHUNK_RECORDS + 1))
    assert len(ingest.sent_lines()) <= 4 * CHUNK_RECORDS + MAX_UNCONFIRMED_CHUNKS * CHUNK_RECORDS


@pytest.mark.usefixtures("room")
async def test_read_error_does_not_resend_earlier_records(ingest: SplitterRig) -> None:
    await ingest.admit("A", 4 * CHUNK_RECORDS)
    ingest.source.unreadable = 2 * CHUNK_RECORDS + 5
    for _ in range(3):
        with pytest.raises(OSError, match="unreadable"):
            await ingest.splitter().run()
    assert (await ingest.file("A")).position == 2 * CHUNK_RECORDS
    assert sorted(ingest.sent_lines()) == list(range(1, 2 * CHUNK_RECORDS + 1))


async def test_a_record_that_is_sent_again_has_the_same_message_id(ingest: SplitterRig) -> None:
    await ingest.admit("A", 5)
    await ingest.splitter().run()
    await ingest.splitter().start_over()
    await ingest.splitter().run()
    ids = [(message.line, message.message_id) for message in ingest.broker.records]
    assert len(ids) == 10
    assert len(set(ids)) == len({identity for _, identity in ids}) == 5


async def test_cancelled_turn_leaves_no_checkpoint_tasks_or_lease(
    ingest: SplitterRig,
) -> None:
    await ingest.admit("A", MAX_RECORDS_PER_TURN)
    ingest.broker.confirming.clear()
    before = asyncio.all_tasks()
    turn = asyncio.create_task(ingest.splitter().run())
    await ingest.broker.wait_for_batches(1)
    turn.cancel()
    with suppress(asyncio.CancelledError):
        await asyncio.wait_for(turn, TIMEOUT_SECONDS)
    assert turn.cancelled()
    assert asyncio.all_tasks() <= before
    row = await ingest.file("A")
    assert (row.position, row.claimed_until) == (0, None)


# --- turns ------------------------------------------------------------------------------------------------------


@pytest.mark.usefixtures("room")
async def test_long_file_does_not_block_other_trusts(ingest: SplitterRig) -> None:
    await ingest.admit("LONG", 3 * MAX_RECORDS_PER_TURN)
    await ingest.admit("SHORT", 5, vpd="992")
    file_splitter = ingest.splitter()
    assert [await file_splitter.run(), await file_splitter.run()] == [MAX_RECORDS_PER_TURN, 5]
    assert (await ingest.file("SHORT")).status == "split"


@pytest.mark.usefixtures("room")
async def test_uncontended_file_continues_and_checkpoints_between_turns(ingest: SplitterRig) -> None:
    await ingest.admit("A", MAX_RECORDS_PER_TURN + 2 * CHUNK_RECORDS)
    publish, reached, resume = ingest.broker.publish, asyncio.Event(), asyncio.Event()

    async def hold_the_second_turn(messages: Sequence[Message]) -> None:
        if messages[0].line > MAX_RECORDS_PER_TURN:
            reached.set()
            await resume.wait()
        await publish(messages)

    ingest.broker.publish = hold_the_second_turn  # type: ignore[method-assign]
    task = asyncio.create_task(ingest.splitter().run())
    await asyncio.wait_for(reached.wait(), TIMEOUT_SECONDS)
    row = await ingest.file("A")
    assert (row.status, row.position) == ("splitting", MAX_RECORDS_PER_TURN - MAX_UNCONFIRMED_CHUNKS * CHUNK_RECORDS)
    assert row.claimed_until > datetime.now().astimezone()
    assert await ingest.splitter().run() == 0, "a replica leaves the file to who is at it"
    resume.set()
    assert await asyncio.wait_for(task, TIMEOUT_SECONDS) == MAX_RECORDS_PER_TURN + 2 * CHUNK_RECORDS
    assert sorted(ingest.sent_lines()) == list(range(1, MAX_RECORDS_PER_TURN + 2 * CHUNK_RECORDS + 1))


@pytest.mark.usefixtures("room")
async def test_file_yields_at_the_end_of_a_turn_when_another_arrives(ingest: SplitterRig) -> None:
    await ingest.admit("LONG", 4 * MAX_RECORDS_PER_TURN)
    publish = ingest.broker.publish

    async def admit_another_file(messages: Sequence[Message]) -> None:
        if messages[0].line == MAX_RECORDS_PER_TURN + CHUNK_RECORDS + 1:
            await ingest.admit("SHORT", 5, vpd="992")
        await publish(messages)

    ingest.broker.publish = admit_another_file  # type: ignore[method-assign]
    file_splitter = ingest.splitter()
    assert [await file_splitter.run(), await file_splitter.run()] == [2 * MAX_RECORDS_PER_TURN, 5]


@pytest.mark.usefixtures("room")
async def test_failed_checkpoint_between_turns_loses_no_outcome(
    ingest: SplitterRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    await ingest.admit("A", MAX_RECORDS_PER_TURN + 5)
    ingest.source.overrides[3] = line(3, ignored=Fate.IGNORED_LIST_OF_VALUES)
    save_checkpoint = leases.save_checkpoint

    async def fail_once(*args: Any, **kwargs: Any) -> int | None:
        monkeypatch.setattr(leases, "save_checkpoint", save_checkpoint)
        raise ConnectionError("gone")

    monkeypatch.setattr(leases, "save_checkpoint", fail_once)
    with pytest.raises(ConnectionError):
        await ingest.splitter().run()
    assert (await ingest.file("A")).position == 0
    await ingest.execute("UPDATE ingest.files SET claimed_until = NULL")
    assert await ingest.splitter().run() == MAX_RECORDS_PER_TURN + 5
    assert (await ingest.file("A")).fates == {str(int(Fate.IGNORED_LIST_OF_VALUES)): 1}


async def test_file_pauses_at_the_in_flight_limit(ingest: SplitterRig) -> None:
    await ingest.admit("A", 3 * MAX_IN_FLIGHT)
    file_splitter = ingest.splitter()
    sent = 0
    while count := await file_splitter.run():
        sent += count
    assert sent == MAX_IN_FLIGHT
    row = await ingest.file("A")
    assert (row.status, row.position, row.claimed_until) == ("splitting", MAX_IN_FLIGHT, None)
    await ingest.execute(f"UPDATE ingest.files SET fates = '{{\"16\": {MAX_IN_FLIGHT - 100}}}'")
    assert await file_splitter.run() == MAX_IN_FLIGHT - 100


async def test_file_at_its_limit_is_skipped_until_the_refill_threshold(ingest: SplitterRig) -> None:
    await ingest.admit("A", 3 * MAX_IN_FLIGHT)
    file_splitter = ingest.splitter()
    assert await file_splitter.run() == MAX_IN_FLIGHT
    await ingest.admit("B", 5)
    await ingest.execute("UPDATE ingest.files SET last_turn = now() + interval '1 hour' WHERE name = 'B'")
    assert await file_splitter.run() == 5, "it does not keep others waiting"
    share = MAX_IN_FLIGHT // REFILL_DIVISOR
    await ingest.execute(f"UPDATE ingest.files SET fates = '{{\"16\": {share - 2}, \"32\": 1}}' WHERE name = 'A'")
    assert await file_splitter.run() == 0
    await ingest.execute(f"UPDATE ingest.files SET fates = '{{\"16\": {share - 1}, \"32\": 1}}' WHERE name = 'A'")
    assert await file_splitter.run() == share


@pytest.mark.parametrize(
    ("vpd", "at_work", "most"),
    [
        ("992", "status = 'splitting', claimed_until = now() + interval '1 minute'", MAX_IN_FLIGHT_SHARED),
        ("992", "status = 'complete', last_turn = now() - interval '50 seconds'", MAX_IN_FLIGHT_SHARED),
        ("992", "status = 'complete', last_turn = now() - interval '70 seconds'", MAX_IN_FLIGHT),
        ("992", "status = 'held'", MAX_IN_FLIGHT),
        ("991", "status = 'splitting', claimed_until = now() + interval '1 minute'", MAX_IN_FLIGHT),
        ("993", "status = 'splitting'", MAX_IN_FLIGHT),
    ],
)
async def test_in_flight_limit_is_lower_if_another_trust_is_recently_busy(
    ingest: SplitterRig, vpd: str, at_work: str, most: int
) -> None:
    await ingest.admit("OTHER", 5, vpd=vpd)
    await ingest.execute(f"UPDATE ingest.files SET {at_work} WHERE name = 'OTHER'")
    await ingest.admit("A", 3 * MAX_IN_FLIGHT)
    file_splitter = ingest.splitter()
    assert await file_splitter.run() == most
    turn = (await ingest.file("A")).last_turn
    assert await file_splitter.run() == 0
    assert (await ingest.file("A")).last_turn == turn, "it is passed over"
    await ingest.execute(f"UPDATE ingest.files SET fates = '{{\"16\": {most // REFILL_DIVISOR}}}' WHERE name = 'A'")
    assert [await file_splitter.run(), await file_splitter.run()] == [most // REFILL_DIVISOR, 0]


async def test_lower_limit_applies_from_the_turn_after_another_trust_starts(
    ingest: SplitterRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(splitter, "MAX_RECORDS_PER_TURN", MAX_IN_FLIGHT_SHARED + 100)
    monkeypatch.setattr(splitter, "CHUNK_RECORDS", 100)
    await ingest.admit("A", 3 * MAX_IN_FLIGHT)
    publish = ingest.broker.publish

    async def start_another_file(messages: Sequence[Message]) -> None:
        if messages[0].line == 1:
            await ingest.admit("OTHER", 5, vpd="992")
            claimed = "status = 'splitting', claimed_until = now() + interval '1 minute'"
            await ingest.execute(f"UPDATE ingest.files SET {claimed} WHERE name = 'OTHER'")
        await publish(messages)

    ingest.broker.publish = start_another_file  # type: ignore[method-assign]
    assert await ingest.splitter().run() == MAX_IN_FLIGHT_SHARED + 100


async def test_turn_checkpoints_within_its_lease_when_the_broker_is_slow(
    ingest: SplitterRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(splitter, "CHUNK_RECORDS", 10)
    await ingest.admit("A", MAX_RECORDS_PER_TURN)
    publish = ingest.broker.publish

    async def publish_slowly(messages: Sequence[Message]) -> None:
        clock.seconds += 1
        await publish(messages)

    clock = SimpleNamespace(seconds=0, monotonic=lambda: clock.seconds)
    monkeypatch.setattr(splitter, "time", clock)
    monkeypatch.setattr(ingest.broker, "publish", publish_slowly)
    sent = await ingest.splitter(claim_seconds=60).run()
    assert clock.seconds < 60
    assert 0 < sent < MAX_RECORDS_PER_TURN
    assert (await ingest.file("A")).position == sent


async def test_large_records_are_read_in_smaller_chunks(ingest: SplitterRig) -> None:
    await ingest.admit("A", 40)
    large = MAX_CHUNK_BYTES // 10
    ingest.source.overrides = {number: line(number, size=large) for number in range(1, 41)}
    assert await ingest.splitter().run() == 40
    assert ingest.broker.batches_started == 4
    assert sorted(ingest.sent_lines()) == list(range(1, 41))


async def test_turn_ends_after_many_invalid_records_to_bound_checkpoints(
    ingest: SplitterRig,
) -> None:
    await ingest.admit("A", MAX_RECORDS_PER_TURN)
    errors = (Fault(RecordCode.R103, 1, "date_from", "not a date"),)
    ingest.source.overrides = {number: line(number, faults=errors) for number in range(1, MAX_RECORDS_PER_TURN + 1)}
    file_splitter = ingest.splitter()
    sent = await file_splitter.run()
    assert MAX_INVALID_PER_TURN <= sent < MAX_INVALID_PER_TURN + CHUNK_RECORDS
    while sent < MAX_RECORDS_PER_TURN:
        sent += await file_splitter.run()
    row = await ingest.file("A")
    assert (row.status, row.fates) == ("complete", {str(int(Fate.DEAD_LETTERED)): MAX_RECORDS_PER_TURN})
    assert [message.line for message in ingest.broker.letters] == list(range(1, MAX_RECORDS_PER_TURN + 1))


@pytest.mark.parametrize("without", [(), ("hashjoin", "mergejoin", "seqscan")])
async def test_claim_takes_exactly_one_file_under_any_query_plan(
    ingest: SplitterRig, database: str, without: tuple[str, ...]
) -> None:
    await ingest.admit("F0", 1)
    admin = make_engine(database, name="test").execution_options(isolation_level="AUTOCOMMIT")
    async with admin.connect() as connection:
        await connection.execute(text("VACUUM ANALYZE ingest.files"))  # the planner now expects one row
    await admin.dispose()
    for number in range(1, 6):
        await ingest.admit(f"F{number}", 1)
    async with ingest.work.engine.begin() as connection:
        for plan_type in without:
            await connection.execute(text(f"SET LOCAL enable_{plan_type} = off"))
        turn = await leases.claim(
            connection,
            ["991"],
            LEASE_SECONDS,
            leases.InFlightLimits(alone=MAX_RECORDS_PER_TURN, among_others=MAX_RECORDS_PER_TURN),
        )
        claimed = (await connection.scalars(select(FILES.c.name).where(FILES.c.status == "splitting"))).all()
    assert turn is not None
    assert claimed == [turn.name]


async def test_two_replicas_never_split_one_file_at_the_same_time(ingest: SplitterRig) -> None:
    await ingest.admit("A", 100)
    ingest.broker.confirming.clear()
    first = asyncio.create_task(ingest.splitter().run())
    await ingest.broker.wait_for_batches(1)
    assert await ingest.splitter().run() == 0
    ingest.broker.confirming.set()
    assert await first == 100
    assert len(ingest.sent_lines()) == 100


async def test_replica_with_an_expired_lease_does_not_checkpoint(ingest: SplitterRig) -> None:
    await ingest.admit("A", 100)
    ingest.source.overrides[50] = line(50, faults=(Fault(RecordCode.R103, 50, "date_from", "not a date"),))
    ingest.source.overrides[51] = line(51, warned=True)
    ingest.broker.confirming.clear()
    slow = asyncio.create_task(ingest.splitter().run())
    await ingest.broker.wait_for_batches(1)
    await ingest.execute("UPDATE ingest.files SET claimed_until = now() - interval '1 second'")
    quick = asyncio.create_task(ingest.splitter().run())
    await ingest.broker.wait_for_batches(2)
    ingest.broker.confirming.set()
    assert {await slow, await quick} == {0, 100}
    row = await ingest.file("A")
    assert (row.status, row.position, row.warnings, row.fates) == ("split", 100, 1, {str(int(Fate.DEAD_LETTERED)): 1})
    assert len({message.message_id for message in ingest.broker.records}) == 99


# --- records that are not sent ----------------------------------------------------------------------------------


async def test_outcomes_and_warnings_are_checkpointed_exactly_once(ingest: SplitterRig) -> None:
    last = CHUNK_RECORDS + 10
    await ingest.admit("A", last)
    ingest.source.overrides = {
        3: line(3, warned=True),
        4: line(4, ignored=Fate.IGNORED_LIST_OF_VALUES),
        5: line(5, faults=(Fault(RecordCode.R103, 5, "date_from", "not a date"),), warned=True),
        last: line(last, warned=True),
    }
    await ingest.splitter().run()
    row = await ingest.file("A")
    outcomes = {str(int(Fate.IGNORED_LIST_OF_VALUES)): 1, str(int(Fate.DEAD_LETTERED)): 1}
    assert (row.status, row.warnings, row.fates) == ("split", 2, outcomes)
    assert set(ingest.sent_lines()) == set(range(1, last + 1)) - {4, 5}
    [letter] = ingest.broker.letters
    assert (letter.line, letter.code, letter.queue) == (5, "R103", "people.records")
    await ingest.splitter().start_over()
    row = await ingest.file("A")
    assert (row.status, row.position, row.warnings) == ("ready", 0, 0)
    await ingest.splitter().run()
    row = await ingest.file("A")
    assert (row.status, row.warnings, row.fates) == ("split", 2, outcomes)


async def test_a_file_without_records_is_split_at_once(ingest: SplitterRig) -> None:
    await ingest.admit("A", 0)
    await ingest.splitter().run()
    assert (await ingest.file("A")).status in ("split", "complete")
    assert not ingest.sent_lines()


async def test_broker_outage_releases_the_lease_immediately(ingest: SplitterRig) -> None:
    await ingest.admit("A", 10)
    ingest.broker.unavailable = True
    with pytest.raises(BrokerUnavailableError):
        await ingest.splitter().run()
    ingest.broker.unavailable = False
    assert await ingest.splitter().run() == 10
