"""A unit of work commits its state, outcomes, events and dead letters atomically."""

import pytest
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

from services.outbound.store.locks import trust_lock
from shared import events
from shared.accounting import Fate
from shared.contracts.feeds import outcomes
from shared.db.unit_of_work import MAX_REASON_LENGTH, UnitOfWorkFactory, describe_error
from shared.errors import LmsUnavailableError, RecordError
from shared.events import Cause
from shared.messaging.broker import Broker
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, EVENTS, OUTCOMES
from tests.integration.db.storage.conftest import (
    FACTS,
    FILE,
    NOW,
    _fields,
    count_outbox_rows,
    fact,
    live_facts,
    outcome_counts,
    save,
)
from tests.integration.messaging.queues import drain


class Recorder:
    """An in-memory broker with the default topology that records everything published."""

    def __init__(self) -> None:
        self.published: list[Message] = []
        self.broker: Broker = MemoryBroker(tap=self.published.append)


@pytest.fixture
async def recorder() -> Recorder:
    new_recorder = Recorder()
    await new_recorder.broker.start()
    return new_recorder


def record(vpd: str, line: int = 7) -> Message:
    return Message(
        exchange="esr.records",
        type="person.upsert",
        message_id=f"line-{line}",
        vpd=vpd,
        body=b'{"last_name":"Canary"}',
        stream="feed",
        file=FILE,
        file_no=1,
        line=line,
        traceparent=f"00-{'a' * 32}-{'b' * 16}-01",
        replay=2,
    )


def completed(vpd: str) -> events.FileCompleted:
    return events.FileCompleted(vpd=vpd, cause=Cause("feed", FILE, 1), status="complete", records=1)


class WorkFailedError(Exception):
    """A failure in the middle of a unit of work."""


@pytest.mark.usefixtures("empty_outbox")
async def test_failed_unit_leaves_no_fact_outcome_outbox_row_or_message(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)

    async def fail() -> None:
        async with work.unit() as uow:
            await FACTS.save(uow.connection, [fact(vpd, 1)])
            uow.set_outcome(vpd, FILE, 7, Fate.APPLIED)
            uow.dead_letter(record(vpd, 8), "people.records", RecordError("R101", "person_id is mandatory"))
            uow.messages.append(record(vpd))
            raise WorkFailedError

    with pytest.raises(WorkFailedError):
        await fail()
    assert recorder.published == []
    assert await count_outbox_rows(engine) == 0
    assert await outcome_counts(engine, vpd) == {}
    assert await live_facts(engine, vpd) == []


