"""The name of one kind of file, written as a template such as ``GO_{vpd}_GOF_{date}_{seq}.DAT``."""

import re
from collections.abc import Mapping
from datetime import date, datetime
from typing import Final

from shared.errors import ConfigurationError, FileRefusedError
from shared.esr.faults import FileCode
from shared.esr.specification.layout import NO_DATE, SEQUENCE_SPAN, FileName
from shared.esr.values import TimeFormat

_PART: Final = re.compile(r"\{(?P<name>[a-z][a-z_]*)(?::(?P<form>[^{}]+))?\}")
_LITERAL: Final = re.compile(r"[A-Za-z0-9_. +-]*")
_DATE_PARTS: Final = ("date", "confirmed_date")
_NUMBER_PARTS: Final = ("seq", "confirmed_seq")
_MAX_DIGITS: Final = 8


class NameTemplate:
    """Parses and formats the names of one kind of file. Raises ConfigurationError if the template is invalid."""

    def __init__(self, location: str, template: str, kind: str, lowest: int) -> None:
        self.template = template
        self.lowest = {kind: lowest}
        self.form = _PART.sub(r"<\g<name>>", template)
        self._kind = kind
        self._dates: dict[str, TimeFormat] = {}
        self._digits: dict[str, int] = {}
        if not _LITERAL.fullmatch(_PART.sub("", template)):
            raise ConfigurationError(f"{location}: name may have letters, digits, _ . + - and parts such as {{date}}.")
        expression, end = "", 0
        try:
            for part in _PART.finditer(template):
                expression += re.escape(template[end : part.start()])
                expression += f"(?P<{part['name']}>{self._read_part(part['name'], part['form'] or '')})"
                end = part.end()
            self.pattern = re.compile(expression + re.escape(template[end:]), re.ASCII | re.IGNORECASE)
        except ValueError as error:
            raise ConfigurationError(f"{location}: in name, {error}.") from error
        except re.error as error:
            raise ConfigurationError(f"{location}: name has the same part twice.") from error
        self.seq_digits = self._digits.get("seq", 0)
        self.part_names = frozenset(self.pattern.groupindex)

    def _read_part(self, name: str, form: str) -> str:
        """Note the format of a part, and return its regular expression."""
        if name in _DATE_PARTS:
            self._dates[name] = TimeFormat(form or "YYYYMMDD", is_recent=True)
            if self._dates[name].has_time or not _LITERAL.fullmatch(form):
                raise ValueError("a date has no slash and no time of day. Write {date}{time} for both")
            return f".{{{len(self._dates[name].pattern)}}}"
        if name in _NUMBER_PARTS:
            if form and not re.fullmatch("[1-9][0-9]?", form):
                raise ValueError("write the number of digits like {seq:6}")
            self._digits[name] = int(form or _MAX_DIGITS)
            return f"[0-9]{{{self._digits[name]},}}"
        if name == "time" and form in ("", "HHMMSS", "HHMM"):
            self._digits[name] = len(form or "HHMMSS")
            return f"[0-9]{{{self._digits[name]}}}"
        if form:
            raise ValueError(f"{{{name}}} cannot have the format {form}")
        return "[0-9]{3,4}?" if name == "vpd" else "[A-Z0-9]+"

    def parse(self, name: str) -> FileName:
        """Parse a file name. Raises FileRefusedError (F001) if it does not follow the template."""
        refusal = FileRefusedError(FileCode.F001, f"The file's name does not follow {self.form}.")
        match = self.pattern.fullmatch(name)
        if match is None:
            raise refusal
        parts = {part: text.upper() for part, text in match.groupdict().items()}
        for part, date_format in self._dates.items():
            parts[part] = date_format.to_iso(parts[part]) or ""
        try:
            vpd = parts.pop("vpd", "")
            day = date.fromisoformat(parts.pop("date", NO_DATE.isoformat()))
            seq = int(parts.pop("seq", "0"))
            canonical_name = self.spell(vpd, self._kind, day, seq, parts)
        except ValueError:
            raise refusal from None
        if canonical_name.upper() != name.upper():
            raise refusal
        return FileName(canonical_name, vpd, self._kind, day, seq, parts)

    def spell(self, vpd: str, kind: str, day: date, seq: int, parts: Mapping[str, str] | None = None) -> str:
        """Format a file name. ``day`` may have a time. Raises ValueError if it would not follow the template."""
        time = f"{day:%H%M%S}" if isinstance(day, datetime) else "000000"
        values = {"time": time, **(parts or {}), "vpd": vpd, "date": day.isoformat()[:10], "seq": str(seq)}
        name = _PART.sub(lambda part: self._format_part(part["name"], values.get(part["name"], "")), self.template)
        is_in_range = "seq" not in self.part_names or self.lowest[kind] <= seq < SEQUENCE_SPAN
        if not is_in_range or self.pattern.fullmatch(name) is None:
            raise ValueError(f"the profile cannot form a file name for kind {kind}, number {seq}")
        return name

    def _format_part(self, name: str, value: str) -> str:
        if name in self._dates:
            return self._dates[name].write(date.fromisoformat(value))
        if name == "time":
            return value[: self._digits[name]]
        return value.zfill(self._digits.get(name, 0))
