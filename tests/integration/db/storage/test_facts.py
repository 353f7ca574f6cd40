"""Facts in any order, with any duplicates, leave the same state."""

import asyncio
import itertools
import random
from dataclasses import dataclass

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.accounting import Fate
from shared.common.transient_errors import is_transient
from shared.db.facts import StoreResult
from shared.facts import Deletion, Fact, Version
from tests.integration.db.storage.conftest import FACTS, _trusts, fact, live_facts, save


def deletion(vpd: str, file_no: int, line: int = 1, *, key: str = "7") -> Deletion:
    return Deletion(vpd, "person", key, Version(f"file {file_no}", file_no, line))


async def remove(engine: AsyncEngine, *deletions: Deletion) -> None:
    async with engine.begin() as connection:
        await FACTS.delete(connection, deletions)


async def test_newer_fact_is_applied_and_older_fact_is_superseded(engine: AsyncEngine, vpd: str) -> None:
    assert await save(engine, fact(vpd, 2, name="b")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 3, name="c")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 1, name="a")) == [Fate.SUPERSEDED]
    assert await live_facts(engine, vpd) == [fact(vpd, 3, name="c")]


async def test_within_a_file_the_later_line_wins(engine: AsyncEngine, vpd: str) -> None:
    assert await save(engine, fact(vpd, 1, 10, name="late")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 1, 9, name="early")) == [Fate.SUPERSEDED]
    assert await live_facts(engine, vpd) == [fact(vpd, 1, 10, name="late")]
    assert await save(engine, fact(vpd, 1, 11, name="last")) == [Fate.APPLIED]
    assert await live_facts(engine, vpd) == [fact(vpd, 1, 11, name="last")]


async def test_identical_newer_fact_is_unchanged_but_updates_the_version(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, name="a"))
    assert await save(engine, fact(vpd, 5, name="a")) == [Fate.UNCHANGED]
    assert await save(engine, fact(vpd, 3, name="between")) == [Fate.SUPERSEDED]
    assert await live_facts(engine, vpd) == [fact(vpd, 5, name="a")]


async def test_unchanged_fact_refers_to_the_earlier_line(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, 4, name="a"))
    async with engine.begin() as connection:
        assert await FACTS.save(connection, [fact(vpd, 2, name="a")]) == [
            StoreResult(Fate.UNCHANGED, ((vpd, "file 1"), 4)),
        ]


async def test_fact_repeated_after_its_deletion_is_applied(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, name="a"))
    await remove(engine, deletion(vpd, 2))
    assert await save(engine, fact(vpd, 3, name="a")) == [Fate.APPLIED]
    assert await live_facts(engine, vpd) == [fact(vpd, 3, name="a")]


async def test_repeated_slice_can_change_the_owner_of_its_key(engine: AsyncEngine, vpd: str) -> None:
    first_slice = Fact(vpd, "assignment", "1", "2026-01-01", "7", Version("file 1", 1, 1), {})
    second_slice = Fact(vpd, "assignment", "1", "2026-02-01", "8", Version("file 1", 1, 2), {})
    await save(engine, first_slice, second_slice)
    async with engine.begin() as connection:
        repeated = replace(first_slice, version=Version("file 2", 2, 1))
        assert await FACTS.save(connection, [repeated]) == [StoreResult(Fate.UNCHANGED)]
    assert await live_facts(engine, vpd) == [repeated]


async def test_a_fact_that_moves_to_another_person_is_a_change(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, name="a"))
    moved = Fact(vpd, "person", "7", "", "8", Version("file 2", 2, 1), {"name": "a"})
    assert await save(engine, moved) == [Fate.APPLIED]
    assert await live_facts(engine, vpd) == []
    assert await live_facts(engine, vpd, "8") == [moved]


async def test_redelivered_fact_has_the_same_outcome(engine: AsyncEngine, vpd: str) -> None:
    assert await save(engine, fact(vpd, 1, name="a")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 1, name="a")) == [Fate.APPLIED]


async def test_newest_duplicate_in_a_batch_wins_and_each_gets_an_outcome(engine: AsyncEngine, vpd: str) -> None:
    batch = [fact(vpd, 1, name="a"), fact(vpd, 3, name="c"), fact(vpd, 2, name="b"), fact(vpd, 3, name="c")]
    assert await save(engine, *batch) == [Fate.SUPERSEDED, Fate.SUPERSEDED, Fate.SUPERSEDED, Fate.APPLIED]
    assert await live_facts(engine, vpd) == [fact(vpd, 3, name="c")]


