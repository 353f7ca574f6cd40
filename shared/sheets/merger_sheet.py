"""Reads the table of people's numbers before and after a merger."""

import io
import re
from pathlib import Path
from typing import Final

from shared.contracts.command import Argument, Command
from shared.contracts.lms.mergers import IMPORT_NUMBERS, MAX_PAIRS, NumberPair, build_refusal
from shared.errors import DecisionError
from shared.formats.parsing.headings import Heading, Headings
from shared.formats.parsing.known_columns import KnownTable, open_table
from shared.formats.parsing.rows import UnreadableFileError
from shared.sheets.match_sheet import ANY_CODE_PAGE, CONFIRM, parse_confirmation, parse_number

_SIDES: Final = {"Old": ("Old", "Previous", "Former"), "New": ("New",)}
_KINDS: Final = {
    "employee number": ("employee number", "employee no", "staff number", "number"),
    "person ID": ("person ID",),
}
_OPTIONAL: Final = (Heading("Old VPD", needed=False), Heading(CONFIRM, needed=False))
_NUMBER: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,59}")


def read_pairs(content: bytes) -> list[NumberPair]:
    """Read a workbook or CSV file. Raises DecisionError, which names the rows to correct."""
    pairs, problems = [], []
    try:
        for line, cells in _open(content).scan_by_heading():
            try:
                is_confirmed = parse_confirmation(cells.pop(CONFIRM, ""))
                numbers = {name: _parse_number(cell, name) for name, cell in cells.items()}
            except DecisionError as error:
                problems.append(f"row {line}: {error.sentence}")
                continue
            fields = {name.lower().replace(" ", "_"): number for name, number in numbers.items() if number}
            if fields:
                pairs.append(NumberPair.model_validate(fields | {"row": line, "confirmed": is_confirmed}))
    except UnreadableFileError as error:
        problems.append(error.sentence)
    if not problems and not 0 < len(pairs) <= MAX_PAIRS:
        problems.append(f"the table must have 1 to {MAX_PAIRS:,} rows of numbers. Import a longer one in parts")
    if problems:
        raise build_refusal(problems)
    return pairs


def _open(content: bytes) -> KnownTable:
    """Open the table by the first pair of columns that it has. Without any, the error is about employee numbers."""
    errors = []
    for needed in ((f"Old {old}", f"New {new}") for old in _KINDS for new in _KINDS):
        headings = [
            Heading(name, name in needed, tuple(f"{side} {kind}" for side in sides for kind in kinds))
            for side_name, sides in _SIDES.items()
            for kind_name, kinds in _KINDS.items()
            for name in (f"{side_name} {kind_name}",)
        ]
        try:
            return open_table(io.BytesIO(content), Headings((*headings, *_OPTIONAL)), ANY_CODE_PAGE)
        except UnreadableFileError as error:
            errors.append(error)
    raise errors[0]


def _parse_number(cell: str, heading: str) -> str:
    number = parse_number(cell, heading)
    if number and not _NUMBER.fullmatch(number):
        raise DecisionError(f"'{heading}' must be one number as ESR has it, or empty")
    return number


COMMANDS: Final = (
    Command(
        "accounts merger import",
        IMPORT_NUMBERS,
        "Link the new trust's people to their old accounts. If any row has a problem, nothing is linked.",
        (
            Argument(
                "rows",
                "An XLSX or CSV file with old and new employee numbers or person IDs.",
                name="FILE",
                kind=Path,
                convert=lambda file: read_pairs(file.read_bytes()),
            ),
        ),
        text="Linked {linked:person/people}. Linked before: {already_linked:,}. No account: {without_account:,}.",
    ),
)
