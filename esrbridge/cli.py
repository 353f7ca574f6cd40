"""Entry point of the ``esrbridge`` CLI, which is documented in ``docs/reference/cli.md``."""

import importlib
from collections.abc import Callable, Iterator, Mapping
from functools import cache
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer
from typer.core import TyperCommand, TyperGroup
from typer.main import get_command

from esrbridge.reports.printable import clean_output
from esrbridge.startup import speed_up_imports
from shared.common.release import RELEASE

if TYPE_CHECKING:
    from shared.contracts.command import Command

MENU: Final = {
    "Set up a trust": {
        "demo": "Try three nights of a fictional trust.",
        "init": "Create a folder of settings for a trust, or add a trust to a host's.",
        "check": "Check the settings.",
        "doctor": "Test the connections to ESR and the LMS.",
        "mappings": "Map ESR's competences to the LMS's certifications.",
        "requirements": "Say who needs which training.",
        "go-live": "Check readiness from spreadsheets, see what going live would do, and approve it in stages.",
    },
    "Run it every day": {
        "once": "Process everything that is waiting in a folder.",
        "console": "Open a folder's console in the browser.",
        "status": "Show what needs attention.",
        "tasks": "List what someone must decide or correct, or set a task aside.",
        "approvals": "Approve or reject what waits: changes, files, drafts, restrictions and plans.",
    },
    "Look up and correct": {
        "people": "Find people, resolve duplicates, read a staff list, export or erase a person.",
        "accounts": "Show LMS accounts, match them to people, merge trusts.",
        "files": "List, validate, discard and request ESR's files.",
        "completions": "Follow the completions that are sent to ESR, and recall false training.",
        "dead": "Fix, replay and discard failed records.",
        "reconciliation": "Check the LMS, and decide on what differs.",
    },
    "Report and administer": {
        "reports": "Report on compliance, new starters and the audit trail, or feed a warehouse.",
        "admin": "Run and migrate services, acknowledge incidents, rerun steps, test alerts, move or delete a trust.",
    },
}
"""What ``--help`` lists, by task. It is plain data so that ``--help`` imports no command."""

OTHER_GROUPS: Final = {
    "accounts merger": "Hand accounts over when trusts merge.",
    "completions recall": "Recall false training from ESR and the LMS.",
    "people restriction": "Show which people in ESR are in scope for a trust.",
    "people staff-list": "Take wards and managers from a staff list.",
    "reports months": "Show which months have closed, and restate one or leave it out.",
    "reports tables": "Fetch the tables for a warehouse.",
    "requirements exemptions": "Exempt people from required training.",
    "admin nights": "Show which scheduled steps have run or are due or late, and rerun a step.",
    "admin notify": "Test the notification channels.",
}

_LISTED_FIRST: Final = {
    "demo": "folders.demo",
    "go-live readiness": "readiness.readiness",
    "init": "setup.init",
    "check": "checking.check",
    "doctor": "setup.doctor",
    "go-live plan": "plan.plan",
    "go-live apply": "plan.apply",
    "go-live rollback": "plan.rollback",
    "go-live start": "plan.start",
    "once": "folders.once",
    "console": "setup.console",
    "status": "folders.status",
    "tasks list": "tasks.list_tasks",
    "files validate": "folders.validate",
    "reconciliation run": "reconciliation.reconcile",
    "completions recall show": "recalls.show",
    "completions recall undo": "recalls.undo",
    "completions worklist": "worklist.worklist",
    "reports compliance": "compliance.compliance",
    "reports differences": "differences.differences",
    "reports starters": "starters.starters",
    "admin serve": "running.serve",
    "admin migrate": "running.migrate",
    "admin export": "running.export",
    "admin import": "moving.import_trust",
    "admin pause": "moving.pause",
    "admin resume": "moving.resume",
    "admin forget": "running.forget",
    "admin simulate": "folders.simulate",
    "admin samples": "readiness.samples",
    "admin schema": "setup.schema",
}
"""The commands with which their group's help begins, in this order. Its groups follow, and then the rest by name."""

COMMANDS: Final = _LISTED_FIRST | {
    "accounts matches": "accounts.matches",
    "admin acknowledge": "attention.acknowledge",
    "admin nights run": "nights.run",
    "admin nights show": "nights.show",
    "admin notify test": "notify.send_test",
    "admin secrets": "running.copy_secrets",
    "admin settings": "checking.show_settings",
    "approvals approve": "approvals.approve",
    "approvals list": "approvals.list_holds",
    "approvals reject": "approvals.reject",
    "approvals show": "approvals.show",
    "dead assign": "dead.runs.assign",
    "dead discard": "dead.letters.discard",
    "dead edit": "dead.letters.edit",
    "dead hold": "dead.runs.hold",
    "dead link": "dead.runs.link",
    "dead list": "dead.letters.list_",
    "dead note": "dead.runs.note",
    "dead pause": "dead.runs.pause",
    "dead plan": "dead.runs.plan",
    "dead replay": "dead.letters.replay",
    "dead resume": "dead.runs.resume",
    "dead run": "dead.runs.run",
    "dead runs": "dead.runs.runs",
    "dead show": "dead.letters.show",
    "dead stop": "dead.runs.stop",
    "dead undo": "dead.letters.undo",
    "files discard": "files.discard",
    "files list": "files.list_",
    "files recheck": "files.recheck",
    "files reread": "rereading.reread",
    "mappings add": "mappings.add",
    "mappings export": "mappings.export_",
    "mappings import": "mappings.import_",
    "mappings remove": "mappings.remove",
    "people erase": "erasure.erase",
    "people file": "people.file",
    "people retention": "erasure.retention",
    "people show": "people.show",
    "people staff-list columns": "staff_list.columns",
    "people staff-list status": "staff_list.status",
    "reconciliation overwritten": "reconciliation.overwritten",
    "reports tables fetch": "warehouse.fetch",
    "requirements export": "requirements.export_",
    "requirements import": "requirements.import_",
}
"""Each hand-written command's function in ``esrbridge.commands``. A contract's command has a generated one."""

