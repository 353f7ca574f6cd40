"""Reads the subjects and levels in the name of an LMS course, by the words of a framework. No I/O.

Administrators name courses freely: *Safeguarding Adults Level 1*, *SGA1*, *Fire (2 yearly)*. A phrase of the framework
matches if the name has all of its words, in any order.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from shared.formats.framework.document import FrameworkSubject, WordGroup
from shared.formats.framework.meanings import Framework, LevelRange
from shared.formats.framework.spellings import fold_text

Words = frozenset[str]

_WORD: Final = re.compile(r"\b[^\W\d]{1,2}&[^\W\d]\b|[^\W\d_]+|\d+")
_E_ASSESSMENT: Final = re.compile(r"\be[\s-]assessment")
"""One word, so that the *e* of *e-learning* does not explain an *assessment* elsewhere in the name."""
_UNIT: Final = r"(?:[ymwd]|(?:yr|year|mo|mth|month|wk|week|day|hr|hour)(?:s|ly)?)\b"
_NOT_A_PERIOD: Final = rf"(?!\d|\s*-?\s*{_UNIT})"
_PERIOD_OR_EDITION: Final = re.compile(rf"\d+\s*-?\s*{_UNIT}|\b(?:version|v)\s*\d+(?:\.\d+)*", re.IGNORECASE)
_LEVEL: Final = re.compile(
    rf"\b(?:levels?|lvl|l)[\s.:-]*(\d)((?:\s*(?:,|&|/|-|–|and|to)\s*\d)*){_NOT_A_PERIOD}", re.IGNORECASE
)
_LEVEL_SUFFIX: Final = re.compile(rf"^([a-z][a-z &]*?)[\s_-]?([1-5]){_NOT_A_PERIOD}", re.IGNORECASE)
_NUMERALS: Final = {"one": 1, "two": 2, "three": 3, "four": 4, "five": 5, "i": 1, "ii": 2, "iii": 3, "iv": 4}
_LEVEL_IN_WORDS: Final = re.compile(rf"\blevel\s+({'|'.join(_NUMERALS)})\b", re.IGNORECASE)
_NUMBERED_PARTS: Final = frozenset({"day", "module", "part", "session", "tier", "unit", "v", "version", "year"})
_STOP_WORDS: Final = frozenset({"and", "the", "of", "for", "in", "to", "level"})
KINDS: Final = frozenset({"cert", "certification", "course", "module", "program", "programme"})
"""What an LMS calls the things that it offers, which says nothing about their subject."""
_PART_OR_AWARD: Final = re.compile(r"\bmodules?(?=\s*\d{1,2}\b)|\bcert(?:ificate)?(?=\s+in\b)", re.IGNORECASE)
"""*Module 12* is only a part of something, and a *Certificate in* a subject is a qualification."""


@dataclass(frozen=True, slots=True)
class SubjectReading:
    """What a name says if it is about one subject."""

    is_named: bool
    """Whether it has a name or alias of the subject, and not only a hint."""
    levels: frozenset[str]
    """The levels that its words give."""
    hinted_levels: frozenset[str]
    other_words: Words
    """The words that the framework does not explain."""


@lru_cache(maxsize=8192)
def split_words(text: str) -> Words:
    """Return the words and numbers of a name in lower case, without plural or possessive endings."""
    plain = re.sub(r"['’]s\b", "", fold_text(text).casefold())
    plain = _E_ASSESSMENT.sub("eassessment", plain)
    words = set(_WORD.findall(plain)) - _STOP_WORDS
    return frozenset(word.removesuffix("s") if len(word) > 4 else word for word in words)


def remove_periods(name: str) -> str:
    """Return a name without periods and version numbers, and with its levels as digits."""
    return _PERIOD_OR_EDITION.sub(" ", _spell_levels(name))


def find_levels(name: str) -> LevelRange | None:
    """Return the lowest and highest level that a name states, as in ``Levels 1 & 2`` or ``SGA-L1``."""
    numbers: list[int] = []
    for match in _LEVEL.finditer(_spell_levels(name)):
        numbers += map(int, re.findall(r"\d", match[0]))
    return (min(numbers), max(numbers)) if numbers else None


def find_trailing_level(name: str) -> LevelRange | None:
    """Return the level of a name that gives it as a bare number, such as ``SGA1``."""
    match = _LEVEL_SUFFIX.match(name)
    if match is None or split_words(match[1]) & _NUMBERED_PARTS:
        return None
    return int(match[2]), int(match[2])


@lru_cache(maxsize=8192)  # every reading of the issues checks the active mappings
def find_subjects(name: str, framework: Framework) -> frozenset[str]:
    """Return the subjects that a name mentions, if only by a hint."""
    words = split_words(name)
    return frozenset(
        key for key, subject in framework.subjects.items() if _match((*_list_names(subject), *subject.hints), words)
    )


def find_groups(name: str, groups: Iterable[WordGroup]) -> set[str]:
    """Return the groups of which a name has a word."""
    words = split_words(name)
    return {group.name for group in groups if _match((group.name, *group.words), words)}


def read_subject(name: str, subject: FrameworkSubject, framework: Framework) -> SubjectReading:
    """Read a whole name as one subject."""
    plain = _LEVEL.sub(" ", remove_periods(name))
    words = split_words(plain)
    names = _match(_list_names(subject), words)
    given, hinted = set(), set()
    for entry in subject.levels:
        own_name = () if entry.key.isdecimal() else (entry.key,)
        given |= {(entry.key, phrase) for phrase in _match((*own_name, *entry.aliases), words)}
        hinted |= {(entry.key, phrase) for phrase in _match((*entry.names, *entry.hints), words)}
    known = [*names, *_match((*subject.words, *framework.document.words), words)]
    known += [phrase for _, phrase in given | hinted]
    if names:  # an alias may be only a part of the full name
        known += [split_words(full_name) for full_name in (subject.title, *subject.names)]
    other_words = words.difference(*known, KINDS) | _find_part_or_award(plain)
    if find_levels(name) is None and (trailing := find_trailing_level(name)):
        other_words -= {str(trailing[0])}
    # A longer number is a year or a code, but a single digit may be a level or a part.
    other_words = frozenset(word for word in other_words if not (word.isdecimal() and len(word) > 1))
    return SubjectReading(bool(names), _keep_longest(given), _keep_longest(hinted), other_words)


def is_same_name(name: str, expected: Words) -> bool:
    """Whether a name has these words, and no others except for the kind of thing that it is."""
    plain = remove_periods(name)
    words = split_words(plain)
    return expected <= words and words - expected <= KINDS - _find_part_or_award(plain)


def _find_part_or_award(name: str) -> Words:
    return split_words(" ".join(_PART_OR_AWARD.findall(name)))


def _spell_levels(name: str) -> str:
    return _LEVEL_IN_WORDS.sub(lambda match: f"level {_NUMERALS[match[1].casefold()]}", name.replace("_", " "))


def _list_names(subject: FrameworkSubject) -> tuple[str, ...]:
    return (subject.title, *subject.names, *subject.aliases)


def _match(phrases: Iterable[str], words: Words) -> list[Words]:
    return [phrase for phrase in map(split_words, phrases) if phrase and phrase <= words]


def _keep_longest(matches: set[tuple[str, Words]]) -> frozenset[str]:
    """Return the levels, without one whose phrase is only a part of another: *clinical* in *non-clinical*."""
    return frozenset(level for level, phrase in matches if not any(phrase < other for _, other in matches))
