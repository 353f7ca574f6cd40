"""The building blocks of a profile: columns, record layouts, file kinds and file names."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import Literal

Flow = Literal["esr_to_lms", "lms_to_esr"]
Mode = Literal["full", "changes", "confirm", "request"]
Role = Literal["full", "changes", "completions", "answers", "receipts", "request"]
"""What a kind of file is for. ESR *answers* our completions, and we send it *receipts* for its files."""

ROLES: Mapping[Role, tuple[Flow, Mode]] = {
    "full": ("esr_to_lms", "full"),
    "changes": ("esr_to_lms", "changes"),
    "answers": ("esr_to_lms", "confirm"),
    "completions": ("lms_to_esr", "changes"),
    "receipts": ("lms_to_esr", "confirm"),
    "request": ("lms_to_esr", "request"),
}

#: The streams in which ESR's files are ordered. These names are stored, and appear in messages.
FEED_STREAM = "feed"
ANSWER_STREAM = "cmc"

#: The classes of record for which a full file can be complete, each with its entity.
RECORD_CLASSES = {
    "employees": "person",
    "applicants": "person",
    "details": "person.detail",
    "assignments": "assignment",
    "applications": "assignment",
    "achievements": "competency_element",
    "earlier_achievements": "competency_element",
}

#: The date of a file whose name has none.
NO_DATE = date.min

#: Reserves 8 digits for a file's sequence number after the 8 digits of its date.
SEQUENCE_SPAN = 10**8


@dataclass(frozen=True, slots=True)
class ValueList:
    """The allowed values of a column.

    An unlisted value is rejected if the list is closed, and accepted with a warning if it is open.
    """

    name: str
    values: frozenset[str]
    closed: bool


@dataclass(frozen=True, slots=True)
class Column:
    """One column of a record.

    ``type`` is X (text up to ``length``), F (text of exactly ``length``), N (a number of up to ``length`` digits,
    including ``scale`` decimal places), L (a number of exactly ``length`` digits), D (date), T (timestamp) or DT (date
    or timestamp). This is HEE's notation for the DE interface, extended with D, T and DT.
    ``use`` is M (mandatory), C (conditional), O (optional), I (present but never stored) or U (unused).
    """

    name: str
    type: Literal["X", "F", "N", "L", "D", "T", "DT"]
    length: int
    scale: int
    use: Literal["M", "C", "O", "I", "U"]
    list: ValueList | None
    key: bool
    constant: str = ""
    """The only value that the column may have. It is always written."""

    @property
    def is_date(self) -> bool:
        """Whether the column holds a date, with or without a time."""
        return self.type in ("D", "T", "DT")

    @property
    def kept(self) -> bool:
        """Whether the parser retains this column's values."""
        return self.use not in ("I", "U") and self.name != "record_type"

    @property
    def required(self) -> bool:
        """Whether the column must have a value, because it is mandatory or part of the key."""
        return self.use == "M" or self.key

    @property
    def form(self) -> str:
        """The type in the profile's notation, for use in messages."""
        if self.is_date:
            return self.type
        return f"{self.type}({self.length},{self.scale})" if self.scale else f"{self.type}({self.length})"


@dataclass(frozen=True, slots=True)
class RecordLayout:
    """One record type.

    ``code`` is the value of column 1. ``routing`` is ``<entity>.<action>``, or ``""`` for control lines and unused
    records, which are still read and validated.
    """

    code: str
    columns: tuple[Column, ...]
    key: tuple[str, ...]
    routing: str
    is_typed: bool = True
    """Whether its lines begin with the record type. If not, the reader adds it and the writer leaves it out."""

    @property
    def kept_columns(self) -> dict[str, Column]:
        """The columns whose values are retained, by name."""
        return {column.name: column for column in self.columns if column.kept}


@dataclass(frozen=True, slots=True)
class Kind:
    """One kind of file: its direction, its record types and its confirmation relationships.

    ``seed`` applies to requests: it is the actual kind of a file that has this name but more than one line. Public
    sources disagree on whether the requested full file is named like a full file or like the request.
    """

    code: str
    flow: Flow
    mode: Mode
    counter: str
    header: str
    """Empty if the file has none."""
    trailer: str | None
    records: frozenset[str]
    confirmed_by: str | None
    confirms: tuple[str, ...]
    seed: str | None
    complete_for: frozenset[str] = frozenset()
    """The classes of record of which a full file has every one, if it has that entity at all."""

    @property
    def role(self) -> Role | None:
        """What the file is for, or None if the bridge has no use for it."""
        return next((role for role, use in ROLES.items() if use == (self.flow, self.mode)), None)

    @property
    def is_feed(self) -> bool:
        """Whether it carries ESR's people or training."""
        return self.role in ("full", "changes")

    @property
    def stream(self) -> str:
        """The stream in which a file of this kind is ordered when it arrives."""
        if self.role == "answers":
            return ANSWER_STREAM
        return FEED_STREAM if self.is_feed else self.counter


@dataclass(frozen=True, slots=True)
class FileName:
    """A parsed file name. ``name`` uses the profile's letter case, regardless of the case on disk.

    A name may lack the VPD (empty), the date (``NO_DATE``) or the number (0).
    """

    name: str
    vpd: str
    kind: str
    date: date
    seq: int
    parts: Mapping[str, str] = field(default_factory=dict, compare=False)
    """The other parts of the name."""

    @property
    def number(self) -> int:
        """The date and sequence number combined into one integer.

        It orders the files that share a counter, and serves as the version of every fact in the file.
        """
        if self.date == NO_DATE:
            return 0
        day = self.date.year * 10_000 + self.date.month * 100 + self.date.day
        return day * SEQUENCE_SPAN + self.seq
