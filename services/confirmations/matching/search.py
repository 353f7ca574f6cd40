"""Searches for the items of lines that do not give both a reference and a file's name, and stores the two on them.

Such a line's ``search`` is ``due`` until its file is complete, and then ``found`` or ``missed``. It is due again when
an item arrives that it may be about, so the order of arrival does not matter. Callers must hold the trust's lock.
"""

# ruff: noqa: S608 - statements are made of constants

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.matching import anomalies
from services.confirmations.matching.anomalies import ReferenceKey
from services.confirmations.matching.placement import (
    AnswerLine,
    Candidate,
    CandidateIndex,
    Placement,
    is_in_sent_order,
    place_lines,
)
from services.confirmations.matching.queries import IS_ERASED, WITHOUT_DETAILS, row_to_confirmation, row_to_item
from shared import events
from shared.codes import ConfirmationCode as C
from shared.db.bulk import build_unnest, execute_bulk
from shared.esr.abilities import Abilities
from shared.facts import Version

BATCH_SIZE: Final = 2000
"""Due lines that are placed in one transaction."""

ORDER_SAMPLE_LINES: Final = 2000
"""How much of a file is read to see whether ESR answers in the order sent."""


@dataclass(slots=True)
class SearchResult:
    """What a search has changed."""

    found: set[ReferenceKey] = field(default_factory=set)
    vacated: set[ReferenceKey] = field(default_factory=set)
    """Items that have lost a line."""
    answer_files: set[str] = field(default_factory=set)


async def list_due_trusts(connection: AsyncConnection, vpds: Collection[str]) -> list[str]:
    """Return the trusts that have lines to place. It needs no lock."""
    return list(await connection.scalars(_DUE_TRUSTS, {"vpds": sorted(vpds)}))


async def mark_due(connection: AsyncConnection, vpd: str, sent: Sequence[events.CompletionSent]) -> None:
    """Have the lines that may be about these new items placed again."""
    files = sorted({event.sent_file for event in sent})
    await connection.execute(_MARK_DUE, _list_keys(sent) | {"vpd": vpd, "files": files})


async def place_due_lines(connection: AsyncConnection, vpd: str, abilities: Abilities) -> SearchResult:
    """Place a batch of due lines, and the others that compete for the same items."""
    rows = _by_version(await connection.execute(_DUE_LINES, {"vpd": vpd, "most": BATCH_SIZE}))
    if inexact := [row for row in rows.values() if not _row_to_line(row).is_exact]:
        keys = _list_keys(await _load_items(connection, vpd, inexact))
        rows |= _by_version(await connection.execute(_COMPETING_LINES, keys | {"vpd": vpd}))
    lines = [_row_to_line(row) for row in rows.values()]
    index = await _load_index(connection, vpd, rows.values())
    placements = place_lines(lines, index, abilities)
    trusted_files = {version.file for version, placement in placements.items() if placement.relies_on_order}
    if unordered := {file for file in trusted_files if not await _is_ordered(connection, vpd, file)}:
        placements = place_lines(lines, index, abilities, unordered)
    return await _save(connection, vpd, rows, placements)


async def _is_ordered(connection: AsyncConnection, vpd: str, file: str) -> bool:
    rows = list(await connection.execute(_FIRST_LINES, {"vpd": vpd, "file": file, "most": ORDER_SAMPLE_LINES}))
    return is_in_sent_order([_row_to_line(row) for row in rows], await _load_index(connection, vpd, rows))


async def _save(
    connection: AsyncConnection, vpd: str, rows: Mapping[Version, Row[Any]], placements: Mapping[Version, Placement]
) -> SearchResult:
    result = SearchResult()
    updates = []
    for version, row in rows.items():
        candidate = placements[version].candidate
        target = candidate or _row_to_line(row)
        has_moved = (target.sent_file, target.reference) != (row.sent_file, row.reference)
        if candidate and row.search == "found" and not has_moved:
            continue
        updates.append((row.file, row.line, target.sent_file, target.reference, "found" if candidate else "missed"))
        result.answer_files.add(row.file)
        if candidate:
            result.found.add((vpd, target.sent_file, target.reference))
        if has_moved and row.sent_file and row.reference:
            result.vacated.add((vpd, row.sent_file, row.reference))
    names = ("file", "line", "sent_file", "reference", "search")
    saved = _by_version(await execute_bulk(connection, _PLACE, names, updates, vpd=vpd))
    reasons = {version: placements[version].anomaly for version in saved}
    missed = [(version.file, version.line) for version, code in reasons.items() if code not in ("", C.C113)]
    erased = _by_version(await execute_bulk(connection, _DROP_ERASED, ("file", "line"), missed, vpd=vpd))
    findings = [(row, "" if version in erased else reasons[version]) for version, row in saved.items()]
    await anomalies.save_search_anomalies(connection, findings)
    return result


async def _load_index(connection: AsyncConnection, vpd: str, lines: Collection[Row[Any]]) -> CandidateIndex:
    return CandidateIndex(
        Candidate(row_to_item(row), row.reference, row.sent_file, row.file_number, row.sent_at)
        for row in await _load_items(connection, vpd, lines)
    )


