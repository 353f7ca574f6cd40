"""Attributes each line to its summary, which names a completion file: the nearest above it, or the file's only one.

Lines can arrive in any order, so this is certain only when all earlier lines have arrived or the file is complete.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from sqlalchemy import Row, TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.locks import FileKey

DUPLICATE_STATUS: Final = "DUPLICATE"
"""Status of a file confirmation whose records are ignored because they were confirmed earlier."""

MAX_LINES_PER_TRANSACTION: Final = 2000
"""Limits a transaction even if many lines were waiting for a missing one."""


@dataclass(slots=True)
class Attribution:
    """The result of attributing the lines of confirmation files."""

    pairs: set[tuple[str, str, str]] = field(default_factory=set)
    """(trust, completion file, reference) of the confirmations to match."""
    files: set[FileKey] = field(default_factory=set)
    """Completion files that were confirmed."""
    waiting: list[tuple[str, str, int]] = field(default_factory=list)
    """Lines that cannot be attributed yet."""
    unfinished_files: set[FileKey] = field(default_factory=set)
    """Confirmation files with more lines for another transaction."""
    writes: list[tuple[TextClause, dict[str, Any]]] = field(default_factory=list)
    """Statements to run once the completion files are also locked."""

    async def write(self, connection: AsyncConnection) -> None:
        """Run the deferred statements."""
        for statement, columns in self.writes:
            await connection.execute(statement, columns)


async def attribute_lines(
    connection: AsyncConnection, key: FileKey, lines: Collection[int], attribution: Attribution, *, first: bool = True
) -> None:
    """Attribute the confirmations in one file. ``lines`` are those just received.

    Locks the confirmation file and writes nothing. ``first`` is false when continuing a file listed in
    ``unfinished_files``.
    """
    params = {"vpd": key[0], "file": key[1]}
    stored = (await connection.execute(_LOCK, params)).one()
    upto, unfinished_files = await _extend_prefix(connection, params, stored.prefix, complete=stored.complete)
    if unfinished_files:
        attribution.unfinished_files.add(key)
    headers = list(await connection.execute(_HEADERS, params))
    late = [header.line for header in headers if first and header.line in lines and header.line <= stored.prefix]
    after = min([stored.prefix, *late])
    # Whether a summary is the only one, and so covers the lines above it, is known once the file is complete.
    above = headers[-1].line if headers and first and stored.complete else 0
    bounds = {"after": after, "upto": upto, "lines": sorted(lines), "above": above}
    rows = list(await connection.execute(_ANSWERS, params | bounds))
    summaries = [(row, _find_summary(row, headers, complete=stored.complete)) for row in rows if row.line <= upto]
    attribution.waiting += [(*key, row.line) for row in rows if row.line > upto]
    attribution.waiting += [(*key, header.line) for header in headers if not header.sent_file]
    for row, header in summaries:
        if header is None or _needs_search(row, header):
            attribution.waiting.append((*key, row.line))
        else:
            attribution.pairs |= {(key[0], file, row.reference) for file in (header.sent_file, row.sent_file) if file}
    changed = [(row, header) for row, header in summaries if row.head != (header.line if header else 0)]
    if changed:
        attribution.writes.append((_ATTRIBUTE, params | _columns(changed)))
    if stored.complete:
        may_fall = any(row.head for row, _ in changed)
        attribution.writes.append((_UPDATE_SEEN_COUNTS, {"vpd": key[0], "files": [key[1]], "may_fall": may_fall}))
    if upto != stored.prefix:
        attribution.writes.append((_SET_PREFIX, params | {"prefix": upto}))
    named = [header for header in headers if header.sent_file]
    attribution.files |= {(key[0], header.sent_file) for header in named if stored.complete or header.line in lines}


async def name_numbered_files(connection: AsyncConnection, vpds: Collection[str]) -> None:
    """Store the completion file's name on each summary that gives only its number, once that file is known."""
    await connection.execute(_NAME_FILES, {"vpds": list(vpds)})


async def recount_lines(connection: AsyncConnection, vpd: str, files: Collection[str]) -> set[FileKey]:
    """Count the lines of these files' summaries again, and return the completion files that they name."""
    named = await connection.scalars(_UPDATE_SEEN_COUNTS, {"vpd": vpd, "files": list(files), "may_fall": False})
    return {(vpd, sent_file) for sent_file in named if sent_file}


async def _extend_prefix(
    connection: AsyncConnection, params: dict[str, Any], prefix: int, *, complete: bool
) -> tuple[int, bool]:
    """Return the last line of the gapless prefix, and whether more lines may remain after this batch."""
    lines = list(
        await connection.scalars(_RECEIVED_LINES, params | {"prefix": prefix, "most": MAX_LINES_PER_TRANSACTION})
    )
    for line in lines:
        if line != prefix + 1 and not complete:
            return prefix, False
        prefix = line
    return prefix, len(lines) == MAX_LINES_PER_TRANSACTION


