"""A unit of work commits its state, outcomes, events and dead letters atomically."""

import pytest
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

from services.outbound.locks import trust_lock
from shared import events
from shared.accounting import Fate
from shared.contracts import outcomes
from shared.db.unit_of_work import MAX_REASON_LENGTH, UnitOfWorkFactory, describe_error
from shared.errors import LmsUnavailableError, RecordError
from shared.events import Cause
from shared.messaging.broker import Broker
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, EVENTS, OUTCOMES
from tests.integration.db.storage.conftest import FACTS, FILE, NOW, _fields, counted, fact, live, rows, save
from tests.integration.messaging.queues import drain


class Recorder:
    """An in-memory broker with the default topology that records everything published."""

    def __init__(self) -> None:
        self.said: list[Message] = []
        self.broker: Broker = MemoryBroker(tap=self.said.append)


@pytest.fixture
async def recorder() -> Recorder:
    made = Recorder()
    await made.broker.start()
    return made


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
async def test_a_unit_that_fails_leaves_no_fact_no_fate_no_row_and_no_message(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)

    async def fail() -> None:
        async with work.unit() as unit:
            await FACTS.save(unit.connection, [fact(vpd, 1)])
            unit.set_outcome(vpd, FILE, 7, Fate.APPLIED)
            unit.dead_letter(record(vpd, 8), "people.records", RecordError("R101", "person_id is mandatory"))
            unit.messages.append(record(vpd))
            raise WorkFailedError

    with pytest.raises(WorkFailedError):
        await fail()
    assert recorder.said == []
    assert await rows(engine) == 0
    assert await counted(engine, vpd) == {}
    assert await live(engine, vpd) == []


async def test_facts_fates_and_messages_of_a_unit_stand_together(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    async with work.unit() as unit:
        await FACTS.save(unit.connection, [fact(vpd, 1)])
        unit.set_outcome(vpd, FILE, 7, Fate.APPLIED)
        unit.set_outcome(vpd, FILE, 0, Fate.APPLIED)
        assert unit.has_outcome(vpd, FILE, 7)
        assert not unit.has_outcome(vpd, FILE, 0)
        unit.emit(completed(vpd), FILE)
    assert [(m.exchange, m.type) for m in recorder.said] == [
        (EVENTS, "ingest.FileCompleted"),
        (OUTCOMES, "people.outcomes"),
    ]
    assert outcomes.decode_outcomes(recorder.said[1].body).ranges == [(7, 7, Fate.APPLIED, 1)]
    assert await counted(engine, vpd) == {Fate.APPLIED: 1}
    assert len(await live(engine, vpd)) == 1


async def test_the_same_event_said_again_has_the_same_id_and_another_one_has_not(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    for revision in (1, 1, 2):
        async with work.unit() as unit:
            unit.emit(completed(vpd), FILE, revision)
    first, again, other = (m.message_id for m in recorder.said)
    assert first == again != other


async def test_a_redelivered_record_says_its_outcome_again_in_the_same_words(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    for fate in (Fate.APPLIED, Fate.SUPERSEDED):
        async with work.unit() as unit:
            unit.set_outcome(vpd, FILE, 7, fate)
    assert recorder.said[0] == recorder.said[1]


async def test_a_dead_letter_carries_code_and_reason_and_its_line_has_its_fate(
    engine: AsyncEngine, vpd: str, recorder: Recorder
) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    async with work.unit() as unit:
        unit.dead_letter(record(vpd), "people.records", RecordError("R101", "person_id is mandatory"))
    letter, said = recorder.said
    expected = _fields(record(vpd)) | {
        "exchange": DEAD,
        "address": "people.records.dead",
        "code": "R101",
        "reason": "person_id is mandatory",
        "queue": "people.records",
        "timestamp": int(NOW.now().timestamp()),
    }
    assert _fields(letter) == expected
    assert outcomes.decode_outcomes(said.body).ranges == [(7, 7, Fate.DEAD_LETTERED, 1)]
    assert await counted(engine, vpd) == {Fate.DEAD_LETTERED: 1}
    assert await drain(recorder.broker, "people.records.dead-letters", 1) == [letter]


async def test_a_dead_letter_that_no_line_caused_has_no_fate(engine: AsyncEngine, vpd: str, recorder: Recorder) -> None:
    work = UnitOfWorkFactory("people", engine, recorder.broker, NOW)
    async with work.unit() as unit:
        unit.dead_letter(record(vpd, 0), "people.records", RecordError("R101", "x" * 2_000))
    assert [m.exchange for m in recorder.said] == [DEAD]
    assert len(recorder.said[0].reason) == MAX_REASON_LENGTH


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
            async with work.unit() as unit:
                unit.set_outcome(vpd, FILE, 7, Fate.APPLIED)

    with pytest.raises(WorkFailedError):
        await commit_and_die()
    assert recorder.said == []
    assert await counted(engine, vpd) == {Fate.APPLIED: 1}
    assert await work.outbox.sweep(age=0) == 1
    assert [m.type for m in recorder.said] == ["people.outcomes"]


def test_a_failure_of_our_own_tree_is_told_in_its_own_words() -> None:
    assert describe_error(RecordError("R101", "person_id is mandatory")) == ("R101", "person_id is mandatory")
    assert describe_error(LmsUnavailableError("too slow")) == ("LMS_UNAVAILABLE", "too slow")


@pytest.mark.parametrize("error", [ValueError("Canary"), KeyError("QQ123456C"), Exception("born 1980-01-01")])
async def test_the_text_of_a_foreign_failure_never_reaches_a_dead_letter(
    engine: AsyncEngine, vpd: str, recorder: Recorder, error: Exception
) -> None:
    async with UnitOfWorkFactory("people", engine, recorder.broker, NOW).unit() as unit:
        unit.dead_letter(record(vpd), "people.records", error)
    letter = recorder.said[0]
    assert letter.code == "UNEXPECTED"
    assert type(error).__name__ in letter.reason
    assert str(error.args[0]) not in letter.reason


async def test_a_refused_rows_values_do_not_reach_the_reason(engine: AsyncEngine, vpd: str) -> None:
    with pytest.raises(DBAPIError) as caught:
        await save(engine, fact(vpd, 1, name="Canary\0"))
    assert "Canary" not in "".join(describe_error(caught.value))


async def test_a_trusts_lock_is_held_by_one_for_one_purpose_until_they_are_done(engine: AsyncEngine) -> None:
    async with trust_lock(engine, "reconcile", "999") as mine:
        assert mine
        async with trust_lock(engine, "reconcile", "999") as second:
            assert not second
        async with trust_lock(engine, "reconcile", "998") as neighbour, trust_lock(engine, "files", "999") as purpose:
            assert neighbour
            assert purpose
    async with trust_lock(engine, "reconcile", "999") as later:
        assert later


async def test_a_trusts_lock_ends_with_a_failure_of_its_holder(engine: AsyncEngine) -> None:
    async def fail() -> None:
        async with trust_lock(engine, "reconcile", "999"):
            raise WorkFailedError

    with pytest.raises(WorkFailedError):
        await fail()
    async with trust_lock(engine, "reconcile", "999") as later:
        assert later
