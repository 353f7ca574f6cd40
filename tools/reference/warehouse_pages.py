"""Generates the reference of the warehouse's tables and of the feed, from their declarations."""

from collections.abc import Iterator
from datetime import date
from inspect import getdoc
from typing import Final, get_args, get_type_hints

from esrbridge.settings.docstrings import read_field_docs
from shared.contracts.warehouse.feed import FeedEventType
from shared.warehouse.tables import TABLES, Table
from tools.reference.markdown import format_codes, read_template, render_page, render_prose, render_table

_TYPES: Final[dict[object, str]] = {str: "text", int: "integer", bool: "boolean", date: "date", date | None: "date"}


def render_tables() -> str:
    """Return ``docs/reference/tables.md``."""
    blocks = [read_template("tables.md")]
    for name, table in TABLES.items():
        introduction = f"{getdoc(table.row)} Key: {format_codes(table.key)}."
        columns = render_table(("Column", "Type", "Meaning"), _list_columns(table))
        blocks += [f"### `{name}`", render_prose(introduction), columns]
    return render_page("Tables for a warehouse", "`shared/warehouse/tables.py`", blocks)


def render_feed() -> str:
    """Return ``docs/reference/feed.md``."""
    meanings = read_field_docs(FeedEventType)
    types = render_table(("Type", "Meaning"), [(f"`{kind}`", meanings[kind.name]) for kind in FeedEventType])
    return render_page(
        "A trust's feed of events", "`shared/contracts/warehouse/feed.py`", [read_template("feed.md"), types]
    )


def _list_columns(table: Table) -> Iterator[tuple[str, str, str]]:
    for name, annotation in get_type_hints(table.row, include_extras=True).items():
        kind, meaning = get_args(annotation)
        yield f"`{name}`", _TYPES[kind], meaning
