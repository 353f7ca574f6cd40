"""Generates ``docs/reference/cli.md`` from the commands' docstrings and options."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from enum import Enum
from pathlib import Path
from string import Template
from types import NoneType
from typing import Any, Final, Literal, get_args, get_origin

import typer
from pydantic import TypeAdapter
from pydantic.json_schema import JsonSchemaValue
from typer.main import get_command

from esrbridge.cli import MENU, app
from esrbridge.drill.__main__ import drill
from esrbridge.settings.docstrings import DescribedSchema
from shared.contracts.operation import AnyOperation
from tools.reference.json_schema import describe_type
from tools.reference.markdown import (
    format_codes,
    format_range,
    read_template,
    render_page,
    render_prose,
    render_table,
    to_anchor,
)

Command = Any
Parameter = Any
"""Typer's commands and parameters derive from its private copy of Click."""

_GROUP_TITLES: Final = {"dead": "Dead letters"}
_PLACEHOLDERS: Final = {int: "N", float: "N", Path: "PATH"}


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


def list_commands(group: Command = None, prefix: str = "") -> dict[str, Command]:
    """Return every command by its full name, such as ``dead list``."""
    parent: Command = group or get_command(app)
    commands: dict[str, Command] = {}
    for name, command in parent.commands.items():
        is_group = hasattr(command, "commands")
        commands |= list_commands(command, f"{prefix}{name} ") if is_group else {prefix + name: command}
    return commands


def render_cli() -> str:
    """Return the page."""
    root: Command = get_command(app)
    commands = list_commands(root)
    outputs = {name: getattr(command.callback, "returns", ((), "")) for name, command in commands.items()}
    models = OutputModels(operation for operations, _ in outputs.values() for operation in operations)

    def render(name: str) -> Iterator[str]:
        yield from _render_command(f"esrbridge {name}", commands[name])
        if output := models.describe_output(*outputs[name]):
            yield render_prose(f"JSON: {output}.")

    tasks = {name: task for task, names in MENU.items() for name in names}
    index, single, grouped = [], [], []
    for name, command in root.commands.items():
        if name in commands:
            heading = _format_usage(f"esrbridge {name}", command)
            single += list(render(name))
        else:
            heading = _GROUP_TITLES.get(name, name.capitalize())
            grouped += [f"## {heading}", render_prose(command.help)]
            grouped += [block for full in commands if full.startswith(f"{name} ") for block in render(full)]
        summary = command.help.partition("\n\n")[0]
        index.append((tasks[name], f"[`{name}`]({to_anchor(heading)})", summary))
    drill_app = typer.Typer(add_completion=False)
    drill_app.command()(drill)
    single += _render_command("python -m esrbridge.drill", get_command(drill_app))
    body = Template(read_template("cli.md")).substitute(
        index=render_table(("Task", "Command", "Purpose"), index),
        options=_render_parameters(root),
        commands="\n\n".join(filter(None, single + grouped)),
        objects="\n\n".join(filter(None, models.render_objects())),
    )
    return render_page("Command line", "the commands' help, their models and `tools/reference/cli.md`", [body])


def _render_command(name: str, command: Command) -> list[str]:
    return [f"### `{_format_usage(name, command)}`", render_prose(command.help or ""), _render_parameters(command)]


def _format_usage(name: str, command: Command) -> str:
    return " ".join([name, *(_format_argument(parameter) for parameter in command.params if _is_argument(parameter))])


def _is_argument(parameter: Parameter) -> bool:
    return bool(parameter.param_type_name == "argument")


def _format_argument(parameter: Parameter) -> str:
    name: str = (parameter.metavar or parameter.name.upper()).strip("[].")
    name += "..." if parameter.nargs == -1 else ""
    return name if parameter.required else f"[{name}]"


def _render_parameters(command: Command) -> str:
    parameters = sorted(command.params, key=lambda parameter: not _is_argument(parameter))
    rows = [
        (_format_name(parameter), _describe(parameter), _format_default(parameter))
        for parameter in parameters
        if not parameter.hidden
    ]
    return render_table(("Argument or option", "Meaning", "Default"), rows)


def _format_name(parameter: Parameter) -> str:
    if _is_argument(parameter):
        return f"`{_format_argument(parameter).strip('[]')}`"
    names = format_codes([*parameter.opts, *parameter.secondary_opts])
    if parameter.is_flag:
        return names
    kind = _get_value_type(parameter)
    return f"{names} {parameter.metavar or ('CHOICE' if _list_choices(kind) else _PLACEHOLDERS.get(kind, 'TEXT'))}"


def _describe(parameter: Parameter) -> str:
    choices, limits = _list_choices(_get_value_type(parameter)), format_range(parameter.min, parameter.max)
    sentences = [
        parameter.help,
        f"One of {format_codes(choices)}." if choices else "",
        limits and f"{limits.capitalize()}.",
        parameter.multiple and "May be repeated.",
    ]
    return " ".join(filter(None, sentences))


def _get_value_type(parameter: Parameter) -> Any:  # noqa: ANN401 - a type annotation
    """Return the type of one value, without ``list`` and ``None``."""
    kind = parameter.type_descriptor.annotation
    while get_args(kind) and get_origin(kind) is not Literal:
        kind = next(argument for argument in get_args(kind) if argument is not NoneType)
    return kind


def _list_choices(kind: object) -> list[object]:
    if isinstance(kind, type) and issubclass(kind, Enum):
        return [member.value for member in kind]
    return list(get_args(kind))


def _format_default(parameter: Parameter) -> str:
    default = parameter.default
    if parameter.required:
        return "required"
    if getattr(parameter, "is_flag", False):
        return "on" if default else ""
    if isinstance(default, datetime):
        default = default.date()
    return f"`{default.value if isinstance(default, Enum) else default}`" if default else ""
