"""Listing, searching and counting dead letters, with every combination of filters."""

import random
from collections import Counter
from collections.abc import AsyncIterator, Iterator, Mapping
from datetime import timedelta
from typing import Any, Final

import pytest
from alembic import command
from sqlalchemy import Connection, insert, select, text

from services.console import store
from services.console.dead_letters.grouping import MAX_COUNTED, count_open_by_code
from services.console.dead_letters.search import Search, Selection, list_page
from services.console.domain import STATES
from services.console.runs import operations, views
from services.console.schema import ITEMS, LETTERS
from services.console.web.pages.overview.night_summary import summarise_dead_letters as told_tonight
from shared.db.engine import make_engine
from shared.db.migrate import build_alembic_config
from tests.service.console.dead_letters.rig import NOON, VPD, DeadLetterRig, running_rig

RNG: Final = random.Random(8)
CODES: Final = ("R101", "R103", "R902")
QUEUES: Final = ("people.records", "competency.records")
TYPES: Final = ("person.upsert", "element.upsert")
FILTER_VALUES: Final[dict[str, tuple[Any, ...]]] = {
    "state": (*STATES, None),
    "code": (*CODES, "R111", ""),
    "queue": (*QUEUES, "", ""),
    "type": (*TYPES, "", ""),
    "cause": (f"R103:{QUEUES[0]}:{TYPES[0]}", "", "", ""),
    "file": ("F2", "", "", ""),
    "assignee": ("ann", "", "", ""),
    "unassigned": (True, False, False),
    "ticket": ("INC-1", "", "", ""),
    "held": (True, False, None, None),
    "since": (NOON + timedelta(minutes=20), None, None),
    "until": (NOON + timedelta(minutes=70), None, None),
}
"""The filter values from which random searches are built."""


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[DeadLetterRig]:
    async with running_rig(module_database, passwords) as new_rig:
        yield new_rig


def random_letter_row(number: int, vpd: str = VPD) -> dict[str, Any]:
    code, queue, type_ = RNG.choice(CODES), RNG.choice(QUEUES), RNG.choice(TYPES)
    failed_at = NOON + timedelta(minutes=RNG.randrange(90))
    return {
        "vpd": vpd,
        "id": f"{RNG.randrange(16**8):08x}{number:04x}",
        "state": RNG.choice(STATES),
        "queue": queue,
        "type": type_,
        "code": code,
        "reason": "a column is wrong",
        "stream": "feed",
        "file": f"F{number % 4}",
        "file_no": number % 4,
        "line": RNG.randrange(2, 30),
        "replay": 0,
        "failures": 1,
        "first_at": failed_at,
        "last_at": failed_at,
        "message": b"",
        "cause": store.make_cause(code, queue, type_),
        "assignee": RNG.choice(("", "ann", "bob")),
        "ticket": RNG.choice(("", "INC-1")),
        "hold_until": RNG.choice((None, NOON - timedelta(hours=1), NOON + timedelta(hours=1))),
    }


def matches(letter_row: Mapping[str, Any], search: Search) -> bool:
    """Whether a dead letter passes every filter: the reference implementation, without a database."""
    names = ("state", "code", "queue", "type", "cause", "file", "assignee", "ticket")
    held = bool(letter_row["hold_until"] and letter_row["hold_until"] > NOON)
    return (
        all(not getattr(search, name) or letter_row[name] == getattr(search, name) for name in names)
        and (not search.unassigned or not letter_row["assignee"])
        and search.held in (None, held)
        and (search.since is None or letter_row["first_at"] >= search.since)
        and (search.until is None or letter_row["first_at"] < search.until)
    )


def sort_key(letter_row: Mapping[str, Any], search: Search) -> tuple[Any, ...]:
    narrow = search.file or search.assignee or search.ticket
    if (search.since or search.until) and not narrow:
        return (letter_row["first_at"], letter_row["id"])
    return (letter_row["file_no"], letter_row["line"], letter_row["id"])


def searches() -> Iterator[Search]:
    yield from (Search(), Search(state=None), Search(state=None, code="R103"), Search(code="R111"))
    for _ in range(150):
        names = RNG.sample(sorted(FILTER_VALUES), RNG.randrange(1, 5))
        yield Search(**{name: RNG.choice(FILTER_VALUES[name]) for name in names})


async def test_paged_search_returns_each_match_once_and_in_order(rig: DeadLetterRig) -> None:
    own_letters = [random_letter_row(number) for number in range(160)]
    others = [random_letter_row(number, "992") for number in range(160)]
    async with rig.engine.begin() as connection:
        await connection.execute(insert(LETTERS), [*own_letters, *others])
    non_empty_searches = 0
    async with rig.engine.connect() as connection:
        for search in searches():
            expected = sorted(
                (letter_row for letter_row in own_letters if matches(letter_row, search)),
                key=lambda letter_row: sort_key(letter_row, search),
            )
            seen: list[str] = []
            while rows := await list_page(connection, VPD, search, NOON, after=seen[-1] if seen else "", limit=9):
                seen += [row.id for row in rows]
            assert seen == [letter_row["id"] for letter_row in expected], search
            non_empty_searches += bool(seen)
    assert non_empty_searches > 80


async def test_plan_from_a_search_in_any_state_predicts_each_letter(rig: DeadLetterRig) -> None:
    letters = await rig.create_letters(*["A!"] * 5)
    await rig.first_replica.operator().discard(VPD, letters[1], "not needed")
    selection = Selection(search=Search(state=None, code="R103", type="person.upsert"))
    plan = await rig.planner.plan(VPD, "replay", selection, "ann", "mended")
    assert [item.letter for item in await rig.items(plan.operation)] == letters
    assert plan.expected == {"apply": 4, "left_out": 1}