async def test_outcomes_are_returned_in_input_order(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 5, key="m", name="held"), fact(vpd, 1, key="a", name="same"))
    batch = [fact(vpd, 2, key="z"), fact(vpd, 2, key="m"), fact(vpd, 2, key="a", name="same")]
    assert await save(engine, *batch) == [Fate.APPLIED, Fate.SUPERSEDED, Fate.UNCHANGED]


async def test_a_deletion_removes_every_slice_of_its_key_and_nothing_of_another(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, 1, begin="2026-01-01"), fact(vpd, 1, 2, begin="2026-02-01"), fact(vpd, 1, key="8"))
    await remove(engine, deletion(vpd, 2))
    assert [stored.key for stored in await live_facts(engine, vpd)] == ["8"]


async def test_deletion_supersedes_an_older_fact_that_arrives_later(engine: AsyncEngine, vpd: str) -> None:
    await remove(engine, deletion(vpd, 5))
    assert await save(engine, fact(vpd, 4)) == [Fate.SUPERSEDED]
    assert await live_facts(engine, vpd) == []
    assert await save(engine, fact(vpd, 6, name="back")) == [Fate.APPLIED]
    assert await live_facts(engine, vpd) == [fact(vpd, 6, name="back")]


async def test_older_deletion_does_not_override_a_newer_fact_or_deletion(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 5))
    await remove(engine, deletion(vpd, 4))
    assert len(await live_facts(engine, vpd)) == 1
    await remove(engine, deletion(vpd, 9), deletion(vpd, 8))
    await remove(engine, deletion(vpd, 7))
    assert await save(engine, fact(vpd, 8)) == [Fate.SUPERSEDED]
    assert await live_facts(engine, vpd) == []


async def test_owners_of_deletions_are_found_within_their_trust_only(engine: AsyncEngine, vpd: str) -> None:
    other = f"{vpd} b"
    await save(engine, fact(vpd, 1), fact(other, 1), fact(vpd, 1, key="8"))
    async with engine.connect() as connection:
        assert await FACTS.find_owners(connection, [deletion(vpd, 2)]) == {(vpd, "person", "7"): {(vpd, "7")}}
        assert await FACTS.find_owners(connection, [deletion(vpd, 2, key="none")]) == {}
        assert await FACTS.find_owners(connection, []) == {}


async def test_a_trusts_facts_and_deletions_do_not_touch_another_trusts(engine: AsyncEngine, vpd: str) -> None:
    other = f"{vpd} b"
    await save(engine, fact(vpd, 1, name="mine"), fact(other, 9, name="theirs"))
    await remove(engine, deletion(other, 10))
    assert await live_facts(engine, vpd) == [fact(vpd, 1, name="mine")]
    assert await live_facts(engine, other) == []


async def test_empty_batch_does_nothing(engine: AsyncEngine) -> None:
    assert await save(engine) == []
    await remove(engine)


HOSTILE = [
    "O'Brien-\"Ö'ztürk\"",
    "back\\slash \\u0041 \\x41 \\",
    '{curly,"braces"}, NULL, null, {}, [], ;--',
    "'; DROP SCHEMA people CASCADE; --",
    "Zoë Łukasz Nguyễn ﷽ ß ı",
    "🙂👩🏽‍⚕️\U0010ffff",
    "tab\tnewline\nreturn\r\x01\x7f",
    "  surrounded by blanks  ",
    "%s %(vpd)s :vpd $1 {schema}",
    "x" * 10_000,
]


@pytest.mark.parametrize("said", HOSTILE, ids=range(len(HOSTILE)))
async def test_hostile_text_is_stored_verbatim_in_every_column(engine: AsyncEngine, vpd: str, said: str) -> None:
    short = said[:500]  # an index entry of PostgreSQL holds 2,700 bytes
    hostile = Fact(
        f"{vpd}{short}", short, short, short, short, Version(short, 1, 1), {said: said, "list": [said, None]}
    )
    assert await save(engine, hostile) == [Fate.APPLIED]
    assert await live_facts(engine, hostile.vpd, short) == [hostile]
    assert await save(engine, Fact(hostile.vpd, short, short, short, short, Version(short, 2, 1), hostile.data)) == [
        Fate.UNCHANGED
    ]
    await remove(engine, Deletion(hostile.vpd, short, short, Version(short, 3, 1)))
    assert await live_facts(engine, hostile.vpd, short) == []


