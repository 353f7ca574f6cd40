"""Responses for stand-in services, which name only the fields that a test is about."""

import importlib
import pkgutil
import re
from datetime import date, datetime
from types import NoneType, UnionType
from typing import Annotated, Literal, Union, get_args, get_origin

from pydantic import BaseModel, TypeAdapter

import shared.contracts
from shared.contracts.operation import Operation

OPERATIONS = {
    f"{module.name.rpartition('.')[2]}.{name}": value
    for module in pkgutil.walk_packages(shared.contracts.__path__, "shared.contracts.")
    for name, value in vars(importlib.import_module(module.name)).items()
    if isinstance(value, Operation)
}
_MISSING = object()
_PLACEHOLDERS = {date: "2026-03-04", datetime: "2026-03-04T06:00:00+00:00"}


def fill_response(service, method, path, values):
    """Complete the response of the operation at a path."""
    for operation in OPERATIONS.values():
        pattern = re.sub(r"\{[^}]+\}", "[^/]+", operation.path)
        if operation.service in (service, "") and operation.method == method and re.fullmatch(pattern, path):
            return fill(operation.response, values)
    return values


def fill(annotation, value=_MISSING):
    """Return ``value`` with a placeholder for each required field that it lacks, at any depth."""
    annotation = getattr(annotation, "__supertype__", annotation)
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin in (Annotated, Union, UnionType):
        is_empty = value is None or (value is _MISSING and NoneType in arguments)
        return None if is_empty else fill(arguments[0], value)
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        given = {} if value is _MISSING else value
        fields = {field.alias or name: field for name, field in annotation.model_fields.items()}
        return given | {
            name: fill(field.annotation, given.get(name, _MISSING))
            for name, field in fields.items()
            if name in given or field.is_required()
        }
    if value is _MISSING:
        return arguments[0] if origin is Literal else _PLACEHOLDERS.get(annotation) or (origin or annotation)()
    if origin is list:
        return [fill(arguments[0], item) for item in value]
    if origin is dict:
        return {key: fill(arguments[1], item) for key, item in value.items()}
    return value


def build_model(annotation, value):
    """Return ``value`` as the client would parse it, with placeholders for missing fields."""
    return TypeAdapter(annotation).validate_python(fill(annotation, value))
