"""The JSON Schema of ``bridge.yaml``, for editors."""

import json
from typing import Any

from esrbridge.documents.json_schema import build_described_schema
from shared.config import BridgeConfig


def render_schema() -> str:
    """Return the schema as JSON. ``#/$defs/TrustConfig`` describes a file in ``trusts_from``."""
    schema = {"$schema": "https://json-schema.org/draft/2020-12/schema", **build_described_schema(BridgeConfig)}
    return json.dumps(_allow_unquoted_numbers(schema) | {"title": "bridge.yaml"}, indent=2) + "\n"


def _allow_unquoted_numbers(node: Any) -> Any:  # noqa: ANN401 - JSON
    """The bridge reads ``vpd: 999`` as text, but an editor reads it as a number."""
    if isinstance(node, list):
        return [_allow_unquoted_numbers(item) for item in node]
    if not isinstance(node, dict):
        return node
    widened = {"type": ["string", "number"]} if node.get("type") == "string" else {}
    return {key: _allow_unquoted_numbers(value) for key, value in node.items()} | widened
