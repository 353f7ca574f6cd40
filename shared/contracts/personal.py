"""Marks for the fields of responses that are about people, and their removal for a caller who may see only counts.

An operation that is only a list of people needs no marks. It declares a right that such a caller lacks.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Final, TypeVar, cast

from pydantic import BaseModel

from shared.common.person_numbers import NumberKind

Result = TypeVar("Result")

WITHHELD_NOTE: Final = "Your role sees the numbers, but not the people."
UNCLEAR_PERSON: Final = "this could mean more than one person. Give a number, with id: or employee: before it"
"""In place of a choice, whose candidates are rows about people."""

_COUNTS_ONLY: Final = ContextVar("counts only", default=False)


@dataclass(frozen=True, slots=True)
class Personal:
    """Marks a field that says or suggests who someone is. It needs a default, and is omitted instead of emptied."""

    only_with: str = ""
    """A field that counts people. While that is zero, the marked field is about nobody."""


PERSONAL: Final = Personal()


@dataclass(frozen=True, slots=True)
class Identifies:
    """Tells the audit trail that a field has people's numbers, where its name does not end in ``person_id``.

    The field is one number, a list of them, or an object with them as its keys.
    """

    kind: NumberKind = NumberKind.PERSON_ID
    column: str = ""
    """The key that has the number, if the field is a list of rows."""


@contextmanager
def use_counts_only(is_counts_only: bool) -> Iterator[None]:
    """Decide whether the current request's responses lose their personal fields."""
    reset = _COUNTS_ONLY.set(is_counts_only)
    try:
        yield
    finally:
        _COUNTS_ONLY.reset(reset)


def is_counts_only() -> bool:
    """Whether the current request's responses lose their personal fields."""
    return _COUNTS_ONLY.get()


def withhold_people(result: Result) -> Result:
    """Return as much of a response as the current request's caller may see."""
    return cast("Result", _remove_personal_fields(result)) if is_counts_only() else result


def is_withheld(model: BaseModel, name: str) -> bool:
    """Whether a personal field was left out, as opposed to being empty."""
    return name not in model.model_fields_set


def _remove_personal_fields(value: object) -> object:
    if isinstance(value, list | tuple):
        items = [_remove_personal_fields(item) for item in value]
        return getattr(value, "_make", type(value))(items)  # a named tuple stays one
    if isinstance(value, dict):
        return {key: _remove_personal_fields(item) for key, item in value.items()}
    if not isinstance(value, BaseModel):
        return value
    kept = [
        name for name in type(value).model_fields if name in value.model_fields_set and not _is_personal(value, name)
    ]
    return value.model_construct(set(kept), **{name: _remove_personal_fields(getattr(value, name)) for name in kept})


def _is_personal(model: BaseModel, name: str) -> bool:
    marks = [mark for mark in type(model).model_fields[name].metadata if isinstance(mark, Personal)]
    return any(not mark.only_with or getattr(model, mark.only_with) for mark in marks)
