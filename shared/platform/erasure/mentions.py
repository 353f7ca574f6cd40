"""Finds a person in text that someone typed: their names, e-mail addresses, numbers and date of birth. No I/O."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date
from functools import lru_cache
from typing import Any, Final, NamedTuple

from shared.audit.entry import ERASED_TEXT
from shared.formats.names import list_forms, normalise_name, split_name

Details = Mapping[str, str]
"""The identifying fields of one record."""
Span = tuple[int, int]

IS_NAMESAKE: Final = "is_namesake"
"""The key that marks the details of someone else, who shares a name with the person."""

_FIRST_NAMES: Final = ("first_name", "preferred_name")
_LAST_NAMES: Final = ("last_name", "previous_last_name")
_EMAILS: Final = ("office_email", "contact_email", "email")
_NUMBERS: Final = ("person_id", "employee_number", "applicant_number", "assignment_number", "ni_number")
_FIELDS: Final = (*_FIRST_NAMES, "middle_names", *_LAST_NAMES, *_EMAILS, *_NUMBERS, "date_of_birth")

_MAX_LENGTH: Final = 250
"""A failed record's values may have any length."""
_MIN_NUMBER_LENGTH: Final = 5
_MIN_DISTINCT_LETTERS: Final = 3
_MAX_WORDS_IN_NAME: Final = 5

_UNSTORABLE: Final = re.compile(r"[\x00\ud800-\udfff]")
_WORD: Final = re.compile(r"(?:[^\W\d_]|[\u0300-\u036f])+")
_WITHIN_NAME: Final = re.compile(r"[\s\-\u2010-\u2015'\u2019`]+")
_BETWEEN_NAMES: Final = re.compile(r"[\s\-\u2010-\u2015._]+")
_AFTER_LAST_NAME: Final = re.compile(r"[\s\-\u2010-\u2015._,]+")
_POSSESSIVE: Final = re.compile(r"['\u2019]s\b", re.IGNORECASE)
_COUNT: Final = re.compile(r"\s*\d")
_NI_NUMBER: Final = re.compile(r"[A-Z]{2}\d{6}[A-Z]")
_UMLAUTS: Final = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue"})
_TITLES: Final = frozenset({"dr", "mr", "mrs", "ms", "miss", "mx", "prof", "rev", "nurse", "sister"})
_PARTICLES: Final = frozenset({"van", "von", "der", "den", "del", "della", "dos", "das", "bin", "bint", "ibn", "the"})
_ORDINARY: Final = """
april august best bill black block board bond booth brown burn burns call card case chance child close cook cross dawn
day dean early east england english faith field fine free french friend good grace grant gray green grey hall hand head
hill hold holder home hope house job june key king lane last law lead line list little long love low major man march
mark may moss new night noble north nurse page park pass pat people pool porter post power price read rich rose rule
sample senior sharp short small south staff stone street strong summer test ward wards watch week weeks wells west
white will winter wood young
"""
_ORDINARY_WORDS: Final = frozenset(_ORDINARY.split())
"""Names that are more often something else in a reason."""


class _Word(NamedTuple):
    text: str
    """Normalised."""
    start: int
    end: int


class _Name(NamedTuple):
    """One of the person's names in a text, with the words next to it."""

    text: str
    start: int
    end: int
    before: _Word | None
    after: _Word | None


def select_details(fields: Mapping[str, Any]) -> dict[str, str]:
    """Return the fields of a record by which a text can mention its person."""
    texts = {name: value for name in _FIELDS if isinstance(value := fields.get(name), str)}
    return {name: _UNSTORABLE.sub("", value)[:_MAX_LENGTH] for name, value in texts.items() if value}


def list_name_words(details: Details) -> set[str]:
    """Return the normalised words of a record's first and last names."""
    return {word for name in (*_FIRST_NAMES, *_LAST_NAMES) for word in split_name(details.get(name, ""))}


