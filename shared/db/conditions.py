"""SQL conditions that SQLAlchemy does not provide."""

from collections.abc import Iterable
from typing import Any

from sqlalchemy import ARRAY, Column, ColumnElement, any_, cast


def one_of(column: Column[Any], values: Iterable[object]) -> ColumnElement[bool]:
    """Return ``column = ANY(array)``, which is one parameter and one statement for any number of values."""
    return column == any_(cast(list(values), ARRAY(column.type)))
