"""Options, output and error handling that all commands share.

A command module declares its arguments and output. It imports the implementation only when it runs, so that ``--help``
is fast.
"""

import json
import shutil
import sys
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, NoReturn, TypeVar

import typer

from esrbridge.exit_codes import ATTENTION, FAILED
from esrbridge.reports.printable import make_printable
from shared.common.counts import format_count
from shared.errors import (
    BridgeError,
    ConfigurationError,
    DatabaseUnavailableError,
    NoSuchPersonError,
    UnclearPersonError,
)
from shared.formats.parsing.text import CodePage

if TYPE_CHECKING:
    from esrbridge.targets.target import Target
    from shared.contracts.command import Text
    from shared.contracts.operation import AnyOperation
    from shared.formats.spreadsheets import Sheet

Function = TypeVar("Function", bound=Callable[..., None])

_WANTS_JSON: ContextVar[bool] = ContextVar("wants_json", default=False)


def date_option(*names: str, help: str, metavar: str = "DATE") -> Any:  # noqa: A002, ANN401 - as in typer.Option
    """Declare a ``datetime`` option that accepts 31/03/2026, 31 March 2026 or 2026-03-31, with an optional time."""
    return typer.Option(*names, parser=_parse_date, metavar=metavar, help=help)


def _parse_date(value: str | datetime) -> datetime:
    if isinstance(value, datetime):  # the option's default
        return value
    from shared.formats.parsing.dates import parse_typed_datetime

    if parsed := parse_typed_datetime(value):
        return parsed
    raise typer.BadParameter("enter a real date, day first, like 31/03/2026, '31 March 2026' or 2026-03-31")


def _note_json(context: typer.Context, as_json: bool) -> bool:
    """Tell ``exit_on_error`` about ``--json``, until the command ends."""
    token = _WANTS_JSON.set(as_json)
    context.call_on_close(lambda: _WANTS_JSON.reset(token))
    return as_json


Now = Annotated[datetime | None, date_option(help="Run as if it were this UK local time.", metavar="DATETIME")]
TargetArgument = Annotated[str, typer.Argument(metavar="TARGET", help="A folder, or the URL of the console.")]
EncodingOption = Annotated[
    CodePage,
    typer.Option(help="Of a table that is not UTF-8 or UTF-16. Excel's MS-DOS form is cp850."),
]
JsonOption = Annotated[bool, typer.Option("--json", callback=_note_json, help="Print JSON instead of text.")]
CsvOutput = Annotated[Path | None, typer.Option("--output", help="Write a .csv file.", dir_okay=False)]
Trust = Annotated[str, typer.Option("--trust", help="The trust's VPD. Required if there are several trusts.")]
Reveal = Annotated[bool, typer.Option("--reveal", help="Show personal data unmasked.")]
Why = Annotated[str, typer.Option("--why", help="Reason to record in the audit trail with your name.")]


def create_target(address: str, trust: str, now: datetime | None = None) -> "Target":
    """Create the command's target, which is a folder or a running service."""
    from esrbridge.targets.target import Target

    return Target(address, trust, now)


def print_json(value: Any) -> None:  # noqa: ANN401 - JSON
    """Print JSON."""
    typer.echo(json.dumps(value, indent=2, default=str))


def print_lines(lines: Iterable[str]) -> None:
    """Print lines that may hold what users wrote, with a space for each control character."""
    typer.echo("\n".join(map(make_printable, lines)))


def is_terminal() -> bool:
    """Return whether a person reads the output, rather than a program."""
    return sys.stdout.isatty()


def print_result(
    result: object,
    text: "Text",
    *,
    as_json: bool,
    pipes_text: bool = False,
    target: "Target | None" = None,
    request: Mapping[str, object] | None = None,
) -> None:
    """Print a result as text on a terminal, and as JSON if that was asked for or a program reads it."""
    if as_json or not (pipes_text or is_terminal()):
        print_json(result)
        return
    from esrbridge.reports.render import Renderer

    context = {"target": target.as_arguments() if target else "TARGET", "request": request or {}}
    lines = list(Renderer(shutil.get_terminal_size().columns, context).render(text, result))
    print_lines(lines or ["There is nothing to show."])


def save_file(path: Path, content: bytes) -> None:
    """Write a file that the user named. A missing folder is more likely a typing error than one to create."""
    from shared.common.atomic_files import write_atomically

    if not path.parent.is_dir():
        raise ConfigurationError(f"cannot write {path}: the folder {path.parent} does not exist")
    write_atomically(path, content)


def check_csv_output(output: Path | None, *, as_json: bool) -> None:
    """End the command if its ``--output`` cannot be written as CSV."""
    if output is not None and (as_json or output.suffix.lower() != ".csv"):
        raise ConfigurationError("--output needs a file name that ends in .csv, and no --json")


def save_csv(path: Path, sheet: "Sheet") -> None:
    """Write a sheet to a file that the user named, and say how many rows it has."""
    from shared.formats.spreadsheets import write_csv

    save_file(path, write_csv([sheet.headings, *sheet.rows]))
    typer.echo(f"{path}: {format_count(len(sheet.rows), 'row')}")


def returns(*operations: "AnyOperation", note: str = "") -> Callable[[Function], Function]:
    """Record for the reference that a command's JSON is the response of one of these operations.

    ``note`` describes any other JSON, with ``{}`` for each response.
    """

    def record(function: Function) -> Function:
        function.__dict__["returns"] = (operations, note)
        return function

    return record


def run_async(work: Coroutine[Any, Any, Any]) -> Any:  # noqa: ANN401 - JSON
    """Run a coroutine and return its result. An error ends the command."""
    import asyncio

    with exit_on_error():  # here a broken pipe may be a server's connection, and must be reported
        return asyncio.run(work)


@contextmanager
def exit_on_error(*passed: type[Exception]) -> Iterator[None]:
    """Turn any error into a one-line message and exit code 2, or 1 if it is not known which person is meant.

    This includes bugs, because exit code 1 means that something needs attention, and a traceback may quote values.
    Every command runs inside it. The ``passed`` errors are left to the caller.
    """
    try:
        yield
    except passed:
        raise
    except (NoSuchPersonError, UnclearPersonError) as error:
        typer.echo(str(error), err=True)
        if _WANTS_JSON.get():  # exit code 1 says that the command ran, so a script expects JSON
            print_json({"code": error.code, "detail": error.sentence})
        raise typer.Exit(ATTENTION) from None
    except BridgeError as error:
        _fail(str(error))
    except typer.Abort:  # Ctrl-C or Ctrl-D at a prompt
        _fail("\nCancelled. Nothing was changed")
    except TimeoutError:  # clients of other systems raise a BridgeError instead
        _fail(f"{DatabaseUnavailableError.code}: the database did not respond in time. Run the command again")
    except OSError as error:
        _fail(f"{error.filename or 'the system'}: {error.strerror or type(error).__name__}")
    except Exception as error:  # noqa: BLE001 - reported without its text, which may contain personal data
        from shared.common.transient_errors import get_error_code, is_transient

        if is_transient(error):
            _fail(f"{get_error_code(error)}: the database request failed. See docs/reference/codes.md for what to do")
        _log_error(error)
        _fail(f"UNEXPECTED: internal error ({type(error).__name__}). Report it and include the line above")


def _log_error(error: Exception) -> None:
    import structlog

    from shared.common.structured_logging import configure_logging

    configure_logging("command", "ERROR")
    structlog.get_logger(__name__).error("command failed", exc_info=error)


def _fail(message: str) -> NoReturn:
    typer.echo(message, err=True)
    raise typer.Exit(FAILED) from None
