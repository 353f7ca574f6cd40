"""Finds a table's heading row and its columns, tolerating differences in spelling."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal
from unicodedata import normalize

Further = Literal["refuse", "unlike", "ignore"]
"""How to treat an unexpected column. ``unlike`` ignores it unless its name resembles a missing column's."""

_SIGNS: Final = re.compile(r"[\W_]+")
_WORDS: Final = re.compile(r"[^\W_]+")
_TOO_COMMON: Final = frozenset({"id", "idnumber", "name", "of", "on", "the", "number", "no", "date"})
"""Words that make no two headings alike."""


@dataclass(frozen=True, slots=True)
class Heading:
    """An expected column. ``needed`` means that the table must have it."""

    name: str
    needed: bool = True
    aliases: tuple[str, ...] = ()
    """Other headings that mean the same; they count only where the table lacks ``name``."""


@dataclass(frozen=True, slots=True)
class Found:
    """The result of matching a row as the heading row. ``columns`` maps our names to cell indexes."""

    columns: Mapping[str, int]
    missing: tuple[str, ...] = ()
    twice: tuple[str, ...] = ()
    strange: tuple[tuple[int, str], ...] = ()
    """Columns, from 1, that are refused, each with the missing one that it may be meant as, if any."""

    @property
    def fits(self) -> bool:
        """Whether this is the heading row."""
        return not (self.missing or self.twice or self.strange)

    @property
    def fault(self) -> str:
        """The error message. It quotes nothing from the file, where a cell may hold a person's name."""
        if self.twice:
            return f"the heading {_listed(self.twice)} stands twice"
        if self.missing:
            return f"the headings lack {_listed(self.missing)}"
        number, like = self.strange[0]
        meant = f"may be meant as {like!r}; call it so, or take it out" if like else "is not known; take it out"
        return f"column {number} ({letters(number)}) {meant}"


@dataclass(frozen=True, slots=True)
class Headings:
    """The columns of a kind of table."""

    wanted: tuple[Heading, ...]
    further: Further = "ignore"
    _folded: dict[str, str] = field(init=False, repr=False, compare=False, default_factory=dict)
    _aliases: dict[str, set[str]] = field(init=False, repr=False, compare=False, default_factory=dict)

    def __post_init__(self) -> None:
        self._folded.update({one.name: folded(one.name) for one in self.wanted})
        for heading in self.wanted:
            self._aliases[heading.name] = set(map(folded, heading.aliases)) - set(self._folded.values())

    def find(self, cells: Sequence[str]) -> Found:
        """Match a row against the headings: exactly first, then by letters and digits only."""
        alike: dict[str, list[int]] = {}
        for place, cell in enumerate(cells):
            alike.setdefault(folded(cell), []).append(place)
        columns: dict[str, int] = {}
        missing, twice = [], []
        for one in self.wanted:
            places = [place for place, cell in enumerate(cells) if cell == one.name]
            places = places or alike.get(self._folded[one.name], [])
            places = places or [place for alias in self._aliases[one.name] for place in alike.get(alias, ())]
            if len(places) > 1:
                twice.append(one.name)
            elif places:
                columns[one.name] = places[0]
            elif one.needed:
                missing.append(one.name)
        return Found(columns, tuple(missing), tuple(twice), self._strange(cells, columns))

    def _strange(self, cells: Sequence[str], columns: Mapping[str, int]) -> tuple[tuple[int, str], ...]:
        if self.further == "ignore":
            return ()
        known = set(columns.values())
        absent = {one.name: _words(one.name) for one in self.wanted if one.name not in columns}
        strange = []
        for place, cell in enumerate(cells):
            if place in known or not cell.strip():  # spreadsheets leave columns without a heading
                continue
            like = next((name for name, words in absent.items() if words & _words(cell)), "")
            if like or self.further == "refuse":
                strange.append((place + 1, like))
        return tuple(strange)


def folded(heading: str) -> str:
    """Normalise a heading for comparison, ignoring case, spaces, hyphens and underscores."""
    said = normalize("NFKC", heading).casefold()
    return _SIGNS.sub("", said) or said.strip()


def letters(number: int) -> str:
    """Return what spreadsheets call a column: A, B, ... Z, AA."""
    said = ""
    while number:
        number, rest = divmod(number - 1, 26)
        said = chr(ord("A") + rest) + said
    return said


def _words(heading: str) -> set[str]:
    return set(_WORDS.findall(heading.casefold().replace("_", " ").replace("e-mail", "email"))) - _TOO_COMMON


def _listed(names: Sequence[str]) -> str:
    return ", ".join(repr(name) for name in names)
