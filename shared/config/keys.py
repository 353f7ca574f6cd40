"""Addresses a single setting by its key, and names where its value can come from."""

from collections.abc import Iterator, Mapping
from enum import StrEnum
from typing import Any, get_origin

from pydantic import BaseModel

Key = tuple[str, ...]
"""A setting within a trust, such as ``("lms", "batch")``. Each entry of a map has a key, and a list is one value."""


class Origin(StrEnum):
    """Where a trust's value comes from."""

    BUILT_IN = "built-in"
    ALL_TRUSTS = "all_trusts"
    TRUST = "trust"
    BOTH = "all_trusts and trust"
    DECISION = "decision"
    """The go-live, or the answer to how long leavers are kept."""


def find_section(model: type[BaseModel], key: tuple[str | int, ...]) -> type[BaseModel] | None:
    """Return the model of the section at a key, or None if the key is that of a value, a list or a map."""
    section = model
    for name in key:
        field = section.model_fields.get(str(name))
        annotation = field.annotation if field else None
        if not (isinstance(annotation, type) and issubclass(annotation, BaseModel)):
            return None
        section = annotation
    return section


def flatten(model: type[BaseModel], data: Mapping[str, Any]) -> dict[Key, Any]:
    """Return the values of a section by key. They need not be valid."""
    values: dict[Key, Any] = {}
    for name, value in data.items():
        section = find_section(model, (name,))
        if isinstance(value, dict) and section:
            values |= {(name, *key): inner for key, inner in flatten(section, value).items()}
        elif isinstance(value, dict) and _is_map(model, name):
            values |= {(name, entry): inner for entry, inner in value.items()}
        else:
            values[name,] = value
    return values


def list_written_keys(section: BaseModel) -> Iterator[Key]:
    """Yield the keys that were given, even with their default value."""
    for name in section.model_fields_set:
        value = getattr(section, name)
        if isinstance(value, BaseModel):
            yield from ((name, *key) for key in list_written_keys(value))
        elif isinstance(value, dict):
            yield from ((name, entry) for entry in value)
        else:
            yield (name,)


def with_value(data: Mapping[str, Any], key: Key, value: object) -> dict[str, Any]:
    """Return a section with a value. The original stays as it is, because a YAML alias may use it elsewhere."""
    name = key[0]
    inner = with_value(data.get(name, {}), key[1:], value) if key[1:] else value
    return {**data, name: inner}


def without_value(data: Mapping[str, Any], key: Key) -> dict[str, Any]:
    """Return a section without a value that it has."""
    name = key[0]
    if key[1:]:
        return {**data, name: without_value(data[name], key[1:])}
    return {other: value for other, value in data.items() if other != name}


def _is_map(model: type[BaseModel], name: str) -> bool:
    return name in model.model_fields and get_origin(model.model_fields[name].annotation) is dict
