"""Builds the function of a command that a contract declares, with options from its request model."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import date, datetime
from inspect import Parameter, Signature
from types import NoneType, UnionType
from typing import Annotated, Any, Final, Literal, Union, cast, get_args, get_origin

import typer
from pydantic import BaseModel, NaiveDatetime, ValidationError
from pydantic.fields import FieldInfo

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    create_target,
    date_option,
    print_result,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION
from shared.contracts.base import MAX_BIGINT
from shared.contracts.command import REQUIRED, Argument, Command, Option
from shared.errors import ConfigurationError

_COMMON_OPTIONS: Final = {
    "why": Option("why", "Reason to record in the audit trail with your name."),
    "limit": Option("limit", "Maximum number of rows."),
    "after": Option("after", "Continue from this cursor, given with the previous page."),
    "reveal": Option("reveal", "Show personal data unmasked."),
    "confirmed": Option("confirmed", "Link in spite of the contradictions that were shown.", name="--confirm"),
}


def build_function(command: Command) -> Callable[..., None]:
    """Return a function with the signature and docstring from which Typer makes the command."""
    fields = _get_model(command).model_fields
    options = list(_list_options(command))

    @returns(command.operation)
    def run(*, target: str, trust: str, now: datetime | None, json_: bool, **entered: object) -> None:
        destination = create_target(target, trust, now)
        values = {option.field: _convert(option, entered[option.field], fields) for option in options}
        values |= {**command.fixed, **({"who": destination.who} if _needs_actor(command) else {})}
        values = {name: value for name, value in values.items() if value is not None}
        request = {name: value for name, value in values.items() if name in fields}
        request = {name: value for name, value in request.items() if value != fields[name].default}
        _validate(command, options, request)
        path = sorted(values.keys() - fields.keys(), key=lambda name: command.operation.path.index("{" + name))
        call = destination.act if "why" in fields or _needs_actor(command) else destination.read
        result = run_async(call(command.operation.at(*(values[name] for name in path)), **request))
        print_result(
            result, command.text, as_json=json_, pipes_text=command.pipes_text, target=destination, request=values
        )
        if command.attention_if and result[command.attention_if]:
            raise typer.Exit(ATTENTION)

    parameters = [
        Parameter("target", Parameter.KEYWORD_ONLY, annotation=TargetArgument),
        *(_build_parameter(option, fields.get(option.field)) for option in options),
        Parameter("trust", Parameter.KEYWORD_ONLY, default="", annotation=Trust),
        Parameter("now", Parameter.KEYWORD_ONLY, default=None, annotation=Now),
        Parameter("json_", Parameter.KEYWORD_ONLY, default=False, annotation=JsonOption),
    ]
    run.__signature__ = Signature(parameters)  # type: ignore[attr-defined]
    run.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}  # Typer prefers these
    run.__doc__ = command.help
    return run


def _get_model(command: Command) -> type[BaseModel]:
    return cast("type[BaseModel]", command.operation.request)


def _needs_actor(command: Command) -> bool:
    who = _get_model(command).model_fields.get("who")
    return who is not None and who.is_required()


def _list_options(command: Command) -> Iterator[Option]:
    """Yield the declared parameters and then the request's other fields, each with its name and help."""
    fields = _get_model(command).model_fields
    declared = {option.field: option for option in command.parameters}
    left_out = {*command.fixed, *command.omit, *["who"] * _needs_actor(command)}
    for field in dict.fromkeys([*declared, *(name for name in fields if name not in left_out)]):
        common = _COMMON_OPTIONS.get(field, Option(field))
        option = declared.get(field, common)
        name = field.upper() if isinstance(option, Argument) else common.name or f"--{field.replace('_', '-')}"
        description = fields[field].description if field in fields else ""
        yield replace(option, name=option.name or name, help=option.help or common.help or description or "")


def _build_parameter(option: Option, field: FieldInfo | None) -> Parameter:
    kind, limits = _find_type(option, field)
    default = option.default
    if default is ...:
        default = REQUIRED if field is None or field.is_required() else field.get_default()
    if get_origin(kind) is Literal:  # an empty choice stands for leaving the option out
        kind, default = Literal[tuple(filter(None, get_args(kind)))], default or None
    if isinstance(option, Argument):
        info = typer.Argument(metavar=option.name, help=option.help, **limits)
    elif kind in (date, datetime, NaiveDatetime):
        kind, info = datetime, date_option(option.name, help=option.help, metavar="DATE" + "TIME" * (kind is not date))
    else:
        flag = f"{option.name}/--no-{option.name[2:]}" if default is True else option.name
        info = typer.Option(flag, help=option.help, **limits)
    return Parameter(option.field, Parameter.KEYWORD_ONLY, default=default, annotation=Annotated[kind, info])


def _find_type(option: Option, field: FieldInfo | None) -> tuple[Any, dict[str, Any]]:
    """Return a parameter's type without ``None`` and ``Annotated``, and a number's ``min`` and ``max``."""
    kind = option.kind or (field.annotation if field else str)
    if get_origin(kind) in (Union, UnionType):
        (kind,) = (member for member in get_args(kind) if member is not NoneType)
    info = FieldInfo.from_annotation(kind)  # type: ignore[arg-type]
    if get_origin(info.annotation) is list:
        return list[str], {}
    constraints = [*(field.metadata if field else ()), *info.metadata]
    limits = {
        name: getattr(constraint, bound)
        for constraint in constraints
        for name, bound in (("min", "ge"), ("max", "le"))
        if info.annotation is not str and getattr(constraint, bound, MAX_BIGINT) != MAX_BIGINT
    }
    return getattr(info.annotation, "__supertype__", info.annotation), limits  # Typer knows no NewType


def _convert(option: Option, value: object, fields: dict[str, FieldInfo]) -> object:
    if isinstance(value, datetime) and _find_type(option, fields.get(option.field))[0] is date:
        value = value.date()
    return option.convert(value) if option.convert else value


def _validate(command: Command, options: list[Option], request: dict[str, object]) -> None:
    """Refuse an invalid request before a folder is opened, naming the options but not their values."""
    names = {option.field: f"{option.name}: " for option in options}
    try:
        _get_model(command).model_validate(request)
    except ValidationError as error:
        problems = (
            names.get(str(next(iter(problem["loc"]), "")), "") + problem["msg"].removeprefix("Value error, ")
            for problem in error.errors()
        )
        raise ConfigurationError("; ".join(problems)) from None
