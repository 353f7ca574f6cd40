"""Reads one cell of a report as the value of a fact."""

import re
from datetime import datetime
from typing import Final

from shared.codes import LmsCode
from shared.common.clock import LONDON
from shared.esr.faults import RecordCode
from shared.esr.reports.columns import ReportFact
from shared.formats.parsing.cell_errors import CELL_ERROR, FORCED_TEXT, MERGED, RoundedNumberError, restore_number
from shared.formats.parsing.dates import parse_datetime
from shared.formats.parsing.email_addresses import is_email_address
from shared.formats.parsing.unicode import normalise_typography

_CONTROLS: Final = re.compile(r"\x1b\[[0-9;]*m|[\x00-\x1f\x7f-\x9f]")
_INVISIBLE: Final = re.compile("[\u00ad\u200e\u200f\u202a-\u202e\u2060-\u2069\ufffe\uffff]")
_PLACEHOLDER: Final = re.compile(
    r"[-–—._ ]*|n/a|n\.a\.?|\((?:blank|null|none|empty)\)|not applicable"
    r"|email is private|<hidden>|&lt;hidden&gt;",  # Totara's words for what the exporter may not see
    re.IGNORECASE,
)
_NOTHING: Final = frozenset({"na", "none", "null", "nil", "nan"})
"""Placeholders that are also people's names."""
_UNKNOWN: Final = re.compile(r"\?+|tb[ac]|unknown|not known|unassigned|vacant|no (?:manager|supervisor)", re.IGNORECASE)
_UNSET: Final = re.compile(r"not (?:set|specified)|no due date(?: set)?", re.IGNORECASE)
"""An LMS's words for an empty field. A ward or position may really be called so."""
_NO_END: Final = re.compile(
    r"no (?:expiry|end|renewal)(?: date)?|never(?: expires)?|(?:does not|doesn't) expire|non[- ]expiring|indefinite"
    r"|life(?:time)?|once(?: only)?|one[- ]off|on-?going|open(?:[- ]ended)?|permanent"
    r"|1027428|2958465|12/31/(?:4712|9999)",  # the last days of ESR and of Excel, as day numbers and month first
    re.IGNORECASE,
)
_NO_DATE: Final = re.compile(r"never|not (?:yet )?(?:achieved|awarded|completed|held|started)", re.IGNORECASE)
_ESR_LAST_YEAR: Final = 4712
_PLAUSIBLE_YEARS: Final = range(1901, _ESR_LAST_YEAR)
_MONTH: Final = "(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)"
_SHORT_DATE: Final = re.compile(rf"{_MONTH}-[0-9]+|[0-9]+-{_MONTH}", re.IGNORECASE)
_DASH: Final = re.compile(r" ?[-–—−] ?")
_NUMBER: Final = re.compile(r"(?=.*[0-9])\w[\w/-]{0,29}", re.ASCII)
_YES: Final = frozenset({"y", "yes", "true", "1", "1.0", "primary"})
_NO: Final = frozenset({"n", "no", "false", "0", "0.0", "secondary"})
_TITLES: Final = re.compile(
    r"^(?:(?:mrs?|ms|miss|mx|dr|doctor|prof|professor|revd?|reverend|sir|dame|lady|lord|sister)(?:\. ?| |$))+",
    re.IGNORECASE,
)
_KNOWN_AS: Final = re.compile(r" ?\([^)]*\)")
_PICTURE_INITIALS: Final = re.compile(r"^([A-Z])([A-Z])(?=\1[a-z].* \2)")
"""Moodle exports the initials that stand in for a picture: ``JSJane Smith``."""


class CellError(ValueError):
    """A cell cannot be read. The reason follows the fact's label, and never quotes the cell."""

    def __init__(self, code: str, reason: str) -> None:
        super().__init__(reason)
        self.code = code


def clean_text(cell: str) -> str:
    """Return a cell's text on one line, without control characters or needless spaces."""
    if not cell.isprintable():
        cell = _INVISIBLE.sub("", _CONTROLS.sub(" ", cell))
    return " ".join(normalise_typography(cell).split())


def is_placeholder(text: str) -> bool:
    """Return whether clean text stands for no value."""
    return bool(_PLACEHOLDER.fullmatch(text)) or text.casefold() in _NOTHING


