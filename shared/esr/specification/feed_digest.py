"""Tells whether an edit of a profile may change what ESR's full and changes files say.

A profile's digest has parts, with spaces between them: the settings as written, the values that it takes from lines,
and for each layout its number of columns and the places of those that it uses.
"""

import hashlib
import json
from collections.abc import Collection, Mapping
from typing import Any, Final

from shared.esr.specification.layout import Kind, RecordLayout
from shared.esr.specification.syntax import Syntax

_FOR_ALL_KINDS: Final = ("extends", "physical", "lists")
_BY_LAYOUT: Final = ("records", "meaning", "routing", "kinds_records")
FEED_ABILITIES: Final = ("feed", "renews_in_place", "leaves_with_last_assignment")


def digest_feed_settings(written: Mapping[str, Any], kinds: Mapping[str, Kind]) -> str:
    """Return a digest of the settings about the feed, as the trust wrote them, so that no upgrade changes it."""
    feed = {code: kind for code, kind in kinds.items() if kind.is_feed}
    others = (kinds.keys() | _list_layouts(kinds)) - feed.keys() - _list_layouts(feed)
    settings = {name: written.get(name) for name in _FOR_ALL_KINDS}
    for name in (*_BY_LAYOUT, "kinds"):
        settings[name] = {key: value for key, value in (written.get(name) or {}).items() if key not in others}
    settings["abilities"] = [(written.get("abilities") or {}).get(name) for name in FEED_ABILITIES]
    return digest(settings)


def describe_layout(layout: RecordLayout, used: Collection[str], syntax: Syntax, rules: object) -> tuple[object, str]:
    """Return what decides the values of a layout's lines, and its number of columns with the places of those in use.

    Lengths, lists and mandatory columns decide only whether a line fails.
    """
    columns = {place: column for place, column in enumerate(layout.columns) if column.name in used}
    forms = [(column.name, column.type if column.is_date else column.scale) for column in columns.values()]
    dates = (syntax.dates.pattern, syntax.timestamps.pattern, syntax.null_timestamp, syntax.open_end_dates)
    text = (syntax.encoding, syntax.delimiter, syntax.quoting, dict(syntax.signs))
    return (layout.code, forms, dates, text, repr(rules)), ".".join(map(str, (len(layout.columns), *columns)))


def alters_values(before: str, after: str) -> bool:
    """Return whether an edit, between two digests, may change a value that the bridge keeps from a line.

    Columns that only move because an unused one has come or gone do not: no line had both numbers of columns.
    """
    old, new = before.split(), after.split()
    if old[0] == new[0]:
        return False
    if old[1:2] != new[1:2]:
        return True
    layouts = zip(old[2:], new[2:], strict=True)
    return any(first != second and first.partition(".")[0] == second.partition(".")[0] for first, second in layouts)


def digest(value: object) -> str:
    """Return a digest of settings."""
    return hashlib.sha256(json.dumps(_sort_keys(value), default=str).encode()).hexdigest()[:32]


def _list_layouts(kinds: Mapping[str, Kind]) -> set[str]:
    return {layout for kind in kinds.values() for layout in (kind.header, kind.trailer, *kind.records) if layout}


def _sort_keys(value: object) -> object:
    """YAML's keys need not be text, which ``json`` could not sort."""
    if isinstance(value, dict):
        return {str(key): _sort_keys(value[key]) for key in sorted(value, key=str)}
    return [_sort_keys(item) for item in value] if isinstance(value, list) else value
