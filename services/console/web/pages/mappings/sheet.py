"""Writes mappings as spreadsheet rows, and makes a spreadsheet's edits in them. No I/O.

Each row has a reference to what was downloaded, so that an upload changes only what its author changed.
"""

import io
import re
import zlib
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from pydantic import ValidationError

from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.pages.mappings.lines import FIELDS, form_values
from services.console.web.pages.mappings.naming import DisplayNames, certification_label, choices
from shared.codes import LmsCode
from shared.config.mappings import PERIOD as PERIOD_PATTERN
from shared.config.mappings import MappingRow, MappingSet
from shared.contracts.training.mappings import ProposedMapping
from shared.formats.cstf import format_competence_name
from shared.formats.parsing.cell_errors import CELL_ERROR, restore_whole_number
from shared.formats.parsing.dates import MonthFirstDetector
from shared.formats.parsing.headings import Heading, Headings
from shared.formats.parsing.known_columns import KnownTable, open_table
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.unicode import normalise_typography
from shared.formats.spreadsheets import FORMULA_PREFIXES

HEADINGS: Final = (
    "Competence ID", "Competence in ESR", "Certification in the LMS", "Direction", "First day", "Last day",
    "Expiry sent to ESR", "Own period", "Suggestion", "Use the suggestion", "Note", "Reference",
)  # fmt: skip
ID, COMPETENCE, CERTIFICATION, DIRECTION, FIRST, LAST, EXPIRY, PERIOD, SUGGESTION, ACCEPTANCE, _, REFERENCE = HEADINGS
DIRECTIONS: Final = {"both": "Both ways", "to-lms": "To the LMS", "to-esr": "To ESR"}
EXPIRIES: Final = {"lms": "As the LMS", "esr": "By ESR's period", "local": "Own period", "never": "Never expires"}
ANSWERS: Final = {"y": "Yes", "n": "No"}
MAX_ERRORS_SHOWN: Final = 5

_FIELDS: Final = {
    "competence_id": ID, "competence": COMPETENCE, "certification": CERTIFICATION, "direction": DIRECTION,
    "from": FIRST, "until": LAST, "expiry": EXPIRY, "period": PERIOD, "suggestion": SUGGESTION,
    "acceptance": ACCEPTANCE, "reference": REFERENCE,
}  # fmt: skip
_ALIASES: Final = {FIRST: ("From", "Start", "Start date"), LAST: ("Until", "End", "End date")}
_EXPECTED_HEADINGS: Final = Headings(
    tuple(
        Heading(name, name == CERTIFICATION, _ALIASES.get(name, ()), is_date=name in (FIRST, LAST)) for name in HEADINGS
    )
)
_EN_DASH: Final = "\u2013"
_DATE_FIELDS: Final = ("from", "until")
_CODED_FIELDS: Final = {"direction": DIRECTIONS, "expiry": EXPIRIES, "acceptance": ANSWERS}
_REFERENCE: Final = re.compile(
    r"(?P<checksum>[0-9a-f]{16})-(?P<number>\d{1,6})-(?P<competence>\w+)-(?P<certification>\w+)"
)
"""The download, the mapping's number or 0, and a digest of each name, which ESR or the LMS may have changed since."""


class SheetError(ValueError):
    """The spreadsheet is not valid as mappings. The message names the rows and columns."""


class ParsedSheet(NamedTuple):
    """The cells of each row by its number, without the columns that are missing."""

    rows: dict[int, dict[str, str]]
    checksum: str
    """Of the download that it comes from, if any."""
    warnings: list[str]


def to_rows(
    mapping_set: MappingSet, names: DisplayNames, checksum: str, proposed: Sequence[ProposedMapping] = ()
) -> list[list[str]]:
    """Convert mappings to rows, followed by the unmapped competences with their suggestions."""
    rows = []
    for number, row in enumerate(mapping_set.mappings, start=1):
        labels = (names.competence(row.competence_id, row.competence), _label(row.certification, names))
        terms = (
            DIRECTIONS[row.direction],
            str(row.starts or ""),
            str(row.until or ""),
            EXPIRIES[row.expiry],
            row.period,
        )
        rows.append([row.competence_id, *labels, *terms, "", "", "", _write_reference(checksum, number, *labels)])
    for item in proposed:
        terms = (DIRECTIONS[item.direction], "", "", EXPIRIES["lms"], "")
        suggestion = (
            _label(item.certification, names),
            "",
            item.reason if item.sure else f"Needs review. {item.reason}",
        )
        reference = _write_reference(checksum, 0, item.competence, "")
        rows.append([item.competence_id, item.competence, "", *terms, *suggestion, reference])
    return rows


def _write_reference(checksum: str, number: int, competence: str, certification: str) -> str:
    return f"{checksum}-{number}-{_digest(competence)}-{_digest(certification)}"


def _digest(cell: str) -> str:
    return f"{zlib.crc32(_normalise(cell).encode()):x}"


