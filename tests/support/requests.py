"""Valid requests for any operation, so that a test of all routes needs no entry for a new one."""

from datetime import date, datetime
from enum import Enum
from types import NoneType, UnionType
from typing import Annotated, Literal, Union, get_args, get_origin

from pydantic import AwareDatetime, BaseModel

_CHOICES = ("ids", "id", "reference", "only")
"""Optional fields of which a request needs one."""
_SCALARS = {str: "1", int: 1, bool: False, date: "2026-03-04", datetime: "2026-03-04T06:00:00Z"}
_SCALARS[AwareDatetime] = _SCALARS[datetime]
SAMPLES = {
    "day": "2099-01-01",
    "step": "retention",
    "number": "1",
    "name": "a-file.csv",
    "content": {},
    "columns": {"surname": "Example"},
    "ids": ["1"],
    "other": "2",
    "id": "0123456789abcdef",
    "until": None,
    "first": "2026-03-01",
    "last": "2026-03-31",
    "last_file": "CS_991_CST_CMP_20260303_00000001.DAT",
    "people": {},
    "stamps": {},
    "events": [],
    "old_person_id": "1",
    "new_person_id": "2",
    "percents": {"Overall": 85},
    "decisions": [{"person_id": "1", "decision": "new"}],
}


def make_sample(name, annotation):
    """Return a valid value for a request's field. The action may still find nothing to act on."""
    annotation = getattr(annotation, "__supertype__", annotation)
    origin, arguments = get_origin(annotation), get_args(annotation)
    if name in SAMPLES:
        return SAMPLES[name]
    if origin in (Annotated, Union, UnionType):
        return make_sample(name, next(kind for kind in arguments if kind is not NoneType))
    if origin is Literal:
        return arguments[0]
    if origin is list:
        return [make_sample(name, arguments[0])]
    if issubclass(annotation, BaseModel):
        fields = annotation.model_fields.items()
        return {
            key: make_sample(key, field.annotation) for key, field in fields if field.is_required() or key in _CHOICES
        }
    return next(iter(annotation)).value if issubclass(annotation, Enum) else _SCALARS[annotation]
