"""Parses the value lists and record layouts in a profile's YAML. Raises ConfigurationError if invalid."""

import re
from collections.abc import Mapping

from shared.errors import ConfigurationError
from shared.esr.specification.layout import Column, RecordLayout, ValueList
from shared.esr.specification.yaml_source import Section

_COLUMN = re.compile(
    r"(?P<name>[a-z][a-z0-9_]*) (?P<type>[A-Z]+)(?:\((?P<length>[0-9]{1,6})(?:,(?P<scale>[0-9]{1,6}))?\))?"
    r" (?P<use>[A-Z])(?: @(?P<list>[a-z0-9_]+))?(?P<key> key)?(?: = ?(?P<constant>.+))?"
)
_SIZED_TYPES = frozenset({"X", "F", "N", "L"})
_DATE_TYPES = frozenset({"D", "T", "DT"})
RECORD_TYPE = re.compile(r"[A-Z0-9]+")
_ROUTING = re.compile(r"(?P<entity>[a-z][a-z_]*)\.(?P<action>upsert|delete)")
_NOT_ROUTED = "none"


def read_lists(section: Section) -> dict[str, ValueList]:
    """Read the value lists that columns refer to as ``@name``."""
    lists = {}
    for name in section:
        entry = section.section(name)
        entry.only(("values", "closed"))
        values = frozenset(entry.texts("values"))
        lists[name] = ValueList(name, values, entry.flag("closed", default=False))
    return lists


def read_records(section: Section, routing: Section, lists: Mapping[str, ValueList]) -> dict[str, RecordLayout]:
    """Read the record layouts, keyed by name.

    Layouts can share a code; for example, ``HDR_SHORT`` is a variant of ``HDR``.
    """
    records = {}
    for name in section:
        location = f"{section.place}, {name}"
        columns = _parse_columns(location, section.texts(name), lists)
        code = name.split("_", maxsplit=1)[0]
        if not RECORD_TYPE.fullmatch(code):
            raise ConfigurationError(f"{location}: a record type must contain only capital letters and digits.")
        is_typed = any(column.name == "record_type" for column in columns)
        if not is_typed:
            columns = (Column("record_type", "F", len(code), 0, "M", None, key=False), *columns)
        first = columns[0]
        if first.name != "record_type" or first.length < len(code):
            raise ConfigurationError(f"{location}: the first column must be record_type F({len(code)}) M.")
        key = tuple(column.name for column in columns if column.key)
        records[name] = RecordLayout(code, columns, key, _read_routing(routing, name), is_typed)
    for name in routing:
        if name not in records:
            raise ConfigurationError(f"{routing.place}: {name} is not a record in this profile.")
    _check_deletes(section.place, records)
    _reject_unused_lists(lists, records)
    return records


def _read_routing(routing: Section, name: str) -> str:
    if name not in routing:
        return ""
    routing_key = routing.text(name)
    if routing_key == _NOT_ROUTED:
        return ""
    if not _ROUTING.fullmatch(routing_key):
        raise ConfigurationError(
            f"{routing.place}: {name} must be a routing key such as person.upsert or person.delete, or none."
        )
    return routing_key


def _check_deletes(location: str, records: Mapping[str, RecordLayout]) -> None:
    """Check that each delete record has exactly one key column.

    A delete removes all date slices of one ID. Other delete semantics are not supported.
    """
    keys = {layout.routing: layout.key for layout in records.values() if layout.routing}
    for routing, key in keys.items():
        entity, _, action = routing.partition(".")
        upsert = keys.get(f"{entity}.upsert", key)
        if action == "delete" and entity != "completion" and (len(key) != 1 or upsert[:1] != key):
            raise ConfigurationError(
                f"{location}: the record for {routing} must have exactly one key column, which is the first key of "
                f"{entity}.upsert. A delete gives one ID and removes all its date slices."
            )


def _reject_unused_lists(lists: Mapping[str, ValueList], records: Mapping[str, RecordLayout]) -> None:
    used = {column.list.name for layout in records.values() for column in layout.columns if column.list is not None}
    for name in lists:
        if name not in used:
            raise ConfigurationError(f"The list {name} is not used by any column.")


def _parse_columns(location: str, lines: tuple[str, ...], lists: Mapping[str, ValueList]) -> tuple[Column, ...]:
    columns: list[Column] = []
    for number, line in enumerate(lines, start=1):
        column = _parse_column(f"{location}, column {number}", line, lists)
        if any(other.name == column.name for other in columns):
            raise ConfigurationError(f"{location}, column {number}: {column.name} is listed twice.")
        columns.append(column)
    if not columns:
        raise ConfigurationError(f"{location} has no columns.")
    return tuple(columns)


def _parse_column(location: str, line: str, lists: Mapping[str, ValueList]) -> Column:
    match = _COLUMN.fullmatch(" ".join(line.split()))
    if match is None:
        raise ConfigurationError(f'{location}: {line!r} is not in the format "name TYPE USE [@list] [key] [= VALUE]".')
    form, use, list_name = match["type"], match["use"], match["list"]
    length, scale = int(match["length"] or 0), int(match["scale"] or 0)
    if form not in _SIZED_TYPES | _DATE_TYPES:
        raise ConfigurationError(f"{location}: unknown type {form}. Use D, DT, F, L, N, T or X.")
    if (form in _SIZED_TYPES) != (length > 0) or scale > length or (scale and form != "N"):
        raise ConfigurationError(f"{location}: the length in {line!r} is not valid for its type.")
    if use not in ("M", "C", "O", "I", "U"):
        raise ConfigurationError(f"{location}: unknown use {use}. It must be M, C, O, I or U.")
    if match["key"] and use in ("I", "U"):
        raise ConfigurationError(f"{location}: a key column must be stored, so its use cannot be {use}.")
    if list_name is not None and (list_name not in lists or form in _DATE_TYPES):
        raise ConfigurationError(
            f"{location}: @{list_name} is not a list in this profile, or is used on a date column."
        )
    values = lists[list_name] if list_name is not None else None
    constant = match["constant"] or ""
    if constant:
        if use in ("I", "U") or len(constant) > length:
            raise ConfigurationError(f"{location}: a constant needs a column of use M, with a length that fits it.")
        values = ValueList(f"[{constant}]", frozenset({constant}), closed=True)
    # The regular expressions above guarantee valid literal values for Column.
    return Column(match["name"], form, length, scale, use, values, bool(match["key"]), constant)  # type: ignore[arg-type]