async def test_facts_outcomes_and_messages_are_committed_together(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    async with work.unit() as uow:
        await FACTS.save(uow.connection, [fact(vpd, 1)])
        uow.set_outcome(vpd, FILE, 7, Fate.APPLIED)
        uow.set_outcome(vpd, FILE, 0, Fate.APPLIED)
        assert uow.has_outcome(vpd, FILE, 7)
        assert not uow.has_outcome(vpd, FILE, 0)
        uow.emit(completed(vpd), FILE)
    assert [(m.exchange, m.type) for m in recorder.published] == [
        (EVENTS, "ingest.FileCompleted"),
        (OUTCOMES, "people.outcomes"),
    ]
    assert outcomes.decode_outcomes(recorder.published[1].body).ranges == [(7, 7, Fate.APPLIED, 1)]
    assert await outcome_counts(engine, vpd) == {Fate.APPLIED: 1}
    assert len(await live_facts(engine, vpd)) == 1


async def test_repeated_event_has_the_same_id_and_a_new_revision_another(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    for revision in (1, 1, 2):
        async with work.unit() as uow:
            uow.emit(completed(vpd), FILE, revision)
    first, again, other = (m.message_id for m in recorder.published)
    assert first == again != other


async def test_redelivered_record_publishes_an_identical_outcome(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    for outcome in (Fate.APPLIED, Fate.SUPERSEDED):
        async with work.unit() as uow:
            uow.set_outcome(vpd, FILE, 7, outcome)
    assert recorder.published[0] == recorder.published[1]


async def test_dead_letter_has_code_and_reason_and_sets_the_line_outcome(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    async with work.unit() as uow:
        uow.dead_letter(record(vpd), "people.records", RecordError("R101", "person_id is mandatory"))
    letter, outcome_message = recorder.published
    expected = _fields(record(vpd)) | {
        "exchange": DEAD,
        "address": "people.records.dead",
        "code": "R101",
        "reason": "person_id is mandatory",
        "queue": "people.records",
        "timestamp": int(NOW.now().timestamp()),
    }
    assert _fields(letter) == expected
    assert outcomes.decode_outcomes(outcome_message.body).ranges == [(7, 7, Fate.DEAD_LETTERED, 1)]
    assert await outcome_counts(engine, vpd) == {Fate.DEAD_LETTERED: 1}
    assert await drain(recorder.broker, "people.records.dead-letters", 1) == [letter]


async def test_dead_letter_without_a_line_has_no_outcome(engine: AsyncEngine, vpd: str, recorder: Recorder) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    async with work.unit() as uow:
        uow.dead_letter(record(vpd, 0), "people.records", RecordError("R101", "x" * 2_000))
    assert [m.exchange for m in recorder.published] == [DEAD]
    assert len(recorder.published[0].reason) == MAX_REASON_LENGTH


@pytest.mark.usefixtures("empty_outbox")
async def test_a_unit_whose_process_dies_before_publishing_is_finished_by_the_sweeper(
    engine: AsyncEngine, vpd: str, recorder: Recorder, monkeypatch: pytest.MonkeyPatch
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)

    async def die(*_: object) -> None:
        raise WorkFailedError

    async def commit_and_die() -> None:
        with monkeypatch.context() as patch:
            patch.setattr(work.outbox, "publish", die)
            async with work.unit() as uow:
                uow.set_outcome(vpd, FILE, 7, Fate.APPLIED)

    with pytest.raises(WorkFailedError):
        await commit_and_die()
    assert recorder.published == []
    assert await outcome_counts(engine, vpd) == {Fate.APPLIED: 1}
    assert await work.outbox.sweep(age=0) == 1
    assert [m.type for m in recorder.published] == ["people.outcomes"]


def test_bridge_error_is_described_by_its_code_and_message() -> None:
    assert describe_error(RecordError("R101", "person_id is mandatory")) == ("R101", "person_id is mandatory")
    assert describe_error(LmsUnavailableError("too slow")) == ("LMS_UNAVAILABLE", "too slow")


@pytest.mark.parametrize("error", [ValueError("Canary"), KeyError("QQ123456C"), Exception("born 1980-01-01")])
async def test_text_of_an_unexpected_error_never_reaches_a_dead_letter(
    engine: AsyncEngine, vpd: str, recorder: Recorder, error: Exception
) -> None:
    async with UnitOfWorkFactory("people", engine, recorder.broker, NOW).unit() as uow:
        uow.dead_letter(record(vpd), "people.records", error)
    letter = recorder.published[0]
    assert letter.code == "UNEXPECTED"
    assert type(error).__name__ in letter.reason
    assert str(error.args[0]) not in letter.reason


async def test_a_refused_rows_values_do_not_reach_the_reason(engine: AsyncEngine, vpd: str) -> None:
    with pytest.raises(DBAPIError) as caught:
        await save(engine, fact(vpd, 1, name="Canary\0"))
    assert "Canary" not in "".join(describe_error(caught.value))


async def test_trust_lock_is_exclusive_per_trust_and_purpose(engine: AsyncEngine) -> None:
    async with trust_lock(engine, "reconcile", "999") as first:
        assert first
        async with trust_lock(engine, "reconcile", "999") as second:
            assert not second
        async with trust_lock(engine, "reconcile", "998") as neighbour, trust_lock(engine, "files", "999") as purpose:
            assert neighbour
            assert purpose
    async with trust_lock(engine, "reconcile", "999") as later:
        assert later


async def test_trust_lock_is_released_when_its_holder_fails(engine: AsyncEngine) -> None:
    async def fail() -> None:
        async with trust_lock(engine, "reconcile", "999"):
            raise WorkFailedError

    with pytest.raises(WorkFailedError):
        await fail()
    async with trust_lock(engine, "reconcile", "999") as later:
        assert later
