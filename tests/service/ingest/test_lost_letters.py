"""Dead letters that the broker lost are rebuilt from the archive."""

from collections.abc import AsyncIterator, Sequence
from contextlib import contextmanager
from datetime import date

import pytest
from sqlalchemy import select

from esrbridge.folder import STATE
from esrbridge.once import log_file
from services.console.dead_letters.actions import DeadLetterCommands
from services.console.schema import LETTERS
from services.people import handlers as people_handlers
from shared.errors import RecordError
from shared.messaging.message import Message
from shared.messaging.topology import DEAD
from shared.platform.republish import republisher
from tests.e2e import feed
from tests.e2e.trusts import Trust, open_trust

VPD = "999"
DAY = date(2026, 3, 2)


@pytest.fixture
async def trust(tmp_path, monkeypatch) -> AsyncIterator[Trust]:
    """A trust whose full file has three lines that ingest refuses, and one that the people service refuses."""
    handle = people_handlers.PeopleHandlers.on_records

    async def refuse_one_person(self, messages):
        if any(message.type == "person.upsert" and b"9000005" in message.body for message in messages):
            raise RecordError("R902", "refused by the test")
        await handle(self, messages)

    monkeypatch.setattr(people_handlers.PeopleHandlers, "on_records", refuse_one_person)
    monkeypatch.setattr(republisher, "PAGE_SIZE", 2)
    (tmp_path / STATE).mkdir()
    with log_file(tmp_path):
        async with open_trust(tmp_path, VPD) as opened:
            people = [
                feed.person(9000000 + number, **({"effective_start": "1970-01-01"} if number in (2, 3, 7) else {}))
                for number in range(1, 9)
            ]
            content = feed.feed(VPD, DAY, 1, people, full=True).replace(b"19700101", b"19701345")
            opened.put(feed.name(VPD, DAY, 1, full=True), content)
            yield opened


@contextmanager
def losing_dead_letters(trust: Trust):
    publish, lost = trust.bridge.broker.publish, []

    async def publish_others(messages: Sequence[Message]) -> None:
        lost.extend(message for message in messages if message.exchange == DEAD)
        await publish([message for message in messages if message.exchange != DEAD])

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(trust.bridge.broker, "publish", publish_others)
        yield lost


async def read_letters(trust: Trust):
    async with trust.bridge.readers["console"].trust(VPD) as connection:
        return (await connection.execute(select(LETTERS).order_by(LETTERS.c.line))).all()


async def republish(trust: Trust):
    await trust.bridge.components["ingest"].retelling.request(VPD, "test", "the broker was emptied")
    return await trust.run_night()


async def test_every_dead_lettered_line_gets_its_dead_letter_back(trust: Trust) -> None:
    with losing_dead_letters(trust) as lost:
        report = await trust.run_night()
    assert (report["files"][0]["accounted"]["dead_lettered"], await read_letters(trust)) == (4, [])

    report = await republish(trust)

    letters = await read_letters(trust)
    lost.sort(key=lambda message: message.line)
    assert [(row.id, row.queue, row.code, row.line) for row in letters] == [
        (message.message_id, message.queue, message.code, message.line) for message in lost
    ]
    assert [row.reason == message.reason for row, message in zip(letters, lost, strict=True)] == [
        True,
        True,
        False,
        True,
    ]
    assert all(message.body in row.message for row, message in zip(letters, lost, strict=True))
    assert ("dead-letters", 4) in [(issue["what"], issue["number"]) for issue in report["needs_somebody"]]


async def test_dead_letters_that_were_not_lost_stay_as_they_are(trust: Trust) -> None:
    await trust.run_night()
    discarded, corrected, *_ = await read_letters(trust)
    operator = DeadLetterCommands(trust.bridge.components["console"].work, "test")
    await operator.discard(VPD, discarded.id, "a test record")
    await operator.edit(VPD, corrected.id, {"effective_start": "1970-01-01"}, "typing error")
    await operator.replay(VPD, corrected.id, "corrected")
    await trust.run_night()
    before = await read_letters(trust)
    assert [row.state for row in before] == ["discarded", "resolved", "open", "open"]

    await republish(trust)

    assert await read_letters(trust) == before
