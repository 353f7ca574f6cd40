"""Converts mappings to and from spreadsheet rows. No I/O."""

import io
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from pydantic import ValidationError

from services.console.web.days import SAY_DAY, typed_day
from services.console.web.pages.mappings.naming import Names, choices, words_for
from shared.codes import LmsCode
from shared.config.mappings import MappingSet, Row
from shared.saved.days import MonthFirstDetector
from shared.saved.headings import Heading, Headings
from shared.saved.rows import UnreadableFileError
from shared.saved.spoilt import SPOILT, restore_whole_number
from shared.saved.tables import Table, Written, open_table
from shared.spreadsheets import FORMULA_PREFIXES

ID, COMPETENCE, CERTIFICATION, DIRECTION, FIRST, LAST, EXPIRY, PERIOD, NOTE = HEADINGS = (
    "Competence ID", "Competence in ESR", "Certification in the LMS", "Direction", "First day", "Last day",
    "Expiry sent to ESR", "Own period", "Note",
)  # fmt: skip
DIRECTIONS: Final = {"both": "Both ways", "to-lms": "To the LMS", "to-esr": "To ESR"}
EXPIRIES: Final = {"lms": "As the LMS", "esr": "By ESR's period", "local": "Own period"}
MOST_FAULTS: Final = 5
_FIELDS: Final = {
    "competence_id": ID, "competence": COMPETENCE, "certification": CERTIFICATION, "direction": DIRECTION,
    "from": FIRST, "until": LAST, "expiry": EXPIRY, "period": PERIOD,
}  # fmt: skip
_ALIASES: Final = {FIRST: ("From", "Start", "Start date"), LAST: ("Until", "End", "End date")}
_SOUGHT: Final = Headings(tuple(Heading(name, name == CERTIFICATION, _ALIASES.get(name, ())) for name in HEADINGS))
_DAYS: Final = ("from", "until")


class SheetError(ValueError):
    """The spreadsheet is not valid as mappings. The message names the rows and columns."""


def rows_of(said: MappingSet, names: Names, proposed: Sequence[Mapping[str, Any]] = ()) -> list[list[str]]:
    """Return mappings as rows, then what is proposed for the competences that have none."""
    rows = [
        [
            row.competence_id,
            names.competence(row.competence_id, row.competence),
            certification_cell(row.certification, names),
            DIRECTIONS[row.direction],
            row.starts.isoformat() if row.starts else "",
            row.until.isoformat() if row.until else "",
            EXPIRIES[row.expiry],
            row.period,
            "",
        ]
        for row in said.mappings
    ]
    for one in proposed:
        chosen = certification_cell(one["certification"], names) if one["sure"] else ""
        note = f"{'Proposed' if chosen else 'Choose a certification'}: {one['reason']}"
        fixed = [DIRECTIONS[one["direction"]], "", "", EXPIRIES["lms"], "", note]
        rows.append([one["competence_id"], one["competence"], chosen, *fixed])
    return rows


def certification_cell(idnumber: str, names: Names) -> str:
    """Format a certification as in the drop-down list: name, ID number and period."""
    known = names.certifications.get(idnumber)
    return words_for(known) if known else idnumber


def read(content: bytes, held: MappingSet, names: Names) -> MappingSet:
    """Return the existing set with its mappings replaced by the spreadsheet's. Raises SheetError.

    Rows without a certification are skipped. Anything without a column is preserved: a mapping's own rules, and
    settings that are not mappings.
    """
    return read_with_warnings(content, held, names)[0]


def read_with_warnings(content: bytes, held: MappingSet, names: Names) -> tuple[MappingSet, list[str]]:
    """As ``read``, with warnings about the file, such as the columns that were ignored."""
    cells = {_plain(words): idnumber for idnumber, words in _certifications(names)}
    rows: list[Row] = []
    faults: list[str] = []
    try:
        table = open_table(io.BytesIO(content), _SOUGHT, Written())
        if not {ID, COMPETENCE} & table.columns.keys():
            raise SheetError(f"the headings lack '{COMPETENCE}'")
        for number, said in _read_values(table, faults):
            said["certification"] = cells.get(_plain(said["certification"]), said["certification"])
            row = _row(said, number, faults)
            if row is not None:
                rows.append(_as_before(row, held))
    except UnreadableFileError as error:
        raise SheetError(error.sentence) from None
    if faults:
        more = f"; and {len(faults) - MOST_FAULTS} more" if len(faults) > MOST_FAULTS else ""
        raise SheetError("; ".join(faults[:MOST_FAULTS]) + more)
    return held.model_copy(update={"mappings": tuple(rows)}), [text for _, text in table.list_warnings()]


