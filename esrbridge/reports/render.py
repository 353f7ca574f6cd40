"""Turns a command's JSON into the lines that ``shared.contracts.command`` describes. No I/O."""

import re
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from string import Formatter
from typing import Any, Final

from esrbridge.reports.printable import make_printable
from shared.common.clock import LONDON
from shared.common.counts import format_count
from shared.contracts.command import Details, Each, Table, Text
from shared.contracts.personal import WITHHELD_NOTE
from shared.formats.cstf import format_competence_name
from shared.formats.positions import position_title

MIN_WRAPPED_WIDTH: Final = 24
"""If a table's last column would be narrower than this, each row is printed as a block of lines instead."""

_OPTIONAL: Final = re.compile(r"\[([^\[\]]*)\]")
_TIMESTAMP: Final = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?([+-]\d\d(:\d\d)?)?")
_ACRONYMS: Final = re.compile(r"\b(id|esr|lms|ni|vpd|url)(?=s?\b)")
_QUOTED_COMPETENCE: Final = re.compile(r"(?<=')[^'|]+\|[^|]+\|[^|]+\|(?=')")
_NUMBER: Final = re.compile(r"[\d,]*")
_GAP: Final = "  "


@dataclass(frozen=True, slots=True)
class Renderer:
    """Renders text for a terminal's width. ``context`` has the ``request`` and ``target`` that templates may use."""

    width: int
    context: Mapping[str, Any]

    def render(self, text: Text, data: Any) -> Iterator[str]:  # noqa: ANN401 - JSON
        """Yield the lines, none of which has a control character."""
        for part in text if isinstance(text, tuple) else (text,):
            match part:
                case str():
                    yield from filter(None, [self._fill(part, data)])
                case Table() | Each():
                    yield from self._render_rows(part, data)
                case Details():
                    if lines := list(self._render_details(self._look_up(part.of, data), "  " * bool(part.title))):
                        yield from filter(None, [self._fill(part.title, data), *lines])
                case _:
                    yield from map(make_printable, part(data))

    def _look_up(self, path: str, data: Any) -> Any:  # noqa: ANN401 - JSON
        value = self.context if path.partition(".")[0] in self.context else data
        for key in filter(None, path.split(".")):
            value = value.get(key) if isinstance(value, Mapping) else None
        return value

    def _fill(self, template: str, data: object) -> str:
        text = ""
        for index, section in enumerate(_OPTIONAL.split(template)):
            pieces = [
                (literal, "" if path is None else self._look_up(path, data), path, noun, conversion)
                for literal, path, noun, conversion in Formatter().parse(section)
            ]
            if index % 2 and not all(value for _, value, path, _, _ in pieces if path is not None):
                continue
            for literal, value, _, noun, conversion in pieces:
                text += literal + _format_field(value, noun or "", conversion)
        return make_printable(text).rstrip()

    def _render_rows(self, part: Table | Each, data: object) -> Iterator[str]:
        if part.is_personal and isinstance(data, Mapping) and part.of not in data:
            yield WITHHELD_NOTE
            return
        rows = self._look_up(part.of, data) or []
        if isinstance(rows, Mapping):
            rows = [{"key": key, "value": value} for key, value in rows.items()]
        rows = [row | {"row": number} for number, row in enumerate(rows, 1)]
        if not rows:
            yield from self.render(part.empty, data)
        elif isinstance(part, Table):
            columns = {name: [self._fill(cell, row) for row in rows] for name, cell in part.columns.items()}
            yield from self._lay_out({name: cells for name, cells in columns.items() if any(cells)})
        else:
            yield from (line for row in rows for line in self.render(part.text, row))
        if part.more and rows and len(rows) == self._look_up("request.limit", data):
            yield f"There may be more. Add {self._fill(part.more, rows[-1])}"

    def _lay_out(self, columns: Mapping[str, Sequence[str]]) -> Iterator[str]:
        """Yield a table. Only the last column wraps, because a wrapped ID cannot be copied into a command."""
        headings, rows = list(columns), list(zip(*columns.values(), strict=True))
        widths = [max(map(len, (heading, *cells))) for heading, cells in columns.items()]
        indent = sum(widths[:-1]) + len(_GAP) * len(widths[:-1])
        room = self.width - indent
        if room < min(widths[-1], MIN_WRAPPED_WIDTH):
            for number, row in enumerate(rows):
                yield from [""] * bool(number)
                yield from (f"{heading}: {cell}" for heading, cell in zip(headings, row, strict=True) if cell)
            return
        aligns = [">" if all(map(_NUMBER.fullmatch, cells)) else "<" for cells in columns.values()]
        for cells in (headings, *rows):
            *first, last = (f"{cell:{align}{width}}" for cell, align, width in zip(cells, aligns, widths, strict=True))
            lines = textwrap.wrap(last, room, break_long_words=False, break_on_hyphens=False) or [""]
            yield _GAP.join([*first, lines[0]]).rstrip()
            yield from (" " * indent + line for line in lines[1:])

    def _render_details(self, value: object, indent: str) -> Iterator[str]:
        if isinstance(value, list):
            for number, item in enumerate(value):
                yield from [""] * bool(number and _is_nested(item))
                yield from self._render_details(item, indent)
        elif isinstance(value, Mapping):
            for key, item in value.items():
                label = make_printable(f"{indent}{_format_label(key)}:")
                if not _is_nested(item):
                    yield from [f"{label} {text}"] if (text := make_printable(_format_value(item))) else ()
                elif lines := list(self._render_details(item, indent + "  ")):
                    yield from (label, *lines)
        elif text := make_printable(_format_value(value)):
            yield indent + text


def _is_nested(value: object) -> bool:
    """Return whether a value needs lines of its own: an object, or a list of objects or sentences."""
    if isinstance(value, list):
        return any(_is_nested(item) or str(item).endswith(".") for item in value)
    return isinstance(value, Mapping)


def _format_label(key: str) -> str:
    label = _ACRONYMS.sub(lambda match: match[0].upper(), key.replace("_", " "))
    return label[:1].upper() + label[1:]


def _format_field(value: object, noun: str, conversion: str | None) -> str:
    if noun and isinstance(value, int):
        return format_count(value, *noun.split("/")) if noun != "," else f"{value:,}"
    if conversion == "x":
        return ""
    if conversion == "c":
        return ", ".join(_format_competences(str(name or "")) for name in _as_list(value))
    if conversion == "p":
        return position_title(str(value or ""))
    return _format_value(value)


def _format_competences(text: str) -> str:
    """Format a competence's name, or the quoted names in a sentence."""
    return format_competence_name(_QUOTED_COMPETENCE.sub(lambda match: format_competence_name(match[0]), text))


def _as_list(value: object) -> list[object]:
    return value if isinstance(value, list) else [value]


def _format_value(value: object) -> str:
    match value:
        case bool():
            return "yes" if value else "no"
        case list():
            return ", ".join(map(_format_value, value))
        case dict():
            entries = ((key.replace("_", " "), _format_value(item)) for key, item in value.items() if item)
            return ", ".join(f"{key}: {text}" for key, text in entries)
        case str() if _TIMESTAMP.fullmatch(value):
            return _format_timestamp(value)
    # The services use the earliest date for something that is due without having a day.
    return "at once" if value == date.min.isoformat() else "" if value is None else str(value)


def _format_timestamp(value: str) -> str:
    try:
        time = datetime.fromisoformat(value)
        return f"{time.astimezone(LONDON) if time.tzinfo else time:%Y-%m-%d %H:%M}"
    except (ValueError, OverflowError):  # a record's own text
        return value
