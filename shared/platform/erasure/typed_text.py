"""Removes erased people from the reasons, notes and tickets that are filed under something else."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

from sqlalchemy import Column, ColumnClause, TableClause, Text, cast, column, select, table, text, update
from sqlalchemy.dialects.postgresql import JSONB
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.platform.erasure.mentions import Details, Mentions

TYPED_KEYS: Final = ("why", "reason", "note", "ticket", "source")
"""The keys in a JSON column whose values someone typed."""

_HAS_TYPED_KEY: Final = f'"({"|".join(TYPED_KEYS)})"'
_ALLOW_ERASING: Final = text("SELECT set_config('esrbridge.erasing', 'on', true)")
_TABLES_WITH_REASONS: Final = text("""
SELECT c.relname FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
WHERE c.relnamespace = to_regnamespace(:schema) AND c.relkind = 'r' AND a.attname = 'why' ORDER BY 1
""")


async def redact_typed_text(
    connection: AsyncConnection, schema: str, declared: Sequence[Column[Any]], vpd: str, people: Iterable[list[Details]]
) -> None:
    """Redact the declared columns, and every column ``why`` of the schema, so that a new one cannot be forgotten."""
    mentions = [Mentions(records) for records in people]
    if not mentions:
        return

    def redact(typed: str) -> str:
        for person in mentions:
            typed = person.redact(typed)
        return typed

    names = await connection.scalars(_TABLES_WITH_REASONS, {"schema": schema})
    reasons = [table(name, column("vpd", Text), column("why", Text), schema=schema) for name in names]
    await connection.execute(_ALLOW_ERASING)
    for source in reasons:
        await _redact_column(connection, source, source.c.why, vpd, redact)
    for typed in declared:
        await _redact_column(connection, typed.table, typed, vpd, redact)


async def _redact_column(
    connection: AsyncConnection, source: TableClause, typed: ColumnClause[Any], vpd: str, redact: Callable[[str], str]
) -> None:
    is_json = isinstance(typed.type, JSONB)
    has_text = cast(typed, Text).regexp_match(_HAS_TYPED_KEY) if is_json else typed != ""
    for before in (await connection.scalars(select(typed).where(source.c.vpd == vpd, has_text).distinct())).all():
        after = _redact_value(before, redact, is_typed=not is_json)
        if after != before:
            await connection.execute(update(source).where(source.c.vpd == vpd, typed == before).values({typed: after}))


def _redact_value(value: object, redact: Callable[[str], str], *, is_typed: bool) -> object:
    if isinstance(value, dict):
        return {key: _redact_value(item, redact, is_typed=key in TYPED_KEYS) for key, item in value.items()}
    if isinstance(value, list):
        return [_redact_value(item, redact, is_typed=is_typed) for item in value]
    return redact(value) if is_typed and isinstance(value, str) else value
