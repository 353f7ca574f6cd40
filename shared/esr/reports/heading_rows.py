"""Finds a report's headings without knowing them, and gives each column a name of its own."""

import itertools
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from shared.esr.reports.cells import clean_text, is_placeholder, read_number_or_nothing
from shared.esr.reports.columns import OWN_NUMBERS, ReportType
from shared.esr.reports.lms_vocabulary import are_lms_headings, rank_lms_facts
from shared.esr.reports.vocabulary import VALUE_PATTERNS, is_known_heading, names_other_person, rank_facts
from shared.formats.parsing.cell_errors import MERGED
from shared.formats.parsing.dates import parse_datetime
from shared.formats.parsing.grids import list_filled
from shared.formats.parsing.headings import fold_heading
from shared.formats.parsing.rows import Row
from shared.formats.parsing.tables import MAX_HEADING_SEARCH_ROWS

_MAX_HEADING_CHARACTERS: Final = 80
_COMPARED_ROWS: Final = 20
_DIGITS: Final = re.compile(r"[0-9]+")
_VALUE: Final = re.compile(r"[£'=\"]*[0-9][0-9,. E+\"-]*|[A-Za-z-]{1,4}[0-9]{3,}\S*|\S+@\S+|.+, (Mrs?|Ms|Miss|Dr)\b.*")
_HEADING_WORD: Final = re.compile(r"\b(number|name|surname|date|id|title|status|scale)\b|\bno\.|. no$", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class HeadingRows:
    """The one or two rows that have the headings, and each column's text in them."""

    rows: tuple[Row, ...]
    texts: list[str]


def find_heading_rows(top: Sequence[Row]) -> HeadingRows | None:
    """Return the headings among a grid's first rows. When in doubt return None, since headings are shown to users."""
    candidates = []
    for index, row in enumerate(top[:MAX_HEADING_SEARCH_ROWS]):
        texts = _read_texts(row)
        if _is_heading_row(texts, top[:index], top[index + 1 : index + 1 + _COMPARED_ROWS]):
            candidates.append(HeadingRows((row,), texts))
        if index and _may_be_joined(top[index - 1], row):
            joined = _join_headings(_read_texts(top[index - 1]), texts)
            if any(map(is_known_heading, joined)):
                candidates.append(HeadingRows((top[index - 1], row), joined))
    return max(candidates, key=_rate_headings, default=None)


def find_subject_heading_row(top: Sequence[Row], report: ReportType) -> HeadingRows | None:
    """Return the headings of a report with subjects across the top, where only the identifier's may be known."""
    for row in top[:MAX_HEADING_SEARCH_ROWS] if report.subject else ():
        texts = _read_texts(row)
        others = [text for text in list_filled(texts) if not _names_identifier(text, report)]
        has_values = any(_is_value(text) and not VALUE_PATTERNS["competence"].fullmatch(text) for text in others)
        if 1 < len(others) < len(list_filled(texts)) and not has_values:
            return HeadingRows((row,), texts)
    return None


def describe_people_across(top: Sequence[Row], report: ReportType) -> str:
    """Name the layout if a report has a column for each person, and otherwise return nothing."""
    for row in top[:MAX_HEADING_SEARCH_ROWS]:
        label, *rest = _read_texts(row)
        people = list_filled(rest)
        is_corner = not rank_lms_facts(label).keys().isdisjoint({report.subject})
        if len(people) > 1 and (_names_identifier(label, report) or is_corner):
            are_numbers = all(map(read_number_or_nothing, people))
            has_headings_below = any(rank_lms_facts(other.cells[0]) for other in top if other.line > row.line)
            if are_numbers or (has_headings_below and not any(map(rank_lms_facts, people))):
                return f"the report has people across the top, with a column for each. {report.export_advice}"
    return ""


def _names_identifier(text: str, report: ReportType) -> bool:
    return not rank_lms_facts(text).keys().isdisjoint(report.identifiers)


def name_columns(texts: Sequence[str], width: int) -> list[str]:
    """Return a distinct name for each column. None has a column's letter, which would change if one were added."""
    names = []
    position, blanks = "at the start", 0
    for text in [*texts, *[""] * (width - len(texts))]:
        if text:
            position, blanks = f"after {text}", 0
        else:
            blanks += 1
        names.append(text or f"Unnamed {blanks} {position}")
    totals, seen = Counter(map(fold_heading, names)), Counter[str]()
    for index, name in enumerate(names):
        key = fold_heading(name)
        seen[key] += 1
        if totals[key] > 1:
            names[index] = f"{name} ({seen[key]} of {totals[key]})"
    return names


def _read_texts(row: Row) -> list[str]:
    return [clean_text(cell.replace(MERGED, ""))[:_MAX_HEADING_CHARACTERS].strip() for cell in row.cells]


def _is_value(text: str) -> bool:
    patterns = (_VALUE, *VALUE_PATTERNS.values())
    return any(pattern.fullmatch(text) for pattern in patterns) or parse_datetime(text) is not None


def _names_own_number(texts: Sequence[str]) -> bool:
    return any(rank_facts(text).keys() & OWN_NUMBERS for text in texts)


def _is_heading_row(texts: list[str], above: Sequence[Row], below: Sequence[Row]) -> bool:
    filled = list_filled(texts)
    if len(filled) < 2:
        return False
    known = sum(map(is_known_heading, filled))
    if known > 1 and _names_own_number(filled):
        return True
    if any(map(_is_value, filled)):
        return False
    if known > 2 or are_lms_headings(filled):
        return True
    for row in above:
        earlier = list_filled(_read_texts(row))
        if len(earlier) >= max(len(filled), 3) and any(map(_is_value, earlier)):
            return False
    return _differs_from_rows_below(texts, below)


def _differs_from_rows_below(texts: list[str], below: Sequence[Row]) -> bool:
    """Return whether a row has words over a column of numbers, and none of the values of the rows below."""
    others = [cells for cells in map(_read_texts, below) if cells != texts]
    if not others:
        return _names_own_number(texts)
    if 2 * len(list_filled(texts)) <= max(len(list_filled(cells)) for cells in others):
        return False
    heads_numbers = False
    for text, column in zip(texts, itertools.zip_longest(*others, fillvalue=""), strict=False):
        if is_placeholder(text) or text.casefold() in ("tbc", "vacant", "unknown", "pending"):
            continue
        if _DIGITS.sub("0", text) in {_DIGITS.sub("0", cell) for cell in column}:
            return False
        numbers = [cell for cell in column if read_number_or_nothing(cell)]
        heads_numbers |= 2 * len(numbers) >= max(len(list_filled(list(column))), 1)
    return heads_numbers


def _may_be_joined(upper: Row, lower: Row) -> bool:
    above, below = list_filled(_read_texts(upper)), list_filled(_read_texts(lower))
    is_title = len(above) == 1 and bool(upper.cells[0].strip())
    if lower.line != upper.last_line + 1 or is_title or _is_filter(upper, lower):
        return False
    return any(map(_HEADING_WORD.search, below)) and not any(map(_is_value, above + below))


def _is_filter(upper: Row, lower: Row) -> bool:
    """Return whether the upper row is a label and its value, such as a supervisor's name."""
    filled = {index: text for index, text in enumerate(_read_texts(upper)) if text}
    if any(":" in text or text.casefold() == "all" for text in filled.values()):
        return True
    if len(filled) != 2 or max(filled) != min(filled) + 1:
        return False
    index = max(filled)
    joined = " ".join([filled[index], *lower.cells[index : index + 1]])
    return not (is_known_heading(filled[index]) or is_known_heading(joined))


def _join_headings(upper: list[str], lower: list[str]) -> list[str]:
    """Join two rows. An upper cell starts a heading, or is the title of the columns up to the next one."""
    texts = []
    group = ""
    for above, below in itertools.zip_longest(upper, lower, fillvalue=""):
        if below in ("", above):
            group = ""
            texts.append(above)
            continue
        group = above or group
        joined = f"{group} {below}".strip()
        adds_meaning = is_known_heading(joined) and (above or rank_facts(joined) != rank_facts(below))
        needs_group = lower.count(below) > 1 or names_other_person(group) or adds_meaning
        is_wrapped = above and not is_known_heading(below)
        texts.append(joined if needs_group or is_wrapped else below)
    return texts


def _rate_headings(candidate: HeadingRows) -> tuple[int, ...]:
    """Return a sort key. Two rows must say more than one, or a filter above the headings would be joined to them."""
    filled = list_filled(candidate.texts)
    about_others = set(filter(names_other_person, filled))
    known = about_others.union(filter(is_known_heading, filled))
    score = len(filled) + len(known) + 2 * _names_own_number(filled)
    return score, len(about_others), -len(candidate.rows)
