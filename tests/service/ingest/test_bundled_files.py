"""Records of a full file that follows an earlier one are sent in bundles."""

from collections.abc import Mapping
from datetime import UTC, date, datetime
from pathlib import Path

import pytest
from sqlalchemy import text

from services.ingest.source import FileOffset, SourceLine
from services.ingest.splitting import splitter
from services.ingest.splitting.bundling import BUNDLE_SIZE, Bundler
from services.ingest.splitting.leases import BUNDLED_LIMIT_FACTOR, SplitLease
from services.ingest.splitting.stalled import StalledFileMonitor
from shared.db.engine import make_engine
from shared.messaging.event_bundles import MIN_EVENTS
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.tracing.tracer import TRACER
from shared.platform.bundles.bundle import decode_bundle
from tests.e2e import feed
from tests.integration.messaging.queues import drain, wait_for_depth
from tests.service.harness import running
from tests.support.ingest.splitter_rig import LONG_AGO, SplitterRig, ingest
from tests.support.waiting import eventually

__all__ = ["ingest"]

LEASE = SplitLease("991", "F.DAT", "", "esr", "feed", 7, 10, FileOffset(), 0, datetime.now(UTC), bundled=True)


async def admit_bundled(ingest: SplitterRig, records: int) -> None:
    await ingest.broker.start()
    await ingest.admit("full", records)
    await ingest.execute("UPDATE ingest.files SET bundled = true")


async def test_every_record_is_sent_once_in_a_bundle(ingest: SplitterRig) -> None:
    await admit_bundled(ingest, 3 * BUNDLE_SIZE + 7)
    await ingest.splitter().run()
    bundles = [decode_bundle(message.body) for message in ingest.broker.bundles]
    assert sorted(line for bundle in bundles for line in bundle.line) == list(range(1, 3 * BUNDLE_SIZE + 8))
    assert max(len(bundle.line) for bundle in bundles) == BUNDLE_SIZE
    assert {message.type for message in ingest.broker.bundles} == {"people.bundles"}
    assert ingest.broker.records == []


async def test_bundled_files_have_a_higher_in_flight_limit(
    ingest: SplitterRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(splitter, "MAX_IN_FLIGHT", 100)
    await admit_bundled(ingest, 1000)
    assert await ingest.splitter().run() == 100 * BUNDLED_LIMIT_FACTOR


async def test_stalled_bundled_file_is_resent_as_single_records(ingest: SplitterRig) -> None:
    await admit_bundled(ingest, 10)
    await ingest.splitter().run()
    await ingest.execute(LONG_AGO)
    assert await StalledFileMonitor(ingest.work, ingest.broker).run() == 1
    await ingest.splitter().run()
    assert ingest.sent_lines() == list(range(1, 11))


async def test_stalled_first_file_is_resent_without_bundles(ingest: SplitterRig) -> None:
    await ingest.broker.start()
    ingest.work.outbox.bundles_events = ingest.broker.filters_events = True
    await ingest.admit("first", MIN_EVENTS)
    await ingest.splitter().run()
    await ingest.execute(LONG_AGO)
    assert await StalledFileMonitor(ingest.work, ingest.broker).run() == 1
    await ingest.splitter().run()
    assert [record.bundled for record in ingest.broker.records] == [True] * MIN_EVENTS + [False] * MIN_EVENTS


def line(type_: str, **fields: str) -> SourceLine:
    return SourceLine(1, type_, fields, FileOffset())


@pytest.mark.parametrize(
    "one",
    [
        pytest.param(line("person.upsert", last_name="Canary"), id="without its key"),
        pytest.param(line("competence.upsert", competence_id="1"), id="of a competence"),
        pytest.param(line("confirmation.upsert", confirmation_id="1"), id="of a service that takes no bundles"),
    ],
)
def test_ineligible_record_is_not_bundled(one: SourceLine) -> None:
    bundler = Bundler(LEASE, 0)
    assert not bundler.add(one)
    assert bundler.flush() == []


def test_traced_record_is_not_bundled(monkeypatch: pytest.MonkeyPatch) -> None:
    person = line("person.upsert", person_id="1")
    assert Bundler(LEASE, 0).add(person)
    monkeypatch.setattr(TRACER, "_sample_threshold", 2**64)
    assert not Bundler(LEASE, 0).add(person)


@pytest.mark.parametrize(("every_record", "records", "bundles"), [(False, 6, 1), (True, 12, 0)])
async def test_second_full_file_is_bundled_unless_every_record_is_set(
    database: str,
    passwords: Mapping[str, str],
    rabbitmq_url: str,
    tmp_path: Path,
    every_record: bool,
    records: int,
    bundles: int,
) -> None:
    engine, broker = make_engine(database, name="test"), RabbitBroker(rabbitmq_url)
    await broker.start()
    await broker.remember("ingest.mark")  # otherwise records in flight would be sent again
    service_args = {"database": database, "password": passwords["ingest"], "broker": rabbitmq_url, "files": tmp_path}
    folder = tmp_path / "991" / "from-esr"
    folder.mkdir(parents=True)

    async def complete_if_split(name: str) -> bool:
        """Return whether the file has been split, and mark it complete because no consumer is running."""
        statement = text("UPDATE ingest.files SET status = 'complete' WHERE name = :name AND status = 'split'")
        async with engine.begin() as connection:
            return bool((await connection.execute(statement, {"name": name})).rowcount)

    try:
        async with running("ingest", every_record=every_record, **service_args):  # type: ignore[arg-type]
            for day in (1, 2):
                file_date = date(2026, 3, day)
                name = feed.name("991", file_date, day, full=True)
                (folder / name).write_bytes(feed.feed("991", file_date, day, feed.staff(range(1, 4)), full=True))
                assert await eventually(lambda name=name: complete_if_split(name))
            for queue, messages in (("people.records", records), ("people.bundles", bundles)):
                await drain(broker, queue, messages)
                await wait_for_depth(broker, queue, 0)
    finally:
        await broker.stop()
        await engine.dispose()