def _read_values(table: Table, faults: list[str]) -> Iterator[tuple[int, dict[str, str]]]:
    """Yield the number and the values of each row that names a certification, with days in ISO form."""
    order = MonthFirstDetector[str]()
    for line in table.scan():
        values = {name: _cell(line.cells, table.columns.get(heading)) for name, heading in _FIELDS.items()}
        if not values["certification"]:
            continue
        values["competence_id"] = restore_whole_number(values["competence_id"])
        for name in _DAYS:
            order.add(values[name], f"row {line.line}, {_FIELDS[name]}")
        days = {name: typed_day(values[name]) for name in _DAYS if values[name]}
        if len(line.cells) > table.width:
            faults.append(f"row {line.line}: a row has the wrong number of columns; quote values that hold a comma")
        elif spoilt := [name for name, value in values.items() if SPOILT.fullmatch(value)]:
            faults.append(f"row {line.line}, {_FIELDS[spoilt[0]]}: {LmsCode.L109.meaning}")
        elif unreadable := [name for name, day in days.items() if day is None]:
            faults.append(f"row {line.line}, {_FIELDS[unreadable[0]]}: {SAY_DAY.lower()}")
        else:
            yield line.line, values | {name: str(day) for name, day in days.items()}
    if order.place:
        raise SheetError(f"{order.place}: {LmsCode.L009.meaning}; write every day as 31/03/2026")


def _row(said: dict[str, str], number: int, faults: list[str]) -> Row | None:
    for name, words in (("direction", DIRECTIONS), ("expiry", EXPIRIES)):
        coded = {_plain(word): code for code, word in words.items()} | {code: code for code in words}
        if said[name] and _plain(said[name]) not in coded:
            faults.append(f"row {number}, {_FIELDS[name]}: write {', '.join(words.values())}")
            return None
        said[name] = coded.get(_plain(said[name]), "")
    try:
        return Row.model_validate({name: value for name, value in said.items() if value})
    except ValidationError as error:
        first = error.errors()[0]
        column = _FIELDS.get(str(first["loc"][0]), "") if first["loc"] else ""
        told = "write it as 2 years, 18 months, 6 weeks or 90 days" if column == PERIOD else ""
        told = told or str(first["msg"]).removeprefix("Value error, ")
        faults.append(f"row {number}{f', {column}' if column else ''}: {told}")
        return None


def _as_before(row: Row, held: MappingSet) -> Row:
    """Restore what the columns omit: whether the row is identified by id or name, and its own rules."""
    same = [one for one in held.mappings if one.competence_id == row.competence_id and row.competence_id]
    name = "" if row.competence_id else row.competence
    row = row.model_copy(update={"competence": same[0].competence if same else name})
    about = (row.said, row.certification, row.direction)
    accept = [one.accept for one in held.mappings if (one.said, one.certification, one.direction) == about]
    return row.model_copy(update={"accept": accept[0] if accept else None})


def _certifications(names: Names) -> list[tuple[str, str]]:
    """Return every way a cell can name a certification, excluding ambiguous names."""
    known = names.certifications.values()
    called = [one["name"] for one in known]
    alone = [(one["idnumber"], one["name"]) for one in known if one["name"] and called.count(one["name"]) == 1]
    return [*alone, *choices(known), *((key, key) for key in names.certifications)]


def _cell(line: Sequence[str], column: int | None) -> str:
    text = line[column].strip() if column is not None and column < len(line) else ""
    return text[1:] if text.startswith("'") and text[1:].startswith(FORMULA_PREFIXES) else text


def _plain(text: str) -> str:
    return " ".join(text.casefold().split())
