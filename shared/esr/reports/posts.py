"""Translates a staff list's rows into the bridge's assignments, positions and organisations. No I/O."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from shared.esr.dispensable import describe_left_out
from shared.esr.faults import Fault, RecordCode
from shared.esr.reports.columns import STAFF_LIST, ReportRow
from shared.esr.reports.numbers import find_employee_number, fold_number
from shared.esr.reports.org_units import OrganisationTree, build_position
from shared.esr.reports.unit_ids import UnitRegister

_ACTIVE: Final = "ACTIVE_ASSIGN"
_STATUS_WORDS: Final = {
    "TERM_ASSIGN": re.compile(r"^(terminat|term_|leaver|left|ended)|inactive not worked|costing deletion"),
    "SUSP_ASSIGN": re.compile(
        r"^(susp|absent)|[mp]aternity|adoption|parental|career break|out on external secondment|long.term (sick|absen)"
    ),
    _ACTIVE: re.compile(r"^$|^active|acting up|internal secondment|present|at work"),
}
_COPIED_FACTS: Final = {
    "assignment_number": "assignment_number",
    "primary_assignment": "primary",
    "position_name": "position",
    "grade": "pay_scale",
    "assignment_category": "category",
    "earliest_assignment_start": "start",
    "assignment_end_date": "end",
}
_DISPENSABLE: Final = frozenset(
    {"primary", "pay_scale", "start", "manager_employee_number", "manager_assignment_number"}
)
"""The other columns say whose post it is, whether it has ended, and what training it requires."""


@dataclass(slots=True)
class ListedPost:
    """One row. Its numbers are folded, and its records have the bridge's facts but no person IDs or effective dates."""

    line: int
    employee_number: str
    manager_number: str
    assignment: dict[str, str]
    position: dict[str, str]
    """Empty if the row has none."""
    organisations: Sequence[dict[str, str]]
    """From the top down to the ward."""
    faults: tuple[Fault, ...]


def translate_rows(rows: Iterable[ReportRow], register: UnitRegister | None = None) -> list[ListedPost]:
    """Return a post for each row, in order. Sorting the rows differently changes none of them."""
    rows = list(rows)
    tree = OrganisationTree([row.values for row in rows], register or {})
    ids_by_line = _choose_assignment_ids(rows)
    ids_by_number = {
        fold_number(row.values["assignment_number"]): ids_by_line[row.line]
        for row in rows
        if "assignment_number" in row.values
    }
    posts = [_translate_row(row, ids_by_line[row.line], tree, ids_by_number) for row in rows]
    _share_positions(posts)
    _choose_primary(posts)
    _reject_contradictions(posts)
    _reject_mismatched_numbers(posts)
    return posts


def _choose_assignment_ids(rows: Sequence[ReportRow]) -> dict[int, str]:
    """Return each line's ID. Rows with neither an ID nor a number are numbered as ESR would, the primary one first."""
    ids = {}
    unnumbered = []
    for row in rows:
        if given := row.values.get("assignment_id") or row.values.get("assignment_number"):
            ids[row.line] = fold_number(given)
        else:
            unnumbered.append(row)
    taken = set(ids.values())
    by_content: dict[tuple[str, ...], str] = {}
    for row in sorted(unnumbered, key=lambda row: (row.values.get("primary") != "Y", _list_content(row))):
        content, number = _list_content(row), find_employee_number(row.values)
        key, count = number, 1
        while key and key in taken:
            count += 1
            key = f"{number}-{count}"
        ids[row.line] = by_content.setdefault(content, key)
        taken.add(ids[row.line])
    return ids


def _list_content(row: ReportRow) -> tuple[str, ...]:
    return tuple(row.values.get(fact.name, "") for fact in STAFF_LIST.facts)


def _translate_row(row: ReportRow, key: str, tree: OrganisationTree, ids_by_number: Mapping[str, str]) -> ListedPost:
    values = row.values
    faults = tuple(describe_left_out(fault) if fault.column in _DISPENSABLE else fault for fault in row.faults)
    organisations = tree.get_branch(values)
    ward_id = organisations[-1]["organisation_id"] if organisations else ""
    position = build_position(values, ward_id)
    status = _classify_status(values.get("status", ""))
    if status is None:
        faults += (Fault(RecordCode.R109, row.line, "status", "the status is not known, so the post counts as active"),)
    assignment = {name: values.get(fact, "") for name, fact in _COPIED_FACTS.items()} | {
        "assignment_id": key,
        "assignment_type": "E",
        "system_assignment_status": status or _ACTIVE,  # the reason for an absence is not needed
        "organisation_id": ward_id,
        "position_id": position.get("position_id", ""),
        "job_name": f"{values.get('staff_group', '')}|{values.get('job_role', '')}".rstrip("|"),
        "supervisor_assignment_id": ids_by_number.get(fold_number(values.get("manager_assignment_number", "")), ""),
    }
    return ListedPost(
        line=row.line,
        employee_number=find_employee_number(values),
        manager_number=find_employee_number(values, "manager_"),
        assignment={name: value for name, value in assignment.items() if value},
        position=position,
        organisations=organisations,
        faults=faults,
    )


@lru_cache(maxsize=256)
def _classify_status(text: str) -> str | None:
    return next((status for status, words in _STATUS_WORDS.items() if words.search(text.casefold())), None)


def _share_positions(posts: Sequence[ListedPost]) -> None:
    """Give the holders of a position one record, however their rows spell it."""
    positions: dict[str, dict[str, str]] = {}
    for post in sorted(posts, key=lambda post: tuple(post.position.values())):
        post.position = positions.setdefault(post.position.get("position_id", ""), post.position)


def _choose_primary(posts: Sequence[ListedPost]) -> None:
    """Where the list does not say, someone's first assignment is the primary one."""
    by_person: dict[str, list[dict[str, str]]] = defaultdict(list)
    for post in posts:
        by_person[post.employee_number].append(post.assignment)
    for assignments in by_person.values():
        if not any("primary_assignment" in assignment for assignment in assignments):
            first = min(map(_rank_assignment, assignments))
            for assignment in assignments:
                assignment["primary_assignment"] = "Y" if _rank_assignment(assignment) == first else "N"


def _rank_assignment(assignment: Mapping[str, str]) -> tuple[int, str]:
    number = fold_number(assignment.get("assignment_number") or assignment.get("assignment_id", ""))
    return len(number), number


def _reject_contradictions(posts: Sequence[ListedPost]) -> None:
    by_id: dict[str, list[ListedPost]] = defaultdict(list)
    for post in posts:
        if key := post.assignment.get("assignment_id"):
            by_id[key].append(post)
    for first, *others in by_id.values():
        if other := next((post for post in others if not _is_same(first, post)), None):
            text = f"rows {first.line} and {other.line} describe the same assignment differently"
            for post in (first, *others):
                post.faults += (Fault(RecordCode.R115, post.line, None, text),)


def _reject_mismatched_numbers(posts: Sequence[ListedPost]) -> None:
    """Keep a mistyped number from giving a post to someone else, in a list whose two numbers usually agree."""
    numbered = [post for post in posts if "assignment_number" in post.assignment]
    mismatched = [post for post in numbered if find_employee_number(post.assignment) != post.employee_number]
    if 2 * len(mismatched) < len(numbered):
        text = "the assignment number does not begin with the employee number"
        for post in mismatched:
            post.faults += (Fault(RecordCode.R115, post.line, "assignment_number", text),)


def _is_same(post: ListedPost, other: ListedPost) -> bool:
    has_same_people = post.employee_number == other.employee_number and post.manager_number == other.manager_number
    return has_same_people and post.assignment == other.assignment