_SUMMARIES: Final = {name: summary for commands in MENU.values() for name, summary in commands.items()}

GROUPS: Final = {name: summary for name, summary in (_SUMMARIES | OTHER_GROUPS).items() if name not in COMMANDS}
"""Each group's summary."""


class LazyCommands(Mapping[str, Any]):
    """A group's commands by name, imported on first use so that a process does not load every command's code."""

    def __init__(self, group: str = "") -> None:
        self._group = group

    def __getitem__(self, name: str) -> Any:  # noqa: ANN401 - a command from Typer's vendored Click
        if " " in name:
            raise KeyError(name)
        return _load(f"{self._group} {name}".lstrip())

    def __iter__(self) -> Iterator[str]:
        names = [*_SUMMARIES, *_LISTED_FIRST, *GROUPS]
        if self._group:
            names += sorted([*COMMANDS, *_load_declared()])
        parts = (name.rpartition(" ") for name in dict.fromkeys(names))
        return (name for group, _, name in parts if group == self._group)

    def __len__(self) -> int:
        return sum(1 for _ in self)


class RootGroup(TyperGroup):
    """The root command group, which imports subcommands on demand."""

    def __init__(self, **kwargs: Any) -> None:  # noqa: ANN401 - passed through to Typer
        super().__init__(**kwargs)
        self.commands = LazyCommands()  # type: ignore[assignment]

    def format_help(self, ctx: Any, formatter: Any) -> None:  # noqa: ANN401 - from Typer's vendored Click
        """List the menu in place of the commands."""
        entries = [
            TyperCommand(name, help=summary, rich_help_panel=task)
            for task, commands in MENU.items()
            for name, summary in commands.items()
        ]
        menu = TyperGroup(name=self.name, help=self.help, params=self.params, commands=entries, epilog=self.epilog)
        _tidy_help(menu)
        menu.format_help(ctx, formatter)


@cache
def _load(name: str) -> Any:  # noqa: ANN401 - a command from Typer's vendored Click
    """Return the command or group with this full name. Raises KeyError."""
    command: Any
    if name in GROUPS:
        command = TyperGroup(help=GROUPS[name], no_args_is_help=True)
        command.commands = LazyCommands(name)
    else:
        command = _build_command(_find_function(name))
    command.name = name.rpartition(" ")[2]
    _tidy_help(command)
    return command


def _find_function(name: str) -> Callable[..., None]:
    """Return the function that carries out a command. Raises KeyError."""
    if name not in COMMANDS:
        from esrbridge.commands.declared import build_function  # noqa: PLC0415 - imports pydantic

        return build_function(_load_declared()[name])
    module_name, _, function_name = COMMANDS[name].rpartition(".")
    module = importlib.import_module(f"esrbridge.commands.{module_name}")
    function: Callable[..., None] = getattr(module, function_name)
    return function


@cache
def _load_declared() -> dict[str, "Command"]:
    from shared.catalogue import list_commands  # noqa: PLC0415 - imports every contract

    return {command.name: command for command in list_commands()}


def _build_command(function: Callable[..., None]) -> object:
    from esrbridge.commands.options import exit_on_error  # noqa: PLC0415 - `esrbridge --help` needs none of it

    # Typer reports these itself, and ends quietly when the reader of a pipe has gone.
    reporting_errors = exit_on_error(typer.Exit, typer.BadParameter, BrokenPipeError)
    single_command_app = typer.Typer(add_completion=False)
    single_command_app.command()(reporting_errors(function))
    command = get_command(single_command_app)
    command.callback = command.callback and clean_output()(command.callback)
    return command


def _tidy_help(command: Any) -> None:  # noqa: ANN401 - a command from Typer's vendored Click
    """Join the lines of each paragraph, which look ragged in a terminal, and drop Typer's ``<bool>`` after flags."""
    command.help = "\n\n".join(" ".join(paragraph.split()) for paragraph in (command.help or "").split("\n\n"))
    for parameter in command.get_params(typer.Context(command)):
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""


app = typer.Typer(
    cls=RootGroup,
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    epilog="Add --help to a command to see its options. docs/reference/cli.md lists every command.",
)


def _print_version(is_requested: bool) -> None:
    if is_requested:
        typer.echo(f"esrbridge {RELEASE}")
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
    speed_up_imports()
    app()


if __name__ == "__main__":
    run()
