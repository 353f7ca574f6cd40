"""Gives the harmless spellings in a framework file one form.

The ``subjects`` of the requirements do not pass through here, because stored rules name their levels as written.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final
from unicodedata import normalize

from shared.formats.framework.document import FrameworkDocument, FrameworkSubject

_OTHER_SPACE: Final = re.compile(r"[^\S\x00-\x20]")
_INVISIBLE: Final = re.compile("[\u00ad\u200b\u2060\ufeff]")
_LEVEL_WORD: Final = re.compile(r"^(?:(?:levels?|lvl)[\s.:_-]+|(?:levels?|lvl|l)[\s.:_-]*(?=\d))(?=.)")
_NUMBERS: Final = re.compile(r"\d+(?:\s*(?:[,&–-]|and|to)\s*\d+)*")
_NUMERALS: Final = {"one": "1", "two": "2", "three": "3", "four": "4", "five": "5"}


def fold_text(text: str) -> str:
    """Return a text as it looks: with ordinary spaces, composed accents and no invisible characters."""
    return text if text.isascii() else normalize("NFC", _INVISIBLE.sub("", _OTHER_SPACE.sub(" ", text)))


def spell_level(level: str, known: Iterable[str] = ()) -> str:
    """Return ``2`` for ``Level 2`` or ``L2``. A known level that differs only in spaces or hyphens is the one meant."""
    plain = _LEVEL_WORD.sub("", " ".join(fold_text(level).casefold().split()))
    plain = _NUMERALS.get(plain) or re.sub(r"^(\d+)\.0$", r"\1", plain)
    if _NUMBERS.fullmatch(plain):
        numbers = [str(int(number)) for number in re.findall(r"\d+", plain)]
        return numbers[0] if len(numbers) == 1 else f"{numbers[0]}-{numbers[-1]}"
    return next((name for name in known if _join_words(name) == _join_words(plain)), plain)


def respell_document(document: FrameworkDocument, inherited: Mapping[str, FrameworkSubject]) -> FrameworkDocument:
    """Return a file's content with its texts folded and one spelling for each level. Raises ValueError."""
    content = _fold_texts(document.model_dump(mode="json", exclude_unset=True))
    for subject in content.get("subjects", ()):
        base = inherited.get(subject["key"])
        _respell_levels(subject, [entry.key for entry in base.levels] if base else [])
    return FrameworkDocument.model_validate(content)


def _respell_levels(subject: dict[str, Any], known: list[str]) -> None:
    entries = subject.get("levels", ())
    for entry in entries:
        if "level" in entry:
            entry["level"] = spell_level(entry["level"], known)
            known.append(entry["level"])
    for entry in entries:
        if "includes" in entry:
            entry["includes"] = [spell_level(level, known) for level in entry["includes"]]
    if "default_level" in subject:
        subject["default_level"] = spell_level(subject["default_level"], known)


def _fold_texts(content: dict[str, Any]) -> dict[str, Any]:
    return {key: _fold_value(value) for key, value in content.items()}


def _fold_value(value: object) -> object:
    if isinstance(value, dict):
        return _fold_texts(value)
    if isinstance(value, list):
        return [_fold_value(item) for item in value]
    return fold_text(value) if isinstance(value, str) else value


def _join_words(level: str) -> str:
    return re.sub(r"[\s_-]", "", level)