async def test_text_that_postgresql_cannot_store_is_a_permanent_error(engine: AsyncEngine, vpd: str) -> None:
    with pytest.raises(DBAPIError) as caught:
        await save(engine, fact(vpd, 1, name="a\0b"))
    assert not is_transient(caught.value)


@dataclass(frozen=True)
class HistoryLine:
    """One line of a history: an upsert or deletion of a key, with a unique version."""

    version: int
    key: str
    begin: str
    name: str
    deleted: bool


lines = st.lists(
    st.tuples(st.sampled_from("abc"), st.sampled_from(["", "s"]), st.sampled_from("xy"), st.booleans()),
    min_size=1,
    max_size=12,
)


@st.composite
def deliveries(draw: st.DrawFn) -> tuple[list[HistoryLine], list[list[HistoryLine]]]:
    """A history, and one way it may be delivered: any order, any duplicates, any batches."""
    history = [HistoryLine(number, *line) for number, line in enumerate(draw(lines), start=1)]
    repeated = draw(st.lists(st.sampled_from(history), max_size=6))
    order = draw(st.permutations(history + repeated))
    cuts = sorted(draw(st.sets(st.integers(1, len(order)), max_size=4)))
    return history, [order[start:end] for start, end in itertools.pairwise([0, *cuts, len(order)]) if start < end]


def file_and_line(entry: HistoryLine) -> tuple[int, int]:
    """File and line: files of three lines each."""
    return divmod(entry.version, 3)


def expected_live_facts(history: list[HistoryLine]) -> dict[tuple[str, str], tuple[tuple[int, int], str]]:
    """The reference model: a slice's newest upsert is live unless a newer deletion of its key follows."""
    current: dict[tuple[str, str], tuple[tuple[int, int], str]] = {}
    for entry in history:
        if entry.deleted:
            current = {slice_key: value for slice_key, value in current.items() if slice_key[0] != entry.key}
        else:
            current[entry.key, entry.begin] = (file_and_line(entry), entry.name)
    return current


@settings(max_examples=80, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(told=deliveries())
async def test_live_facts_do_not_depend_on_order_duplicates_or_batching(
    engine: AsyncEngine, told: tuple[list[HistoryLine], list[list[HistoryLine]]]
) -> None:
    history, batches = told
    trust = f"history {next(_trusts)}"
    for batch in batches:
        async with engine.begin() as connection:
            await FACTS.delete(connection, [deletion(trust, *file_and_line(s), key=s.key) for s in batch if s.deleted])
            written = [
                fact(trust, *file_and_line(s), key=s.key, begin=s.begin, name=s.name) for s in batch if not s.deleted
            ]
            outcomes = await FACTS.save(connection, written)
            assert len(outcomes) == len(written)
    actual = {(f.key, f.slice): (f.version.order, f.data["name"]) for f in await live_facts(engine, trust)}
    assert actual == expected_live_facts(history)


async def test_concurrent_saves_do_not_deadlock_and_the_newest_wins(engine: AsyncEngine, vpd: str) -> None:
    rng = random.Random(7)
    versions = list(range(1, 41))
    rng.shuffle(versions)

    async def replica(number: int) -> None:
        batch = [fact(vpd, number, key=f"{key}", name=str(number)) for key in range(20)]
        rng.shuffle(batch)
        deletions = [deletion(f"{vpd} gone", saved.version.file_no, key=saved.key) for saved in batch]
        async with engine.begin() as connection:
            await FACTS.save(connection, batch)
        async with engine.begin() as connection:
            await FACTS.delete(connection, deletions)

    await asyncio.gather(*(replica(number) for number in versions))
    assert [(stored.key, stored.version.file_no) for stored in await live_facts(engine, vpd)] == sorted(
        (str(key), 40) for key in range(20)
    )
    assert await save(engine, *(fact(f"{vpd} gone", 39, key=f"{key}") for key in range(20))) == [Fate.SUPERSEDED] * 20