def _label(idnumber: str, names: DisplayNames) -> str:
    """Format a certification as in the drop-down list: name, ID number and period."""
    known = names.certifications.get(idnumber)
    return certification_label(known) if known else idnumber


def read_with_warnings(content: bytes, existing: MappingSet, names: DisplayNames) -> tuple[MappingSet, list[str]]:
    """Return what ``edit`` does for a spreadsheet that was downloaded from ``existing``, if from anywhere."""
    parsed = parse(content)
    return edit(parsed, existing, parsed.checksum, names)


def parse(content: bytes) -> ParsedSheet:
    """Read a spreadsheet's cells. Raises SheetError."""
    try:
        table = open_table(io.BytesIO(content), _EXPECTED_HEADINGS)
        if not {ID, COMPETENCE} & table.columns.keys():
            raise SheetError(f"the '{COMPETENCE}' column is missing")
        rows = dict(_read_cells(table))
    except UnreadableFileError as error:
        raise SheetError(error.sentence) from None
    references = filter(None, (_REFERENCE.fullmatch(cells.get("reference", "")) for cells in rows.values()))
    checksums = Counter(reference["checksum"] for reference in references)
    return ParsedSheet(
        rows, max(checksums, key=checksums.__getitem__, default=""), [text for _, text in table.list_warnings()]
    )


def _read_cells(table: KnownTable) -> Iterator[tuple[int, dict[str, str]]]:
    order = MonthFirstDetector[str]()
    columns = {name: table.columns[heading] for name, heading in _FIELDS.items() if heading in table.columns}
    for line in table.scan():
        if len(line.cells) > table.width:
            raise SheetError(f"row {line.line}: wrong number of columns. Put quotes around values that contain a comma")
        cells = {name: _cell(line.cells, column) for name, column in columns.items()}
        for name in _DATE_FIELDS:
            order.add(cells.get(name, ""), f"row {line.line}, {_FIELDS[name]}")
        yield line.line, cells
    if order.location:
        raise SheetError(f"{order.location}: {LmsCode.L009.meaning}. Enter all dates in the format 31/03/2026")


def edit(parsed: ParsedSheet, base: MappingSet, checksum: str, names: DisplayNames) -> tuple[MappingSet, list[str]]:
    """Return ``base``, which has this checksum, with the spreadsheet's mappings, and any warnings. Raises SheetError.

    Rows without a certification are skipped. Whatever has no column stays as it is.
    """
    reader = _RowReader(base, checksum, names)
    placed, errors = [], []
    for number, cells in parsed.rows.items():
        try:
            placed += reader.read(dict(cells))
        except SheetError as error:
            errors.append(f"row {number}{error}")
    if errors:
        more = f"; and {len(errors) - MAX_ERRORS_SHOWN} more" if len(errors) > MAX_ERRORS_SHOWN else ""
        raise SheetError("; ".join(errors[:MAX_ERRORS_SHOWN]) + more)
    rows = tuple(row for _, row in sorted(placed, key=lambda pair: pair[0]))  # sorting the sheet changes nothing
    warnings = list(parsed.warnings)
    if base.mappings and not rows:
        warnings.insert(0, "no row names a certification, so this draft has no mappings")
    elif parsed.checksum != checksum and not set(base.mappings) <= set(rows):
        warnings.insert(0, f"it has no '{REFERENCE}' from this trust's download, so it replaces all the mappings")
    return base.model_copy(update={"mappings": rows}), warnings


