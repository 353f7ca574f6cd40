"""The OpenAPI documents describe what users may call, and nothing else. ``make docs`` writes the files read here."""

import json
from functools import cache

import pytest
from openapi_spec_validator import OpenAPIV31SpecValidator

from services.console.web.manual import DOCS
from shared.catalogue import list_operations
from shared.contracts.rights import Right
from shared.platform.features.declaration import load_service

DOCUMENTS = pytest.mark.parametrize("name", ["console", "senders"])


@cache
def load_document(name):
    return json.loads((DOCS / f"openapi/{name}.json").read_bytes())


def list_api_routes(name):
    return {
        (method.upper(), path): operation
        for path, methods in load_document(name)["paths"].items()
        for method, operation in methods.items()
        if path.startswith("/v1/")
    }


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


@pytest.mark.system  # the validator takes several seconds
@DOCUMENTS
def test_the_document_is_valid_openapi(name):
    OpenAPIV31SpecValidator(load_document(name)).validate()


def test_the_console_has_every_operation_with_a_right_and_no_other():
    offered = [operation for operation in list_operations() if operation.right is not Right.INTERNAL]
    assert list_api_routes("console").keys() == {(item.method, item.path.replace(":path", "")) for item in offered}


def test_senders_have_only_their_routes():
    assert list_api_routes("senders").keys() == set(load_service("ingest").sender_routes)


@DOCUMENTS
def test_every_route_has_its_token_its_errors_and_typed_responses(name):
    for route, operation in list_api_routes(name).items():
        assert operation["security"] == [{"HTTPBearer": []}], route
        assert operation["responses"].keys() >= {"401", "403", "404", "503"}, route
        for status, response in operation["responses"].items():
            content = response.get("content", {})
            assert status.startswith("2") or "application/json" in content, (route, status)
            assert "application/json" not in content or is_typed(content["application/json"]["schema"]), (route, status)


def test_a_forwarded_route_has_its_purpose_its_roles_and_its_spreadsheets():
    operation = list_api_routes("console")["GET", "/v1/trusts/{vpd}/compliance/people"]
    assert operation["description"].startswith("List one row per person and requirement")
    assert "`learning manager`" in operation["description"]
    assert "`viewer`" not in operation["description"]
    assert "text/csv" in operation["responses"]["200"]["content"]
    assert "header" not in {parameter["in"] for parameter in operation["parameters"]}
