"""Finds a table's heading row and its columns, tolerating differences in spelling."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal
from unicodedata import normalize

ExtraColumnPolicy = Literal["refuse", "unlike", "ignore"]
"""How to treat an unexpected column. ``unlike`` ignores it unless its name resembles a missing column's."""

_SIGNS: Final = re.compile(r"[\W_]+")
_WORDS: Final = re.compile(r"[^\W_]+")
_TOO_COMMON: Final = frozenset({"id", "idnumber", "name", "of", "on", "the", "number", "no", "date"})
"""Words that are too common to indicate that two headings are similar."""


@dataclass(frozen=True, slots=True)
class Heading:
    """An expected column. ``needed`` means that the table must have it."""

    name: str
    needed: bool = True
    aliases: tuple[str, ...] = ()
    """Alternative headings, used only if the table has no column called ``name``."""
    rejects_similar: bool = True
    """Whether, in its absence, the policy ``unlike`` takes a similar heading for a misspelling."""
    is_date: bool = False


@dataclass(frozen=True, slots=True)
class HeadingMatch:
    """The result of matching a row as the heading row. ``columns`` maps our names to cell indexes."""

    columns: Mapping[str, int]
    missing: tuple[str, ...] = ()
    duplicated: tuple[str, ...] = ()
    unexpected: tuple[tuple[int, str], ...] = ()
    """Rejected columns, as (1-based index, the missing heading that was probably intended, if any)."""

    @property
    def is_match(self) -> bool:
        """Whether this is the heading row."""
        return not (self.missing or self.duplicated or self.unexpected)

    @property
    def error_message(self) -> str:
        """The error message. It quotes nothing from the file, where a cell may hold a person's name."""
        if self.duplicated:
            return f"the heading {_join_quoted(self.duplicated)} appears twice"
        if self.missing:
            return f"the heading row is missing {_join_quoted(self.missing)}"
        number, similar = self.unexpected[0]
        advice = (
            f"may be a misspelling of {similar!r}. Rename or remove it" if similar else "is not recognised. Remove it"
        )
        return f"column {number} ({column_letters(number)}) {advice}"


@dataclass(frozen=True, slots=True)
class Headings:
    """The expected columns for one kind of table."""

    wanted: tuple[Heading, ...]
    further: ExtraColumnPolicy = "ignore"
    ignored: frozenset[str] = frozenset()
    """Folded headings that are accepted under any policy."""
    _folded: dict[str, str] = field(init=False, repr=False, compare=False, default_factory=dict)
    _aliases: dict[str, set[str]] = field(init=False, repr=False, compare=False, default_factory=dict)

    def __post_init__(self) -> None:
        self._folded.update({expected.name: fold_heading(expected.name) for expected in self.wanted})
        for heading in self.wanted:
            self._aliases[heading.name] = set(map(fold_heading, heading.aliases)) - set(self._folded.values())

    @property
    def spellings(self) -> set[str]:
        """The folded form of every heading and alias."""
        return set(self._folded.values()).union(*self._aliases.values())

    def find(self, cells: Sequence[str]) -> HeadingMatch:
        """Match a row against the headings: exactly first, then by letters and digits only."""
        by_folded: dict[str, list[int]] = {}
        for index, cell in enumerate(cells):
            by_folded.setdefault(fold_heading(cell), []).append(index)
        columns: dict[str, int] = {}
        missing, duplicated = [], []
        for expected in self.wanted:
            indexes = [index for index, cell in enumerate(cells) if cell == expected.name]
            indexes = indexes or by_folded.get(self._folded[expected.name], [])
            indexes = indexes or [index for alias in self._aliases[expected.name] for index in by_folded.get(alias, ())]
            if len(indexes) > 1:
                duplicated.append(expected.name)
            elif indexes:
                columns[expected.name] = indexes[0]
            elif expected.needed:
                missing.append(expected.name)
        return HeadingMatch(columns, tuple(missing), tuple(duplicated), self._find_unexpected(cells, columns))

    def _find_unexpected(self, cells: Sequence[str], columns: Mapping[str, int]) -> tuple[tuple[int, str], ...]:
        if self.further == "ignore":
            return ()
        known = set(columns.values())
        absent = {
            expected.name: _significant_words(expected.name)
            for expected in self.wanted
            if expected.name not in columns and expected.rejects_similar
        }
        unexpected = []
        for index, cell in enumerate(cells):
            # Spreadsheets often export columns with no heading.
            if index in known or not cell.strip() or fold_heading(cell) in self.ignored:
                continue
            similar = next((name for name, words in absent.items() if words & _significant_words(cell)), "")
            if similar or self.further == "refuse":
                unexpected.append((index + 1, similar))
        return tuple(unexpected)


def fold_heading(heading: str) -> str:
    """Normalise a heading for comparison, ignoring case, spaces, hyphens and underscores."""
    text = normalize("NFKC", heading).casefold()
    return _SIGNS.sub("", text) or text.strip()


def column_letters(number: int) -> str:
    """Convert a column number to spreadsheet letters: A, B, ... Z, AA."""
    text = ""
    while number:
        number, rest = divmod(number - 1, 26)
        text = chr(ord("A") + rest) + text
    return text


def _significant_words(heading: str) -> set[str]:
    return set(_WORDS.findall(heading.casefold().replace("_", " ").replace("e-mail", "email"))) - _TOO_COMMON


def _join_quoted(names: Sequence[str]) -> str:
    return ", ".join(repr(name) for name in names)
