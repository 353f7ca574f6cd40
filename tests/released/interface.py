"""Describes the promised interface as data, and finds the changes that would break a program written against it.

An interface maps the path of each entry, such as ``commands > plan > --json``, to its properties. Everything but the
commands is read from the generated reference in ``docs/``, which is much quicker than building six services. It is
built first if the code has changed.
"""

import json
import re
import subprocess
import sys
from datetime import datetime
from enum import Enum
from pathlib import Path
from types import NoneType
from typing import Literal, get_args, get_origin

import typer
from typer.main import get_command

from esrbridge.cli import app
from esrbridge.drill.__main__ import drill
from services.console.gateway import list_forwarded_operations
from shared.db.releases import SERVICES

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"

SEPARATOR = " > "
INPUT, OUTPUT, BOTH = "input", "output", "both"
"""Who writes a value: a user's program, the bridge, or either, as with messages."""

LOWER_LIMITS = ("minimum", "exclusiveMinimum", "minLength", "minItems")
UPPER_LIMITS = ("maximum", "exclusiveMaximum", "maxLength", "maxItems")
FIXED = ("default", "format", "pattern", "value")
"""The properties that must stay exactly as they are."""


def describe_interface() -> dict[str, dict]:
    """Return the interface of the code in this checkout."""
    subprocess.run([sys.executable, "-m", "tools.reference"], cwd=ROOT, check=True)
    drill_app = typer.Typer(add_completion=False)
    drill_app.command()(drill)
    entries = [
        *_describe_command(("commands", "esrbridge"), get_command(app)),
        *_describe_command(("commands", "python -m esrbridge.drill"), get_command(drill_app)),
        *_describe_routes(),
        *_describe_messages(),
        *_describe_settings(),
        *_describe_codes(),
        *_describe_metrics(),
    ]
    return dict(sorted((SEPARATOR.join(path), entry) for path, entry in entries))


def find_breaks(released: dict[str, dict], current: dict[str, dict]) -> list[str]:
    """Return a line for each change that a program written against ``released`` would notice."""
    breaks = []
    for path in sorted(released.keys() | current.keys()):
        parent = path.rpartition(SEPARATOR)[0]
        if path not in current:
            if parent in current or parent not in released:  # otherwise the parent's line covers it
                breaks.append(f"{path}: removed")
        elif path in released:
            breaks += [f"{path}: {change}" for change in _compare_entries(released[path], current[path])]
        elif parent in released and current[path].get("required") and current[path]["direction"] != OUTPUT:
            breaks.append(f"{path}: new and required")
    return breaks


def _compare_entries(old, new):
    is_always_sent = old.get("direction") == OUTPUT and new.get("required")
    for name in FIXED:
        if name in old and new.get(name) != old[name] and not (name == "default" and is_always_sent):
            yield f"{name} was {old[name]!r} and is {new.get(name)!r}"
    if "choices" in new and (lost := [choice for choice in old.get("choices", ()) if choice not in new["choices"]]):
        yield f"lost the values {lost}"
    if "direction" not in old:
        return
    is_input, is_output = old["direction"] != OUTPUT, old["direction"] != INPUT
    if (is_input and not _covers(new["types"], old["types"])) or (
        is_output and not _covers(old["types"], new["types"])
    ):
        yield f"type was {old['types']} and is {new['types']}"
    if is_output and old.get("required") and not new.get("required"):
        yield "may now be missing"
    if is_input:
        yield from _find_restrictions(old, new)


def _find_restrictions(old, new):
    if new.get("required") and not old.get("required"):
        yield "now required"
    for name in (*LOWER_LIMITS, *UPPER_LIMITS, "choices", "pattern"):
        if name in new and name not in old:
            yield f"now limited by {name}"
    for names, sign in ((LOWER_LIMITS, 1), (UPPER_LIMITS, -1)):
        for name in names:
            if name in old and name in new and sign * new[name] > sign * old[name]:
                yield f"{name} was {old[name]} and is {new[name]}"


