"""The JSON Schema of ``bridge.yaml``, for editors."""

import json

from esrbridge.documents.json_schema import build_described_schema
from shared.config import BridgeConfig


def render_schema() -> str:
    """Return the schema as JSON. ``#/$defs/TrustConfig`` describes a file in ``trusts_from``."""
    schema = {"$schema": "https://json-schema.org/draft/2020-12/schema", **build_described_schema(BridgeConfig)}
    return json.dumps(schema | {"title": "bridge.yaml"}, indent=2) + "\n"
