"""Counts people's requirements into groups.

With the LMS's assignments, everyone may need something different. So each requirement is a column with a byte for each
person, in the order of their groups, and neither the work nor the number of groups depends on who needs what.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from functools import cache
from itertools import chain
from typing import Final

import msgspec

from services.competency.reporting.requirements.requirements import Requirement, Requirements
from services.competency.reporting.requirements.status import STATUSES, status_on
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.figures import (
    Counts,
    Figures,
    Group,
    extract_rules,
    list_organisations,
    list_subject_titles,
)
from services.competency.reporting.statistics.scope import Exclusion, Member

_NOT_REQUIRED: Final = 0
_EXEMPT: Final = 1
_CODES: Final = {status: code for code, status in enumerate(STATUSES, start=2)}
"""A higher code is worse."""
_STATUS_CODES: Final = tuple(_CODES.values())

_CODE_TO_BIT: Final = bytes(1 << code for code in range(max(_STATUS_CODES) + 1)).ljust(256)
_BITS_TO_HIGHEST_CODE: Final = bytes(max(bits.bit_length() - 1, 0) for bits in range(256))


class _GroupKey(msgspec.Struct, frozen=True, gc=False):
    organisation_id: str
    organisation_ids: tuple[str, ...]
    staff_group: str
    exclusion: Exclusion | None


class _Span(msgspec.Struct, frozen=True):
    """A group's part of each column."""

    start: int
    end: int
    exclusion: Exclusion | None
    absent: list[int]
    """The indexes of absent people, from ``start``."""


class _StatusColumns:
    """People's codes in some requirements."""

    def __init__(self, columns: Sequence[bytes]) -> None:
        self._width = len(columns)
        self._worst = columns[0] if self._width == 1 else _find_worst(columns)
        self._by_person = bytearray(len(self._worst) * self._width)
        for offset, column in enumerate(columns):
            self._by_person[offset :: self._width] = column
        self._counted: dict[bytes, Counts | None] = {}

    def count_once(self, span: _Span) -> Counts | None:
        """Return what ``count`` does, reusing its results: most groups are small, and many have the same codes."""
        if span.absent or span.exclusion:
            return self.count(span)
        codes = bytes(self._by_person[span.start * self._width : span.end * self._width])
        if codes not in self._counted:
            self._counted[codes] = self.count(span)
        return self._counted[codes]

    def count(self, span: _Span, *, is_total: bool = False) -> Counts | None:
        """Return a group's counts; None if these requirements concern nobody in it, unless they are the total."""
        worst = self._worst[span.start : span.end]
        not_required = worst.count(_NOT_REQUIRED)
        if not is_total and not_required == len(worst):
            return None
        exempt = worst.count(_EXEMPT)
        people = len(worst) - not_required - exempt
        others = len(worst) - people if is_total else 0
        if span.exclusion == "absent":
            return Counts(left_out_absent=people, without_requirements=others)
        if span.exclusion == "starter":
            return Counts(left_out_starters=people, without_requirements=others)
        absent = 0
        for index in span.absent:
            absent += worst[index] > _EXEMPT
        if self._width == 1:
            compliant, due_30, due_60, due_90, expired, never = map(worst.count, _STATUS_CODES)
            lacking = expired + never
        else:
            codes = self._by_person[span.start * self._width : span.end * self._width]
            compliant, due_30, due_60, due_90, expired, never = map(codes.count, _STATUS_CODES)
            lacking = worst.count(_CODES["expired"]) + worst.count(_CODES["never"])
            exempt = codes.count(_EXEMPT)
        return Counts(
            compliant, due_30, due_60, due_90, expired, never, people, lacking, absent,
            without_requirements=others, exempt=exempt,
        )  # fmt: skip


def _find_worst(columns: Sequence[bytes]) -> bytes:
    """Return each person's highest code. With a bit for each code, one OR combines two whole columns."""
    bits = 0
    for column in columns:
        bits |= int.from_bytes(column.translate(_CODE_TO_BIT))
    return bits.to_bytes(len(columns[0])).translate(_BITS_TO_HIGHEST_CODE)


def count_members(members: Sequence[Member], expiries: ExpiryTable, requirements: Requirements, day: date) -> Figures:
    """Count the members' requirements on a day."""
    grouped: dict[_GroupKey, list[Member]] = defaultdict(list)
    for member in members:
        person = member.individual
        key = _GroupKey(person.organisation_id, person.organisation_ids, person.staff_group, member.exclusion)
        grouped[key].append(member)
    columns = _fill_columns(list(chain.from_iterable(grouped.values())), expiries, day)
    total = _StatusColumns(list(columns.values()) or [bytes(len(members))])
    subjects = _join_columns((need.subject, column) for need, column in columns.items())
    levels = _join_columns((need.level, column) for need, column in columns.items() if need.level != need.subject)
    groups = []
    end = 0
    for key, group in grouped.items():
        start, end = end, end + len(group)
        absent = [index for index, member in enumerate(group) if member.individual.is_absent]
        span = _Span(start, end, key.exclusion, absent)
        counts = total.count(span, is_total=True) or Counts()
        by_subject, by_level = _count_each(subjects, span), _count_each(levels, span)
        groups.append(Group(key.organisation_id, key.organisation_ids, key.staff_group, counts, by_subject, by_level))
    organisations = list_organisations(requirements.organisations, members)
    return Figures(extract_rules(requirements), groups, organisations, list_subject_titles(requirements))


def _fill_columns(members: Sequence[Member], expiries: ExpiryTable, day: date) -> dict[Requirement, bytes]:
    columns: dict[Requirement, bytearray] = defaultdict(lambda: bytearray(len(members)))
    by_needs: dict[tuple[Requirement, ...], list[int]] = defaultdict(list)
    for index, member in enumerate(members):
        by_needs[member.needs].append(index)
        for need in member.exempt:
            columns[need][index] = _EXEMPT
    needed_by: dict[Requirement, list[int]] = defaultdict(list)
    for needs, indexes in by_needs.items():
        for need in needs:
            needed_by[need] += indexes
    find_code = cache(lambda until: _CODES[status_on(day, until)])
    rows = expiries.find_rows(member.individual for member in members)
    for need, indexes in needed_by.items():
        column = columns[need]
        dates = expiries.evaluate(need, [rows[index] for index in indexes])
        for index, code in zip(indexes, map(find_code, dates), strict=True):
            column[index] = code
    return {need: bytes(columns[need]) for need in sorted(columns, key=lambda need: need.target)}


def _join_columns(keyed: Iterable[tuple[str, bytes]]) -> dict[str, _StatusColumns]:
    """Join the requirements that have the same key. Some people need a subject at several levels."""
    columns: dict[str, list[bytes]] = defaultdict(list)
    for key, column in keyed:
        columns[key].append(column)
    return {key: _StatusColumns(joined) for key, joined in columns.items()}


def _count_each(keyed: Mapping[str, _StatusColumns], span: _Span) -> dict[str, Counts]:
    return {key: counts for key, columns in keyed.items() if (counts := columns.count_once(span))}
