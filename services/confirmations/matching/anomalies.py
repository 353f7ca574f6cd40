"""Stores anomalies in confirmations and resolves those that no longer apply. ``monitor`` publishes them."""

# ruff: noqa: S608 - statements are made of constants

from collections.abc import Mapping, Sequence
from typing import Any, Final

from sqlalchemy import Row, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.domain import MatchResult
from services.confirmations.schema import FINDINGS
from shared.codes import ConfirmationCode as C
from shared.db.bulk import build_unnest, execute_bulk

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
    await execute_bulk(connection, _MARK_KNOWN, _LINE_KEY, sorted(newly_known))
    await resolve_anomalies(connection, newly_known, UNMATCHED_CODES)


async def _sync_anomalies(
    connection: AsyncConnection,
    checked: Sequence[LineKey],
    detected: Mapping[tuple[str, str, int, str], dict[str, Any]],
    kinds: Sequence[str],
) -> None:
    rows = await execute_bulk(connection, _UNRESOLVED, _LINE_KEY, sorted(set(checked)), kinds=list(kinds))
    stored = {tuple(row) for row in rows}
    for vpd, file, line, reason in sorted(stored - set(detected)):
        await resolve_anomalies(connection, [(vpd, file, line)], [reason])
    primary = (*_LINE_KEY, "reason")
    for key in sorted(set(detected) - stored):
        statement = insert(FINDINGS).values(dict(zip(primary, key, strict=True)) | detected[key] | {"stands": True})
        await connection.execute(statement.on_conflict_do_update(index_elements=primary, set_={"stands": True}))


async def resolve_anomalies(connection: AsyncConnection, lines: Sequence[LineKey], reasons: Sequence[str]) -> None:
    """Resolve the anomalies with these codes on these lines. One resolved before it is published is never reported."""
    for vpd, file, line in lines:
        statement = update(FINDINGS).filter_by(vpd=vpd, file=file, line=line).where(FINDINGS.c.reason.in_(reasons))
        await connection.execute(statement.values(stands=False))


_LINE_KEY: Final = ("vpd", "file", "line")
_OF_LINES: Final = build_unnest("vpd", "file", line="int")

_MARK_KNOWN: Final = text(
    f"UPDATE confirmations.file_answers h SET known = true FROM {_OF_LINES} "
    "WHERE (h.vpd, h.file, h.line) = (t.vpd, t.file, t.line)"
)

_UNRESOLVED: Final = text(
    f"SELECT f.vpd, f.file, f.line, f.reason FROM confirmations.findings f JOIN {_OF_LINES} USING (vpd, file, line) "
    "WHERE f.stands AND f.reason = ANY(CAST(:kinds AS text[]))"
)
