"""Queries used in matching. Callers must hold the locks of the completion files concerned."""

# ruff: noqa: S608 - statements are made of constants

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Final

from sqlalchemy import Row, and_, bindparam, select, text, tuple_, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.domain import (
    FileConfirmation,
    ItemOutcome,
    RecordConfirmation,
    RecordContent,
    RecordCounts,
    SentItem,
    parse_outcome,
)
from services.confirmations.locks import FILE_KEY, FileKey
from services.confirmations.matching import anomalies
from services.confirmations.matching.anomalies import ReferenceKey
from services.confirmations.schema import ITEMS, UNKNOWN_COUNT
from shared.db.bulk import build_unnest, execute_bulk, execute_in_key_order
from shared.facts import Version

IS_ERASED: Final = """(a.person_id = '' AND (
    (a.reference = '' AND a.employee_number = '' AND a.position = 0)
    OR EXISTS (SELECT FROM confirmations.sent_files s WHERE (s.vpd, s.sent_file) = (a.vpd, a.sent_file)
        AND s.sent > (SELECT count(*) FROM confirmations.items i WHERE (i.vpd, i.sent_file) = (s.vpd, s.sent_file))
        AND a.position <= s.sent AND NOT EXISTS (SELECT FROM confirmations.items i
            WHERE (i.vpd, i.sent_file) = (a.vpd, a.sent_file)
            AND (i.position = a.position OR i.employee_number = nullif(a.employee_number, ''))))))"""
"""SQL condition: the line ``a``, which has no item, is about a person who was erased before ESR answered.

Either screening has left nothing that identifies it, or it points at a gap in a file that has lost items.
"""

WITHOUT_DETAILS: Final = "employee_number = '', esr_record_id = '', message_text = ''"
"""SQL assignments for such a line. Screening recognises only those that have a person ID."""


def row_to_item(row: Row[Any]) -> SentItem:
    """Convert a row to an item."""
    outcome = ItemOutcome(row.state, row.code, row.warning, row.esr_record_id)
    version = Version(row.answer_file, row.answer_no, row.answer_line)
    return SentItem(row.position, row.change, outcome, version, row.own, _row_to_content(row))


def _row_to_content(row: Row[Any]) -> RecordContent:
    return RecordContent(row.person_id, row.employee_number, row.competence_id, row.competence_name, row.achieved_on)


def row_to_header(row: Row[Any]) -> FileConfirmation:
    """Convert a row to a file confirmation."""
    counts = (row.success, row.warned, row.failed, row.listed)
    return FileConfirmation(
        Version(row.file, row.file_no, row.line),
        row.status,
        row.code,
        RecordCounts(*(None if count == UNKNOWN_COUNT else count for count in counts)),
        RecordCounts(row.seen_success, row.seen_warned, row.seen_failed, row.seen_lines),
        row.complete,
        row.has_unmatched_lines,
    )


def row_to_confirmation(row: Row[Any]) -> RecordConfirmation:
    """Convert a row to a line."""
    version = Version(row.file, row.file_no, row.line)
    outcome = parse_outcome(row.status, row.kind, row.code, row.esr_record_id)
    return RecordConfirmation(version, outcome, row.position, row.record_type, _row_to_content(row), row.void)


async def load_references(
    connection: AsyncConnection, pairs: Collection[ReferenceKey]
) -> tuple[dict[ReferenceKey, list[Row[Any]]], dict[ReferenceKey, list[RecordConfirmation]]]:
    """Return the items (locked) and the confirmations for each reference in a file."""
    ordered = sorted(pairs)
    items: dict[ReferenceKey, list[Row[Any]]] = defaultdict(list)
    answers: dict[ReferenceKey, list[RecordConfirmation]] = defaultdict(list)
    for row in await execute_bulk(connection, _ITEMS, _REFERENCE_KEY, ordered):
        items[row.vpd, row.sent_file, row.reference].append(row)
    for row in await execute_bulk(connection, _ANSWERS, _REFERENCE_KEY, ordered):
        answers[row.vpd, row.sent_file, row.reference].append(row_to_confirmation(row))
    return items, answers


async def load_headers(
    connection: AsyncConnection, files: Iterable[FileKey], checked_vpds: Collection[str] = ()
) -> list[Row[Any]]:
    """Return every summary of these completion files. Unmatched lines are looked for only in ``checked_vpds``."""
    return list(await execute_bulk(connection, _HEADERS, FILE_KEY, sorted(set(files)), checked=list(checked_vpds)))


async def files_with_confirmed_records(connection: AsyncConnection, files: Iterable[FileKey]) -> set[FileKey]:
    """Return the completion files with at least one individually confirmed record."""
    return {(row.vpd, row.sent_file) for row in await execute_bulk(connection, _CONFIRMED, FILE_KEY, sorted(files))}


