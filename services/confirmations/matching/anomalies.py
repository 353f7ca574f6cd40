"""Stores anomalies in confirmations and resolves those that no longer apply. ``monitor`` publishes them."""

# ruff: noqa: S608 - statements are made of constants

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from sqlalchemy import Row, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.domain import MatchResult
from services.confirmations.schema import FINDINGS
from shared.codes import ConfirmationCode as C

ReferenceKey = tuple[str, str, str]
"""A (trust, completion file, reference) tuple."""

LineKey = tuple[str, str, int]
"""A (trust, confirmation file, line) tuple."""

UNMATCHED_CODES: Final = (C.C101, C.C102, C.C103, C.C108, C.C113, C.C114)
"""Codes reported for a confirmation while it matches nothing."""

_ITEM_CODES: Final = (C.C104, C.C105, C.C106, C.C111, C.C112)
_HEADER_CODES: Final = (C.C107, C.C109, C.C110)


async def save_item_anomalies(connection: AsyncConnection, results: Mapping[ReferenceKey, MatchResult]) -> None:
    """Store the anomalies of matched confirmations, and resolve those that no longer apply."""
    detected: dict[tuple[str, str, int, str], dict[str, Any]] = {}
    checked: list[LineKey] = []
    for (vpd, sent_file, reference), result in results.items():
        if not result.items:
            continue
        checked += [(vpd, version.file, version.line) for version in result.fates]
        for version, reason in result.findings:
            detected[vpd, version.file, version.line, reason] = {
                "file_no": version.file_no, "reference": reference, "sent_file": sent_file,
            }  # fmt: skip
    await _sync_anomalies(connection, checked, detected, _ITEM_CODES)


async def save_search_anomalies(connection: AsyncConnection, findings: Sequence[tuple[Row[Any], str]]) -> None:
    """Replace the anomalies of lines that were placed, each with its code or none. Matching then adds its own."""
    detected = {
        (row.vpd, row.file, row.line, reason): {
            "file_no": row.file_no, "reference": row.reference, "sent_file": row.sent_file,
        }
        for row, reason in findings
        if reason
    }  # fmt: skip
    checked = [(row.vpd, row.file, row.line) for row, _ in findings]
    await _sync_anomalies(connection, checked, detected, (*UNMATCHED_CODES, *_ITEM_CODES))


async def save_header_anomalies(
    connection: AsyncConnection, findings: Mapping[LineKey, tuple[Row[Any], set[str]]]
) -> None:
    """Store and resolve the anomalies of file confirmations, and mark their files as known."""
    detected = {
        (*line, reason): {"file_no": row.file_no, "reference": "", "sent_file": row.sent_file}
        for line, (row, codes) in findings.items()
        for reason in codes
    }
    await _sync_anomalies(connection, list(findings), detected, _HEADER_CODES)
    newly_known = [line for line, (row, _) in findings.items() if not row.known]
    if newly_known:
        await connection.execute(_MARK_KNOWN, _line_columns(newly_known))
        await resolve_anomalies(connection, newly_known, UNMATCHED_CODES)


async def _sync_anomalies(
    connection: AsyncConnection,
    checked: Sequence[LineKey],
    detected: Mapping[tuple[str, str, int, str], dict[str, Any]],
    kinds: Sequence[str],
) -> None:
    if checked:
        stored = {
            tuple(row) for row in await connection.execute(_UNRESOLVED, _line_columns(checked) | {"kinds": list(kinds)})
        }
        resolved = sorted(stored - set(detected))
        for vpd, file, line, reason in resolved:
            await connection.execute(_resolve_statement((vpd, file, line), [reason]))
        for key in sorted(set(detected) - stored):
            names = dict(zip(("vpd", "file", "line", "reason"), key, strict=True))
            statement = insert(FINDINGS).values(names | detected[key] | {"stands": True})
            primary = ["vpd", "file", "line", "reason"]
            await connection.execute(statement.on_conflict_do_update(index_elements=primary, set_={"stands": True}))


async def resolve_anomalies(connection: AsyncConnection, lines: Sequence[LineKey], reasons: Sequence[str]) -> None:
    """Mark the anomalies with these codes on these lines as resolved."""
    for line in lines:
        await connection.execute(_resolve_statement(line, reasons))


def _resolve_statement(line: LineKey, reasons: Sequence[str]) -> Any:  # noqa: ANN401 - a statement
    """Build the statement that resolves anomalies. One resolved before it is published is never reported."""
    conditions = (FINDINGS.c.vpd == line[0], FINDINGS.c.file == line[1], FINDINGS.c.line == line[2])
    return update(FINDINGS).where(*conditions, FINDINGS.c.reason.in_(reasons)).values(stands=False)


def _line_columns(lines: Iterable[LineKey]) -> dict[str, Any]:
    ordered = sorted(set(lines))
    return {name: [line[index] for line in ordered] for index, name in enumerate(("vpd", "file", "line"))}


_OF_LINES: Final = "unnest(CAST(:vpd AS text[]), CAST(:file AS text[]), CAST(:line AS int[])) AS t(vpd, file, line)"

_MARK_KNOWN: Final = text(
    f"UPDATE confirmations.file_answers h SET known = true FROM {_OF_LINES} "
    "WHERE (h.vpd, h.file, h.line) = (t.vpd, t.file, t.line)"
)

_UNRESOLVED: Final = text(
    f"SELECT f.vpd, f.file, f.line, f.reason FROM confirmations.findings f JOIN {_OF_LINES} USING (vpd, file, line) "
    "WHERE f.stands AND f.reason = ANY(CAST(:kinds AS text[]))"
)
