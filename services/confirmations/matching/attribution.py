"""Attributes each confirmation to a completion file: the one named by the preceding ``CFH``.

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
    rows = list(await connection.execute(_ANSWERS, params | {"after": after, "upto": upto, "lines": sorted(lines)}))
    changed: list[tuple[int, Any]] = []
    may_fall = False
    for row in rows:
        header = _preceding_header(row.line, headers) if row.line <= upto else None
        if header is None:
            attribution.waiting.append((*key, row.line))
            continue
        if row.head != header.line:
            changed.append((row.line, header))
            if row.head:
                may_fall = True
                attribution.pairs.add((key[0], row.sent_file, row.reference))
        attribution.pairs.add((key[0], header.sent_file, row.reference))
    if changed:
        attribution.writes.append((_ATTRIBUTE, params | _columns(changed)))
    if stored.complete:
        # Erasure deletes lines that were counted, so a count falls only if lines have moved to another header.
        attribution.writes.append((_UPDATE_SEEN_COUNTS, params | {"may_fall": may_fall}))
    if upto != stored.prefix:
        attribution.writes.append((_SET_PREFIX, params | {"prefix": upto}))
    attribution.files |= {(key[0], header.sent_file) for header in headers if stored.complete or header.line in lines}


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


def _preceding_header(line: int, headers: Sequence[Row[Any]]) -> Row[Any] | None:
    return next((header for header in reversed(headers) if header.line < line), None)


def _columns(changed: Sequence[tuple[int, Any]]) -> dict[str, Any]:
    return {
        "line": [line for line, _ in changed],
        "sent_file": [header.sent_file for _, header in changed],
        "head": [header.line for _, header in changed],
        "void": [header.status == DUPLICATE_STATUS for _, header in changed],
    }


_LOCK: Final = text("SELECT prefix, complete FROM confirmations.cmc_files WHERE (vpd, file) = (:vpd, :file) FOR UPDATE")

_RECEIVED_LINES: Final = text(
    "SELECT line FROM confirmations.answers WHERE (vpd, file) = (:vpd, :file) AND line > :prefix UNION ALL "
    "SELECT line FROM confirmations.file_answers WHERE (vpd, file) = (:vpd, :file) AND line > :prefix ORDER BY 1 "
    "LIMIT :most"
)

_HEADERS: Final = text(
    "SELECT line, sent_file, status FROM confirmations.file_answers WHERE (vpd, file) = (:vpd, :file) ORDER BY line"
)

_ANSWERS: Final = text(
    "SELECT line, reference, sent_file, head FROM confirmations.answers WHERE (vpd, file) = (:vpd, :file) "
    "AND ((line > :after AND line <= :upto) OR line = ANY(CAST(:lines AS int[]))) ORDER BY line"
)

_ATTRIBUTE: Final = text(
    "UPDATE confirmations.answers a SET sent_file = t.sent_file, head = t.head, void = t.void, fits = false "
    "FROM unnest(CAST(:line AS int[]), CAST(:sent_file AS text[]), CAST(:head AS int[]), CAST(:void AS boolean[])) "
    "AS t(line, sent_file, head, void) WHERE (a.vpd, a.file, a.line) = (:vpd, :file, t.line)"
)

_SET_PREFIX: Final = text("UPDATE confirmations.cmc_files SET prefix = :prefix WHERE (vpd, file) = (:vpd, :file)")

_UPDATE_SEEN_COUNTS: Final = text(
    "UPDATE confirmations.file_answers h SET "
    "seen_success = greatest(s.success, CASE WHEN NOT :may_fall THEN h.seen_success END), "
    "seen_warned = greatest(s.warned, CASE WHEN NOT :may_fall THEN h.seen_warned END), "
    "seen_failed = greatest(s.failed, CASE WHEN NOT :may_fall THEN h.seen_failed END) "
    "FROM (SELECT head, count(*) FILTER (WHERE status = 'SUCCESS') AS success, "
    "count(*) FILTER (WHERE status = 'SUCCESS' AND kind = 'WARNING') AS warned, "
    "count(*) FILTER (WHERE status <> 'SUCCESS') AS failed FROM confirmations.answers "
    "WHERE (vpd, file) = (:vpd, :file) AND head > 0 GROUP BY head) s "
    "WHERE (h.vpd, h.file, h.line) = (:vpd, :file, s.head)"
)
