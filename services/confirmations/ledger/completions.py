"""The completion ledger: each completion from the LMS's report to its status, with items and confirmations."""

# ruff: noqa: S608 - statements are made of constants

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, Final

from sqlalchemy import Row, literal, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.deadlines import due_at
from services.confirmations.schema import COMPLETIONS, DIFFERENCES, ITEMS
from services.confirmations.stats import FILE_ORDER
from services.confirmations.store import describe_item
from services.confirmations.texts import ITEM_TEXTS, show_text
from shared.config import TrustConfig
from shared.contracts.attention.answers import CompletionStatus
from shared.contracts.choices import MAX_COMPLETION_HISTORIES
from shared.contracts.completions import confirmations as contract
from shared.contracts.completions.confirmation_codes.descriptions import describe_code
from shared.db.bulk import build_unnest, execute_bulk

CompletionKey = tuple[str, str]
"""Identifies a completion within a trust by (person ID, key)."""

_UNKNOWN: Final = CompletionStatus(
    verdict="unknown", state="unknown", code="", text="Its state is not known yet.", next="Try again in a moment."
)
"""Stands until ``outbound`` has said where the completion is."""


async def load_ledger(
    connection: AsyncConnection,
    vpd: str,
    filters: Mapping[str, Sequence[str]],
    trust: TrustConfig | None = None,
    after: str = "",
    limit: int = MAX_COMPLETION_HISTORIES,
    *,
    reveal: bool = False,
) -> contract.LedgerPage:
    """Return a page of completions by person and key, and the next cursor (empty after the last page).

    ``filters`` may hold person_id, key, reference and sent_file. Raises ValueError if ``after`` is not a valid cursor.
    """
    keys, cursor = await _page_keys(connection, vpd, filters, after, limit)
    completions = await _load_completions(connection, vpd, keys)
    items = await _load_items(connection, vpd, keys, trust or TrustConfig(vpd=vpd), reveal=reveal)
    differences = await _load_differences(connection, vpd, keys)
    return contract.LedgerPage(
        completions=[_ledger_entry(key, completions.get(key), items[key], differences[key]) for key in keys],
        next=cursor,
    )


async def _page_keys(
    connection: AsyncConnection, vpd: str, filters: Mapping[str, Sequence[str]], after: str, limit: int
) -> tuple[list[CompletionKey], str]:
    """Return a page of matching completion keys, including completions known only from an item."""
    cursor = tuple(after.split("~", 1)) if after else ("", "")
    if len(cursor) != 2:
        raise ValueError("invalid page cursor")
    matches: set[CompletionKey] = set()
    tables = [ITEMS] if {"reference", "sent_file"} & set(filters) else [ITEMS, COMPLETIONS]
    for table in tables:
        query = (
            select(table.c.person_id, table.c.key)
            .where(
                table.c.vpd == vpd,
                tuple_(table.c.person_id, table.c.key) > tuple_(literal(cursor[0]), literal(cursor[1])),
                *(table.c[name].in_(values) for name, values in filters.items()),
            )
            .distinct()
            .order_by(table.c.person_id, table.c.key)
            .limit(limit)
        )
        matches |= {(row.person_id, row.key) for row in await connection.execute(query)}
    keys = sorted(matches)[:limit]
    return keys, "~".join(keys[-1]) if len(keys) == limit else ""


async def _load_completions(
    connection: AsyncConnection, vpd: str, keys: Sequence[CompletionKey]
) -> dict[CompletionKey, Row[Any]]:
    query = select(COMPLETIONS).where(
        COMPLETIONS.c.vpd == vpd, tuple_(COMPLETIONS.c.person_id, COMPLETIONS.c.key).in_(keys)
    )
    return {(row.person_id, row.key): row for row in await connection.execute(query)}


async def _load_items(
    connection: AsyncConnection, vpd: str, keys: Sequence[CompletionKey], trust: TrustConfig, *, reveal: bool
) -> dict[CompletionKey, list[contract.LedgerItem]]:
    query = select(ITEMS, ITEM_TEXTS).where(ITEMS.c.vpd == vpd, tuple_(ITEMS.c.person_id, ITEMS.c.key).in_(keys))
    rows = list(await connection.execute(query.order_by(*ITEMS.c[FILE_ORDER], ITEMS.c.position)))
    answers = await _load_confirmations(connection, vpd, rows, reveal=reveal)
    grouped: dict[CompletionKey, list[contract.LedgerItem]] = defaultdict(list)
    for row in rows:
        item = contract.LedgerItem(
            **dict(describe_item(row, reveal=reveal)),
            due_at=due_at(trust.calendar, trust.completions.answer_days, row.sent_on),
            answers=answers[row.sent_file, row.reference],
        )
        if row.code:
            item.words = contract.CodeExplanation(**describe_code(row.code))
        grouped[row.person_id, row.key].append(item)
    return grouped


async def _load_confirmations(
    connection: AsyncConnection, vpd: str, rows: Sequence[Row[Any]], *, reveal: bool
) -> dict[tuple[str, str], list[contract.RecordConfirmation]]:
    pairs = sorted({(row.sent_file, row.reference) for row in rows})
    grouped: dict[tuple[str, str], list[contract.RecordConfirmation]] = defaultdict(list)
    for row in await execute_bulk(connection, _ANSWERS, ("sent_file", "reference"), pairs, vpd=vpd):
        shown = show_text([row.message_text], reveal=reveal)
        grouped[row.sent_file, row.reference].append(contract.RecordConfirmation(**row._asdict(), text=shown))
    return grouped


async def _load_differences(
    connection: AsyncConnection, vpd: str, keys: Sequence[CompletionKey]
) -> dict[CompletionKey, list[contract.FullFileDifference]]:
    query = select(DIFFERENCES).where(
        DIFFERENCES.c.vpd == vpd, tuple_(DIFFERENCES.c.person_id, DIFFERENCES.c.key).in_(keys)
    )
    grouped: dict[CompletionKey, list[contract.FullFileDifference]] = defaultdict(list)
    for row in await connection.execute(query.order_by(DIFFERENCES.c.file_no, DIFFERENCES.c.reference)):
        grouped[row.person_id, row.key].append(contract.FullFileDifference(**row._asdict()))
    return grouped


def _ledger_entry(
    key: CompletionKey,
    row: Row[Any] | None,
    items: list[contract.LedgerItem],
    differences: list[contract.FullFileDifference],
) -> contract.CompletionHistory:
    return contract.CompletionHistory(
        person_id=key[0],
        key=key[1],
        completed=contract.LmsCompletion(**row._asdict()) if row and row.revision else None,
        withdrawn=contract.Withdrawal(reason=row.withdrawn_reason) if row and row.withdrawn > row.revision else None,
        withheld=contract.Withholding(code=row.withheld_code) if row and row.withheld else None,
        items=items,
        differences=differences,
        now=_UNKNOWN,
    )


_ANSWERS: Final = text(
    "SELECT a.sent_file, a.reference, a.file, a.line, a.position, a.record_type AS type, a.status, a.kind AS level, "
    "a.code, a.esr_record_id, a.message_text, ARRAY(SELECT f.reason FROM confirmations.findings f "
    "WHERE (f.vpd, f.file, f.line) = (a.vpd, a.file, a.line) AND f.stands ORDER BY 1) AS odd "
    f"FROM confirmations.answers a JOIN {build_unnest('sent_file', 'reference')} "
    "USING (sent_file, reference) WHERE a.vpd = :vpd ORDER BY a.file_no, a.line"
)
