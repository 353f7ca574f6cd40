"""Detects when a trust's non-staff list uses the same reference for two different people. No I/O."""

import re
from collections.abc import Mapping
from difflib import SequenceMatcher
from typing import Final

from anyascii import anyascii

from shared.events import Person
from shared.identity import compare_records, list_contradictions

Entry = Mapping[str, str]

_MIN_SIMILARITY: Final = 0.75
"""Minimum similarity for two spellings to count as the same name: one wrong letter in four."""
_WORD: Final = re.compile(r"[^\W_]+")


def is_another_person(known: Entry, new: Entry, *, same_file: bool) -> bool:
    """Whether ``new`` differs from ``known`` by more than a correction or a change of name would explain.

    From one list to the next, a person may change one of first name, last name and date of birth. A name cannot change
    within one file. A detail that either entry lacks is ignored.
    """
    first_differs, last_differs = (_differ(known, new, name, name) for name in ("first_name", "last_name"))
    same_birth, same_email = _agree(known, new, "date_of_birth"), _agree(known, new, "email")
    has_new_start = _agree(known, new, "start") is False
    is_relative = (
        (same_file or same_birth is False or has_new_start) and not last_differs and _may_be_relatives(known, new)
    )
    is_successor = has_new_start and not (same_birth or same_email) and (last_differs or same_birth is False)
    if is_relative or (is_successor and not _are_swapped(known, new)):
        return True
    if not (first_differs or last_differs) or _are_swapped(known, new):
        return False
    if same_birth is False:
        return first_differs or not same_email  # family members may share an e-mail address
    if same_birth or same_email:
        return False
    if same_file or (first_differs and last_differs):
        return True
    # Treat these as two people who share a surname, unless the initial matches (Katherine and Kate).
    other_field_differs = same_email is False or _agree(known, new, "start") is False
    return (
        first_differs and other_field_differs and _split(known, "first_name")[0][0] != _split(new, "first_name")[0][0]
    )


def _may_be_relatives(known: Entry, new: Entry) -> bool:
    """Whether the first names differ, even slightly. Relatives share an address, and twins a birth date."""
    ours, theirs = (
        Person("", "non_staff", first_name=entry.get("first_name", ""), middle_names=entry.get("middle_names", ""))
        for entry in (known, new)
    )
    return "first_name" in list_contradictions(compare_records(ours, theirs))


def _agree(known: Entry, new: Entry, field: str) -> bool | None:
    return known[field].casefold() == new[field].casefold() if known.get(field) and new.get(field) else None


def _are_swapped(known: Entry, new: Entry) -> bool:
    complete = all(_split(entry, name) for entry in (known, new) for name in ("first_name", "last_name"))
    return complete and not (
        _differ(known, new, "first_name", "last_name") or _differ(known, new, "last_name", "first_name")
    )


def _differ(known: Entry, new: Entry, known_field: str, new_field: str) -> bool:
    """Return whether two names have no word in common, allowing for typos, short forms and initials."""
    known_words, new_words = _split(known, known_field), _split(new, new_field)
    if not (known_words and new_words):
        return False
    pairs = [(left, right) for left in known_words for right in new_words]
    return not any(_resemble(*pair) for pair in (("".join(known_words), "".join(new_words)), *pairs))


def _resemble(left: str, right: str) -> bool:
    if left.startswith(right) or right.startswith(left):
        return True
    return SequenceMatcher(None, left, right).ratio() >= _MIN_SIMILARITY


def _split(entry: Entry, field: str) -> list[str]:
    """Split a name into lower-case ASCII words, without apostrophes."""
    return _WORD.findall(anyascii(entry.get(field, "")).lower().replace("'", ""))
