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
from tests.integration.db.storage.conftest import FACTS, _trusts, fact, live, save


def deletion(vpd: str, file_no: int, line: int = 1, *, key: str = "7") -> Deletion:
    return Deletion(vpd, "person", key, Version(f"file {file_no}", file_no, line))


async def remove(engine: AsyncEngine, *deletions: Deletion) -> None:
    async with engine.begin() as connection:
        await FACTS.delete(connection, deletions)


async def test_a_first_fact_is_applied_a_newer_one_too_and_an_older_one_is_superseded(
    engine: AsyncEngine, vpd: str
) -> None:
    assert await save(engine, fact(vpd, 2, name="b")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 3, name="c")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 1, name="a")) == [Fate.SUPERSEDED]
    assert await live(engine, vpd) == [fact(vpd, 3, name="c")]


async def test_within_a_file_the_later_line_wins(engine: AsyncEngine, vpd: str) -> None:
    assert await save(engine, fact(vpd, 1, 10, name="late")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 1, 9, name="early")) == [Fate.SUPERSEDED]
    assert await live(engine, vpd) == [fact(vpd, 1, 10, name="late")]
    assert await save(engine, fact(vpd, 1, 11, name="last")) == [Fate.APPLIED]
    assert await live(engine, vpd) == [fact(vpd, 1, 11, name="last")]


async def test_a_newer_fact_that_says_the_same_is_unchanged_and_carries_the_newer_version(
    engine: AsyncEngine, vpd: str
) -> None:
    await save(engine, fact(vpd, 1, name="a"))
    assert await save(engine, fact(vpd, 5, name="a")) == [Fate.UNCHANGED]
    assert await save(engine, fact(vpd, 3, name="between")) == [Fate.SUPERSEDED]
    assert await live(engine, vpd) == [fact(vpd, 5, name="a")]


async def test_what_says_the_same_names_the_line_that_said_it_before(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, 4, name="a"))
    async with engine.begin() as connection:
        assert await FACTS.save(connection, [fact(vpd, 2, name="a")]) == [
            StoreResult(Fate.UNCHANGED, ((vpd, "file 1"), 4)),
        ]


async def test_what_was_deleted_and_is_said_again_is_news(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, name="a"))
    await remove(engine, deletion(vpd, 2))
    assert await save(engine, fact(vpd, 3, name="a")) == [Fate.APPLIED]
    assert await live(engine, vpd) == [fact(vpd, 3, name="a")]


async def test_a_slice_that_is_repeated_may_decide_whose_all_of_its_key_are(engine: AsyncEngine, vpd: str) -> None:
    mine = Fact(vpd, "assignment", "1", "2026-01-01", "7", Version("file 1", 1, 1), {})
    theirs = Fact(vpd, "assignment", "1", "2026-02-01", "8", Version("file 1", 1, 2), {})
    await save(engine, mine, theirs)
    async with engine.begin() as connection:
        again = replace(mine, version=Version("file 2", 2, 1))
        assert await FACTS.save(connection, [again]) == [StoreResult(Fate.UNCHANGED)]
    assert await live(engine, vpd) == [again]


async def test_a_fact_that_moves_to_another_person_is_a_change(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, name="a"))
    moved = Fact(vpd, "person", "7", "", "8", Version("file 2", 2, 1), {"name": "a"})
    assert await save(engine, moved) == [Fate.APPLIED]
    assert await live(engine, vpd) == []
    assert await live(engine, vpd, "8") == [moved]


async def test_a_redelivered_fact_has_the_fate_it_had(engine: AsyncEngine, vpd: str) -> None:
    assert await save(engine, fact(vpd, 1, name="a")) == [Fate.APPLIED]
    assert await save(engine, fact(vpd, 1, name="a")) == [Fate.APPLIED]


async def test_of_duplicates_in_one_batch_the_newest_is_kept_and_each_gets_a_fate(
    engine: AsyncEngine, vpd: str
) -> None:
    batch = [fact(vpd, 1, name="a"), fact(vpd, 3, name="c"), fact(vpd, 2, name="b"), fact(vpd, 3, name="c")]
    assert await save(engine, *batch) == [Fate.SUPERSEDED, Fate.SUPERSEDED, Fate.SUPERSEDED, Fate.APPLIED]
    assert await live(engine, vpd) == [fact(vpd, 3, name="c")]


async def test_fates_stand_in_the_order_of_the_facts_whatever_the_order_of_the_keys(
    engine: AsyncEngine, vpd: str
) -> None:
    await save(engine, fact(vpd, 5, key="m", name="held"), fact(vpd, 1, key="a", name="same"))
    batch = [fact(vpd, 2, key="z"), fact(vpd, 2, key="m"), fact(vpd, 2, key="a", name="same")]
    assert await save(engine, *batch) == [Fate.APPLIED, Fate.SUPERSEDED, Fate.UNCHANGED]


async def test_a_deletion_removes_every_slice_of_its_key_and_nothing_of_another(engine: AsyncEngine, vpd: str) -> None:
    await save(engine, fact(vpd, 1, 1, begin="2026-01-01"), fact(vpd, 1, 2, begin="2026-02-01"), fact(vpd, 1, key="8"))
    await remove(engine, deletion(vpd, 2))
    assert [found.key for found in await live(engine, vpd)] == ["8"]


