"""Executes a GraphQL document as Totara's API does, with its complexity accounting and error format.

Each mutation is its own transaction. A failing one ends the document and the response has no data, although earlier
mutations stay committed.
"""

import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

from graphql import (
    DocumentNode,
    FieldsOnCorrectTypeRule,
    GraphQLError,
    GraphQLResolveInfo,
    GraphQLSchema,
    NoSchemaIntrospectionCustomRule,
    build_schema,
    default_field_resolver,
    execute_sync,
    parse,
    specified_rules,
    validate,
)

from sandbox.totara.schema import COUNTED, PLUGIN, ROOT_POINTS, SDL
from sandbox.totara.state import TotaraSettings
from shared.common.json_types import Json

Resolver = Callable[..., Any]

# Totara omits unknown fields, where standard GraphQL would refuse the document.
RULES: Final = tuple(rule for rule in specified_rules if rule is not FieldsOnCorrectTypeRule)

SCHEMA_WITHOUT_PLUGIN: Final = build_schema(SDL)
SCHEMA: Final = build_schema(SDL + PLUGIN.read_text("utf-8")) if PLUGIN.exists() else SCHEMA_WITHOUT_PLUGIN
"""The schema including the ESR Bridge plugin."""


class RefusedError(Exception):
    """The site refuses an operation. The message becomes the ``debugMessage``."""


@dataclass(slots=True)
class ComplexityMeter:
    """Tracks the complexity points used by a request."""

    limit: int
    used: int = 0

    def charge(self, points: int) -> None:
        """Add points. Raises GraphQLError in mid-execution once the limit is exceeded."""
        self.used += points
        if self.used > self.limit:
            raise GraphQLError(f"Query complexity exceeded maximum allowed complexity of {self.limit}.")


class GraphQlEngine:
    """Executes GraphQL documents, dispatching to resolvers by root field name."""

    def __init__(self, settings: TotaraSettings, resolvers: Mapping[str, Resolver]) -> None:
        self._settings = settings
        self._resolvers = resolvers
        self._lock = threading.Lock()

    def run(self, request: object, meter: ComplexityMeter) -> Json:
        """Return the response to one document, adding its points to ``meter``."""
        if not isinstance(request, dict) or not isinstance(request.get("query"), str):
            return self.failure("Invalid request, request cannot be empty")
        name = request.get("operationName")
        if name and not (name[:1].isalpha() and name == name.lower() and name.replace("_", "a").isalnum()):
            return self.failure("Invalid request, validation of operationName failed")
        schema = SCHEMA if self._settings.plugin else SCHEMA_WITHOUT_PLUGIN
        document, errors = _parse_and_validate(schema, request["query"])
        if document is None:
            return self._error_response(errors)
        with self._lock:
            result = execute_sync(
                schema, document, context_value=meter, variable_values=request.get("variables") or {},
                field_resolver=self._resolve,
            )  # fmt: skip
        if result.errors:
            return self._error_response(result.errors)
        return {"data": _omit_fields(result.data, self._settings.shortened_output) or []}  # PHP encodes {} as []

    def failure(self, text: str) -> Json:
        """Return the response of a call that failed as a whole."""
        return self._envelope([self._format_error(GraphQLError("Internal server error"), text)])

    def _resolve(self, source: Any, info: GraphQLResolveInfo[ComplexityMeter], **arguments: Any) -> Any:  # noqa: ANN401
        kind = info.parent_type.name
        meter = info.context
        if kind in ROOT_POINTS:
            meter.charge(ROOT_POINTS[kind])
            return self._resolvers[info.field_name](**arguments)
        if kind in COUNTED:
            meter.charge(1)
        return default_field_resolver(source, info, **arguments)

    def _error_response(self, errors: list[GraphQLError]) -> Json:
        return self._envelope([self._format_error(error, None) for error in errors])

    def _envelope(self, errors: list[Json]) -> Json:
        return {"errors": errors, "error": errors[0]["message"]}

    def _format_error(self, error: GraphQLError, detail: str | None) -> Json:
        cause = error.original_error
        if detail is None and cause is not None and not isinstance(cause, GraphQLError):
            detail = str(cause) if isinstance(cause, RefusedError) else type(cause).__name__
        internal = detail is not None
        shape: Json = {"message": "Internal server error" if internal else error.message}
        shape["extensions"] = {"category": "internal" if internal else "graphql"}
        if error.path:
            shape["path"] = error.path
        if error.locations:
            shape["locations"] = [location.formatted for location in error.locations]
        if internal and self._settings.error_level != "none":
            shape["debugMessage"] = detail
        if self._settings.error_level == "developer":
            shape["trace"] = [{"file": "server/totara/webapi/classes/server.php", "line": 1}]
        return shape


@lru_cache(maxsize=256)  # a client repeats a few queries, and validating one costs more than running it
def _parse_and_validate(schema: GraphQLSchema, query: str) -> tuple[DocumentNode | None, list[GraphQLError]]:
    """Return the parsed document, or its errors."""
    try:
        document = parse(query)
    except GraphQLError as error:
        return None, [error]
    if validate(schema, document, [NoSchemaIntrospectionCustomRule]):
        return None, [GraphQLError("GraphQL introspection is not enabled.")]
    errors = validate(schema, document, RULES)
    return (None, errors) if errors else (document, [])


def _omit_fields(data: Any, names: frozenset[str]) -> Any:  # noqa: ANN401
    """Return a response without the fields that this version lacks."""
    if isinstance(data, list):
        return [_omit_fields(item, names) for item in data]
    if isinstance(data, dict):
        return {name: _omit_fields(value, names) for name, value in data.items() if name not in names}
    return data
