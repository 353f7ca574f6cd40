"""Stores line outcomes in blocks, which are locked in key order and updated in the effect's transaction."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.accounting import Block, Fate, LineFate, Range, block_of, by_block

FileKey = tuple[str, str]
"""(trust, file name)."""

LAST_BLOCK: Final = 2**31 - 1
"""The largest value that the column can hold, far beyond any file."""


@dataclass(frozen=True, slots=True)
class OutcomeChange:
    """A line whose outcome changed."""

    file: FileKey
    before: Fate
    after: LineFate


class OutcomeLedger:
    """Reads and writes line outcomes in one schema's ``line_fates`` table."""

    def __init__(self, schema: str) -> None:
        self._lock = text(_LOCK.format(schema=schema))
        self._lookup = text(_LOOKUP.format(schema=schema))
        self._write = text(_WRITE.format(schema=schema))
        self._read = text(_READ.format(schema=schema))
        self._read_one = text(_READ_ONE.format(schema=schema))

    async def decide(
        self, connection: AsyncConnection, fates: Iterable[tuple[FileKey, int, Fate]]
    ) -> dict[FileKey, list[LineFate]]:
        """Record outcomes as the owner of the lines; return the stored outcomes of these lines, by file."""
        by_block_key: dict[tuple[str, str, int], list[tuple[int, Fate]]] = defaultdict(list)
        for (vpd, file), line, fate in fates:
            by_block_key[vpd, file, block_of(line)].append((line, fate))
        blocks = await self._lock_blocks(connection, list(by_block_key))
        results: dict[FileKey, list[LineFate]] = defaultdict(list)
        for (vpd, file, index), lines in by_block_key.items():
            block = blocks[vpd, file, index]
            results[vpd, file] += [block.decide(line, fate) for line, fate in lines]
        await self._save(connection, blocks)
        return results

    async def adopt(
        self, connection: AsyncConnection, published: Iterable[tuple[FileKey, LineFate]]
    ) -> list[OutcomeChange]:
        """Apply outcomes that the lines' owners published; return those that changed something."""
        by_block_key: dict[tuple[str, str, int], list[LineFate]] = defaultdict(list)
        for (vpd, file), outcome in published:
            by_block_key[vpd, file, block_of(outcome.line)].append(outcome)
        blocks = await self._lock_blocks(connection, list(by_block_key))
        changes: list[OutcomeChange] = []
        for (vpd, file, index), lines in by_block_key.items():
            for outcome in lines:
                before = blocks[vpd, file, index].adopt(outcome)
                if before is not None:
                    changes.append(OutcomeChange((vpd, file), before.fate, outcome))
        await self._save(connection, blocks)
        return changes

    async def adopt_ranges(
        self, connection: AsyncConnection, published: Iterable[tuple[FileKey, Range]]
    ) -> dict[FileKey, Counter[Fate]]:
        """Apply published outcome ranges; return the change in each file's counts."""
        by_block_key: dict[tuple[str, str, int], list[Range]] = defaultdict(list)
        for (vpd, file), span in published:
            for index, part in by_block(span):
                by_block_key[vpd, file, index].append(part)
        blocks = await self._lock_blocks(connection, list(by_block_key))
        changes: dict[FileKey, Counter[Fate]] = defaultdict(Counter)
        for (vpd, file, index), spans in by_block_key.items():
            for span in spans:
                replaced = blocks[vpd, file, index].adopt_range(span)
                changes[vpd, file][Fate(span[2])] += replaced.total()
                changes[vpd, file].subtract(replaced)
        await self._save(connection, blocks)
        return changes

    async def get_outcomes(
        self, connection: AsyncConnection, lines: Iterable[tuple[FileKey, int]]
    ) -> dict[tuple[FileKey, int], Fate]:
        """Return the outcomes of lines of any files, omitting lines that have none."""
        by_block_key: dict[tuple[str, str, int], list[int]] = defaultdict(list)
        for (vpd, file), line in lines:
            by_block_key[vpd, file, block_of(line)].append(line)
        if not by_block_key:
            return {}
        outcomes: dict[tuple[FileKey, int], Fate] = {}
        for row in await connection.execute(self._lookup, _key_columns(list(by_block_key))):
            block = Block(row.block, row.cells)
            for line in by_block_key[row.vpd, row.file, row.block]:
                outcomes[(row.vpd, row.file), line] = block.fate(line)
        return outcomes

    async def list_blocks(self, connection: AsyncConnection, file: FileKey) -> list[Block]:
        """Return every block of a file that contains an outcome."""
        rows = await connection.execute(self._read, {"vpd": file[0], "file": file[1]})
        return [Block(row.block, bytearray(row.cells)) for row in rows]

    async def get_block(self, connection: AsyncConnection, file: FileKey, line: int) -> Block | None:
        """Return the block that contains a line; None if none of its lines has an outcome."""
        if block_of(line) > LAST_BLOCK:
            return None
        result = await connection.execute(self._read_one, {"vpd": file[0], "file": file[1], "block": block_of(line)})
        row = result.first()
        return Block(row.block, bytearray(row.cells)) if row else None

    async def _lock_blocks(
        self, connection: AsyncConnection, keys: Sequence[tuple[str, str, int]]
    ) -> dict[tuple[str, str, int], Block]:
        if not keys:
            return {}
        columns = _key_columns(sorted(keys))
        rows = await connection.execute(self._lock, columns | {"cells": bytes(Block.empty(0).cells)})
        return {(row.vpd, row.file, row.block): Block(row.block, bytearray(row.cells)) for row in rows}

    async def _save(self, connection: AsyncConnection, blocks: dict[tuple[str, str, int], Block]) -> None:
        if blocks:
            await connection.execute(
                self._write,
                {
                    "vpd": [vpd for vpd, _, _ in blocks],
                    "file": [file for _, file, _ in blocks],
                    "block": [index for _, _, index in blocks],
                    "cells": [bytes(block.cells) for block in blocks.values()],
                },
            )