class _RowReader:
    """Turns a row's cells into a mapping. A SheetError's message continues one that has named the row."""

    def __init__(self, base: MappingSet, checksum: str, names: DisplayNames) -> None:
        self._base = base.mappings
        self._checksum = checksum
        self._names = names
        self._certifications = {_normalise(words): idnumber for idnumber, words in _certification_aliases(names)}
        self._competences = {_normalise(name): name for name in names.competences.values()}

    def read(self, cells: dict[str, str]) -> list[tuple[int, MappingRow]]:
        """Return the row's mapping with its place among the others, or nothing if it has no certification."""
        if not (cells["certification"] or cells.get("acceptance")):
            return []
        _decode(cells)
        if cells.get("acceptance") == "y" and not cells["certification"]:
            cells["certification"] = cells.get("suggestion", "")
            if not cells["certification"]:
                raise SheetError(f", {ACCEPTANCE}: there is no suggestion. Choose a certification")
        if not cells["certification"]:
            return []
        place, unchanged = self._follow_reference(cells)
        names = self._read_names(cells, unchanged)
        if place is None or names.items().isdisjoint(_list_names(self._base[place]).items()):
            place = self._find_by_names(names, cells)
        earlier = None if place is None else self._base[place]
        values = (form_values(earlier) if earlier else {}) | {name: cells[name] for name in FIELDS if name in cells}
        row = _validate(values | {"competence_id": "", "competence": ""} | self._keep_naming(names, earlier))
        return [(len(self._base) if place is None else place, row.inherit_from(earlier) if earlier else row)]

    def _follow_reference(self, cells: Mapping[str, str]) -> tuple[int | None, dict[str, str]]:
        """Return the index of the row's mapping in the download, and the names that its author has left alone."""
        reference = _REFERENCE.fullmatch(cells.get("reference", ""))
        if (
            reference is None
            or reference["checksum"] != self._checksum
            or not 0 < int(reference["number"]) <= len(self._base)
        ):
            return None, {}
        is_same = {
            name: name not in cells or _digest(cells[name]) == reference[name]
            for name in ("competence", "certification")
        }
        place = int(reference["number"]) - 1
        earlier, unchanged = self._base[place], {}
        if is_same["certification"]:
            unchanged["certification"] = earlier.certification
        if is_same["competence"] and cells.get("competence_id", earlier.competence_id) == earlier.competence_id:
            unchanged["competence_id" if earlier.competence_id else "competence"] = earlier.competence_reference
        return place, unchanged

    def _read_names(self, cells: Mapping[str, str], unchanged: Mapping[str, str]) -> dict[str, str]:
        """Return the certification, and either the competence's ID or its name."""
        certification = self._certifications.get(_normalise(cells["certification"]), cells["certification"])
        names = {"certification": certification} | dict(unchanged)
        if len(names) > 1:
            return names
        competence_id, name = cells.get("competence_id", ""), cells.get("competence", "")
        if not competence_id:
            return names | {"competence": self._competences.get(_normalise(name), name)}
        if not self._may_name(competence_id, name):
            raise SheetError(
                f": '{name}' is not the name of competence {competence_id}. Change both, or clear the one that you "
                "do not mean"
            )
        return names | {"competence_id": competence_id}

    def _may_name(self, competence_id: str, name: str) -> bool:
        """A part of the name will do, unless it is all of another's."""
        written, known = _normalise(name), self._names.competences.get(competence_id, "")
        if written in ("", competence_id, _normalise(known), _normalise(format_competence_name(known))):
            return True
        return written not in self._competences and (not known or written in _normalise(known))

    def _find_by_names(self, names: Mapping[str, str], cells: Mapping[str, str]) -> int | None:
        """Return the index of the mapping with these names. Of several, it is the one that differs least."""
        places = [place for place, row in enumerate(self._base) if _list_names(row) == names]
        return min(places, key=lambda place: len(form_values(self._base[place]).items() - cells.items()), default=None)

    @staticmethod
    def _keep_naming(names: dict[str, str], earlier: MappingRow | None) -> dict[str, str]:
        """A mapping by ID may have a name too, which the sheet does not show."""
        if earlier and earlier.competence_id == names.get("competence_id"):
            return names | {"competence": earlier.competence}
        return names


def _list_names(row: MappingRow) -> dict[str, str]:
    return {
        "certification": row.certification,
        "competence_id" if row.competence_id else "competence": row.competence_reference,
    }


def _decode(cells: dict[str, str]) -> None:
    """Replace words, dates and numbers with their values in the mappings."""
    for name, text in cells.items():
        if name != "reference" and CELL_ERROR.fullmatch(text):
            raise SheetError(f", {_FIELDS[name]}: {LmsCode.L109.meaning}")
        if text and name in _CODED_FIELDS:
            words = _CODED_FIELDS[name]
            codes = {_normalise(word): code for code, word in words.items()} | {code: code for code in words}
            if _normalise(text) not in codes:
                raise SheetError(f", {_FIELDS[name]}: enter one of {', '.join(words.values())}")
            cells[name] = codes[_normalise(text)]
        elif text and name in _DATE_FIELDS:
            day = parse_form_date(text)
            if day is None:
                raise SheetError(f", {_FIELDS[name]}: {DATE_FORMAT_MESSAGE.lower()}")
            cells[name] = str(day)
        elif name == "period":
            cells[name] = _normalise(text)
        elif name == "competence_id":
            cells[name] = restore_whole_number(text)


def _validate(values: Mapping[str, str]) -> MappingRow:
    period, is_own = values.get("period", ""), values.get("expiry") == "local"
    if period and not is_own:
        raise SheetError(f", {PERIOD}: clear it, or choose '{EXPIRIES['local']}' under '{EXPIRY}'")
    if is_own and not re.match(PERIOD_PATTERN, period):
        raise SheetError(f", {PERIOD}: enter a period like 2 years, 18 months, 6 weeks or 90 days")
    try:
        return MappingRow.model_validate({name: value for name, value in values.items() if value})
    except ValidationError as error:
        first = error.errors()[0]
        column = first["loc"] and _FIELDS.get(str(first["loc"][0]))
        raise SheetError(f"{f', {column}' if column else ''}: {first['msg'].removeprefix('Value error, ')}") from None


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


def _cell(line: Sequence[str], column: int) -> str:
    if column >= len(line):
        return ""
    text = line[column].strip()
    is_escaped_formula = text.startswith("'") and text[1:].startswith(FORMULA_PREFIXES)
    return text[1:] if is_escaped_formula else text


def _normalise(text: str) -> str:
    return " ".join(normalise_typography(text).replace(_EN_DASH, "-").casefold().split())
