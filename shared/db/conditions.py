"""SQL conditions that SQLAlchemy does not provide, and a way to check many in one statement."""

from collections.abc import Iterable
from datetime import datetime
from functools import lru_cache
from typing import Any, Final

from sqlalchemy import ARRAY, Column, ColumnElement, TextClause, any_, cast, text
from sqlalchemy.ext.asyncio import AsyncConnection

ALWAYS: Final = "true"
NEVER: Final = "false"


def one_of(column: Column[Any], values: Iterable[object]) -> ColumnElement[bool]:
    """Return ``column = ANY(array)``, which is one parameter and one statement for any number of values."""
    return column == any_(cast(list(values), ARRAY(column.type)))


def has_rows(table: str, where: str = ALWAYS) -> str:
    """Return the SQL condition that a table has such a row, for any trust. ``where`` may use :now and :today."""
    return f"EXISTS (SELECT FROM {table} WHERE {where})"


def any_of(*conditions: str) -> str:
    """Return the SQL condition that at least one of these holds."""
    return f"({' OR '.join(conditions)})"


def has_trust_rows(table: str, where: str = ALWAYS) -> str:
    """Return the SQL condition that a table has such a row for the trust that is given to ``check_conditions``."""
    return has_rows(table, f"vpd = :vpd AND ({where})")


async def check_condition(connection: AsyncConnection, condition: str, now: datetime) -> bool:
    """Return whether an SQL condition holds."""
    return (await check_conditions(connection, [condition], now))[condition]


async def check_conditions(
    connection: AsyncConnection, conditions: Iterable[str], now: datetime, vpd: str = ""
) -> dict[str, bool]:
    """Return whether each SQL condition holds, using one statement.

    Most queries of a one-shot run would find nothing, and asking first saves a round trip for each of them.
    """
    asked = sorted({*conditions} - {ALWAYS, NEVER})
    answers = await connection.scalar(_build_query(tuple(asked)), {"now": now, "today": now.date(), "vpd": vpd})
    return {ALWAYS: True, NEVER: False} | dict(zip(asked, answers, strict=True))


@lru_cache(maxsize=256)
def _build_query(conditions: tuple[str, ...]) -> TextClause:
    return text(f"SELECT CAST(ARRAY[{', '.join(conditions)}] AS boolean[])")
