"""JSON Schemas of pydantic models, with descriptions from their attribute docstrings."""

import json
from collections.abc import Callable
from typing import Final

from pydantic import BaseModel
from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from esrbridge.documents.docstrings import read_field_docs
from esrbridge.documents.markdown import format_codes, format_range

_TYPE_NAMES: Final = {"string": "text", "date-time": "date and time"}


class DescribedSchema(GenerateJsonSchema):
    """A schema generator that gives each property its field's docstring."""

    def model_schema(self, schema: core_schema.ModelSchema) -> JsonSchemaValue:
        """Return a model's schema."""
        result = super().model_schema(schema)
        model = schema["cls"]
        properties = result.get("properties", {})
        for name, text in read_field_docs(model).items():
            field = model.model_fields.get(name)
            if field and (key := field.alias or name) in properties:
                properties[key]["description"] = text.replace("``", "`")
        return result


def build_described_schema(model: type[BaseModel]) -> JsonSchemaValue:
    """Return the JSON Schema of a model, with a description for each field that has a docstring."""
    return model.model_json_schema(schema_generator=DescribedSchema)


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
