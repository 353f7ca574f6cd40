"""Decides what is left of a late file's rows beside those of a file with a later date. No I/O."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import Final

from services.ingest.source import SourceLine
from shared.lms.files.references import describe_row, find_corrections
from shared.lms.files.subjects import ABSENT_COLUMNS, SUBJECTS

OutdatedLines = dict[int, dict[str, str]]
"""By line, the fields to send instead of its own. There are none if the whole line is superseded."""

_MAX_CORRECTION: Final = timedelta(days=183)
"""A completion that is later by more is a renewal under the same reference, as in ``competency``."""

_PERSONAL_DETAILS: Final = frozenset({"first_name", "middle_names", "last_name", "email", "date_of_birth"})
_ALL_DETAILS: Final = frozenset(SUBJECTS["non_staff"].fields) - {"start", "end", "action", ABSENT_COLUMNS}
_NO_END: Final = date.max.isoformat()


def update_outdated(outdated: OutdatedLines, lines: Sequence[SourceLine], later: Sequence[SourceLine]) -> None:
    """Add what one later file supersedes. Give the later files oldest first."""
    if not any(line.type.startswith("non_staff") for line in later):
        outdated.update({number: {} for number in _match_completions(lines, later)})
        return
    by_reference = defaultdict(list)
    for line in later:
        by_reference[line.fields["reference"]].append(line)
    for line in lines:
        for newer in by_reference.get(line.fields.get("reference", ""), ()):
            is_removal = "non_staff.delete" in (line.type, newer.type)
            fields = outdated.get(line.line, line.fields)
            outdated[line.line] = {} if is_removal or not fields else _update_period(fields, newer.fields)


def _update_period(old: Mapping[str, str], new: Mapping[str, str]) -> dict[str, str]:
    """Return a person's row with their newer details, unless the newer row has replaced its period."""
    absent = new.get(ABSENT_COLUMNS, "").split()
    overlaps = new["start"] <= old.get("end", _NO_END) and old.get("start", "") <= new.get("end", _NO_END)
    if overlaps and "end" not in absent:
        return {}
    updated = (_ALL_DETAILS if overlaps else _PERSONAL_DETAILS).difference(absent)
    kept = {name: value for name, value in old.items() if name not in updated}
    return kept | {name: value for name, value in new.items() if name in updated}


def _match_completions(lines: Sequence[SourceLine], later: Sequence[SourceLine]) -> set[int]:
    old_rows = [describe_row(line.fields, line.line) for line in lines]
    new_rows = [describe_row(line.fields, line.line) for line in later]
    repeated = {(row.person, row.course, row.completed_at) for row in new_rows}
    redated = {
        (row.reference, row.person, row.course): row.completed_at
        for row in new_rows
        if row.reference and not row.is_withdrawn
    }
    outdated = {row.line for row in find_corrections(old_rows, new_rows, len(new_rows))}
    for row in old_rows:
        new_time = "" if row.is_withdrawn else redated.get((row.reference, row.person, row.course), "")
        if (row.person, row.course, row.completed_at) in repeated or _is_corrected(row.completed_at, new_time):
            outdated.add(row.line)
    return outdated


def _is_corrected(old_time: str, new_time: str) -> bool:
    try:
        return date.fromisoformat(new_time[:10]) - date.fromisoformat(old_time[:10]) <= _MAX_CORRECTION
    except ValueError:  # there is no new time, or the old one is what was wrong
        return bool(new_time)
