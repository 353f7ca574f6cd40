"""Entry point of the ``esrbridge`` CLI, which is documented in ``docs/cli.md``."""

import atexit
import gc
import importlib
import os
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Annotated, Any, Final

import typer
from typer.core import TyperGroup
from typer.main import get_command, get_group

ALLOCATIONS_BEFORE_FIRST_COLLECTION: Final = 500_000

COMMANDS: Final = {
    "init": "setup",
    "doctor": "setup",
    "schema": "setup",
    "console": "setup",
    "once": "folders",
    "status": "folders",
    "acknowledge": "attention",
    "audit": "audit",
    "validate": "folders",
    "check": "checking",
    "simulate": "folders",
    "demo": "folders",
    "migrate": "running",
    "export": "running",
    "forget": "running",
    "asyncapi": "documents",
    "openapi": "documents",
    "file-formats": "documents",
    "events": "documents",
    "codes": "documents",
    "serve": "running",
    "compliance": "compliance",
    "starters": "starters",
    "reconcile": "reconciliation",
    "plan": "plan",
    "apply": "plan",
    "rollback": "plan",
    "resync": "resync",
    "tell-again": "resync",
}
"""The module of each command."""

GROUPS: Final = {
    "dead": "dead.letters",
    "files": "files",
    "people": "people",
    "approvals": "approvals",
    "accounts": "accounts",
    "merger": "merger",
    "reconciliation": "reconciliation",
    "mappings": "mappings",
    "requirements": "requirements",
    "nights": "nights",
    "completions": "completions.differences",
    "withdrawals": "withdrawals",
    "notify": "notify",
}
"""The module of each command group."""


class LazyCommands(Mapping[str, Any]):
    """The commands by name, imported on first use so that a service does not load every command's code."""

    def __getitem__(self, name: str) -> Any:  # noqa: ANN401 - a command from Typer's vendored Click
        return _load(name)

    def __iter__(self) -> Iterator[str]:
        return iter((*COMMANDS, *GROUPS))

    def __len__(self) -> int:
        return len(COMMANDS) + len(GROUPS)


class LazyCommandGroup(TyperGroup):
    """The root command group, which imports subcommands on demand."""

    def __init__(self, **kwargs: Any) -> None:  # noqa: ANN401 - passed through to Typer
        super().__init__(**kwargs)
        self.commands = LazyCommands()  # type: ignore[assignment]


@cache
def _load(name: str) -> object:
    command = _load_group(name) if name in GROUPS else _load_command(name)
    _unwrap_help(command)
    return command


def _load_command(name: str) -> object:
    function = getattr(importlib.import_module(f"esrbridge.commands.{COMMANDS[name]}"), name.replace("-", "_"))
    single_command_app = typer.Typer(add_completion=False)
    single_command_app.command(name)(function)
    return get_command(single_command_app)


def _unwrap_help(command: Any) -> None:  # noqa: ANN401 - a command from Typer's vendored Click
    """Join the lines of each paragraph. Typer keeps a docstring's line breaks, which look ragged in a terminal."""
    command.help = "\n\n".join(" ".join(paragraph.split()) for paragraph in (command.help or "").split("\n\n"))
    for subcommand in getattr(command, "commands", {}).values():
        _unwrap_help(subcommand)


def _load_group(name: str) -> object:
    group = get_group(importlib.import_module(f"esrbridge.commands.{GROUPS[name]}").app)
    group.name = name
    return group


app = typer.Typer(cls=LazyCommandGroup, no_args_is_help=True, pretty_exceptions_enable=False)


def _print_version(is_requested: bool) -> None:
    if is_requested:
        from importlib.metadata import version  # noqa: PLC0415 - slow to import

        typer.echo(f"esrbridge {version('esrbridge')}")
        raise typer.Exit


@app.callback()
def main(
    _: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    """Synchronise people and training records between ESR and a learning management system."""


def run() -> None:
    """Run the command line as this process's program."""
    # Otherwise a quarter of a short command's time goes on looking for garbage among the modules that it imports.
    usual_thresholds = gc.get_threshold()

    def freeze_imports(*_: object) -> None:
        gc.callbacks.remove(freeze_imports)
        gc.freeze()
        gc.set_threshold(*usual_thresholds)

    gc.set_threshold(ALLOCATIONS_BEFORE_FIRST_COLLECTION)
    gc.callbacks.append(freeze_imports)
    atexit.register(gc.freeze)
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")  # the search reads every installed package's metadata
    app()


if __name__ == "__main__":
    run()
