"""Describes the types and values of a JSON Schema in words."""

import json
from collections.abc import Callable
from typing import Final

from pydantic.json_schema import JsonSchemaValue

from tools.reference.markdown import format_codes, format_range

_TYPE_NAMES: Final = {"string": "text", "date-time": "date and time"}


def describe_type(schema: JsonSchemaValue, describe_reference: Callable[[str], str]) -> str:
    """Describe a schema's type in words. ``describe_reference`` describes an entry of ``$defs``, given its name."""
    if "$ref" in schema:
        return describe_reference(schema["$ref"].rpartition("/")[2])
    if "anyOf" in schema:
        return " or ".join(dict.fromkeys(describe_type(choice, describe_reference) for choice in schema["anyOf"]))
    if "enum" in schema or "const" in schema:
        return format_codes(map(format_value, schema.get("enum") or [schema["const"]]))
    if isinstance(items := schema.get("items"), dict):
        return f"list of {describe_type(items, describe_reference)}"
    if isinstance(values := schema.get("additionalProperties"), dict):
        return f"map of {describe_type(values, describe_reference)}"
    name: str = schema.get("format") or schema.get("type", "any")
    limits = [format_range(schema.get("minimum"), schema.get("maximum"))]
    if "exclusiveMinimum" in schema:
        limits.insert(0, f"above {schema['exclusiveMinimum']}")
    return ", ".join(filter(None, [_TYPE_NAMES.get(name, name), *limits]))


def format_value(value: object) -> str:
    """Format a value as it is written in YAML."""
    if isinstance(value, list):
        return f"[{', '.join(map(format_value, value))}]"
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    is_plain = isinstance(value, str) and (value[:1].isalpha() or value.startswith("/"))
    return str(value) if is_plain else json.dumps(value)
