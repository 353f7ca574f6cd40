"""Compares personal names as ESR, an LMS and people who search for them spell them. No I/O."""

import re
from collections.abc import Callable
from functools import cache, lru_cache
from typing import Final

from anyascii import anyascii

_SHORT_FORMS: Final = """
abigail abbie abby gail|alexander sandy xander|alexandra lexi sandra|amanda mandy|andrew andy drew|angela angie
|anthony tony|barbara babs|catherine katherine kathryn kathleen katharine kate katie kath kathy cath cathy kat
|charles charlie|charlotte charlie lottie|christina christine chrissie tina|daniel danny|david dave dai
|deborah debra debbie|dorothy dot|edward ed eddie ted|eleanor ellie|elizabeth liz lizzie beth betty libby
|frances fran frankie|francis frank|gillian jill|henry harry|isabel isobel isabella izzy bella|jacob jake
|jacqueline jackie jacqui|james jim jimmy jamie|jennifer jenny|john jack johnny|jonathan jonny|joseph joe|judith judy
|lawrence laurence larry|margaret maggie meg peggy|michael mike mick|mohammed muhammad mohammad mohamed mo
|nicholas nick|nicola nicky nikki|oliver ollie|patricia trish tricia|patrick paddy|rebecca becky becca
|richard rick dick|robert bob bobby robbie|stephen steven steve|susan suzanne sue susie|theresa teresa tess terri
|peter pete|philip phillip phil|thomas tom tommy|victoria vicky vicki tori|william bill billy liam
"""
"""Forms of one first name that ``is_short_form`` cannot work out, in groups separated by ``|``."""

_WORD_SEPARATORS: Final = re.compile(r"[\s,/()\-\u2010-\u2015]+")
_NOT_NAMES: Final = frozenset({"dr", "mr", "mrs", "ms", "miss", "mx", "prof", "rev", "nee", "old", "duplicate"})
_MIN_TYPO_LETTERS: Final = 3
_LONG_NAME_LETTERS: Final = 9
_MIN_PART_LETTERS: Final = 3
_MIN_DROPPED_LETTERS: Final = 3
_CACHED_NAMES: Final = 32_768
_CACHED_PAIRS: Final = 4_096
"""Only pairs of common names recur, so a larger cache takes memory and saves little time."""


def _index_short_forms() -> dict[str, frozenset[str]]:
    forms: dict[str, frozenset[str]] = {}
    for group in map(str.split, _SHORT_FORMS.split("|")):
        for name in group:
            forms[name] = forms.get(name, frozenset()).union(group)
    return forms


_FORMS_BY_NAME: Final = _index_short_forms()


def normalise_name(name: str) -> str:
    """Normalise a name for comparison: lower-case ASCII letters only."""
    folded = name.casefold()
    if folded.isascii() and folded.isalpha():
        return folded
    letters = "".join(filter(str.isalpha, folded))  # a symbol would be spelt out
    return "".join(filter(str.isalpha, anyascii(letters).lower()))


@lru_cache(maxsize=_CACHED_NAMES)
def split_name(name: str) -> tuple[str, ...]:
    """Return the normalised words of a name, without titles and remarks such as ``(old)``."""
    words = tuple(filter(None, map(normalise_name, _WORD_SEPARATORS.split(name))))
    return tuple(word for word in words if word not in _NOT_NAMES) or words


def list_forms(first_name: str) -> frozenset[str]:
    """Return a normalised first name and its known short and long forms."""
    return _FORMS_BY_NAME.get(first_name) or frozenset((first_name,))


@lru_cache(maxsize=_CACHED_PAIRS)
def is_short_form(ours: str, theirs: str) -> bool:
    """Whether either normalised first name is the other, its initial or its short form. Paul is not one of Paula."""
    shorter, longer = (ours, theirs) if len(ours) < len(theirs) else (theirs, ours)
    is_much_shorter = len(shorter) == 1 or len(longer) - len(shorter) >= _MIN_DROPPED_LETTERS
    return shorter in list_forms(longer) or (is_much_shorter and longer.startswith(shorter))


def is_typing_error(ours: str, theirs: str) -> bool:
    """Whether one slip, or two in a long name, turns one normalised name into the other."""
    length = max(len(ours), len(theirs))
    slips = 2 if length >= _LONG_NAME_LETTERS else 1
    return length >= _MIN_TYPO_LETTERS and count_slips(ours, theirs, slips) <= slips


@lru_cache(maxsize=_CACHED_PAIRS)
def are_similar_first_names(ours: tuple[str, ...], theirs: tuple[str, ...]) -> bool:
    """Whether an account's first name may be a form of one of the person's given names."""
    if not ours or not theirs:
        return False
    word = theirs[0]
    if ours[0].startswith(word):
        return True
    return any(
        word in list_forms(name)
        or name in theirs
        or is_typing_error(name, word)
        or (min(len(word), len(name)) >= _MIN_PART_LETTERS and (name.startswith(word) or word.startswith(name)))
        for name in ours
        if len(name) > 1
    )


def are_similar_last_names(ours: tuple[str, ...], theirs: tuple[str, ...]) -> bool:
    """Whether two last names differ by a typing error, or one is part of the other, as in a double-barrelled name."""
    if is_typing_error("".join(ours), "".join(theirs)):
        return True
    shorter, longer = (ours, theirs) if len(ours) < len(theirs) else (theirs, ours)
    return (
        len(longer) > 1
        and len("".join(shorter)) >= _MIN_PART_LETTERS
        and all(any(word == part or is_typing_error(word, part) for part in longer) for word in shorter)
    )


def count_slips(ours: str, theirs: str, limit: int) -> int:
    """Return how many characters must be added, removed, replaced or swapped, or ``limit + 1`` if it is more."""
    return _load_distance()(ours, theirs, score_cutoff=limit)


@cache
def _load_distance() -> Callable[..., int]:
    from rapidfuzz.distance import OSA  # noqa: PLC0415 - slow, and most commands compare no names

    return OSA.distance