async def test_a_deletion_that_comes_before_an_older_fact_still_stands(engine: AsyncEngine, vpd: str) -> None:
    await remove(engine, deletion(vpd, 5))
    assert await save(engine, fact(vpd, 4)) == [Fate.SUPERSEDED]
    assert await live(engine, vpd) == []
    assert await save(engine, fact(vpd, 6, name="back")) == [Fate.APPLIED]
    assert await live(engine, vpd) == [fact(vpd, 6, name="back")]


async def test_an_older_deletion_neither_removes_a_newer_fact_nor_weakens_a_newer_deletion(
    engine: AsyncEngine, vpd: str
) -> None:
    await save(engine, fact(vpd, 5))
    await remove(engine, deletion(vpd, 4))
    assert len(await live(engine, vpd)) == 1
    await remove(engine, deletion(vpd, 9), deletion(vpd, 8))
    await remove(engine, deletion(vpd, 7))
    assert await save(engine, fact(vpd, 8)) == [Fate.SUPERSEDED]
    assert await live(engine, vpd) == []


async def test_deletions_tell_whom_they_concern_and_of_no_one_elses_trust(engine: AsyncEngine, vpd: str) -> None:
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
    assert await live(engine, vpd) == [fact(vpd, 1, name="mine")]
    assert await live(engine, other) == []


async def test_an_empty_batch_is_nothing(engine: AsyncEngine) -> None:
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
async def test_hostile_text_is_kept_to_the_letter_in_every_column(engine: AsyncEngine, vpd: str, said: str) -> None:
    short = said[:500]  # an index entry of PostgreSQL holds 2,700 bytes
    kept = Fact(f"{vpd}{short}", short, short, short, short, Version(short, 1, 1), {said: said, "list": [said, None]})
    assert await save(engine, kept) == [Fate.APPLIED]
    assert await live(engine, kept.vpd, short) == [kept]
    assert await save(engine, Fact(kept.vpd, short, short, short, short, Version(short, 2, 1), kept.data)) == [
        Fate.UNCHANGED
    ]
    await remove(engine, Deletion(kept.vpd, short, short, Version(short, 3, 1)))
    assert await live(engine, kept.vpd, short) == []


async def test_text_that_postgresql_cannot_hold_fails_for_good_and_is_not_waited_for(
    engine: AsyncEngine, vpd: str
) -> None:
    with pytest.raises(DBAPIError) as caught:
        await save(engine, fact(vpd, 1, name="a\0b"))
    assert not is_transient(caught.value)


@dataclass(frozen=True)
class Said:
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
def deliveries(draw: st.DrawFn) -> tuple[list[Said], list[list[Said]]]:
    """A history, and one way it may be delivered: any order, any duplicates, any batches."""
    history = [Said(number, *line) for number, line in enumerate(draw(lines), start=1)]
    again = draw(st.lists(st.sampled_from(history), max_size=6))
    order = draw(st.permutations(history + again))
    cuts = sorted(draw(st.sets(st.integers(1, len(order)), max_size=4)))
    return history, [order[start:end] for start, end in itertools.pairwise([0, *cuts, len(order)]) if start < end]


def place(said: Said) -> tuple[int, int]:
    """File and line: files of three lines each."""
    return divmod(said.version, 3)


def alive(history: list[Said]) -> dict[tuple[str, str], tuple[tuple[int, int], str]]:
    """The reference model: a slice's newest upsert is live unless a newer deletion of its key follows."""
    standing: dict[tuple[str, str], tuple[tuple[int, int], str]] = {}
    for said in history:
        if said.deleted:
            standing = {at: what for at, what in standing.items() if at[0] != said.key}
        else:
            standing[said.key, said.begin] = (place(said), said.name)
    return standing


@settings(max_examples=80, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(told=deliveries())
async def test_a_history_leaves_the_same_live_facts_in_any_order_with_any_duplicates_and_batches(
    engine: AsyncEngine, told: tuple[list[Said], list[list[Said]]]
) -> None:
    history, batches = told
    trust = f"history {next(_trusts)}"
    for batch in batches:
        async with engine.begin() as connection:
            await FACTS.delete(connection, [deletion(trust, *place(s), key=s.key) for s in batch if s.deleted])
            written = [fact(trust, *place(s), key=s.key, begin=s.begin, name=s.name) for s in batch if not s.deleted]
            fates = await FACTS.save(connection, written)
            assert len(fates) == len(written)
    found = {(f.key, f.slice): (f.version.order, f.data["name"]) for f in await live(engine, trust)}
    assert found == alive(history)


async def test_replicas_that_store_the_same_keys_at_once_do_not_deadlock_and_the_newest_stands(
    engine: AsyncEngine, vpd: str
) -> None:
    dice = random.Random(7)
    versions = list(range(1, 41))
    dice.shuffle(versions)

    async def replica(number: int) -> None:
        batch = [fact(vpd, number, key=f"{key}", name=str(number)) for key in range(20)]
        dice.shuffle(batch)
        gone = [deletion(f"{vpd} gone", one.version.file_no, key=one.key) for one in batch]
        async with engine.begin() as connection:
            await FACTS.save(connection, batch)
        async with engine.begin() as connection:
            await FACTS.delete(connection, gone)

    await asyncio.gather(*(replica(number) for number in versions))
    assert [(found.key, found.version.file_no) for found in await live(engine, vpd)] == sorted(
        (str(key), 40) for key in range(20)
    )
    assert await save(engine, *(fact(f"{vpd} gone", 39, key=f"{key}") for key in range(20))) == [Fate.SUPERSEDED] * 20