def _key_columns(keys: Sequence[tuple[str, str, int]]) -> dict[str, list[str] | list[int]]:
    return {"vpd": [key[0] for key in keys], "file": [key[1] for key in keys], "block": [key[2] for key in keys]}


_KEYS: Final = "unnest(CAST(:vpd AS text[]), CAST(:file AS text[]), CAST(:block AS int[])) AS t(vpd, file, block)"

_LOCK: Final = (
    "INSERT INTO {schema}.line_fates AS f (vpd, file, block, cells) "
    f"SELECT t.vpd, t.file, t.block, CAST(:cells AS bytea) FROM {_KEYS} ORDER BY 1, 2, 3 "
    "ON CONFLICT (vpd, file, block) DO UPDATE SET cells = f.cells RETURNING vpd, file, block, cells"
)
"""Creates the missing blocks. The update changes nothing, but it locks and returns the others."""

_LOOKUP: Final = (
    f"SELECT f.vpd, f.file, f.block, f.cells FROM {_KEYS} CROSS JOIN LATERAL ("
    "SELECT * FROM {schema}.line_fates f WHERE (f.vpd, f.file, f.block) = (t.vpd, t.file, t.block) LIMIT 1) f"
)

_WRITE: Final = (
    "UPDATE {schema}.line_fates f SET cells = t.cells FROM unnest(CAST(:vpd AS text[]), CAST(:file AS text[]), "
    "CAST(:block AS int[]), CAST(:cells AS bytea[])) AS t(vpd, file, block, cells) "
    "WHERE (f.vpd, f.file, f.block) = (t.vpd, t.file, t.block) AND f.cells <> t.cells"
)

_READ: Final = "SELECT block, cells FROM {schema}.line_fates WHERE vpd = :vpd AND file = :file ORDER BY block"

_READ_ONE: Final = "SELECT block, cells FROM {schema}.line_fates WHERE vpd = :vpd AND file = :file AND block = :block"
