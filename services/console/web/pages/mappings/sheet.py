"""Converts mappings to and from spreadsheet rows. No I/O."""

import io
from collections.abc import Iterator, Sequence
from typing import Final

from pydantic import ValidationError

from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.pages.mappings.naming import DisplayNames, certification_label, choices
from shared.codes import LmsCode
from shared.config.mappings import MappingRow, MappingSet
from shared.contracts.training.mappings import ProposedMapping
from shared.formats.parsing.cell_errors import CELL_ERROR, restore_whole_number
from shared.formats.parsing.dates import MonthFirstDetector
from shared.formats.parsing.headings import Heading, Headings
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.tables import CsvFormat, Table, open_table
from shared.formats.spreadsheets import FORMULA_PREFIXES

ID, COMPETENCE, CERTIFICATION, DIRECTION, FIRST, LAST, EXPIRY, PERIOD, NOTE = HEADINGS = (
    "Competence ID", "Competence in ESR", "Certification in the LMS", "Direction", "First day", "Last day",
    "Expiry sent to ESR", "Own period", "Note",
)  # fmt: skip
DIRECTIONS: Final = {"both": "Both ways", "to-lms": "To the LMS", "to-esr": "To ESR"}
EXPIRIES: Final = {"lms": "As the LMS", "esr": "By ESR's period", "local": "Own period"}
MAX_ERRORS_SHOWN: Final = 5
_FIELDS: Final = {
    "competence_id": ID, "competence": COMPETENCE, "certification": CERTIFICATION, "direction": DIRECTION,
    "from": FIRST, "until": LAST, "expiry": EXPIRY, "period": PERIOD,
}  # fmt: skip
_ALIASES: Final = {FIRST: ("From", "Start", "Start date"), LAST: ("Until", "End", "End date")}
_EXPECTED_HEADINGS: Final = Headings(
    tuple(
        Heading(name, name == CERTIFICATION, _ALIASES.get(name, ()), is_date=name in (FIRST, LAST)) for name in HEADINGS
    )
)
_DATE_FIELDS: Final = ("from", "until")


class SheetError(ValueError):
    """The spreadsheet is not valid as mappings. The message names the rows and columns."""


def to_rows(mapping_set: MappingSet, names: DisplayNames, proposed: Sequence[ProposedMapping] = ()) -> list[list[str]]:
    """Convert mappings to rows, followed by the proposals for unmapped competences."""
    rows = [
        [
            row.competence_id,
            names.competence(row.competence_id, row.competence),
            certification_cell(row.certification, names),
            DIRECTIONS[row.direction],
            str(row.starts or ""),
            str(row.until or ""),
            EXPIRIES[row.expiry],
            row.period,
            "",
        ]
        for row in mapping_set.mappings
    ]
    for proposal in proposed:
        chosen = certification_cell(proposal.certification, names) if proposal.sure else ""
        advice = "Proposed" if chosen else "Choose a certification"
        note = f"{advice}: {proposal.reason}"
        fixed = [DIRECTIONS[proposal.direction], "", "", EXPIRIES["lms"], "", note]
        rows.append([proposal.competence_id, proposal.competence, chosen, *fixed])
    return rows


def certification_cell(idnumber: str, names: DisplayNames) -> str:
    """Format a certification as in the drop-down list: name, ID number and period."""
    known = names.certifications.get(idnumber)
    return certification_label(known) if known else idnumber


def read(content: bytes, existing: MappingSet, names: DisplayNames) -> MappingSet:
    """Return the existing set with its mappings replaced by the spreadsheet's. Raises SheetError.

    Rows without a certification are skipped. Anything without a column is preserved: a mapping's own rules, and
    settings that are not mappings.
    """
    return read_with_warnings(content, existing, names)[0]


def read_with_warnings(content: bytes, existing: MappingSet, names: DisplayNames) -> tuple[MappingSet, list[str]]:
    """Like ``read``, but also return warnings about the file, such as ignored columns."""
    cells = {_normalise(words): idnumber for idnumber, words in _certification_aliases(names)}
    rows: list[MappingRow] = []
    errors: list[str] = []
    try:
        table = open_table(io.BytesIO(content), _EXPECTED_HEADINGS, CsvFormat())
        if not {ID, COMPETENCE} & table.columns.keys():
            raise SheetError(f"the '{COMPETENCE}' column is missing")
        for number, values in _read_values(table, errors):
            values["certification"] = cells.get(_normalise(values["certification"]), values["certification"])
            row = _parse_row(values, number, errors)
            if row is not None:
                rows.append(_restore_hidden_fields(row, existing))
    except UnreadableFileError as error:
        raise SheetError(error.sentence) from None
    if errors:
        more = f"; and {len(errors) - MAX_ERRORS_SHOWN} more" if len(errors) > MAX_ERRORS_SHOWN else ""
        raise SheetError("; ".join(errors[:MAX_ERRORS_SHOWN]) + more)
    warnings = [text for _, text in table.list_warnings()]
    if not rows:
        warnings.insert(0, "no row names a certification, so this draft has no mappings")
    return existing.model_copy(update={"mappings": tuple(rows)}), warnings


