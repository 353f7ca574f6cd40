"""Collects the dead letters of a plan, and predicts the result of each."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import msgspec
from sqlalchemy import select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters.checking import Schemas
from services.console.dead_letters.forecast import Forecast, Known, forecast, forecast_discard
from services.console.dead_letters.search import Search, first, order
from services.console.schema import LETTERS, LINE_FATES
from shared.accounting import Block, Fate, block_of
from shared.clock import Clock
from shared.db.conditions import one_of

STRETCH: Final = 1_000
"""Dead letters that are collected, discarded or reopened in one transaction."""

NO_SEARCH: Final[dict[str, Any]] = {"none": True}
"""Stored instead of a search when dead letters were selected by id."""


@dataclass(frozen=True, slots=True)
class Stretch:
    """The progress of collecting: the total, counts by forecast, ids examined and the last id collected."""

    total: int
    expected: dict[str, int]
    seen: int
    last: str
    ended: bool


class Collector:
    """Adds dead letters to plans in chunks. The caller holds the operation's lock."""

    def __init__(self, clock: Clock, schemas: Schemas) -> None:
        self._clock = clock
        self._schemas = schemas

    async def add_some(self, connection: AsyncConnection, row: store.AnyRow) -> Stretch:
        """Add the next chunk of dead letters to a plan, each with its forecast."""
        search = None if row.selection == NO_SEARCH else msgspec.convert(row.selection, Search)
        letters = await (self._named(connection, row) if search is None else self._found(connection, row, search))
        counted = Counter(row.expected)
        if letters:
            told = await self._forecasts(connection, row, letters)
            await _add(connection, row, letters, told)
            counted.update(one.expected for one in told.values())
        seen = row.collected + STRETCH
        ended = seen >= len(row.ids) if search is None else len(letters) < STRETCH
        last = letters[-1].id if letters else row.after
        return Stretch(row.total + len(letters), dict(counted), seen, last, ended)

    async def _named(self, connection: AsyncConnection, row: store.AnyRow) -> Sequence[store.AnyRow]:
        wanted = row.ids[row.collected : row.collected + STRETCH]
        found = select(LETTERS).where(store.these(row.vpd, wanted))
        rows: Sequence[store.AnyRow] = (await connection.execute(found.order_by(*order(Search())))).all()
        return rows

    async def _found(self, connection: AsyncConnection, row: store.AnyRow, search: Search) -> Sequence[store.AnyRow]:
        """Return the next matches, excluding dead letters that arrived after the plan was created."""
        more = [LETTERS.c.first_at <= row.created_at]
        if row.ids:
            more.append(one_of(LETTERS.c.id, row.ids))
        last = await store.find(connection, row.vpd, row.after) if row.after else None
        return await first(connection, row.vpd, search, self._clock.now(), last, STRETCH, *more)

    async def _forecasts(
        self, connection: AsyncConnection, row: store.AnyRow, letters: Sequence[store.AnyRow]
    ) -> dict[str, Forecast]:
        fates = await _fates(connection, row.vpd, letters)
        newest = await _newest_applied(connection, row.vpd, sorted({one.subject for one in letters if one.subject}))
        judge = forecast if row.kind == "replay" else forecast_discard
        return {
            one.id: judge(
                Known(
                    state=one.state,
                    code=one.code,
                    queue=one.queue,
                    edited_since=one.edits > one.sent_edits,
                    hold_until=one.hold_until,
                    fate=fates.get((one.file, one.line), Fate.PENDING),
                    newer=newest.get(one.subject, (0, 0)) > (one.file_no, one.line),
                    findings=self._schemas.check(store.message_of(one)),
                ),
                self._clock.now(),
            )
            for one in letters
        }


async def _add(
    connection: AsyncConnection, row: store.AnyRow, letters: Sequence[store.AnyRow], told: Mapping[str, Forecast]
) -> None:
    await connection.execute(
        _ADD,
        {
            "vpd": row.vpd,
            "operation": row.id,
            "total": row.total,
            "letter": [one.id for one in letters],
            "replay": [one.replay for one in letters],
            "edits": [one.edits for one in letters],
            "line": [one.line for one in letters],
            "expected": [told[one.id].expected for one in letters],
            "because": [told[one.id].because for one in letters],
        },
    )


async def _fates(connection: AsyncConnection, vpd: str, letters: Sequence[store.AnyRow]) -> dict[tuple[str, int], Fate]:
    """Return the outcomes received so far for these dead letters' lines."""
    keys = sorted({(one.file, block_of(one.line)) for one in letters if one.line})
    query_ = select(LINE_FATES).where(LINE_FATES.c.vpd == vpd, tuple_(LINE_FATES.c.file, LINE_FATES.c.block).in_(keys))
    rows = (await connection.execute(query_)).all() if keys else []
    blocks = {(row.file, row.block): Block(row.block, bytearray(row.cells)) for row in rows}
    return {
        (one.file, one.line): blocks[one.file, block_of(one.line)].get(one.line).fate
        for one in letters
        if one.line and (one.file, block_of(one.line)) in blocks
    }


async def _newest_applied(connection: AsyncConnection, vpd: str, subjects: Sequence[str]) -> dict[str, tuple[int, int]]:
    """Return the newest version of each record that failed and was later applied."""
    if not subjects:
        return {}
    query_ = select(LETTERS.c.subject, LETTERS.c.file_no, LETTERS.c.line).where(
        LETTERS.c.vpd == vpd,
        LETTERS.c.subject != "",
        one_of(LETTERS.c.subject, subjects),
        LETTERS.c.state == "resolved",
        LETTERS.c.outcome.in_(("applied", "unchanged")),
    )
    newest: dict[str, tuple[int, int]] = {}
    for row in await connection.execute(query_):
        newest[row.subject] = max(newest.get(row.subject, (0, 0)), (row.file_no, row.line))
    return newest


_ADD: Final = text(
    "INSERT INTO console.operation_letters (vpd, operation, place, letter, replay, edits, line, expected, because, "
    "state) SELECT :vpd, :operation, :total + t.place, t.letter, t.replay, t.edits, t.line, t.expected, t.because, "
    "'waiting' FROM unnest(CAST(:letter AS text[]), CAST(:replay AS int[]), CAST(:edits AS int[]), "
    "CAST(:line AS int[]), CAST(:expected AS text[]), CAST(:because AS text[])) WITH ORDINALITY "
    "AS t(letter, replay, edits, line, expected, because, place)"
)