def _covers(wider, narrower):
    return "any" in wider or set(narrower) <= {*wider, *(["integer"] if "number" in wider else [])}


# --- commands ---------------------------------------------------------------------------------------------------


def _describe_command(path, command):
    yield path, {}
    arguments = [parameter for parameter in command.params if parameter.param_type_name == "argument"]
    for parameter in command.params:
        # A caller gives an argument by its position, so its name may change.
        is_argument = parameter in arguments
        names = [f"argument {arguments.index(parameter) + 1}"] if is_argument else parameter.opts
        for name in (*names, *parameter.secondary_opts):
            yield (*path, name), _describe_parameter(parameter)
    for name, subcommand in getattr(command, "commands", {}).items():
        yield from _describe_command((*path, name), subcommand)


def _describe_parameter(parameter):
    kind = parameter.type_descriptor.annotation
    while get_args(kind) and get_origin(kind) is not Literal:
        kind = next(argument for argument in get_args(kind) if argument is not NoneType)
    choices = [member.value for member in kind] if isinstance(kind, type) and issubclass(kind, Enum) else get_args(kind)
    names = {bool: "flag", int: "integer", float: "number", datetime: "date"}
    types = [names.get(kind, "string"), *(["repeated"] if parameter.multiple or parameter.nargs == -1 else [])]
    default = parameter.default.value if isinstance(parameter.default, Enum) else parameter.default
    optional = {
        "default": default if isinstance(default, bool | int | float | NoneType) else str(default),
        "choices": list(choices) or None,
        "minimum": parameter.min,
        "maximum": parameter.max,
        "value": parameter.envvar,
    }
    entry = {"direction": INPUT, "types": types, "required": parameter.required}
    return entry | {name: value for name, value in optional.items() if value is not None}


# --- what JSON Schemas describe ---------------------------------------------------------------------------------


def describe_schema(path, schema, document, direction, *, required=False, ancestors=()):
    """Yield an entry for a value and for everything in it. The names of models are not promised, and are left out."""
    variants = list(_list_variants(schema, document))
    yield path, {"direction": direction, "required": required} | _describe_value(schema, variants)
    variants = [variant for variant in variants if variant not in ancestors]  # a model may contain itself
    objects = [variant for variant in variants if "properties" in variant]
    children = {}
    for variant in variants:
        parts = {"[]": variant.get("items"), "*": variant.get("additionalProperties")}
        parts |= {f"[{index}]": item for index, item in enumerate(variant.get("prefixItems", ()))}
        for name, child in (parts | variant.get("properties", {})).items():
            if isinstance(child, dict):
                children.setdefault(name, []).append(child)
    for name, schemas in children.items():
        yield from describe_schema(
            (*path, name),
            schemas[0] if len(schemas) == 1 else {"anyOf": schemas},
            document,
            direction,
            required=bool(objects) and all(name in variant.get("required", ()) for variant in objects),
            ancestors=(*ancestors, *objects),
        )


def _list_variants(schema, document):
    if "$ref" in schema:
        target = document
        for name in schema["$ref"].split("/")[1:]:
            target = target[name]
        yield from _list_variants(target, document)
    elif choices := schema.get("anyOf") or schema.get("oneOf"):
        for choice in choices:
            yield from _list_variants(choice, document)
    else:
        yield schema


def _describe_value(schema, variants):
    types = set()
    for variant in variants:
        kind = variant.get("type") or [_name_type(value) for value in variant.get("enum", ())] or "any"
        types |= {kind} if isinstance(kind, str) else set(kind)
    entry = {"types": sorted(types)}
    values = [variant for variant in variants if variant.get("type") != "null"]
    if values and all("enum" in variant or "const" in variant for variant in values):
        entry["choices"] = [choice for variant in values for choice in variant.get("enum") or [variant["const"]]]
    if len(values) == 1:
        names = (*LOWER_LIMITS, *UPPER_LIMITS, "format", "pattern")
        entry |= {name: values[0][name] for name in names if name in values[0]}
    # A section's default grows with its keys, whose own defaults are compared.
    if "default" in schema and not isinstance(schema["default"], dict):
        entry["default"] = schema["default"]
    return entry


