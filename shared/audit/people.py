"""Finds the people whom a response is about. No I/O.

A row names its people in fields called ``person_id`` or ``person_ids``, which may have a prefix such as ``manager_``.
Any other field with their numbers is marked with ``Identifies``.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import Final, get_args

from pydantic import BaseModel

from shared.common.person_numbers import Number
from shared.contracts.personal import Identifies

_PERSON_FIELD: Final = re.compile(r"(?P<prefix>(\w+_)?)person_ids?")
_LABEL_FIELDS: Final = ("name", "employee_number", "email", "idnumber", "username")
"""What a page may show in place of a person ID."""
_OTHER_TRUST_FIELDS: Final = ("other_vpd", "other_trust")


def find_people(value: object, vpd: str) -> set[str]:
    """Return the person IDs in a response, or in a request."""
    return {person_id for person_id, _ in _iter_people(value, vpd)}


def find_labels(value: object, vpd: str) -> dict[str, set[str]]:
    """Return the texts by which a reader would know each person in a response."""
    labels: dict[str, set[str]] = {}
    for person_id, texts in _iter_people(value, vpd):
        labels.setdefault(person_id, set()).update(text for text in texts if text and isinstance(text, str))
    return labels


def is_empty(value: object) -> bool:
    """Whether a response is a list without rows, or its lists of people are, or else all its lists."""
    if not isinstance(value, BaseModel):
        return isinstance(value, list | dict) and not value
    fields = type(value).model_fields
    lists = {name: field for name, field in vars(value).items() if isinstance(field, list)}
    of_people = [rows for name, rows in lists.items() if _names_people(fields[name].annotation)]
    return bool(lists) and not any(of_people or lists.values()) and not _list_person_fields(type(value))


def _iter_people(value: object, vpd: str) -> Iterator[tuple[str, Sequence[object]]]:
    """Yield each person ID with its labels."""
    if isinstance(value, BaseModel):
        row = vars(value)
        for name, prefix in _list_person_fields(type(value)):
            if prefix == "other_" and any(row.get(field) not in (None, "", vpd) for field in _OTHER_TRUST_FIELDS):
                continue
            labels = [row.get(prefix.removesuffix("_")), *(row.get(prefix + label) for label in _LABEL_FIELDS)]
            yield from ((person_id, [person_id, *labels]) for person_id in _list_numbers(row[name]))
        for name, mark in _list_marked_fields(type(value)):
            numbers = [item.get(mark.column) for item in row[name]] if mark.column else row[name]
            yield from ((Number(mark.kind, number).owner_id, [number]) for number in _list_numbers(numbers))
        for name in _list_nested_fields(type(value)):
            yield from _iter_people(row[name], vpd)
    elif isinstance(value, list | tuple | dict):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _iter_people(item, vpd)


def _list_numbers(field: Iterable[str | None] | None) -> list[str]:
    return list(filter(None, [field] if isinstance(field, str) else field or ()))


@cache
def _list_marked_fields(model: type[BaseModel]) -> list[tuple[str, Identifies]]:
    fields = model.model_fields.items()
    return [(name, mark) for name, field in fields for mark in field.metadata if isinstance(mark, Identifies)]


def _names_people(annotation: object) -> bool:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return bool(_list_person_fields(annotation) or _list_marked_fields(annotation))
    return any(map(_names_people, get_args(annotation)))


@cache
def _list_person_fields(model: type[BaseModel]) -> list[tuple[str, str]]:
    return [(name, match["prefix"]) for name in model.model_fields if (match := _PERSON_FIELD.fullmatch(name))]


@cache
def _list_nested_fields(model: type[BaseModel]) -> list[str]:
    return [name for name, field in model.model_fields.items() if _has_model(field.annotation)]


def _has_model(annotation: object) -> bool:
    is_model = isinstance(annotation, type) and issubclass(annotation, BaseModel)
    return is_model or any(map(_has_model, get_args(annotation)))
