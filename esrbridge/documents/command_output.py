"""Describes the JSON that commands print, from the responses that they declare."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from pydantic import TypeAdapter
from pydantic.json_schema import JsonSchemaValue

from esrbridge.documents.json_schema import DescribedSchema, describe_type
from esrbridge.documents.markdown import render_prose, render_table, to_anchor
from shared.contracts.operation import AnyOperation


class OutputModels:
    """The schemas of the commands' JSON output."""

    def __init__(self, operations: Iterable[AnyOperation]) -> None:
        types: set[Any] = {operation.response for operation in operations}
        self._schemas, root = TypeAdapter.json_schemas(
            [(kind, "serialization", TypeAdapter(kind)) for kind in sorted(types, key=str)],
            schema_generator=DescribedSchema,
        )
        self._definitions: JsonSchemaValue = root["$defs"]

    def describe_output(self, operations: Sequence[AnyOperation], note: str) -> str:
        """Return what a command prints as JSON, or an empty string if it prints none."""
        schemas = (self._schemas[operation.response, "serialization"] for operation in operations)
        types = dict.fromkeys(describe_type(schema, self._link) for schema in schemas)
        return note.format(*types) if note else " or ".join(types)

    def render_objects(self) -> Iterator[str]:
        """Yield a section for each object."""
        for name in sorted(self._definitions, key=_to_title):
            schema = self._definitions[name]
            if "properties" not in schema:
                continue
            yield f"#### {_to_title(name)} object"
            yield render_prose(schema.get("description", ""))
            rows = [
                (f"`{key}`", describe_type(value, self._link), value.get("description", ""))
                for key, value in schema["properties"].items()
            ]
            if any(meaning for _, _, meaning in rows):
                yield render_table(("Key", "Type", "Meaning"), rows)
            else:
                yield render_prose("Keys: " + ", ".join(f"{key} ({kind})" for key, kind, _ in rows) + ".")

    def _link(self, name: str) -> str:
        if "properties" not in self._definitions[name]:
            return describe_type(self._definitions[name], self._link)
        return f"[{_to_title(name)}]({to_anchor(_to_title(name))}-object)"


def _to_title(name: str) -> str:
    """Shorten the name that pydantic gives to one of several models with the same name."""
    return name.removeprefix("shared__contracts__").replace("__", ".")
