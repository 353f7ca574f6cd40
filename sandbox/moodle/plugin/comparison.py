"""Compares users' completions with their ledgers, and makes a course show what its ledger says."""

import sqlite3
from collections import defaultdict
from collections.abc import Iterable
from typing import Final

from sandbox.moodle import courses
from sandbox.moodle.plugin import certificates, competencies, work
from sandbox.moodle.plugin.context import Context
from sandbox.moodle.plugin.criteria import read_criteria
from sandbox.moodle.plugin.ledger import CURRENT, HISTORY, RESET, Ledger, Record
from sandbox.moodle.plugin.observer import LedgerObserver
from sandbox.moodle.plugin.renewal_rule import RenewalRule

USERS_PER_BATCH: Final = 200
SECONDS_PER_CALL: Final = 4.0
"""A listing or a read of the feed starts no further batch after this time."""

_SELECT_COMPLETIONS: Final = (
    "select id, course, completed, exists (select 1 from criterion m where m.course = c.course and m.user = c.user "
    "and m.done = c.completed) as is_earned from completion c where user = ? and completed > 0"
)
_SELECT_LOST: Final = (
    "select rowid, course, completion_id, is_earned from plugin_record where {} = ? and state = 'current' "
    "and not exists (select 1 from completion where id = completion_id)"
)


def compare_users(context: Context, users: Iterable[int]) -> dict[int, dict[int, Ledger]]:
    """Bring ledgers up to date, and return them by user and course."""
    ledgers: dict[int, dict[int, Ledger]] = {user: {} for user in users}
    query = _SELECT_LOST.format("user")
    for course in {row["course"] for user in ledgers for row in context.db.execute(query, (user,))}:
        _handle_unlocked_course(context, course)
    return {user: _compare_user(context, user) for user in ledgers}


def list_ledgers(context: Context, users: Iterable[int]) -> list[Ledger]:
    """Bring ledgers up to date, and return them in one list."""
    return [ledger for ledgers in compare_users(context, users).values() for ledger in ledgers.values()]


def observe_user(context: Context, user: int) -> dict[int, Ledger]:
    """Return a user's ledgers as they should be now, by course, without storing them."""
    db, stored, archived = context.db, defaultdict(list), defaultdict(list)
    for row in db.execute("select * from plugin_record where user = ? order by course, day", (user,)):
        stored[row["course"]].append(row)
    for row in db.execute("select * from recompletion_archive where user = ?", (user,)):
        archived[row["course"]].append(row["completed"])
    completions = {row["course"]: row for row in db.execute(_SELECT_COMPLETIONS, (user,))}
    ledgers = {}
    for course in sorted({*stored, *archived, *completions} & context.courses.keys()):
        ledger = ledgers[course] = Ledger(context, user, context.courses[course], stored[course])
        ledger.criteria = read_criteria(db, course, user, has_own_record=ledger.own is not None)
        LedgerObserver(ledger, completions.get(course), archived[course]).observe()
    return ledgers


def apply_ledger(ledger: Ledger) -> None:
    """Update the course completion and the rating, without any e-mail, and save the ledger. It takes no work away."""
    own = ledger.own
    if own and own.state == RESET and own.expires and not ledger.is_due(own) and work.undo_latest_reset(ledger):
        own.state = HISTORY  # the days to renew were wrong
    chosen, current = ledger.choose_current(), ledger.current
    is_renewal = chosen is not current and chosen and chosen.is_earned and current and current.origin != "bridge"
    is_repair = ledger.needs_repair and not (chosen and chosen.origin == "bridge")
    if not (is_renewal or is_repair) or ledger.context.is_managed(ledger.user):
        _show_record(ledger, chosen)
    ledger.save()
    competencies.update_rating(ledger)
    certificates.update_certificate(ledger)


def _show_record(ledger: Ledger, chosen: Record | None) -> None:
    db, current = ledger.context.db, ledger.current
    if current and chosen is not current:
        current.state = HISTORY
    if chosen and chosen is not current:
        if chosen.origin != "bridge":
            work.undo_latest_reset(ledger)
        chosen.state, ledger.shown = CURRENT, chosen.completed
        chosen.completion_id = courses.save_completion(db, ledger.course.id, ledger.user, chosen.completed)
    elif not chosen and ledger.shown:
        ledger.shown = 0
        courses.save_completion(db, ledger.course.id, ledger.user, None)
        for name in RenewalRule(ledger).list_stale_names() if ledger.needs_repair else ():
            courses.untick(db, ledger.course.id, ledger.user, name)
    ledger.needs_repair = False


def record_loss(db: sqlite3.Connection, course: int) -> None:
    """Note that a whole course has lost its completions. The next comparison puts the valid ones back."""
    lost = db.execute(_SELECT_LOST.format("course"), (course,)).fetchall()
    db.executemany("update plugin_record set state = ? where rowid = ?", [(HISTORY, row["rowid"]) for row in lost])


def _compare_user(context: Context, user: int) -> dict[int, Ledger]:
    ledgers = observe_user(context, user)
    for ledger in ledgers.values():
        if ledger.needs_repair:
            apply_ledger(ledger)
        else:
            ledger.save()
    return ledgers


def _handle_unlocked_course(context: Context, course: int) -> None:
    """A course that has lost all its completions at once was unlocked, which removes nobody's training."""
    lost = context.db.execute(_SELECT_LOST.format("course"), (course,)).fetchall()
    last_id = max(row["completion_id"] for row in lost)
    has_older = context.db.execute("select 1 from completion where course = ? and id < ?", (course, last_id)).fetchone()
    has_progress = context.db.execute("select 1 from criterion where course = ?", (course,)).fetchone()
    is_complete = context.db.execute("select 1 from completion where course = ? and completed", (course,)).fetchone()
    is_recalculated = is_complete or not has_progress
    query = "select count(*) from plugin_record where course = ? and state = 'current'"
    (current_count,) = context.db.execute(query, (course,)).fetchone()
    is_single_removal = len(lost) == 1 and (current_count > 1 or not is_recalculated or not lost[0]["is_earned"])
    if not has_older and not is_single_removal:
        record_loss(context.db, course)