def _find_summary(row: Row[Any], headers: Sequence[Row[Any]], *, complete: bool) -> Row[Any] | None:
    possible = [header for header in headers if not _names_another_file(row, header)]
    only = possible[0] if complete and len(possible) == 1 else None
    return next((header for header in reversed(possible) if header.line <= row.line), only)


def _names_another_file(row: Row[Any], header: Row[Any]) -> bool:
    if header.named_number:
        return row.named_number not in (0, header.named_number)
    return row.named_file not in ("", header.sent_file)


def _needs_search(row: Row[Any], header: Row[Any] | None) -> bool:
    return bool(row.search or header is None or header.named_number or header.line > row.line)


def _columns(changed: Sequence[tuple[Row[Any], Row[Any] | None]]) -> dict[str, Any]:
    return {
        "line": [row.line for row, _ in changed],
        "head": [header.line if header else 0 for _, header in changed],
        "void": [header is not None and header.status == DUPLICATE_STATUS for _, header in changed],
        "sent_file": [header.sent_file if header else "" for _, header in changed],
        "searched": [_needs_search(row, header) for row, header in changed],
    }


_LOCK: Final = text("SELECT prefix, complete FROM confirmations.cmc_files WHERE (vpd, file) = (:vpd, :file) FOR UPDATE")

_RECEIVED_LINES: Final = text(
    "SELECT line FROM confirmations.answers WHERE (vpd, file) = (:vpd, :file) AND line > :prefix UNION ALL "
    "SELECT line FROM confirmations.file_answers WHERE (vpd, file) = (:vpd, :file) AND line > :prefix ORDER BY 1 "
    "LIMIT :most"
)

_HEADERS: Final = text("SELECT * FROM confirmations.file_answers WHERE (vpd, file) = (:vpd, :file) ORDER BY line")

_ANSWERS: Final = text("""
SELECT line, reference, sent_file, head, named_file, named_number, search FROM confirmations.answers
WHERE (vpd, file) = (:vpd, :file) AND ((line > :after AND line <= :upto) OR line = ANY(CAST(:lines AS int[]))
    OR (line < :above AND head NOT BETWEEN 1 AND line)) ORDER BY line
""")

_ATTRIBUTE: Final = text("""
UPDATE confirmations.answers a SET head = t.head, void = t.void, fits = false, told = a.told OR t.searched,
    sent_file = CASE WHEN t.searched THEN a.sent_file ELSE t.sent_file END,
    search = CASE WHEN t.searched THEN 'due' ELSE '' END
FROM unnest(CAST(:line AS int[]), CAST(:sent_file AS text[]), CAST(:head AS int[]), CAST(:void AS boolean[]),
    CAST(:searched AS boolean[])) AS t(line, sent_file, head, void, searched)
WHERE (a.vpd, a.file, a.line) = (:vpd, :file, t.line)
""")

_NAME_FILES: Final = text("""
UPDATE confirmations.file_answers h SET sent_file = s.sent_file FROM confirmations.sent_files s
WHERE h.vpd = ANY(CAST(:vpds AS text[])) AND h.sent_file = '' AND h.named_number > 0
    AND (s.vpd, s.file_number) = (h.vpd, h.named_number)
""")

_SET_PREFIX: Final = text("UPDATE confirmations.cmc_files SET prefix = :prefix WHERE (vpd, file) = (:vpd, :file)")

_UPDATE_SEEN_COUNTS: Final = text("""
WITH items AS (
    SELECT file, head, count(*) AS lines, bool_and(status = 'SUCCESS') AS loaded, bool_or(kind = 'WARNING') AS warned
    FROM confirmations.answers WHERE vpd = :vpd AND file = ANY(CAST(:files AS text[])) AND head > 0
    GROUP BY file, head, reference, CASE WHEN reference <> '' THEN 0 WHEN position > 0 THEN position ELSE -line END
), seen AS (
    SELECT h.file, h.line, coalesce(sum(i.lines), 0) AS lines, count(*) FILTER (WHERE i.loaded) AS success,
        count(*) FILTER (WHERE i.loaded AND i.warned) AS warned, count(*) FILTER (WHERE NOT i.loaded) AS failed
    FROM confirmations.file_answers h LEFT JOIN items i ON (i.file, i.head) = (h.file, h.line)
    WHERE h.vpd = :vpd AND h.file = ANY(CAST(:files AS text[])) GROUP BY h.file, h.line
), counted AS (
    UPDATE confirmations.file_answers h
    SET seen_lines = s.lines, seen_success = s.success, seen_warned = s.warned, seen_failed = s.failed FROM seen s
    WHERE (h.vpd, h.file, h.line) = (:vpd, s.file, s.line)
        AND (:may_fall OR s.lines >= greatest(h.seen_lines, h.seen_success + h.seen_failed))
)
SELECT sent_file FROM confirmations.file_answers WHERE vpd = :vpd AND file = ANY(CAST(:files AS text[]))
""")
"""Erasure deletes lines that were counted, so fewer lines are accepted only if some have moved to another summary."""
