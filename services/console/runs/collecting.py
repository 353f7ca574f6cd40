"""Collects the dead letters of a plan, and predicts the result of each."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import msgspec
from sqlalchemy import select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters.forecast import Forecast, LetterFacts, forecast_discard, forecast_replay
from services.console.dead_letters.search import Search, get_sort_columns, list_matching
from services.console.dead_letters.validation import RecordValidator
from services.console.schema import LETTERS, LINE_FATES
from shared.accounting import Block, Fate, block_of
from shared.common.clock import Clock
from shared.db.bulk import execute_bulk
from shared.db.conditions import one_of

CHUNK_SIZE: Final = 1_000
"""Dead letters that are collected, discarded or reopened in one transaction."""

NO_SEARCH: Final[dict[str, Any]] = {"none": True}
"""Stored instead of a search when dead letters were selected by id."""


@dataclass(frozen=True, slots=True)
class CollectionProgress:
    """The progress of collecting: the total, counts by forecast, ids examined and the last id collected."""

    total: int
    expected: dict[str, int]
    seen: int
    last: str
    ended: bool


class PlanCollector:
    """Adds dead letters to plans in chunks. The caller holds the operation's lock."""

    def __init__(self, clock: Clock, schemas: RecordValidator) -> None:
        self._clock = clock
        self._schemas = schemas

    async def add_chunk(self, connection: AsyncConnection, row: store.AnyRow) -> CollectionProgress:
        """Add the next chunk of dead letters to a plan, each with its forecast."""
        seen = row.collected + CHUNK_SIZE
        if row.selection == NO_SEARCH:
            letters = await self._load_by_ids(connection, row)
            ended = seen >= len(row.ids)
        else:
            letters = await self._load_by_search(connection, row, msgspec.convert(row.selection, Search))
            ended = len(letters) < CHUNK_SIZE
        counts = Counter(row.expected)
        if letters:
            forecasts = await self._forecast_letters(connection, row, letters)
            await _insert_items(connection, row, letters, forecasts)
            counts.update(result.expected for result in forecasts.values())

        last = letters[-1].id if letters else row.after
        return CollectionProgress(row.total + len(letters), dict(counts), seen, last, ended)

    async def _load_by_ids(self, connection: AsyncConnection, row: store.AnyRow) -> Sequence[store.AnyRow]:
        ids = row.ids[row.collected : row.collected + CHUNK_SIZE]
        statement = select(LETTERS).where(store.match_ids(row.vpd, ids))
        rows: Sequence[store.AnyRow] = (await connection.execute(statement.order_by(*get_sort_columns(Search())))).all()
        return rows

    async def _load_by_search(
        self, connection: AsyncConnection, row: store.AnyRow, search: Search
    ) -> Sequence[store.AnyRow]:
        """Return the next matches, excluding dead letters that arrived after the plan was created."""
        conditions = [LETTERS.c.first_at <= row.created_at]
        if row.ids:
            conditions.append(one_of(LETTERS.c.id, row.ids))
        last = await store.find_letter(connection, row.vpd, row.after) if row.after else None
        return await list_matching(connection, row.vpd, search, self._clock.now(), last, CHUNK_SIZE, *conditions)

    async def _forecast_letters(
        self, connection: AsyncConnection, row: store.AnyRow, letters: Sequence[store.AnyRow]
    ) -> dict[str, Forecast]:
        outcomes = await _load_outcomes(connection, row.vpd, letters)
        newest = await _find_newest_applied(
            connection, row.vpd, sorted({letter.subject for letter in letters if letter.subject})
        )
        predict = forecast_replay if row.kind == "replay" else forecast_discard
        return {
            letter.id: predict(
                LetterFacts(
                    state=letter.state,
                    code=letter.code,
                    queue=letter.queue,
                    edited_since=letter.edits > letter.sent_edits,
                    hold_until=letter.hold_until,
                    fate=outcomes.get((letter.file, letter.line), Fate.PENDING),
                    newer=newest.get(letter.subject, (0, 0)) > (letter.file_no, letter.line),
                    findings=self._schemas.check(store.decode_current(letter)),
                ),
                self._clock.now(),
            )
            for letter in letters
        }


async def _insert_items(
    connection: AsyncConnection, row: store.AnyRow, letters: Sequence[store.AnyRow], forecasts: Mapping[str, Forecast]
) -> None:
    items = []
    for letter in letters:
        forecast = forecasts[letter.id]
        items.append((letter.id, letter.replay, letter.edits, letter.line, forecast.expected, forecast.because))
    columns = ("letter", "replay", "edits", "line", "expected", "because")
    await execute_bulk(connection, _ADD, columns, items, vpd=row.vpd, operation=row.id, total=row.total)


async def _load_outcomes(
    connection: AsyncConnection, vpd: str, letters: Sequence[store.AnyRow]
) -> dict[tuple[str, int], Fate]:
    """Return the outcomes received so far for these dead letters' lines."""
    keys = sorted({(letter.file, block_of(letter.line)) for letter in letters if letter.line})
    statement = select(LINE_FATES).where(
        LINE_FATES.c.vpd == vpd, tuple_(LINE_FATES.c.file, LINE_FATES.c.block).in_(keys)
    )
    rows = (await connection.execute(statement)).all() if keys else []
    blocks = {(row.file, row.block): Block(row.block, bytearray(row.cells)) for row in rows}
    return {
        (letter.file, letter.line): blocks[letter.file, block_of(letter.line)].get(letter.line).fate
        for letter in letters
        if letter.line and (letter.file, block_of(letter.line)) in blocks
    }


async def _find_newest_applied(
    connection: AsyncConnection, vpd: str, subjects: Sequence[str]
) -> dict[str, tuple[int, int]]:
    """Return the newest version of each record that failed and was later applied."""
    if not subjects:
        return {}
    statement = select(LETTERS.c.subject, LETTERS.c.file_no, LETTERS.c.line).where(
        LETTERS.c.vpd == vpd,
        LETTERS.c.subject != "",
        one_of(LETTERS.c.subject, subjects),
        LETTERS.c.state == "resolved",
        LETTERS.c.outcome.in_(("applied", "unchanged")),
    )
    newest: dict[str, tuple[int, int]] = {}
    for row in await connection.execute(statement):
        newest[row.subject] = max(newest.get(row.subject, (0, 0)), (row.file_no, row.line))
    return newest


_ADD: Final = text(
    "INSERT INTO console.operation_letters (vpd, operation, place, letter, replay, edits, line, expected, because, "
    "state) SELECT :vpd, :operation, :total + t.place, t.letter, t.replay, t.edits, t.line, t.expected, t.because, "
    "'waiting' FROM unnest(CAST(:letter AS text[]), CAST(:replay AS int[]), CAST(:edits AS int[]), "
    "CAST(:line AS int[]), CAST(:expected AS text[]), CAST(:because AS text[])) WITH ORDINALITY "
    "AS t(letter, replay, edits, line, expected, because, place)"
)