async def test_plan_predictions_add_up_across_chunks(rig: DeadLetterRig, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("services.console.runs.collecting.CHUNK_SIZE", 2)
    letters = await rig.create_letters(*["A!"] * 5)
    await rig.first_replica.operator().discard(VPD, letters[4], "not needed")
    plan = await rig.planner.plan(VPD, "replay", Selection(search=Search(state=None)), "ann", "mended")
    assert (plan.total, plan.expected) == (5, {"apply": 4, "left_out": 1})


@pytest.mark.parametrize("most", [1, 2, 3, 20_000])
async def test_plan_counts_are_exact_for_any_count_limit(
    rig: DeadLetterRig, monkeypatch: pytest.MonkeyPatch, most: int
) -> None:
    monkeypatch.setattr("services.console.runs.operations.FIRST_COUNT_LIMIT", most)
    await rig.create_letters(*["A!"] * 12)
    plan = await rig.planner.plan(VPD, "replay", Selection(search=Search()), "ann", "mended")
    number = plan.operation
    states = ["applied"] * 5 + ["failed"] * 3 + ["skipped"]
    async with rig.engine.begin() as connection:
        for position in range(13):
            if position:
                state = states[position - 1] if position <= len(states) else "waiting"
                this_item = (ITEMS.c.operation == number) & (ITEMS.c.place == position)
                await connection.execute(ITEMS.update().where(this_item).values(state=state))
            parameters = {"operation": number, "place": min(position, len(states))}
            await connection.execute(
                text("UPDATE console.operations SET place = :place WHERE id = :operation"), parameters
            )
            counts = Counter(await connection.scalars(select(ITEMS.c.state).where(ITEMS.c.operation == number)))
            assert await operations.count_items(connection, VPD, number) == dict(counts)
            assert (await views.get_operation(connection, VPD, number)).letters == dict(counts)


async def test_prefix_search_returns_two_letters_when_ambiguous(rig: DeadLetterRig) -> None:
    letter_rows = [
        random_letter_row(number) | {"id": letter_id}
        for number, letter_id in enumerate(("0abc1", "0abc2", "0abd", "0ab%", "f"))
    ]
    async with rig.engine.begin() as connection:
        await connection.execute(insert(LETTERS), letter_rows)
        for prefix, ids in (("0abc", ["0abc1", "0abc2"]), ("0abc2", ["0abc2"]), ("0abe", []), ("f", ["f"]), ("g", [])):
            assert [row.id for row in await store.find_by_prefix(connection, VPD, prefix)] == ids
        assert [row.id for row in await store.find_by_prefix(connection, VPD, "0ab%")] == ["0ab%"]
        assert await store.find_by_prefix(connection, "992", "0abc") == []


async def test_tonight_counts_by_code_and_marks_capped_counts(
    rig: DeadLetterRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("services.console.dead_letters.grouping.MAX_COUNTED", 3)
    kinds = [("R103", TYPES[0])] * 5 + [("R103", TYPES[1])] * 2 + [("R101", TYPES[0])] * 3
    letter_rows = [
        random_letter_row(number) | {"state": "open", "code": code, "cause": store.make_cause(code, QUEUES[0], type_)}
        for number, (code, type_) in enumerate(kinds)
    ]
    async with rig.engine.begin() as connection:
        await connection.execute(insert(LETTERS), letter_rows)
        assert await count_open_by_code(connection, VPD) == ({"R103": 5, "R101": 3}, frozenset({"R103"}))
    part = told_tonight({"R103": MAX_COUNTED, "R101": 3}, frozenset({"R103"}))
    assert part.facts == [("R103", "more than 20,000"), ("R101", 3)]


async def test_migration_backfills_the_predictions_of_existing_plans(database: str) -> None:
    admin = make_engine(database, name="test", pool=2)

    async def run_alembic(direction: str, revision: str) -> None:
        def run(connection: Connection) -> None:
            getattr(command, direction)(build_alembic_config("console", connection), revision)

        async with admin.begin() as connection:
            await connection.run_sync(run)

    async with admin.begin() as connection:
        await connection.exec_driver_sql("DROP SCHEMA console CASCADE")
        await connection.exec_driver_sql("CREATE SCHEMA console")
    await run_alembic("upgrade", "console_0004")
    item = (
        "INSERT INTO console.operation_letters (vpd, operation, place, letter, replay, edits, line, expected, because, "
        "state) SELECT '991', :operation, n, CAST(n AS text), 0, 0, n, "
        "CASE WHEN n < 3 THEN 'apply' ELSE 'unknown' END, '', 'waiting' FROM generate_series(1, 5) AS n"
    )
    plan = (
        "INSERT INTO console.operations (vpd, kind, state, who, why, created_at, selection, canary, per_second, "
        "allowed_percent, changed_at) VALUES ('991', 'replay', 'planned', 'ann', '', now(), '{}', 5, 5, 5, now()) "
        "RETURNING id"
    )
    async with admin.begin() as connection:
        number = await connection.scalar(text(plan))
        empty = await connection.scalar(text(plan))
        await connection.execute(text(item), {"operation": number})
    await run_alembic("upgrade", "head")
    async with admin.connect() as connection:
        rows = (await connection.execute(text("SELECT id, expected FROM console.operations"))).all()
    await admin.dispose()
    assert {row.id: row.expected for row in rows} == {number: {"apply": 2, "unknown": 3}, empty: {}}
