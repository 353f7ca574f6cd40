"""The OpenAPI documents have a schema for every JSON response."""

from functools import cache

import pytest

from esrbridge.documents.openapi import build_openapi
from shared.db.releases import SERVICES
from shared.errors import ConfigurationError

load_document = cache(build_openapi)


def is_typed(schema):
    """Whether a schema describes its content, rather than allowing any object or value."""
    if "$ref" in schema:
        return True
    if "anyOf" in schema:
        return all(map(is_typed, schema["anyOf"]))
    if schema.get("type") == "array":
        return is_typed(schema["items"])
    if schema.get("type") == "object":
        values = schema.get("additionalProperties")
        return isinstance(values, dict) and is_typed(values)
    return "type" in schema


@pytest.mark.parametrize("service", SERVICES)
def test_every_json_route_has_a_response_schema(service):
    schemas = {
        f"{method} {path}": response["content"]["application/json"]["schema"]
        for path, methods in load_document(service)["paths"].items()
        for method, operation in methods.items()
        for status, response in operation["responses"].items()
        if status.startswith("2") and "application/json" in response.get("content", {})
    }
    assert schemas
    assert [route for route, schema in schemas.items() if not is_typed(schema)] == []


def test_an_unknown_service_is_refused_with_the_choices():
    with pytest.raises(ConfigurationError, match="Choose one of: competency, confirmations"):
        build_openapi("peeple")
