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
from tests.service.people.draws import LAST, emptied, history
from tests.service.people.rig import VPD, Rig, Said, assignment, gone, person, rigged

QUEUE = "people.bundles"
STORED = "entity, key, slice, owner, file, file_no, line, data"


def bundled(messages: Sequence[Message]) -> list[Message]:
    """Put the records of one file into bundles, as ``ingest`` does."""
    first = messages[0]
    turn = SplitLease(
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
    made = Bundler(turn, first.timestamp)
    for one in messages:
        assert made.add(SourceLine(one.line, one.type, dict(records.decode(one).fields), FileOffset()))
    return made.flush()


async def take_bundled(rig: Rig, messages: Sequence[Message]) -> list[int]:
    """Handle a file in bundles and return the line numbers that were forwarded individually."""
    known = UnchangedRecordFilter("people", rig.work)
    for bundle in bundled(messages):
        await known.on_bundles([bundle])
    sent_on = rig.sent_on.copy()
    rig.sent_on.clear()
    if sent_on:
        await rig.people.on_records(sent_on)
    await rig.settle()
    return [one.line for one in sent_on]


async def fates(rig: Rig, file_no: int) -> dict[int, Fate]:
    async with rig.work.engine.connect() as connection:
        blocks = await rig.work.ledger.list_blocks(connection, (VPD, f"F{file_no:04d}.DAT"))
    return {one.line: one.fate for block in blocks for one in block.lines()}


@pytest.fixture
def small_bundles(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bundling, "BUNDLE_SIZE", 7)


async def test_what_is_known_is_unchanged_and_has_the_version_of_the_last_file(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await emptied(rig)
        await rig.take(person(), assignment(), person("2"))
        rig.told.clear()
        assert await take_bundled(rig, rig.messages(person("2"), person(), assignment())) == []
        assert await fates(rig, 2) == dict.fromkeys((1, 2, 3), Fate.UNCHANGED)
        assert await rig.rows("facts", "entity, key, file_no, line") == [
            ("assignment", "81", 2, 3),
            ("person", "1", 2, 2),
            ("person", "2", 2, 1),
        ]
        assert rig.told == []


async def test_what_is_new_different_or_deleted_is_sent_on_by_itself(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await emptied(rig)
        await rig.take(person(), person("2"), person("3"))
        await rig.take(gone("person", "person_id", "3"))
        rig.told.clear()
        full = rig.messages(person(), person("2", last_name="Canary"), person("3"), person("4"))
        assert await take_bundled(rig, full) == [2, 3, 4]
        assert await fates(rig, 3) == {1: Fate.UNCHANGED, 2: Fate.APPLIED, 3: Fate.APPLIED, 4: Fate.APPLIED}


async def test_a_record_that_is_sent_on_is_the_message_that_would_have_been_sent(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await emptied(rig)
        messages = rig.messages(person(), assignment())
        await UnchangedRecordFilter("people", rig.work).on_bundles(bundled(messages))
        assert [(one.type, one.body, one.line) for one in rig.sent_on] == [
            (one.type, one.body, one.line) for one in messages
        ]


async def test_a_bundle_that_comes_again_changes_nothing(module_database: str, passwords: Mapping[str, str]) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await emptied(rig)
        await rig.take(person(), assignment())
        full = rig.messages(person(), assignment(), person("2"))
        await take_bundled(rig, full)
        stands = await rig.rows("facts", STORED), await fates(rig, 2)
        await take_bundled(rig, full)
        assert (await rig.rows("facts", STORED), await fates(rig, 2)) == stands


async def test_a_late_bundle_of_an_older_file_does_not_take_back_the_version(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await emptied(rig)
        await rig.take(person())
        older, newer = rig.messages(person()), rig.messages(person())
        await take_bundled(rig, newer)
        assert await take_bundled(rig, older) == [1]
        assert await rig.rows("facts", "file_no") == [(3,)]
        assert await fates(rig, 2) == {1: Fate.SUPERSEDED}


async def test_what_a_file_says_twice_is_counted_once_for_each_line(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await emptied(rig)
        await rig.take(person())
        await take_bundled(rig, rig.messages(person(), person()))
        assert await rig.rows("facts", "file_no, line") == [(2, 2)]
        assert await fates(rig, 2) == {1: Fate.SUPERSEDED, 2: Fate.UNCHANGED}


async def test_a_bundle_that_cannot_be_handled_is_taken_apart_and_no_record_lost(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with rigged(module_database, passwords) as (rig,):
        await emptied(rig)
        messages = rig.messages(person(), assignment())
        (bundle,) = bundled(messages)
        await UnchangedRecordFilter("people", rig.work).handle_failure(bundle, QUEUE, RecordError("R901", "odd"))
        assert [one.body for one in rig.sent_on] == [one.body for one in messages]
        assert rig.dead == []


async def test_what_is_no_bundle_is_dead_lettered(module_database: str, passwords: Mapping[str, str]) -> None:
    async with rigged(module_database, passwords) as (rig,):
        odd = Message(exchange="esr.bundles", type=QUEUE, message_id="odd", vpd=VPD, body=b"{}")
        await UnchangedRecordFilter("people", rig.work).handle_failure(odd, QUEUE, RecordError("R901", "odd"))
        assert [(one.queue, one.code) for one in rig.dead] == [(QUEUE, "R901")]


def full_file(draw: random.Random, before: Sequence[Said]) -> list[Said]:
    """Return a full file that could follow this history: mostly unchanged records, shuffled, with some changes."""
    said = [one for one in before if draw.random() < 0.8] + history(draw, 9)
    draw.shuffle(said)
    return [one for one in said if one[0].endswith(".upsert") and one[0] != "non_staff.upsert"]


@pytest.mark.usefixtures("small_bundles")
@pytest.mark.parametrize("seed", range(8))
async def test_a_full_file_in_bundles_ends_as_one_whose_records_come_one_by_one(
    module_database: str, passwords: Mapping[str, str], seed: int
) -> None:
    draw = random.Random(seed)
    before = history(draw, 30)
    full = full_file(draw, before)
    ends = []
    for in_bundles in (False, True):
        async with rigged(module_database, passwords) as (rig,):
            await emptied(rig)
            await rig.take(*before)
            messages = rig.messages(*full)
            if in_bundles:
                assert len(await take_bundled(rig, messages)) < len(messages)
            else:
                await rig.people.on_records(messages)
            await rig.on(LAST)
            ends.append((await rig.final(), await rig.rows("facts", STORED)))
            assert set(await fates(rig, 2)) == {one.line for one in messages}
    assert ends[0] == ends[1]
