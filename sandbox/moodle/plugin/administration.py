"""What people and cron do with the plugin: its set-up, its pages and its nightly task."""

import sqlite3
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final
from zoneinfo import ZoneInfo

from sandbox import database, plugin_feed
from sandbox.moodle import access, courses
from sandbox.moodle.access import Caller
from sandbox.moodle.competencies import add_framework
from sandbox.moodle.plugin import api, certificates, competencies, health, renewals, resets, work
from sandbox.moodle.plugin.comparison import apply_ledger, compare_users, list_ledgers, record_loss
from sandbox.moodle.plugin.context import EXCHANGE, Context
from sandbox.moodle.plugin.ledger import REMOVED, WITHDRAWN, Record
from sandbox.moodle.plugin.training import remove_record
from sandbox.site_calendar import SiteCalendar

_FIELDS: Final = {"ninumber": "text", "dob": "datetime", "employeenumber": "text"}
_MARK_RESET: Final = (
    "update plugin_record set state = 'reset' where course = ? and user = ? "
    "and (state = 'current' or (state = 'history' and origin <> 'bridge'))"
)
_MARK_CLEARED: Final = "update plugin_record set cleared = ? where not cleared and course = ?"


class Plugin:
    """The plugin on a site. Its typed functions are unknown until ``set_up`` has run."""

    def __init__(self, state: Path, zone: str, clock: Callable[[], float]) -> None:
        self._state = state
        self._calendar = SiteCalendar(zone)
        self._clock = clock
        self._last_tick = 0

    def is_installed(self) -> bool:
        """Whether ``set_up`` has run."""
        with database.transaction(self._state) as db:
            return api.is_installed(db)

    def set_up(self, *, framework: int = 0, renewal_days: int = 0) -> int:
        """Install the plugin and run its set-up, or repair that. Return the id of the framework for its ratings."""
        with database.transaction(self._state) as db:
            if not api.is_installed(db):
                framework = framework or add_framework(db, "local_esrbridge", ("Not valid", "Valid"), (2,))
                db.execute("insert into plugin_settings values (?, 0, 0)", (int(self._clock()),))
                plugin_feed.create_token(db)
            functions, capabilities = (
                (*access.FUNCTIONS, access.PLUGIN, *api.FUNCTIONS),
                (*access.CAPABILITIES, EXCHANGE),
            )
            db.executemany("insert or ignore into service values (?)", zip(functions))
            db.executemany("insert or ignore into capability select user, ? from token", zip(capabilities))
            db.executemany(
                "insert or ignore into field select ?1, ?1, ?2, '[]', 1900, 2100, 0, count(*) from field",
                _FIELDS.items(),
            )
            db.execute("update field set visible = 0 where shortname in ('ninumber', 'dob')")
            db.execute("delete from meta where name = 'completion-off'")
            db.execute(f"delete {health.LOST_IDNUMBERS}")
            query = (
                "update plugin_settings set framework = iif(?1, ?1, framework), renewal_days = ?2 returning framework"
            )
            return int(db.execute(query, (framework, renewal_days)).fetchone()[0])

    def uninstall(self) -> None:
        """Empty the plugin's tables."""
        with database.transaction(self._state) as db:
            tables = db.execute("select name from sqlite_schema where type = 'table' and name like 'plugin%'")
            for (table,) in tables.fetchall():
                db.execute(f"delete from {table}")  # noqa: S608

    def turn_completion_off(self) -> None:
        """Turn completion tracking off for the site. Only the site check notices."""
        with database.transaction(self._state) as db:
            db.execute("insert or ignore into meta values ('completion-off', '')")

    def enable_reset_message(self) -> None:
        """Enable the notification of a reset in Moodle's notification settings."""
        with database.transaction(self._state) as db:
            db.execute("insert or ignore into meta values (?, '')", (work.MESSAGE_ENABLED,))

    def break_task(self, fault: str) -> None:
        """Make the site report one of ``health.TASK_FAULTS``, or ``reminders-off``."""
        with database.transaction(self._state) as db:
            db.execute("insert or ignore into meta values (?, '')", (fault,))

    def set_months(self, course: int, months: int | None) -> None:
        """Set how long a course's completions are valid. 0 is for no limit, and None is undecided."""
        with database.transaction(self._state) as db:
            _set_months(db, course, months)

    def count_newly_due(self, months: Mapping[int, int], renewal_days: int) -> int:
        """Return the number that the set-up shows: the completions that other settings would make due tonight."""
        with self._open_context() as context:
            proposed = replace(context, renewal_days=renewal_days, proposed_months=months)
            users = _list_users(context.db)
            return len(resets.list_upcoming(proposed, users).keys() - resets.list_upcoming(context, users).keys())

    def approve_resets(self) -> int:
        """Approve the resets that wait, and return their number."""
        with database.transaction(self._state) as db:
            return db.execute("update plugin_reset set state = 'approved' where state = 'waiting'").rowcount

    def put_work_back(self, course: int, user: int) -> bool:
        """Undo a course's latest reset as a manager. Return False if the course is complete."""
        with self._open_context() as context:
            is_done = work.undo_latest_reset(compare_users(context, [user])[user][course], by_hand=True)
            compare_users(context, [user])
            return is_done

    def reset_by_hand(self, course: int, user: int) -> None:
        """Reset a course that is due as a manager, whoever manages the account."""
        with self._open_context() as context:
            ledger = compare_users(context, [user])[user][course]
            if record := ledger.get_due():
                work.reset_course(ledger, record)
                apply_ledger(ledger)

    def reset_whole_course(self, course: int) -> None:
        """Delete everybody's completion data with Moodle's own course reset, whose event the plugin observes."""
        with self._open_context() as context:
            for (user,) in context.db.execute('select id from "user"').fetchall():
                courses.delete_progress(context.db, course, user)
                if not context.is_managed(user):
                    context.db.execute(f"{_MARK_RESET} and origin <> 'bridge'", (course, user))
            context.db.execute(_MARK_CLEARED, (context.caller.now, course))
            record_loss(context.db, course)

    def delete_course(self, course: int) -> None:
        """Delete a course, whose event the plugin observes. Its period stays with its idnumber."""
        with database.transaction(self._state) as db:
            courses.delete_course(db, course)
            db.execute("delete from plugin_reset where course = ?", (course,))
            db.execute("delete from plugin_enrolment where course = ?", (course,))
            db.execute(
                "delete from plugin_record where course = ? and state not in (?, ?)", (course, REMOVED, WITHDRAWN)
            )

    def start_renewal(self, course: int, user: int) -> bool:
        """Start a renewal as a learner. Return False if that is not on offer."""
        with self._open_context() as context:
            return renewals.start_early(compare_users(context, [user])[user][course])

    def confirm_pass(self, course: int, user: int, name: str, passed_at: int) -> None:
        """Say as an assessor that a learner passed an assessment again."""
        with self._open_context() as context:
            renewals.confirm_pass(context, course, user, name, passed_at)

    def decide_uncounted(self, course: int, user: int, *, was_training: bool) -> bool:
        """Decide on a learner's uncounted work as a teacher. Return False if there is none."""
        with self._open_context() as context:
            return renewals.decide(compare_users(context, [user])[user][course], was_training=was_training)

    def record_unlocking(self, course: int) -> None:
        """Observe the event of an activity that was saved with its completion unlocked."""
        with database.transaction(self._state) as db:
            record_loss(db, course)

    def check_completions(self) -> None:
        """Compare the managed accounts that have a new completion, as the task that Moodle's event queues."""
        with self._open_context() as context:
            rows = context.db.execute(
                "select distinct user from completion left join plugin_record using (user, course, completed) "
                "where completed > 0 and state is not 'current'"
            )
            for ledger in list_ledgers(context, [user for (user,) in rows.fetchall() if context.is_managed(user)]):
                certificates.update_certificate(ledger)

    def run_nightly_task(self) -> None:
        """Reset the courses whose training is due, and let ratings lapse."""
        with self._open_context() as context:
            _remember_periods(context)
            ledgers = list_ledgers(context, _list_users(context.db))
            for ledger in ledgers:
                apply_ledger(ledger)
            resets.run_resets(context, ledgers)
            competencies.lapse_notes(context)

    def view_training(self, user: int, course: int) -> dict[str, Record]:
        """Open a user's training page, which compares them, and return a course's records by day, newest first."""
        with self._open_context() as context:
            ledger = compare_users(context, [user])[user].get(course)
            return ledger.present if ledger else {}

    def correct(self, course: int, user: int, day: str, completed_at: int) -> None:
        """Move a completion to another day as a manager, or remove it if ``completed_at`` is 0."""
        with self._open_context() as context:
            ledger = compare_users(context, [user])[user][course]
            if not completed_at:
                remove_record(ledger, ledger.present[day], REMOVED)
            elif self._calendar.to_day(completed_at) != day:
                ledger.move(ledger.present[day], completed_at)
                apply_ledger(ledger)

    def reset_by_recompletion(self, course: int, user: int, *, archives: bool = False) -> None:
        """Reset a user's course as ``local_recompletion`` does, with the event that the plugin observes."""
        with database.transaction(self._state) as db:
            if archives:
                db.execute(
                    "insert or ignore into recompletion_archive select user, course, completed from completion "
                    "where course = ? and user = ? and completed > 0",
                    (course, user),
                )
            courses.delete_progress(db, course, user)
            db.execute(_MARK_RESET, (course, user))
            db.execute(f"{_MARK_CLEARED} and user = ?", (int(self._clock()), course, user))

    def create_context(self, db: sqlite3.Connection, caller: Caller, max_variables: int = 0) -> Context:
        """Return the context of a call."""
        settings = db.execute("select installed, framework, renewal_days from plugin_settings").fetchone()
        return Context(db, caller, self._calendar, self._tick, max_variables, *settings)

    @contextmanager
    def _open_context(self) -> Iterator[Context]:
        administrator = Caller(2, ZoneInfo(self._calendar.zone), True, frozenset(), int(self._clock()))
        with database.transaction(self._state) as db:
            yield self.create_context(db, administrator)

    def _tick(self) -> int:
        """The site's clock may be a test's fixed one, which alone could not order removals and cursors."""
        self._last_tick = max(self._last_tick + 1, int(self._clock() * 1e6))
        return self._last_tick


def _list_users(db: sqlite3.Connection) -> list[int]:
    rows = db.execute(
        'select id from "user" where not deleted and id in (select user from plugin_record union '
        "select user from completion where completed > 0)"
    )
    return [user for (user,) in rows]


def _set_months(db: sqlite3.Connection, course: int, months: int | None) -> None:
    db.execute("insert or replace into plugin_period_idnumber select idnumber, id from course where id = ?", (course,))
    db.execute("delete from plugin_course where course = ?", (course,))
    if months is not None:
        db.execute("insert into plugin_course values (?, ?)", (course, months))


def _remember_periods(context: Context) -> None:
    for course in context.courses_by_idnumber.values():
        if course.months is not None:
            _set_months(context.db, course.id, course.months)


def delete_user_data(db: sqlite3.Connection, user: int) -> None:
    """Delete a deleted user's data. The next read of the feed reports their courses as gone."""
    for table in ("record", "evidence", "enrolment", "reset", "notified", "confirmation"):
        db.execute(f"delete from plugin_{table} where user = ?", (user,))  # noqa: S608
    db.execute("delete from plugin_link where userid = ?", (user,))
