"""A course's completion criteria together with what a learner did towards each."""

import sqlite3
from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from sandbox.moodle import courses

ATTEMPT: Final = "attempt"
MARK: Final = "mark"
ATTENDANCE: Final = "attendance"
SIGN_OFF: Final = "sign-off"
UNKNOWN: Final = "unknown"
VIEW: Final = "view"
ABSENCE: Final = "absence"
REVOKED: Final = "revoked"
"""The register said that the learner attended, and was corrected."""
UNCHECKED: Final = "unchecked"
"""The record was stored without a basis, and the next comparison finds it."""

ASSESSED: Final = (ATTEMPT, MARK, ATTENDANCE, SIGN_OFF)
ABSENT: Final = (ABSENCE, REVOKED)

_PASS_BASES: Final = {
    "quiz": ATTEMPT,
    "scorm": ATTEMPT,
    "h5p": ATTEMPT,
    "lesson": ATTEMPT,
    "workbook": MARK,
    "practical": MARK,
}


class Result(NamedTuple):
    """Something that a learner did on a day."""

    time: int
    basis: str
    is_look: bool = False
    """Whether the learner only opened a page."""


class Criterion(NamedTuple):
    """A condition of a course. Moodle counts it as met or not. A renewal does not need an optional one again."""

    name: str
    results: Sequence[Result]
    is_met: bool
    is_optional: bool
    doubts: Sequence[Result] = ()
    """What may have been a result."""
    is_neutral: bool = False
    """Whether it is no work at all, like a date."""
    is_overridden: bool = False
    """Whether it is needed only because a teacher ticked it for the learner."""

    def find_result(self, counts: Callable[[Result], bool]) -> Result | None:
        """Return the best of the results that count."""
        return _choose_best(result for result in self.results if result.basis not in ABSENT and counts(result))


class Criteria(NamedTuple):
    """All the conditions of a course."""

    members: Sequence[Criterion] = ()
    needs_all: bool = True

    @property
    def is_met(self) -> bool:
        """Whether Moodle would complete the course."""
        met = [member.is_met for member in self.members]
        return any(met) and (all(met) or not self.needs_all)

    @property
    def bases(self) -> set[str]:
        """The bases of all results."""
        return {result.basis for member in self.members for result in member.results}

    def find_result(self, counts: Callable[[Result], bool]) -> Result | None:
        """Return when and how the results that count meet the criteria, if they do."""
        required = [member for member in self.members if self.needs_all and not member.is_optional]
        needed = required or [member for member in self.members if not member.is_neutral]
        found = list(filter(None, (member.find_result(counts) for member in needed)))
        if self.needs_all and len(found) < len(needed):
            return None
        if self.needs_all and any(result.basis == UNKNOWN for result in found):
            return Result(max(found).time, UNKNOWN)
        return _choose_best(found)

    def with_doubts(self, since: int) -> "Criteria":
        """Return the same criteria with the doubts from a time on as results."""
        members = [
            member._replace(results=[*member.results, *(doubt for doubt in member.doubts if doubt.time >= since)])
            for member in self.members
        ]
        return Criteria(members, self.needs_all)


def read_criteria(db: sqlite3.Connection, course: int, user: int, *, has_own_record: bool) -> Criteria:
    """Return a course's criteria with a user's results."""
    met = dict(db.execute("select name, done from criterion where course = ? and user = ?", (course, user)).fetchall())
    if not met and not has_own_record:
        return Criteria()
    key = (course, user)
    savings = dict(db.execute("select name, saved from saving where course = ? and user = ?", key).fetchall())
    query = "select name, passed from plugin_confirmation where course = ? and user = ?"
    confirmations = dict(db.execute(query, key).fetchall())
    members = []
    for name in courses.load_criteria(db, course):
        is_optional = courses.get_kind(name) not in (*_PASS_BASES, courses.CLASS, courses.SIGN_OFF, courses.FORUM)
        results = _list_results(db, course, user, name)
        is_overridden = is_optional and any(result.basis == SIGN_OFF for result in results)
        doubts = [Result(savings[name], MARK)] if results and name in savings else []
        if name in confirmations:
            results.append(Result(confirmations[name], SIGN_OFF))
        is_optional = is_optional and not is_overridden
        members.append(Criterion(name, results, name in met, is_optional, doubts, name == "date", is_overridden))
    (aggregation,) = db.execute("select aggregation from course where id = ?", (course,)).fetchone()
    return Criteria(members, needs_all=aggregation == 1)


def _list_results(db: sqlite3.Connection, course: int, user: int, name: str) -> list[Result]:
    kind = courses.get_kind(name)
    if kind == courses.CLASS:
        source = f"day, iif(has_attended, :basis, iif(had_attended, '{REVOKED}', '{ABSENCE}')) from register where"
        basis = ATTENDANCE
    elif kind in (*_PASS_BASES, courses.PAGE):
        source = "finished, :basis from attempt where is_pass and"
        basis = _PASS_BASES.get(kind, VIEW)
    elif kind == courses.SIGN_OFF:
        source = "done, :basis from criterion where"
        basis = SIGN_OFF
    elif kind == courses.TICK:
        source = f"done, iif((course, user, name, done) in override, '{SIGN_OFF}', :basis) from activity where"
        basis = VIEW
    else:
        source = "done, :basis from activity where"
        basis = UNKNOWN if kind == courses.FORUM else VIEW
    query = f"select {source} course = :course and user = :user and name = :name"
    rows = db.execute(query, {"basis": basis, "course": course, "user": user, "name": name})
    return [Result(time, basis, is_look=kind == courses.PAGE) for time, basis in rows]


def _choose_best(results: Iterable[Result]) -> Result | None:
    return max(results, key=lambda result: (result.basis in ASSESSED, result.basis == VIEW, result.time), default=None)
