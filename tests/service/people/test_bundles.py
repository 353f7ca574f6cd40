"""Records of a full file give the same result in bundles as when sent individually."""

import random
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime

import pytest

from services.ingest.source import FileOffset, SourceLine
from services.ingest.splitting import bundling
from services.ingest.splitting.bundling import Bundler
from services.ingest.splitting.leases import SplitLease
from shared import records
from shared.accounting import Fate
from shared.errors import RecordError
from shared.messaging.message import Message
from shared.platform.bundles.unchanged_filter import UnchangedRecordFilter
from tests.service.people.random_records import FINAL_DAY, clear_tables, random_history
from tests.service.people.rig import VPD, PeopleRig, RawRecord, assignment, deletion, people_rigs, person

QUEUE = "people.bundles"
STORED = "entity, key, slice, owner, file, file_no, line, data"


def bundled(messages: Sequence[Message]) -> list[Message]:
    """Put the records of one file into bundles, as ``ingest`` does."""
    first = messages[0]
    lease = SplitLease(
        VPD,
        first.file,
        "",
        "esr",
        "feed",
        first.file_no,
        len(messages),
        FileOffset(),
        0,
        datetime.now(UTC),
        bundled=True,
    )
    bundler = Bundler(lease, first.timestamp)
    for message in messages:
        assert bundler.add(SourceLine(message.line, message.type, dict(records.decode(message).fields), FileOffset()))
    return bundler.flush()


async def process_bundled(rig: PeopleRig, messages: Sequence[Message]) -> list[int]:
    """Handle a file in bundles and return the line numbers that were forwarded individually."""
    record_filter = UnchangedRecordFilter("people", rig.work)
    for bundle in bundled(messages):
        await record_filter.on_bundles([bundle])
    forwarded = rig.forwarded.copy()
    rig.forwarded.clear()
    if forwarded:
        await rig.people.on_records(forwarded)
    await rig.run_until_idle()
    return [message.line for message in forwarded]


async def line_outcomes(rig: PeopleRig, file_no: int) -> dict[int, Fate]:
    async with rig.work.engine.connect() as connection:
        blocks = await rig.work.ledger.list_blocks(connection, (VPD, f"F{file_no:04d}.DAT"))
    return {outcome.line: outcome.fate for block in blocks for outcome in block.lines()}


@pytest.fixture
def small_bundles(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bundling, "BUNDLE_SIZE", 7)


async def test_known_records_are_unchanged_and_get_the_new_version(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        await clear_tables(rig)
        await rig.process(person(), assignment(), person("2"))
        rig.published.clear()
        assert await process_bundled(rig, rig.messages(person("2"), person(), assignment())) == []
        assert await line_outcomes(rig, 2) == dict.fromkeys((1, 2, 3), Fate.UNCHANGED)
        assert await rig.rows("facts", "entity, key, file_no, line") == [
            ("assignment", "81", 2, 3),
            ("person", "1", 2, 2),
            ("person", "2", 2, 1),
        ]
        assert rig.published == []


async def test_new_changed_or_deleted_records_are_forwarded(module_database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        await clear_tables(rig)
        await rig.process(person(), person("2"), person("3"))
        await rig.process(deletion("person", "person_id", "3"))
        rig.published.clear()
        full = rig.messages(person(), person("2", last_name="Canary"), person("3"), person("4"))
        assert await process_bundled(rig, full) == [2, 3, 4]
        assert await line_outcomes(rig, 3) == {1: Fate.UNCHANGED, 2: Fate.APPLIED, 3: Fate.APPLIED, 4: Fate.APPLIED}


async def test_forwarded_record_equals_the_unbundled_message(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        await clear_tables(rig)
        messages = rig.messages(person(), assignment())
        await UnchangedRecordFilter("people", rig.work).on_bundles(bundled(messages))
        assert [(message.type, message.body, message.line) for message in rig.forwarded] == [
            (message.type, message.body, message.line) for message in messages
        ]


async def test_a_bundle_that_comes_again_changes_nothing(module_database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        await clear_tables(rig)
        await rig.process(person(), assignment())
        full = rig.messages(person(), assignment(), person("2"))
        await process_bundled(rig, full)
        before = await rig.rows("facts", STORED), await line_outcomes(rig, 2)
        await process_bundled(rig, full)
        assert (await rig.rows("facts", STORED), await line_outcomes(rig, 2)) == before


async def test_late_bundle_of_an_older_file_keeps_the_newer_version(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        await clear_tables(rig)
        await rig.process(person())
        older, newer = rig.messages(person()), rig.messages(person())
        await process_bundled(rig, newer)
        assert await process_bundled(rig, older) == [1]
        assert await rig.rows("facts", "file_no") == [(3,)]
        assert await line_outcomes(rig, 2) == {1: Fate.SUPERSEDED}


async def test_repeated_record_gets_an_outcome_for_each_line(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        await clear_tables(rig)
        await rig.process(person())
        await process_bundled(rig, rig.messages(person(), person()))
        assert await rig.rows("facts", "file_no, line") == [(2, 2)]
        assert await line_outcomes(rig, 2) == {1: Fate.SUPERSEDED, 2: Fate.UNCHANGED}


async def test_failed_bundle_is_unpacked_without_losing_records(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        await clear_tables(rig)
        messages = rig.messages(person(), assignment())
        (bundle,) = bundled(messages)
        await UnchangedRecordFilter("people", rig.work).handle_failure(bundle, QUEUE, RecordError("R901", "odd"))
        assert [message.body for message in rig.forwarded] == [message.body for message in messages]
        assert rig.dead == []


async def test_malformed_bundle_is_dead_lettered(module_database: str, passwords: Mapping[str, str]) -> None:
    async with people_rigs(module_database, passwords) as (rig,):
        malformed = Message(exchange="esr.bundles", type=QUEUE, message_id="odd", vpd=VPD, body=b"{}")
        await UnchangedRecordFilter("people", rig.work).handle_failure(malformed, QUEUE, RecordError("R901", "odd"))
        assert [(message.queue, message.code) for message in rig.dead] == [(QUEUE, "R901")]


def full_file(rng: random.Random, before: Sequence[RawRecord]) -> list[RawRecord]:
    """Return a full file that could follow this history: mostly unchanged records, shuffled, with some changes."""
    entries = [entry for entry in before if rng.random() < 0.8] + random_history(rng, 9)
    rng.shuffle(entries)
    return [entry for entry in entries if entry[0].endswith(".upsert") and entry[0] != "non_staff.upsert"]


@pytest.mark.usefixtures("small_bundles")
@pytest.mark.parametrize("seed", range(8))
async def test_a_full_file_in_bundles_ends_as_one_whose_records_come_one_by_one(
    module_database: str, passwords: Mapping[str, str], seed: int
) -> None:
    rng = random.Random(seed)
    before = random_history(rng, 30)
    full = full_file(rng, before)
    results = []
    for in_bundles in (False, True):
        async with people_rigs(module_database, passwords) as (rig,):
            await clear_tables(rig)
            await rig.process(*before)
            messages = rig.messages(*full)
            if in_bundles:
                assert len(await process_bundled(rig, messages)) < len(messages)
            else:
                await rig.people.on_records(messages)
            await rig.advance_to(FINAL_DAY)
            results.append((await rig.snapshot(), await rig.rows("facts", STORED)))
            assert set(await line_outcomes(rig, 2)) == {message.line for message in messages}
    assert results[0] == results[1]
