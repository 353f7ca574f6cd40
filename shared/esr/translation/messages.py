"""Classifies ESR's own codes and texts as the reasons that the bridge knows how to act on."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from shared.errors import ConfigurationError
from shared.esr.faults import FileCode, RecordCode
from shared.esr.specification.yaml_source import Section

REASONS: Final[Mapping[str, RecordCode | FileCode]] = {
    "person_unknown": RecordCode.B201,
    "person_differs": RecordCode.B202,
    "no_assignment": RecordCode.B203,
    "person_left": RecordCode.B211,
    "competence_unknown": RecordCode.B204,
    "competence_ended": RecordCode.B205,
    "competence_not_permitted": RecordCode.B212,
    "level_unknown": RecordCode.B210,
    "date_in_future": RecordCode.B206,
    "expiry_before_start": RecordCode.B207,
    "already_held": RecordCode.B208,
    "newer_held": RecordCode.B209,
    "record_unknown": RecordCode.B213,
    "value_missing": RecordCode.R101,
    "value_invalid": RecordCode.R107,
    "file_incomplete": FileCode.F005,
    "file_out_of_order": FileCode.F006,
    "file_repeated": FileCode.F007,
}


@dataclass(frozen=True, slots=True)
class MessagePattern:
    """One of ESR's codes, or words from one of its texts with ``*`` for anything, and our code for it."""

    pattern: str
    code: str

    def matches(self, code: str, text: str) -> bool:
        """Return whether it is this code, or occurs in this text. Case and spacing are ignored."""
        pattern, rest = _normalise(self.pattern), _normalise(text)
        if pattern == _normalise(code):
            return True
        if not any(map(str.isalpha, pattern)):  # a numeric code could also be part of an ID in the text
            return rest.partition(" ")[0].rstrip(":") == pattern
        for piece in filter(None, pattern.split("*")):
            _, found, rest = rest.partition(piece)
            if not found:
                return False
        return True


def read_messages(section: Section) -> tuple[MessagePattern, ...]:
    """Read the ``messages`` section, longest pattern first. Raises ConfigurationError."""
    section.only(REASONS)
    patterns: dict[str, MessagePattern] = {}
    for reason in section:
        for pattern in section.words(reason):
            if not pattern.strip("* ") or _normalise(pattern) in patterns:
                raise ConfigurationError(f"{section.place}, {reason}: {pattern!r} is empty or is listed twice.")
            patterns[_normalise(pattern)] = MessagePattern(pattern, str(REASONS[reason]))
    return tuple(sorted(patterns.values(), key=lambda entry: -len(entry.pattern)))


def classify_message(patterns: Iterable[MessagePattern], code: str, text: str) -> str:
    """Return our code for a message, or an empty string if the profile does not know it."""
    return next((entry.code for entry in patterns if entry.matches(code, text)), "")


def _normalise(text: str) -> str:
    return " ".join(text.lower().split())
