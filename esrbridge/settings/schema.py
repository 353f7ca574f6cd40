"""The JSON Schema of ``bridge.yaml``, for editors."""

import json
from typing import Any

from esrbridge.settings.docstrings import build_described_schema
from shared.config import BridgeConfig, TrustConfig
from shared.config.all_trusts import ALL_TRUSTS, explain_own_setting
from shared.config.keys import Key, find_section


def render_schema() -> str:
    """Return the schema as JSON. ``#/$defs/TrustConfig`` describes a file in ``trusts_from``."""
    schema = {"$schema": "https://json-schema.org/draft/2020-12/schema", **build_described_schema(BridgeConfig)}
    description = schema["properties"][ALL_TRUSTS]["description"]
    shared = _build_shared_section((), "#/$defs/TrustConfig", schema["$defs"])
    schema["properties"][ALL_TRUSTS] = shared | {"type": ["object", "null"], "description": description}
    return json.dumps(_allow_unquoted_numbers(schema) | {"title": "bridge.yaml"}, indent=2) + "\n"


def _build_shared_section(key: Key, reference: str, definitions: dict[str, Any]) -> dict[str, Any]:
    """Return the schema of a section within ``all_trusts``: no key is required, and a trust's own are not allowed."""
    properties = {}
    for name, schema in definitions[reference.rpartition("/")[2]]["properties"].items():
        if find_section(TrustConfig, (*key, name)):
            properties[name] = _build_shared_section((*key, name), schema["$ref"], definitions)
        elif not explain_own_setting((*key, name)):
            properties[name] = {"$ref": f"{reference}/properties/{name}"}
    return {"type": "object", "additionalProperties": False, "properties": properties}


def _allow_unquoted_numbers(node: Any) -> Any:  # noqa: ANN401 - JSON
    """The bridge reads ``vpd: 999`` as text, but an editor reads it as a number."""
    if isinstance(node, list):
        return [_allow_unquoted_numbers(item) for item in node]
    if not isinstance(node, dict):
        return node
    widened = {"type": ["string", "number"]} if node.get("type") == "string" else {}
    return {key: _allow_unquoted_numbers(value) for key, value in node.items()} | widened