def _read_values(table: Table, errors: list[str]) -> Iterator[tuple[int, dict[str, str]]]:
    """Yield (row number, values) for each row that has a certification, with dates in ISO format."""
    order = MonthFirstDetector[str]()
    for line in table.scan():
        values = {name: _cell(line.cells, table.columns.get(heading)) for name, heading in _FIELDS.items()}
        if not values["certification"]:
            continue
        values["competence_id"] = restore_whole_number(values["competence_id"])
        for name in _DATE_FIELDS:
            order.add(values[name], f"row {line.line}, {_FIELDS[name]}")
        days = {name: parse_form_date(values[name]) for name in _DATE_FIELDS if values[name]}
        corrupted = [name for name, value in values.items() if CELL_ERROR.fullmatch(value)]
        unreadable = [name for name, day in days.items() if day is None]
        if len(line.cells) > table.width:
            errors.append(f"row {line.line}: wrong number of columns. Put quotes around values that contain a comma")
        elif corrupted:
            errors.append(f"row {line.line}, {_FIELDS[corrupted[0]]}: {LmsCode.L109.meaning}")
        elif unreadable:
            errors.append(f"row {line.line}, {_FIELDS[unreadable[0]]}: {DATE_FORMAT_MESSAGE.lower()}")
        else:
            yield line.line, values | {name: str(day) for name, day in days.items()}
    if order.location:
        raise SheetError(f"{order.location}: {LmsCode.L009.meaning}. Enter all dates in the format 31/03/2026")


def _parse_row(values: dict[str, str], number: int, errors: list[str]) -> MappingRow | None:
    for name, words in (("direction", DIRECTIONS), ("expiry", EXPIRIES)):
        coded = {_normalise(word): code for code, word in words.items()} | {code: code for code in words}
        if values[name] and _normalise(values[name]) not in coded:
            errors.append(f"row {number}, {_FIELDS[name]}: enter one of {', '.join(words.values())}")
            return None
        values[name] = coded.get(_normalise(values[name]), "")
    try:
        return MappingRow.model_validate({name: value for name, value in values.items() if value})
    except ValidationError as error:
        errors.append(_describe_error(error, number))
        return None


def _describe_error(error: ValidationError, number: int) -> str:
    first = error.errors()[0]
    message = first["msg"].removeprefix("Value error, ")
    column = first["loc"] and _FIELDS.get(str(first["loc"][0]))
    if not column:
        return f"row {number}: {message}"
    if column == PERIOD:
        message = "enter a period like 2 years, 18 months, 6 weeks or 90 days"
    return f"row {number}, {column}: {message}"


def _restore_hidden_fields(row: MappingRow, existing: MappingSet) -> MappingRow:
    """Restore what the columns omit: whether the row is identified by id or name, and its own rules."""
    if row.competence_id:
        names = (mapping.competence for mapping in existing.mappings if mapping.competence_id == row.competence_id)
        row = row.model_copy(update={"competence": next(names, "")})
    identity = (row.competence_reference, row.certification, row.direction)
    same = [
        mapping
        for mapping in existing.mappings
        if (mapping.competence_reference, mapping.certification, mapping.direction) == identity
    ]
    is_confirmed = any(row.is_confirmed_by(mapping) for mapping in existing.mappings)
    if same:
        row = row.inherit_from(same[0])
    return row.model_copy(update={"confirmed": is_confirmed})


def _certification_aliases(names: DisplayNames) -> list[tuple[str, str]]:
    """Return every way a cell can name a certification, excluding ambiguous names."""
    known = names.certifications.values()
    all_names = [certification.name for certification in known]
    unique = [
        (certification.idnumber, certification.name)
        for certification in known
        if certification.name and all_names.count(certification.name) == 1
    ]
    return [*unique, *choices(known), *((key, key) for key in names.certifications)]


def _cell(line: Sequence[str], column: int | None) -> str:
    if column is None or column >= len(line):
        return ""
    text = line[column].strip()
    is_escaped_formula = text.startswith("'") and text[1:].startswith(FORMULA_PREFIXES)
    return text[1:] if is_escaped_formula else text


def _normalise(text: str) -> str:
    return " ".join(text.casefold().split())
