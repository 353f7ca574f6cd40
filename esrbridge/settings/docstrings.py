"""Reads attribute docstrings from the source, as the descriptions in a JSON Schema.

Pydantic's ``use_attribute_docstrings`` does this on import, which adds about 0.1 s to the start of every command and
service. Only the schema and the reference need the text.
"""

import ast
import inspect
from functools import cache
from importlib import import_module
from itertools import pairwise
from typing import Final

from pydantic import BaseModel
from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

_OWN_PACKAGES: Final = ("esrbridge.", "services.", "shared.")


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


def read_field_docs(model: type) -> dict[str, str]:
    """Return the docstring of each field that has one, including inherited fields, on a single line."""
    docs: dict[str, str] = {}
    for base in reversed(model.__mro__):
        if base.__module__.startswith(_OWN_PACKAGES):
            docs |= _read_module(base.__module__).get(base.__name__, {})
    return docs


@cache
def _read_module(name: str) -> dict[str, dict[str, str]]:
    tree = ast.parse(inspect.getsource(import_module(name)))
    return {node.name: _read_class(node) for node in tree.body if isinstance(node, ast.ClassDef)}


def _read_class(node: ast.ClassDef) -> dict[str, str]:
    docs = {}
    for statements in pairwise(node.body):
        match statements:
            case (
                ast.AnnAssign(target=ast.Name(id=name)) | ast.Assign(targets=[ast.Name(id=name)]),
                ast.Expr(value=ast.Constant(value=str(text))),
            ):
                docs[name] = " ".join(text.split())
    return docs
