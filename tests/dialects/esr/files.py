"""Writes ESR's files, and reads the bridge's strictly: any departure from the dialect is an AssertionError."""

# ruff: noqa: DTZ007 - ESR writes UK local times

import csv
import re
from dataclasses import dataclass
from datetime import date, datetime

from tests.dialects.dialect import DATES, NUMBERS, TIMESTAMPS, Layout

DATE_FORMS = {
    "YYYYMMDD": "%Y%m%d", "DDMMYYYY": "%d%m%Y", "DD/MM/YYYY": "%d/%m/%Y", "DD-MON-YYYY": "%d-%b-%Y",
    "YYYY-MM-DD": "%Y-%m-%d",
}  # fmt: skip
TIMESTAMP_FORMS = {
    "YYYYMMDD HHMMSS": "%Y%m%d %H%M%S", "YYYYMMDDHHMMSS": "%Y%m%d%H%M%S", "DD-MON-YYYY HH24:MI": "%d-%b-%Y %H:%M",
    "YYYY/MM/DD HH24:MI:SS": "%Y/%m/%d %H:%M:%S",
}  # fmt: skip
_NAME_PART = re.compile(r"\{(\w+):?(\w*)\}")


@dataclass(frozen=True)
class Line:
    layout: Layout
    facts: dict


@dataclass(frozen=True)
class ReceivedFile:
    name: str
    parts: dict
    header: dict
    lines: list[Line]

    @property
    def number(self):
        return self.parts.get("seq") or self.header.get("sequence")


def format_name(kind, parts):
    def format_part(match):
        part, form = match.groups()
        if part.endswith("seq"):
            return str(parts[part]).zfill(int(form or 8))
        if part.endswith(("date", "time")):
            return parts[part].strftime(_get_name_form(part, form))
        return parts[part]

    return _NAME_PART.sub(format_part, kind.name)


def parse_name(kind, name):
    """Return the parts of a name, or None if it is of another kind."""
    match = re.fullmatch(_NAME_PART.sub(r"(?P<\1>[0-9]+)", kind.name), name)
    if not match:
        return None
    parts = match.groupdict()
    for part, form in _NAME_PART.findall(kind.name):
        if part.endswith("seq"):
            parts[part] = int(parts[part])
        elif part.endswith(("date", "time")):
            parts[part] = datetime.strptime(parts[part], _get_name_form(part, form))
    assert format_name(kind, parts) == name, f"{name} is not written like {kind.name}"
    return parts


def _get_name_form(part, form):
    if part == "time":
        return "%H%M" if form == "HHMM" else "%H%M%S"
    return DATE_FORMS[form or "YYYYMMDD"]


def format_file(envelope, facts, lines):
    facts = facts | {"record_count": _count_lines(envelope, lines)}
    everything = [Line(envelope.header, facts), *lines, Line(envelope.trailer, facts)]
    texts = [format_line(envelope.syntax, line) + envelope.syntax.line_ending for line in everything if line.layout]
    return "".join(texts).encode(envelope.syntax.encoding)


def _count_lines(envelope, lines):
    headers = 1 if envelope.header else 0
    return len(lines) + {"data_records": 0, "all_but_trailer": headers, "all_lines": headers + 1}[envelope.counted]


def format_line(syntax, line):
    facts = line.facts | {"record_type": line.layout.code}
    texts = [_format_value(syntax, column, facts.get(column.fact)) for column in line.layout.columns]
    return syntax.delimiter.join(_quote(syntax, text) for text in texts)


def _quote(syntax, text):
    is_needed = syntax.delimiter in text or '"' in text
    if syntax.quoting == "always" or (syntax.quoting == "when_needed" and is_needed):
        return '"' + text.replace('"', '""') + '"'
    return text


def _format_value(syntax, column, value):
    if column.constant:
        return column.constant
    if value is None and column.fact == "effective_end" and syntax.open_end_year:
        value = date(syntax.open_end_year, 12, 31)
    if value is None:
        return syntax.null_timestamp if column.fact == "previous_run" else ""
    if column.fact in DATES:
        return value.strftime(DATE_FORMS[syntax.date]).upper()
    if column.fact in TIMESTAMPS:
        return value.strftime(TIMESTAMP_FORMS[syntax.timestamp]).upper()
    return column.words[value] if column.words else str(value)


def read_file(kind, path, vpd):
    envelope, syntax = kind.envelope, kind.envelope.syntax
    *texts, rest = path.read_bytes().decode(syntax.encoding).split(syntax.line_ending)
    assert not rest, f"{path.name} has the wrong line ending"
    header = _parse_line(syntax, [envelope.header], texts.pop(0)).facts if envelope.header else {}
    trailer = _parse_line(syntax, [envelope.trailer], texts.pop()).facts if envelope.trailer else {}
    lines = [_parse_line(syntax, kind.layouts, text) for text in texts]
    file = ReceivedFile(path.name, parse_name(kind, path.name), header, lines)
    right = {"file_name": path.name, "vpd": vpd, "record_count": _count_lines(envelope, lines), "sequence": file.number}
    for stated in (header, trailer, file.parts):
        for fact in stated.keys() & right.keys():
            assert stated[fact] == right[fact], f"{path.name} has the wrong {fact}"
    return file


def _parse_line(syntax, layouts, text):
    quoting = csv.QUOTE_NONE if syntax.quoting == "none" else csv.QUOTE_MINIMAL
    [values] = csv.reader([text], delimiter=syntax.delimiter, quoting=quoting, strict=True)
    assert syntax.delimiter.join(_quote(syntax, value) for value in values) == text, f"wrong syntax: {text!r}"
    layout = next((layout for layout in layouts if "record_type" not in layout.facts or layout.code == values[0]), None)
    assert layout, f"unknown record type: {text}"
    assert len(values) == len(layout.columns), f"wrong number of columns: {text}"
    facts = {}
    for column, written in zip(layout.columns, values, strict=True):
        assert written or not column.mandatory, f"{column.fact} is empty: {text}"
        facts[column.fact] = _parse_value(syntax, column, written)
        assert _format_value(syntax, column, facts[column.fact]) == written, f"wrong {column.fact}: {text}"
    return Line(layout, facts)


def _parse_value(syntax, column, text):
    if text in ("", syntax.null_timestamp):
        return None
    if column.fact in DATES:
        return datetime.strptime(text, DATE_FORMS[syntax.date]).date()
    if column.fact in TIMESTAMPS:
        return datetime.strptime(text, TIMESTAMP_FORMS[syntax.timestamp])
    if column.words:
        return next((value for value, word in column.words.items() if word == text), None)
    return int(text) if column.fact in NUMBERS else text
