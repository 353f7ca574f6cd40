"""Parses and formats the file names of a profile."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date

from shared.errors import ConfigurationError, FileRefusedError
from shared.esr.faults import FileCode
from shared.esr.specification.layout import SEQUENCE_SPAN, FileName
from shared.esr.specification.yaml_source import Section
from shared.esr.values import TimeFormat

_NAME_DATE_FORMAT = TimeFormat("YYYYMMDD")  # file names always use this, regardless of the format inside files
_PARTS = ("vpd", "kind", "date", "seq")


@dataclass(frozen=True, slots=True)
class FileNames:
    """The file naming convention: a pattern for parsing names and a template for generating them.

    ``lowest`` maps each kind of file that has a name to its lowest sequence number.
    """

    pattern: re.Pattern[str]
    template: str
    constants: Mapping[str, str]
    seq_digits: int
    lowest: Mapping[str, int]

    def parse(self, name: str) -> FileName:
        """Parse a file name. Raises FileRefusedError (F001) if it does not follow the rule."""
        match = self.pattern.fullmatch(name)
        try:
            if match is not None and (iso := _NAME_DATE_FORMAT.to_iso(match["date"])) is not None:
                vpd, kind, day, seq = match["vpd"].upper(), match["kind"].upper(), date.fromisoformat(iso), match["seq"]
                return FileName(self.spell(vpd, kind, day, int(seq)), vpd, kind, day, int(seq))
        except ValueError:
            pass  # the pattern accepted a name that the template cannot produce; reject it too
        # Do not echo the name, because a stray file may be named after a person.
        raise FileRefusedError(FileCode.F001, f"The file's name does not follow {self.form}.")

    def spell(self, vpd: str, kind: str, day: date, seq: int, _: Mapping[str, str] | None = None) -> str:
        """Format a file name. Raises ValueError if it would not follow the rule."""
        number = f"{seq:0{self.seq_digits}d}"
        name = self.template.format(**self.constants, vpd=vpd, kind=kind, date=_NAME_DATE_FORMAT.write(day), seq=number)
        known = kind in self.lowest and self.lowest[kind] <= seq < SEQUENCE_SPAN
        if not known or self.pattern.fullmatch(name) is None:
            raise ValueError(f"the profile cannot form a file name for kind {kind}, number {seq}")
        return name

    @property
    def part_names(self) -> frozenset[str]:
        """The parts that vary from one name to the next."""
        return frozenset(_PARTS)

    @property
    def form(self) -> str:
        """The rule in human-readable form."""
        return self.template.format(**self.constants, **{part: f"<{part}>" for part in _PARTS})


def read_file_names(section: Section, lowest: Mapping[str, int], vpd_digits: int) -> FileNames:
    """Read the ``file_name`` section and verify that pattern and template agree for every kind.

    ``lowest`` maps each kind to its lowest file number. Raises ConfigurationError on a mismatch.
    """
    section.only(("template", "regex", "constants", "seq_digits", "case_sensitive", "order_by"))
    if section.texts("order_by") != ("date", "seq"):
        raise ConfigurationError(f"{section.place}: order_by must be [date, seq].")
    constants = section.section("constants")
    # Without re.ASCII, case-insensitive matching would also accept the long s and the Kelvin sign.
    flags = re.ASCII if section.flag("case_sensitive", default=False) else re.ASCII | re.IGNORECASE
    try:
        pattern = re.compile(section.text("regex"), flags)
    except re.error as error:
        raise ConfigurationError(f"{section.place}: regex is not a valid regular expression: {error}.") from error
    if not set(_PARTS) <= pattern.groupindex.keys():
        raise ConfigurationError(f"{section.place}: regex must have the named groups {', '.join(_PARTS)}.")
    names = FileNames(
        pattern=pattern,
        template=section.text("template"),
        constants={name: constants.text(name) for name in constants},
        seq_digits=section.number("seq_digits", 1, 8),
        lowest=lowest,
    )
    _verify_round_trip(section.place, names, vpd_digits)
    return names


def _verify_round_trip(location: str, names: FileNames, vpd_digits: int) -> None:
    day, vpd = date(2026, 3, 1), "9" * vpd_digits
    for kind, lowest in names.lowest.items():
        seq = max(1, lowest)
        try:
            parsed = names.parse(names.spell(vpd, kind, day, seq))
        except (ValueError, LookupError, FileRefusedError) as error:
            raise ConfigurationError(f"{location}: template and regex do not match for kind {kind}.") from error
        if (parsed.vpd, parsed.kind, parsed.date, parsed.seq) != (vpd, kind, day, seq):
            raise ConfigurationError(f"{location}: template and regex do not match for kind {kind}.")
