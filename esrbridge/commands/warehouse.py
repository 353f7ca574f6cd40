"""``esrbridge reports tables fetch``: writes a set of tables to a folder."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Annotated, Final

import typer
from pydantic import ValidationError

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    create_target,
    print_result,
    returns,
    run_async,
)
from shared.common.atomic_files import create_private_file
from shared.contracts.warehouse.tables import GET_NAMES, GET_TABLE, GET_TABLE_SET, LATEST, TableSet
from shared.errors import ConfigurationError
from shared.warehouse.tables import TABLES

if TYPE_CHECKING:
    from esrbridge.targets.session import Session

SET_FILE: Final = "set.json"

_FILES: Final = (*(f"{table}.csv" for table in TABLES), SET_FILE)
_TABLE_START: Final = "trust,day,person_id,".encode("utf-8-sig")

_TEXT: Final = ("Wrote the tables of {id}: {tables}.", "[They were verified.{verified!x}]", "[Not verified. {notes}]")


@returns(GET_TABLE_SET)
def fetch(
    target: TargetArgument,
    output: Annotated[Path, typer.Option(help="The folder to write to. It is made if necessary.", file_okay=False)],
    set_id: Annotated[
        str, typer.Option("--set", help="A night, such as 2026-03-31, or a closed month, such as 2026-03.")
    ] = LATEST,
    reveal: Annotated[
        bool, typer.Option("--reveal", help="Write names.csv too. Without it, an earlier one is deleted.")
    ] = False,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Write a night's or a closed month's tables as CSV files, with set.json. This is audited.

    They replace a set that is in the folder, but only once all have arrived.
    """
    destination = create_target(target, trust, now)
    fetched = run_async(destination.run_reads(lambda session: _fetch_set(session, set_id, output, reveal=reveal)))
    print_result(fetched.to_json(), _TEXT, as_json=json_)


async def _fetch_set(session: "Session", set_id: str, folder: Path, *, reveal: bool) -> TableSet:
    found = await session.call(GET_TABLE_SET.at(_read_set_id(set_id)))
    found.tables = [name for name in found.tables if reveal or name != "names"]
    _prepare_folder(folder)
    with TemporaryDirectory(prefix=".fetching-", dir=folder) as place:
        for name in reversed(found.tables):  # the names first, because they may be refused
            operation = GET_NAMES.at(found.id) if name == "names" else GET_TABLE.at(found.id, name)
            with create_private_file(Path(place, f"{name}.csv")) as file:
                async for part in session.stream(operation, version=found.version):
                    file.write(part)
        with create_private_file(Path(place, SET_FILE)) as file:
            file.write(json.dumps(found.to_json(), indent=2).encode())
        _replace_set(Path(place), folder)
    return found


def _read_set_id(typed: str) -> str:
    """Accept a day as other commands do, and a month as well."""
    from shared.formats.parsing.dates import parse_typed_datetime
    from shared.formats.parsing.months import parse_month

    if day := parse_typed_datetime(typed):
        return day.date().isoformat()
    month = parse_month(typed)
    return f"{month:%Y-%m}" if month else typed.strip().lower() or LATEST


def _prepare_folder(folder: Path) -> None:
    """Refuse a folder in which the tables would overwrite someone's own files."""
    for path in (folder / name for name in _FILES):
        if path.exists() and not _is_from_a_set(path):
            raise ConfigurationError(f"{path} exists, and is not from a set of tables. Choose another --output")
    folder.mkdir(parents=True, exist_ok=True)


def _is_from_a_set(path: Path) -> bool:
    if path.name != SET_FILE:
        with path.open("rb") as file:
            return file.read(len(_TABLE_START)) == _TABLE_START
    try:
        TableSet.model_validate_json(path.read_bytes())
    except ValidationError:
        return False
    return True


def _replace_set(source: Path, folder: Path) -> None:
    """Leave no table of the earlier set, which would be taken for one of this."""
    for name in _FILES:
        if (source / name).exists():
            (source / name).replace(folder / name)
        else:
            (folder / name).unlink(missing_ok=True)