async def list_unconfirmed_items(
    connection: AsyncConnection, file: FileKey, settled_by: Version, after: int, limit: int
) -> list[Row[Any]]:
    """Return a file's items that have no confirmation of their own and were not resolved by ``settled_by``."""
    query = (
        select(ITEMS.c.position, ITEMS.c.reference)
        .where(
            ITEMS.c.vpd == file[0],
            ITEMS.c.sent_file == file[1],
            ITEMS.c.position > after,
            ~ITEMS.c.own,
            tuple_(ITEMS.c.answer_file, ITEMS.c.answer_line) != (settled_by.file, settled_by.line),
        )
        .order_by(ITEMS.c.position)
    )
    return list(await connection.execute(query.limit(limit)))


async def save_items(connection: AsyncConnection, rows: Sequence[dict[str, Any]]) -> None:
    """Store the items' outcomes."""
    if rows:
        keys = ("vpd", "sent_file", "position")
        statement = (
            update(ITEMS)
            .where(and_(*(ITEMS.c[name] == bindparam(f"of_{name}") for name in keys)))
            .values({name: bindparam(f"to_{name}") for name in rows[0] if name not in keys})
        )
        params = [{f"{'of' if name in keys else 'to'}_{name}": value for name, value in row.items()} for row in rows]
        await connection.execute(statement, params)


async def add_counts(connection: AsyncConnection, counts: Mapping[FileKey, Counter[str]]) -> None:
    """Increment the confirmed and refused counts of completion files."""
    rows = {file: (states["confirmed"], states["rejected"]) for file, states in counts.items()}
    await execute_in_key_order(connection, _COUNT, (*FILE_KEY, "confirmed", "refused"), rows)


async def mark_matched(connection: AsyncConnection, pairs: Collection[ReferenceKey]) -> None:
    """Mark the confirmations of these references as matched."""
    rows = await execute_bulk(connection, _MARK_MATCHED, _REFERENCE_KEY, sorted(pairs))
    reported = [(row.vpd, row.file, row.line) for row in rows if row.told]
    await anomalies.resolve_anomalies(connection, reported, anomalies.UNMATCHED_CODES)


_REFERENCE_KEY: Final = (*FILE_KEY, "reference")
_OF_PAIRS: Final = f"JOIN {build_unnest(*_REFERENCE_KEY)} USING (vpd, sent_file, reference)"
_OF_FILES: Final = f"JOIN {build_unnest(*FILE_KEY)} USING (vpd, sent_file)"

_ITEMS: Final = text(
    f"SELECT i.* FROM confirmations.items i {_OF_PAIRS} ORDER BY i.vpd, i.sent_file, i.position FOR UPDATE OF i"
)

_ANSWERS: Final = text(f"SELECT a.* FROM confirmations.answers a {_OF_PAIRS} ORDER BY a.vpd, a.file, a.line")

_HEADERS: Final = text(f"""
SELECT h.*, c.complete AND NOT EXISTS (SELECT FROM confirmations.answers a
        WHERE (a.vpd, a.file) = (h.vpd, h.file) AND a.search = 'due') AS complete,
    c.complete AND h.vpd = ANY(CAST(:checked AS text[])) AND EXISTS (SELECT FROM confirmations.answers a
        WHERE (a.vpd, a.file) = (h.vpd, h.file) AND a.head IN (0, h.line) AND CASE
            WHEN a.fits THEN EXISTS (SELECT FROM confirmations.findings f WHERE f.stands
                AND (f.vpd, f.file, f.line) = (a.vpd, a.file, a.line) AND f.reason IN ('C105', 'C111', 'C112'))
            ELSE a.search <> '' OR NOT {IS_ERASED} END) AS has_unmatched_lines
FROM confirmations.file_answers h {_OF_FILES}
JOIN confirmations.cmc_files c ON (c.vpd, c.file) = (h.vpd, h.file) ORDER BY h.vpd, h.file, h.line
""")

_CONFIRMED: Final = text(
    f"SELECT t.vpd, t.sent_file FROM {build_unnest(*FILE_KEY)} "
    "WHERE EXISTS (SELECT FROM confirmations.items i WHERE (i.vpd, i.sent_file) = (t.vpd, t.sent_file) "
    "AND i.own AND i.state = 'confirmed')"
)

_COUNT: Final = text(
    "UPDATE confirmations.sent_files f SET confirmed = f.confirmed + t.confirmed, refused = f.refused + t.refused "
    f"FROM {build_unnest(*FILE_KEY, confirmed='int', refused='int')} "
    "WHERE (f.vpd, f.sent_file) = (t.vpd, t.sent_file)"
)

_MARK_MATCHED: Final = text(
    f"UPDATE confirmations.answers a SET fits = true FROM {build_unnest(*_REFERENCE_KEY)} "
    "WHERE (a.vpd, a.sent_file, a.reference) = (t.vpd, t.sent_file, t.reference) AND NOT a.fits "
    "RETURNING a.vpd, a.file, a.line, a.told AND a.search = '' AS told"
)