async def _load_items(connection: AsyncConnection, vpd: str, lines: Collection[Row[Any]]) -> list[Row[Any]]:
    by_position: list[Row[Any]] = []
    others: list[Row[Any]] = []
    for row in lines:
        (by_position if row.names_file and row.position and row.lacks_reference else others).append(row)
    places = {
        "sent_file": [row.answered_file for row in by_position],
        "position": [row.position for row in by_position],
    }
    return list(await connection.execute(_ITEMS, _list_keys(others) | places | {"vpd": vpd}))


def _list_keys(sources: Sequence[Row[Any] | events.CompletionSent]) -> dict[str, Any]:
    return {name: sorted({getattr(source, name) for source in sources} - {""}) for name in _KEYS}


def _by_version(rows: Iterable[Row[Any]]) -> dict[Version, Row[Any]]:
    return {Version(row.file, row.file_no, row.line): row for row in rows}


def _row_to_line(row: Row[Any]) -> AnswerLine:
    return AnswerLine(
        row_to_confirmation(row),
        reference="" if row.lacks_reference else row.reference,
        names_file=row.names_file,
        sent_file=row.answered_file,
        has_summary=row.head > 0,
        received_at=row.received_at,
        last_sent_number=row.last_sent_number,
    )


_KEYS: Final = ("reference", "person_id", "employee_number")
_HAS_KEY: Final = " OR ".join(f"a.{name} = ANY(CAST(:{name} AS text[]))" for name in _KEYS)
_NAMES_FILE: Final = "(a.head > 0 OR a.named_file <> '' OR a.named_number > 0)"

_LINES: Final = f"""
SELECT a.*, c.received_at, c.last_sent_number, coalesce(named.sent_file, numbered.sent_file, '') AS answered_file,
    {_NAMES_FILE} AS names_file
FROM confirmations.answers a JOIN confirmations.cmc_files c ON (c.vpd, c.file) = (a.vpd, a.file)
LEFT JOIN confirmations.file_answers h ON (h.vpd, h.file, h.line) = (a.vpd, a.file, a.head) AND a.named_number = 0
LEFT JOIN confirmations.sent_files named ON named.vpd = a.vpd AND named.sent > 0
    AND named.sent_file = coalesce(nullif(a.named_file, ''), h.sent_file)
LEFT JOIN confirmations.sent_files numbered ON (numbered.vpd, numbered.file_number) = (a.vpd, nullif(a.named_number, 0))
WHERE a.vpd = :vpd AND a.search <> '' AND c.complete AND a.line <= c.prefix
"""
_DUE_LINES: Final = text(f"{_LINES} AND a.search = 'due' ORDER BY a.file, a.line LIMIT :most")
_FIRST_LINES: Final = text(f"{_LINES} AND a.file = :file ORDER BY a.line LIMIT :most")
_COMPETING_LINES: Final = text(f"{_LINES} AND ({_HAS_KEY})")

_DUE_TRUSTS: Final = text("""
SELECT t.vpd FROM unnest(CAST(:vpds AS text[])) AS t(vpd) WHERE EXISTS (
    SELECT FROM confirmations.answers a JOIN confirmations.cmc_files c USING (vpd, file)
    WHERE a.vpd = t.vpd AND a.search = 'due' AND c.complete AND a.line <= c.prefix)
""")

_MARK_DUE: Final = text(f"""
UPDATE confirmations.answers due SET search = 'due'
FROM ({_LINES} AND a.search = 'missed' AND {_NAMES_FILE}
    UNION ALL {_LINES} AND ({_HAS_KEY})) l
WHERE (due.vpd, due.file, due.line) = (l.vpd, l.file, l.line)
    AND (NOT l.names_file OR l.answered_file = ANY(CAST(:files AS text[])))
""")

_ITEMS: Final = text(f"""
SELECT a.* FROM confirmations.items a WHERE a.vpd = :vpd AND ({_HAS_KEY})
UNION SELECT a.* FROM confirmations.items a JOIN {build_unnest("sent_file", position="int")} USING (sent_file, position)
WHERE a.vpd = :vpd
""")

_PLACE: Final = text(f"""
UPDATE confirmations.answers a SET sent_file = t.sent_file, reference = t.reference, search = t.search, fits = false
FROM {build_unnest("file", "sent_file", "reference", "search", line="int")}
WHERE (a.vpd, a.file, a.line) = (:vpd, t.file, t.line)
RETURNING a.vpd, a.file, a.file_no, a.line, a.reference, a.sent_file
""")

_DROP_ERASED: Final = text(f"""
UPDATE confirmations.answers a SET fits = true, {WITHOUT_DETAILS} FROM {build_unnest("file", line="int")}
WHERE (a.vpd, a.file, a.line) = (:vpd, t.file, t.line) AND {IS_ERASED} RETURNING a.file, a.file_no, a.line
""")
