"""Decides which suspected duplicates are one person beyond doubt, such as a leaver with a new person ID. No I/O."""

import re
from collections.abc import Collection, Sequence
from typing import Final

from services.people.duplicates.rules import Identity, agreeing_columns, is_likely
from services.people.links.model import LinkableRecord, RecordKey, Records, get_group
from services.people.links.within_trust import build_groups
from shared.events import Person
from shared.formats.names import split_name
from shared.identity import compare_records

RecordPair = tuple[RecordKey, RecordKey]

_NI_NUMBER: Final = re.compile(r"([A-Z]{2})(\d{6})[A-D]")
_PLACEHOLDER_PREFIXES: Final = frozenset({"BG", "GB", "KN", "NC", "NK", "NO", "NT", "OO", "PZ", "TN", "XX", "ZZ"})
_PLACEHOLDER_DIGITS: Final = frozenset({"123456", *(digit * 6 for digit in "0123456789")})
_UNKNOWN_BIRTHDAY: Final = "-01-01"
_ACTIVE_STATES: Final = frozenset({"applicant", "employee", "non_staff"})


def is_returner(first: LinkableRecord, second: LinkableRecord) -> bool:
    """Whether two records are one person who needs an account, and it is clear which record that should follow."""
    if _ACTIVE_STATES.isdisjoint((first.person.state, second.person.state)):
        return False
    if _stays_employed(first.person) and _stays_employed(second.person):
        return False
    agree = set(agreeing_columns(first.identity, second.identity))
    if not agree >= {"birth_date", "last_name"} or not _have_same_first_name(first.person, second.person):
        return False
    if first.entry or second.entry:  # the register has no NI numbers
        return not first.identity.birth_date.endswith(_UNKNOWN_BIRTHDAY)
    return "ni_number" in agree and not _is_placeholder(first.identity.ni_number)


def is_disproved(first: Identity, second: Identity) -> bool:
    """Whether a correction has made two people of them. The deletion of a record says nothing."""
    return bool(first.digest and second.digest) and not is_likely(first, second)


def choose_merges(
    candidates: Sequence[RecordPair], merged: Sequence[RecordPair], kept_apart: Collection[RecordPair], records: Records
) -> list[RecordPair]:
    """Return the fewest candidates that join each person's records, so that one undo separates a record again.

    A third record must not join two that have different NI numbers, or that an operator has ``kept_apart``.
    """
    if_all_merged = build_groups([*merged, *candidates])
    groups = build_groups(merged)
    chosen: list[RecordPair] = []
    for first, second in candidates:
        members = if_all_merged[first]
        ni_numbers = {records[key].identity.ni_number for key in members} - {""}
        is_disputed = len(ni_numbers) > 1 or any(members.issuperset(pair) for pair in kept_apart)
        if not is_disputed and second not in get_group(groups, first):
            chosen.append((first, second))
            groups = build_groups([*merged, *chosen])
    return chosen


def _stays_employed(person: Person) -> bool:
    leaves_on = person.leaving.leaver_from if person.leaving else person.termination_date
    return person.state == "employee" and not leaves_on


def _have_same_first_name(first: Person, second: Person) -> bool:
    """Twins may differ only in a middle name, which the comparison covers."""
    is_spelt_alike = split_name(first.first_name) == split_name(second.first_name)
    return is_spelt_alike and "first_name" in compare_records(first, second).agrees


def _is_placeholder(ni_number: str) -> bool:
    match = _NI_NUMBER.fullmatch(ni_number)
    return match is None or match[1] in _PLACEHOLDER_PREFIXES or match[2] in _PLACEHOLDER_DIGITS
