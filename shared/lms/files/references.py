"""Recognises a row that corrects the person or the course of an earlier row with the same reference. No I/O.

Not every sender's reference is the ID of one completion: some number the rows of each sheet, and some name a session.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

_FEW_CHANGES: Final = 2
_MAX_DAYS_OF_MISTAKE: Final = 3
"""If a course changes for completions of more days than this, it has been renamed."""
_LAST_NUMBER: Final = re.compile(r"(?<![0-9])[0-9]{1,9}$")


class ReferencedRow(NamedTuple):
    """A completion's row, with its reference and course folded."""

    reference: str
    person: str
    course: str
    completed_at: str
    line: int
    is_withdrawn: bool = False

    @property
    def event(self) -> tuple[str, str, str]:
        """What the rows of one session have in common, as do a row and the correction of its person."""
        return (self.reference, self.course, self.completed_at)

    @property
    def may_be_row_number(self) -> bool:
        """Whether its reference could have come from counting the rows."""
        match = _LAST_NUMBER.search(self.reference)
        return match is not None and int(match[0]) <= self.line


def fold_reference(reference: str) -> str:
    """Return a reference as a spreadsheet or a typist may leave it."""
    return reference.lower().lstrip("0")


def describe_row(fields: Mapping[str, str], line: int) -> ReferencedRow:
    """Return what identifies a completion's fields."""
    return ReferencedRow(
        fold_reference(fields.get("reference", "")),
        fields.get("user_idnumber", ""),
        fields.get("certification_idnumber", "").casefold(),
        fields.get("completed_at", ""),
        line,
        bool(fields.get("withdrawn")),
    )


def find_corrections(
    earlier: Iterable[ReferencedRow], later: Iterable[ReferencedRow], file_rows: int
) -> dict[ReferencedRow, ReferencedRow]:
    """Return each earlier row that a row of the later file corrects, with that row. The file has ``file_rows`` rows."""
    old_rows, new_rows = _group(earlier), _group(later)
    reused = [name for name, rows in new_rows.items() if _has_other_subject(old_rows.get(name, ()), rows)]
    is_renumbered = 2 * len(reused) > file_rows
    corrections = {}
    for reference in reused:
        new, *others = new_rows[reference]
        same_time = [
            row for row in old_rows[reference] if row.completed_at == new.completed_at and not row.is_withdrawn
        ]
        if others or new.is_withdrawn or len(same_time) != 1:
            continue
        (old,) = same_time
        is_row_number = (
            is_renumbered and new.may_be_row_number and (len(reused) > _FEW_CHANGES or reference.isdecimal())
        )
        if (old.person == new.person) != (old.course == new.course) and not is_row_number:
            corrections[old] = new
    return _leave_out_renamed_courses(corrections)


def _group(rows: Iterable[ReferencedRow]) -> dict[str, list[ReferencedRow]]:
    groups = defaultdict(list)
    for row in rows:
        if row.reference:
            groups[row.reference].append(row)
    return groups


def _has_other_subject(old_rows: Sequence[ReferencedRow], new_rows: Sequence[ReferencedRow]) -> bool:
    subjects = {(row.person, row.course) for row in new_rows}
    return any((row.person, row.course) not in subjects for row in old_rows)


def _leave_out_renamed_courses(
    corrections: Mapping[ReferencedRow, ReferencedRow],
) -> dict[ReferencedRow, ReferencedRow]:
    days = defaultdict(set)
    for old, new in corrections.items():
        if old.course != new.course:
            days[old.course, new.course].add(old.completed_at.partition("T")[0])
    return {old: new for old, new in corrections.items() if len(days[old.course, new.course]) <= _MAX_DAYS_OF_MISTAKE}
