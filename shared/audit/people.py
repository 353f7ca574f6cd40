"""Finds the people whom a response is about. No I/O.

A row names its people in fields called ``person_id`` or ``person_ids``, which may have a prefix such as ``manager_``.
"""

import re
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final, get_args

from pydantic import BaseModel

Row = Mapping[str, Any]

_PERSON_FIELD: Final = re.compile(r"(?P<prefix>(\w+_)?)person_ids?")
_LABEL_FIELDS: Final = ("name", "employee_number", "email", "idnumber", "username")
"""What a page may show in place of a person ID."""
_OTHER_TRUST_FIELDS: Final = ("other_vpd", "other_trust")


def find_people(value: object, vpd: str) -> set[str]:
    """Return the person IDs in a response, or in a request."""
    return {person_id for person_id, _, _ in _iter_people(value, vpd)}


def find_labels(value: object, vpd: str) -> dict[str, set[str]]:
    """Return the texts by which a reader would know each person in a response."""
    labels: dict[str, set[str]] = {}
    for person_id, row, prefix in _iter_people(value, vpd):
        texts = (row.get(prefix + name) for name in _LABEL_FIELDS)
        labels.setdefault(person_id, {person_id}).update(text for text in texts if text and isinstance(text, str))
    return labels


def is_empty(value: object) -> bool:
    """Whether a response is a list without rows, or consists of such lists."""
    if isinstance(value, BaseModel):
        lists = [field for field in vars(value).values() if isinstance(field, list)]
        return bool(lists) and not any(lists) and not _list_person_fields(type(value))
    return isinstance(value, list | dict) and not value


def _iter_people(value: object, vpd: str) -> Iterator[tuple[str, Row, str]]:
    """Yield each person ID with its row, and the prefix of the row's fields about that person."""
    if isinstance(value, BaseModel):
        row = vars(value)
        for name, prefix in _list_person_fields(type(value)):
            if prefix == "other_" and any(row.get(field) not in (None, "", vpd) for field in _OTHER_TRUST_FIELDS):
                continue
            person_ids = [row[name]] if isinstance(row[name], str) else row[name] or ()
            yield from ((person_id, row, prefix) for person_id in person_ids if person_id)
        for name in _list_nested_fields(type(value)):
            yield from _iter_people(row[name], vpd)
    elif isinstance(value, list | tuple | dict):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _iter_people(item, vpd)


@cache
def _list_person_fields(model: type[BaseModel]) -> list[tuple[str, str]]:
    return [(name, match["prefix"]) for name in model.model_fields if (match := _PERSON_FIELD.fullmatch(name))]


@cache
def _list_nested_fields(model: type[BaseModel]) -> list[str]:
    return [name for name, field in model.model_fields.items() if _has_model(field.annotation)]


def _has_model(annotation: object) -> bool:
    is_model = isinstance(annotation, type) and issubclass(annotation, BaseModel)
    return is_model or any(map(_has_model, get_args(annotation)))