def _name_type(value):
    return {str: "string", int: "integer", float: "number", bool: "boolean", NoneType: "null"}[type(value)]


def _describe_routes():
    """Yield each route under the service that carries it out, as the recordings have it."""
    forwarded = {
        f"{item.method} {item.path.replace(':path', '')}": item.service for item in list_forwarded_operations()
    }
    for name, own_service in (("console", "console"), ("senders", "ingest")):
        document = json.loads((DOCS / f"openapi/{name}.json").read_text("utf-8"))
        for url, operations in document["paths"].items():
            for method, operation in operations.items():
                route = f"{method.upper()} {url}"
                services = [forwarded.get(route, own_service)] if url.startswith("/v1/") else SERVICES
                for service in services:
                    yield from _describe_route(("routes", service, route), operation, document)


def _describe_route(path, operation, document):
    yield path, {}
    for parameter in operation.get("parameters", ()):
        name, required = f"{parameter['in']} {parameter['name']}", parameter.get("required", False)
        yield from describe_schema((*path, name), parameter["schema"], document, INPUT, required=required)
    body = operation.get("requestBody", {})
    for media_type, content in body.get("content", {}).items():
        name, required = f"body {media_type}", body.get("required", False)
        yield from describe_schema((*path, name), content.get("schema", {}), document, INPUT, required=required)
    for status, response in operation["responses"].items():
        yield (*path, status), {}
        for media_type, content in response.get("content", {}).items():
            yield from describe_schema((*path, status, media_type), content.get("schema", {}), document, OUTPUT)


def _describe_messages():
    document = json.loads((DOCS / "asyncapi.json").read_text("utf-8"))
    for name, message in document["components"]["messages"].items():
        yield ("messages", name), {}
        for part in ("headers", "payload"):
            yield from describe_schema(("messages", name, part), message[part], document, BOTH)
    for name, channel in document["channels"].items():
        binding = channel["bindings"]["amqp"]
        yield ("channels", name), {"value": binding.get("exchange", {}).get("type", "queue")}
        for message in channel.get("messages", ()):
            yield ("channels", name, message), {}


def _describe_settings():
    schema = json.loads((DOCS / "bridge.schema.json").read_text("utf-8"))
    yield from describe_schema(("settings",), schema, schema, INPUT)
    yield ("environment",), {}
    for names, *cells in _read_rows("settings.md", "## Environment variables"):
        for name in re.findall(r"`(\w+)`", names):
            kind, default = cells[:2] if len(cells) == 3 else ("text", "")
            entry = {"direction": INPUT, "types": [kind.partition(",")[0]], "required": default == "required"}
            yield ("environment", name), entry | ({"default": default.strip("`")} if default.startswith("`") else {})
    for file in ROOT.glob("shared/**/profiles/*.yaml"):
        yield ("profiles", file.stem), {}


# --- what the reference's tables describe -----------------------------------------------------------------------


def _describe_codes():
    for code, *_ in _read_rows("codes.md"):
        yield ("codes", code), {}


def _describe_metrics():
    for name, kind, labels, _ in _read_rows("metrics.md"):
        yield ("metrics", name.strip("`")), {"value": kind}
        for label in re.findall(r"`(\w+)`", labels):
            yield ("metrics", name.strip("`"), label), {}


def _read_rows(page, heading=""):
    """Return the cells of each row in a page's tables, from ``heading`` on."""
    text = (DOCS / "reference" / page).read_text("utf-8")
    bodies = re.findall(r"^\|---.*\n((?:\|.*\n)+)", text[text.index(heading) :], re.MULTILINE)
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", row)[1:-1]] for row in "".join(bodies).splitlines()]


# --- Python names -----------------------------------------------------------------------------------------------