def read_cell(fact: ReportFact, cell: str) -> str:
    """Return a cell's value, which is empty for a placeholder or an open end. Raises CellError."""
    text = clean_text(cell)
    is_name = fact.name.endswith("_name") and text.isalpha() and text != "NULL"
    is_unset = (fact.form != "text" or fact.name.endswith("idnumber")) and _UNSET.fullmatch(text)
    if is_unset or (is_placeholder(text) and not is_name):
        return ""
    if fact.form == "email":
        return _read_email(fact, text)
    if len(text) > fact.max_characters:
        raise CellError(RecordCode.R102, f"is longer than {fact.max_characters} characters")
    if text == MERGED:
        raise CellError(LmsCode.L109, "is merged with the cell to its left. Unmerge them")
    if CELL_ERROR.fullmatch(text) and not text[0].isdecimal():
        raise CellError(LmsCode.L109, "is a spreadsheet error, such as #N/A")
    if fact.form == "number":
        return _read_number(text)
    if fact.form == "yes_no":
        return _read_yes_no(text)
    return _read_text(fact, text) if fact.form == "text" else _read_date(fact, text)


def read_number_or_nothing(cell: str) -> str:
    """Return the number in a cell, or an empty string if it has anything else."""
    try:
        return _read_number(clean_text(cell))
    except CellError:
        return ""


def split_full_name(name: str) -> dict[str, str]:
    """Return the last and first name in ESR's ``Smith, Mrs. Jane Ann (Janie)``, or in ``Jane Ann Smith``."""
    name = _KNOWN_AS.sub("", name)
    last, comma, given = name.partition(",")
    if not comma:
        given, _, last = (_TITLES.sub("", name) or name).rpartition(" ")
    names = {"last_name": last.strip(), "first_name": remove_titles(given).partition(" ")[0]}
    return {fact: value for fact, value in names.items() if value}


def remove_titles(name: str) -> str:
    """Return a name without its titles, commas and remarks in brackets."""
    return _TITLES.sub("", _KNOWN_AS.sub("", name).replace(",", "").strip())


def _read_text(fact: ReportFact, text: str) -> str:
    if fact.name == "full_name":
        return _PICTURE_INITIALS.sub("", text)
    if fact.name == "competence" and text.startswith("NHS|"):
        return text.replace("–", "-")  # national names have hyphens, which Office corrects to dashes
    return text


def _read_number(text: str) -> str:
    try:
        text = restore_number(text)
    except RoundedNumberError:
        reason = "was shortened by a spreadsheet, like 2E+07. Format the column as text"
        raise CellError(LmsCode.L109, reason) from None
    if not text.strip("0") or _UNKNOWN.fullmatch(text):  # a lookup formula gives 0 for an empty cell
        return ""
    if _SHORT_DATE.fullmatch(text) or (not text.replace(".", "", 1).isdecimal() and parse_datetime(text)):
        raise CellError(LmsCode.L109, "was turned into a date by a spreadsheet. Export it again, as text")
    text = _DASH.sub("-", text)
    if not _NUMBER.fullmatch(text):
        raise CellError(RecordCode.R107, "is not a number")
    return text


def _read_yes_no(text: str) -> str:
    if text.casefold() in _YES:
        return "Y"
    if text.casefold() in _NO:
        return "N"
    raise CellError(RecordCode.R104, "is neither yes nor no")


def _read_email(fact: ReportFact, text: str) -> str:
    if len(text) > fact.max_characters or not is_email_address(text):
        raise CellError(RecordCode.R112, "is not valid and was left out")
    return text.removeprefix("mailto:")


def _read_date(fact: ReportFact, text: str) -> str:
    text = FORCED_TEXT.sub(r"\1", text)
    may_be_open = fact.form == "end_date"
    if (_NO_END if may_be_open else _NO_DATE).fullmatch(text):
        return ""
    timestamp = parse_datetime(text, birth=fact.form == "birth_date") or _parse_iso_timestamp(text)
    if timestamp and may_be_open and timestamp.year >= _ESR_LAST_YEAR:
        return ""
    if timestamp is None or timestamp.year not in _PLAUSIBLE_YEARS:
        raise CellError(RecordCode.R103, "is not a date like 31/03/2026")
    return timestamp.date().isoformat()


def _parse_iso_timestamp(text: str) -> datetime | None:
    try:
        timestamp = datetime.fromisoformat(text)
        return timestamp.astimezone(LONDON) if timestamp.tzinfo else timestamp
    except (ValueError, OverflowError):
        return None