class Mentions:
    """The ways in which a text can mention one person."""

    def __init__(self, records: Iterable[Details]) -> None:
        records = list(records)
        own = [record for record in records if IS_NAMESAKE not in record]
        self._namesakes = [list_name_words(record) for record in records if IS_NAMESAKE in record]
        self._first = _list_spellings(own, _FIRST_NAMES)
        self._last = _list_spellings(own, _LAST_NAMES)
        short_forms = {form for name in self._first for form in list_forms(name)}
        self._given = self._first | short_forms | _list_spellings(own, ("middle_names",))
        for last in filter(_is_distinctive, sorted(self._last)):  # as in a user name, or without its apostrophe
            self._last.add(f"{last}s")
            self._last.update(
                joined for first in self._first for joined in (first + last, last + first, first[0] + last)
            )
        self._names = self._given | self._last
        patterns = sorted({pattern for record in own for pattern in _list_patterns(record)}, key=len, reverse=True)
        self._values = re.compile("|".join(patterns), re.IGNORECASE) if patterns else None

    def redact(self, text: str) -> str:
        """Return the text with each mention replaced by ``ERASED_TEXT``."""
        if self._values:
            text = self._values.sub(ERASED_TEXT, text)
        for start, end in reversed(_join_spans(text, self._find_names(text))):
            text = text[:start] + ERASED_TEXT + text[end:]
        return text

    def _find_names(self, text: str) -> list[Span]:
        names = list(self._list_candidates(text))
        meant = {name for name in names if self._is_meant(name, text)}
        # A short form or a middle name counts only beside another of their names.
        for name in (*names, *reversed(names)):
            if any(_is_beside(name, other) for other in meant):
                meant.add(name)
        return sorted((name.start, name.end) for name in meant)

    def _list_candidates(self, text: str) -> Iterator[_Name]:
        """Yield the longest runs of words that spell a name, such as ``O'Brien`` or ``van der Berg``."""
        words, index = _split_words(text), 0
        while index < len(words):
            runs = [(joined, last) for joined, last in _list_runs(text, index) if joined in self._names]
            if runs:
                joined, last = runs[-1]
                first_word, last_word = words[index], words[last]
                before = words[index - 1] if index else None
                after = words[last + 1] if last + 1 < len(words) else None
                has_before = before and _BETWEEN_NAMES.fullmatch(text, before.end, first_word.start)
                has_after = after and _AFTER_LAST_NAME.fullmatch(text, last_word.end, after.start)
                yield _Name(
                    joined,
                    first_word.start,
                    last_word.end,
                    before if has_before else None,
                    after if has_after else None,
                )
                index = last
            index += 1

    def _is_meant(self, name: _Name, text: str) -> bool:
        is_plain_word = not _is_distinctive(name.text) and text[name.start].islower()  # as in "her ward may close"
        neighbours = {word.text for word in (name.before, None if is_plain_word else name.after) if word}
        if name.text in self._last and neighbours & self._first:
            return True
        if self._is_namesake(name, neighbours, text):
            return False
        if name.text in self._last:
            return _is_distinctive(name.text) or bool(neighbours & self._given) or _is_used_as_name(name, text)
        is_shared = any(name.text in words for words in self._namesakes)
        is_owner = text[name.start].isupper() and bool(_POSSESSIVE.match(text, name.end))
        return name.text in self._first and not is_shared and (_is_distinctive(name.text) or is_owner)

    def _is_namesake(self, name: _Name, neighbours: set[str], text: str) -> bool:
        """Whether the next or previous word, or an initial, makes it someone else's name."""
        before = name.before
        initial = before.text if before and len(before.text) == 1 and text[before.start].isupper() else ""
        is_other_initial = bool(initial) and not any(given.startswith(initial) for given in self._given)
        for words in self._namesakes:
            others = words - self._first - self._last
            if name.text in words and (others & neighbours or (is_other_initial and initial in {w[0] for w in others})):
                return True
        return False


def _list_spellings(records: Sequence[Details], fields: Sequence[str]) -> set[str]:
    """Return each name as one word, and its parts that could stand alone."""
    spellings = set()
    for name in {record[field].casefold() for record in records for field in fields if field in record}:
        for parts in (split_name(name), split_name(name.translate(_UMLAUTS))):
            spellings.add("".join(parts))
            spellings.update(part for part in parts if len(part) >= _MIN_DISTINCT_LETTERS and part not in _PARTICLES)
    return {spelling for spelling in spellings if len(spelling) > 1}


