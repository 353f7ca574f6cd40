"""Generates ``docs/reference/settings.md``: the keys of ``bridge.yaml`` and the environment variables."""

from collections.abc import Iterator
from typing import Final

from pydantic.json_schema import JsonSchemaValue
from pydantic_settings import BaseSettings

from esrbridge.settings.docstrings import build_described_schema
from esrbridge.settings.passwords import ADMINISTRATORS_URL
from services.console.limits import DeadLetterLimits
from shared.config import BridgeConfig
from shared.db.releases import SERVICES
from shared.db.rights.roles import PREFIX_VARIABLE
from shared.network.tls import CA_FILE_VARIABLE
from shared.settings.environment import Settings
from tools.reference.json_schema import describe_type, format_value
from tools.reference.markdown import format_codes, render_page, render_prose, render_table, to_anchor

_HEADINGS: Final = ("Type", "Default", "Meaning")

# These are read straight from the environment, so no model describes them.
_OTHER_VARIABLES: Final = {
    (ADMINISTRATORS_URL,): "The database owner's URL, for `esrbridge admin migrate` and other administrative commands.",
    tuple(f"ESRBRIDGE_{service.upper()}_PASSWORD" for service in SERVICES): (
        "The password that `esrbridge admin migrate` gives each service's database role."
    ),
    (PREFIX_VARIABLE,): "The prefix of the database roles, for a second installation on one server.",
    ("ESRBRIDGE_SECRETS_DIR",): "The folder of secret files. The default is `/run/secrets`. Environment only.",
    (CA_FILE_VARIABLE,): "A PEM file of certificate authorities to trust besides the system's. Environment only.",
    ("ESRBRIDGE_IMAGE",): "The image that `esrbridge init --host` names in Compose's `.env`. Environment only.",
    ("ESRBRIDGE_RABBITMQ_SERVER",): "For development: the `rabbitmq-server` program to start. Environment only.",
    ("HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY", "NO_PROXY"): "The proxy for calls to other systems. Environment only.",
    ("OTEL_EXPORTER_OTLP_ENDPOINT",): "Where traces are sent. OpenTelemetry's other `OTEL_EXPORTER_OTLP_` variables "
    "work too. Environment only.",
}


def render_settings() -> str:
    """Return the page."""
    blocks = [
        "[configuration.md](configuration.md) has an example and explains how the files are read.",
        "## bridge.yaml",
        *_render_sections(build_described_schema(BridgeConfig)),
        "## Environment variables",
        render_prose(
            "Services read these at start-up, and name every one that is missing or invalid. A variable that is not "
            "set is read from the file with its name in lower case in `ESRBRIDGE_SECRETS_DIR`."
        ),
        _render_variables(Settings),
        "### Dead letter limits",
        "`console` reads these, from the environment only.",
        _render_variables(DeadLetterLimits),
        "### Other variables",
        render_table(
            ("Variable", "Meaning"), [(format_codes(names), text) for names, text in _OTHER_VARIABLES.items()]
        ),
    ]
    return render_page("Settings", "the settings models and their docstrings", blocks)


def _render_sections(root: JsonSchemaValue) -> Iterator[str]:
    """Yield a table for each section. A model that several keys share is listed once, under the first of them."""
    definitions = root["$defs"]
    paths: dict[str, list[str]] = {}
    _collect_paths(root, "", definitions, paths)

    def describe_reference(name: str) -> str:
        if name in paths:
            return f"[section]({to_anchor(paths[name][0])})"
        return describe_type(definitions[name], describe_reference)

    def render_keys(section: JsonSchemaValue) -> str:
        rows = [
            (f"`{key}`", describe_type(_without_null(schema), describe_reference), *_describe(section, key))
            for key, schema in section["properties"].items()
        ]
        return render_table(("Key", *_HEADINGS), rows)

    yield render_keys(root)
    for name, (path, *others) in paths.items():
        yield f"### `{path}`"
        description = definitions[name].get("description", "")
        yield render_prose(description.partition("\n\n")[2])  # the summary would repeat the key's own description
        yield render_prose(f"The same keys apply to {format_codes(others)}.") if others else ""
        yield render_keys(definitions[name])


def _collect_paths(
    section: JsonSchemaValue, prefix: str, definitions: JsonSchemaValue, paths: dict[str, list[str]]
) -> None:
    for key, schema in section["properties"].items():
        value = _without_null(schema)
        name = value.get("items", value).get("$ref", "").rpartition("/")[2]
        if "properties" in definitions.get(name, {}):
            path = f"{prefix}{key}{'[]' if 'items' in value else ''}"
            paths.setdefault(name, []).append(path)
            _collect_paths(definitions[name], f"{path}.", definitions, paths)


def _render_variables(model: type[BaseSettings]) -> str:
    section, prefix = build_described_schema(model), model.model_config["env_prefix"]
    rows = [
        (f"`{prefix}{key.upper()}`", describe_type(_without_null(schema), str), *_describe(section, key))
        for key, schema in section["properties"].items()
    ]
    return render_table(("Variable", *_HEADINGS), rows)


def _describe(section: JsonSchemaValue, key: str) -> tuple[str, str]:
    """Return a key's default and meaning."""
    schema = section["properties"][key]
    default, meaning = schema.get("default"), schema.get("description", "")
    if key in section.get("required", ()):
        return "required", meaning
    is_empty = default in (None, "", []) or isinstance(default, dict)
    return "" if is_empty else f"`{format_value(default)}`", meaning


def _without_null(schema: JsonSchemaValue) -> JsonSchemaValue:
    choices = [choice for choice in schema.get("anyOf", ()) if choice != {"type": "null"}]
    return choices[0] if len(choices) == 1 else schema