def _is_distinctive(name: str) -> bool:
    return len(name) >= _MIN_DISTINCT_LETTERS and name not in _ORDINARY_WORDS


def _is_used_as_name(name: _Name, text: str) -> bool:
    """Tell "Mrs Ward", "Ward's request" and "for Ward" from "Ward 7", "her ward" and "Long absence"."""
    if name.before and name.before.text in _TITLES:
        return True
    is_marked = name.before is not None or name.after is None
    return text[name.start].isupper() and is_marked and not _COUNT.match(text, name.end)


def _is_beside(name: _Name, other: _Name) -> bool:
    return (name.after is not None and name.after.start == other.start) or (
        other.after is not None and other.after.start == name.start
    )


@lru_cache(maxsize=1)
def _split_words(text: str) -> list[_Word]:
    return [_Word(normalise_name(match[0]), *match.span()) for match in _WORD.finditer(text)]


def _list_runs(text: str, index: int) -> Iterator[tuple[str, int]]:
    """Yield the words from ``index`` on, joined, each time with the index of the last."""
    words, joined = _split_words(text), ""
    for last in range(index, min(index + _MAX_WORDS_IN_NAME, len(words))):
        if joined and not _WITHIN_NAME.fullmatch(text, words[last - 1].end, words[last].start):
            return
        if joined and _POSSESSIVE.match(text, words[last - 1].end):
            return
        joined += words[last].text
        yield joined, last


def _join_spans(text: str, spans: Iterable[Span]) -> list[Span]:
    joined: list[Span] = []
    for start, end in spans:
        if joined and _AFTER_LAST_NAME.fullmatch(text, joined[-1][1], start):
            joined[-1] = (joined[-1][0], end)
        else:
            joined.append((start, end))
    return joined


def _list_patterns(record: Details) -> Iterator[str]:
    for address in filter(None, map(record.get, _EMAILS)):
        yield rf"(?<![\w.+-]){re.escape(address)}(?![\w-])"
    for number in filter(None, map(record.get, _NUMBERS)):
        if len(number) >= _MIN_NUMBER_LENGTH:
            yield _build_number_pattern(number)
    with suppress(ValueError):  # a failed record's date may be invalid
        yield from _list_date_patterns(date.fromisoformat(record.get("date_of_birth", "")))


def _build_number_pattern(number: str) -> str:
    """Allow spaces and hyphens, any leading zeros, and an NI number without its last letter."""
    characters = "".join(filter(str.isalnum, number)).upper()
    if number.isdecimal() and len(number.lstrip("0")) >= _MIN_NUMBER_LENGTH:
        return rf"(?<!\d)0*{' ?'.join(number.lstrip('0'))}(?:-\d{{1,2}})?(?!\d)"
    if _NI_NUMBER.fullmatch(characters):
        return r"[\s./-]*".join(characters[:-1]) + rf"(?:[\s./-]*{characters[-1]}\b)?"
    return r"(?<![^\W_])" + r"[\s-]?".join(characters or "\0") + r"(?![^\W_])"


def _list_date_patterns(born: date) -> Iterator[str]:
    gap = r"[\s./,-]+"
    day = rf"0?{born.day}(?:st|nd|rd|th)?"
    month_name = rf"{born:%b}[a-z]{{0,6}}"
    month = rf"(?:0?{born.month}|{month_name})"
    year = rf"(?:{born.year}|{born:%y})"
    for pattern in (
        rf"{day}{gap}(?:of )?{month}{gap}{year}",
        rf"{day}{month_name}{year}",
        rf"{month}{gap}{day}{gap}{born.year}",
        rf"{born.year}{gap}{month}{gap}{day}",
        f"{born:%Y%m%d}",
        f"{born:%d%m}{year}",
    ):
        yield rf"(?<!\d){pattern}(?!\d)"
