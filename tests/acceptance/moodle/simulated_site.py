"""The simulated Moodle with the plugin, served on loopback."""

import hashlib
import json
import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import date, datetime, time
from itertools import count
from pathlib import Path

from sandbox import database
from sandbox.moodle import badges, fields
from sandbox.moodle.accounts import save_user
from sandbox.moodle.http import create_app
from sandbox.moodle.plugin.competencies import list_proficient_grades
from sandbox.moodle.plugin.health import TASK_FAULTS
from sandbox.moodle.plugin.listing import read_fields
from sandbox.moodle.ratings import find_competency
from sandbox.moodle.site import TOKEN, SandboxMoodle
from sandbox.site_calendar import SiteCalendar
from shared.common.clock import LONDON, Clock, SystemClock
from tests.acceptance.moodle.site_interface import Certificate, MoodleSite, build_lms_settings, to_work_rows
from tests.acceptance.site_interface import (
    Person,
    SiteEmail,
    SiteEvidence,
    SiteRecord,
    to_account,
    to_day,
    to_timestamp,
)
from tests.support.serving import serve_app

CHECKED_TABLES = ("user", "field_value", "enrolment", "completion", "rating", "evidence", "plugin_evidence")

COURSE_FAULTS = {
    "idnumber-missing": {"idnumber": ""},
    "criteria-missing": {"criteria": "{}"},
    "criteria-recur": {"criteria": '{"date": 1}'},
    "enrolment-off": {"has_manual_enrolment": False},
}

_USERS = "select *, 0 as totarasync from user where not deleted"


class SimulatedSite(MoodleSite):
    is_real = False

    def __init__(self, moodle: SandboxMoodle, state: Path, url: str) -> None:
        self.moodle = moodle
        self._state = state
        self._backup_numbers = count(1)
        self.framework = moodle.plugin.set_up()
        token_file = state.with_name("moodle-token")
        token_file.write_text(TOKEN, encoding="ascii")
        token_file.chmod(0o600)
        self.lms_settings = build_lms_settings(url, str(token_file))
        super().__init__()

    def accounts(self):
        return [to_account(user) for user in self._select(f"{_USERS} order by id")]

    def account(self, idnumber):
        users = self._select(f"{_USERS} and {'id' if isinstance(idnumber, int) else 'idnumber'} = ?", idnumber)
        return to_account(users[0]) if users else None

    def delete_account(self, idnumber):
        self.moodle.delete(self._require_user(idnumber), int(self.moodle.clock()))

    def merge_accounts(self, closed_id, kept_id):
        self._select("update plugin_link set userid = ? where userid = ?", kept_id, closed_id)
        self.edit_account(closed_id, suspended=True)

    def define_field(self, name, kind="text", *, is_visible=False):
        if not self._select("update field set visible = ? where shortname = ? returning 1", is_visible, name):
            self.moodle.add_field(name, "datetime" if kind == "date" else "text", visible=is_visible)

    def fields(self, idnumber):
        user, kinds = self._find_user(idnumber), dict(self._select("select shortname, datatype from field"))
        with database.transaction(self._state) as db:
            values = read_fields(db, user, LONDON.key)
        return {name: date.fromisoformat(text) if kinds[name] == "datetime" else text for name, text in values.items()}

    def emails(self):
        return [SiteEmail(*email) for email in self.moodle.emails()]

    def password_known_to(self, user_id):
        return next((row[0] or "" for row in self._select("select known_to from password where id = ?", user_id)), "")

    def checksum(self):
        rows = {name: [tuple(row) for row in self._select(f"select * from {name}")] for name in CHECKED_TABLES}
        return {name: hashlib.sha256(repr(content).encode()).hexdigest() for name, content in rows.items()}

    def assign(self, idnumber, course):
        self.moodle.courses.enrol(*self._require_pair(idnumber, course))

    def unassign(self, idnumber, course):
        self.moodle.courses.unenrol(*self._require_pair(idnumber, course))

    def redate(self, idnumber, course, old_day, new_day):
        pair = self._require_pair(idnumber, course)
        if to_day(self._read_completion(*pair)) == old_day:
            self.moodle.courses.set_completion_time(*pair, to_timestamp(new_day))
        else:
            self.moodle.plugin.correct(*pair, str(old_day), to_timestamp(new_day))

    def remove(self, idnumber, course, day):
        self.moodle.plugin.correct(*self._require_pair(idnumber, course), str(day), 0)

    def edit_expiry(self, idnumber, course, day):
        assert self._select(
            "update plugin_record set esr_expires = ?1, expires = ?1 where course = ?2 and user = ?3 "
            "and state = 'current' and origin = 'bridge' returning 1",
            SiteCalendar(LONDON.key).to_midnight(str(day or "")),
            *self._require_pair(idnumber, course),
        )

    def edit_evidence_expiry(self, idnumber, reference, day):
        query = "update plugin_evidence set expires = ? where user = ? and reference = ? returning 1"
        assert self._select(
            query, SiteCalendar(LONDON.key).to_midnight(str(day or "")), self._require_user(idnumber), reference
        )

    def delete_row(self, idnumber, course):
        self.moodle.courses.delete_completion(*self._require_pair(idnumber, course))

    def reset(self, idnumber, course):
        self.moodle.plugin.reset_by_recompletion(*self._require_pair(idnumber, course))

    def unlock(self, course):
        self.moodle.courses.unlock(self._find_course(course))

    def add_course_with(self, idnumber, activities):
        self.moodle.courses.add(idnumber, 0, named=activities, shortname=f"{idnumber} training")

    def train(self, idnumber, course, name, *, is_pass=True):
        pair = self._require_pair(idnumber, course)
        if name == "class":
            self.mark_register(idnumber, course, to_day(int(self.moodle.clock())), has_attended=is_pass)
        elif name == "sign-off":
            self.moodle.courses.sign_off(*pair)
        elif name == "tick":
            self.moodle.courses.tick(*pair)
        else:
            self.moodle.courses.attempt(*pair, name, is_pass=is_pass or name in ("page", "forum"))

    def override_tick(self, idnumber, course):
        self.moodle.courses.tick(*self._require_pair(idnumber, course), is_override=True)

    def mark_again(self, idnumber, course):
        self.moodle.courses.save_mark_again(*self._require_pair(idnumber, course), "practical")

    def confirm_renewal(self, idnumber, course, day):
        self.moodle.plugin.confirm_pass(*self._require_pair(idnumber, course), "practical", to_timestamp(day))

    def accept_renewal(self, idnumber, course):
        assert self.moodle.plugin.decide_uncounted(*self._require_pair(idnumber, course), was_training=True)

    def dismiss_renewal(self, idnumber, course):
        assert self.moodle.plugin.decide_uncounted(*self._require_pair(idnumber, course), was_training=False)

    def start_renewal(self, idnumber, course):
        return self.moodle.plugin.start_renewal(*self._require_pair(idnumber, course))

    def begin_work(self, idnumber, course, name):
        self.moodle.courses.begin_attempt(*self._require_pair(idnumber, course), name)

    def finish_work(self, idnumber, course, name):
        return self.moodle.courses.finish_attempt(*self._require_pair(idnumber, course), name)

    def enable_recompletion(self, course):
        """The simulator has one kind of reset, which does the same to the criteria."""

    def enable_reset_message(self):
        self.moodle.plugin.enable_reset_message()

    def open_certificate(self, idnumber, course):
        issue = self.moodle.courses.open_certificate(*self._require_pair(idnumber, course))
        return Certificate(issue["code"], to_day(issue["issued"]))

    def mark_register(self, idnumber, course, day, *, has_attended=True):
        start = to_timestamp(datetime.combine(day, time(5), LONDON))
        self.moodle.courses.mark_register(*self._require_pair(idnumber, course), start, has_attended=has_attended)

    def do_upkeep(self, steps):
        for action, idnumber, course in steps:
            if action == "unlock activities":
                self.unlock_activities(course)
            elif action == "edit in bulk":
                self.moodle.courses.unlock_activities(self._find_course(course))
            elif action == "save criteria":
                self.unlock(course)
            elif action == "reset course":
                self.reset_whole_course(course)
            elif action == "mark absent":
                self.train(idnumber, course, "class", is_pass=False)
            else:
                self.moodle.courses.recalculate(*self._require_pair(idnumber, course))

    def add_badge(self, kind, *idnumbers):
        with database.transaction(self._state) as db:
            badges.add_badge(db, kind, idnumbers)

    def award_badges(self):
        with database.transaction(self._state) as db:
            badges.award_badges(db)

    def unlock_activities(self, course):
        self.moodle.courses.unlock_activities(self._find_course(course))
        self.moodle.plugin.record_unlocking(self._find_course(course))

    def set_period(self, course, months, renewal_days=0):
        self.moodle.plugin.set_months(self._find_course(course), months)
        self.moodle.plugin.set_up(framework=self.framework, renewal_days=renewal_days)

    def run_set_up(self, months, renewal_days=0, *, confirms=False):
        periods = {self._find_course(course): count for course, count in months.items()}
        due = self.moodle.plugin.count_newly_due(periods, renewal_days)
        if confirms or not due:
            for course, period in periods.items():
                self.moodle.plugin.set_months(course, period)
            self.moodle.plugin.set_up(framework=self.framework, renewal_days=renewal_days)
        return due

    def uninstall(self):
        self.moodle.plugin.uninstall()

    def install(self):
        self.moodle.plugin.set_up(framework=self.framework)

    def enter_mark(self, idnumber, course):
        self.moodle.courses.enter_mark(*self._require_pair(idnumber, course), "observation", 7)

    def add_question(self, course):
        self.moodle.courses.add_question(self._find_course(course), "quiz 1")

    def list_work(self):
        tables = ("attempt", "mark", "activity", "criterion", "completion")
        return to_work_rows((table, self._select(f"select * from {table}")) for table in tables)

    def list_archived_work(self):
        contents = [json.loads(row["content"]) for row in self._select("select content from plugin_reset")]
        return to_work_rows((part.split(":")[0], rows) for content in contents for part, rows in content.items())

    def approve_resets(self):
        assert self.moodle.plugin.approve_resets()

    def put_work_back(self, idnumber, course):
        assert self.moodle.plugin.put_work_back(*self._require_pair(idnumber, course))

    def reset_by_hand(self, idnumber, course):
        self.moodle.plugin.reset_by_hand(*self._require_pair(idnumber, course))

    def reset_whole_course(self, course):
        self.moodle.plugin.reset_whole_course(self._find_course(course))

    def copy_certification(self, certification, idnumber, name):
        copy = self.moodle.courses.copy(self._require_course(certification))
        self.moodle.courses.edit(copy, idnumber=idnumber, shortname=name)

    def rename(self, entry, name):
        self.moodle.courses.edit(self._require_course(entry), shortname=name)

    def change_idnumber(self, entry, idnumber):
        self.moodle.courses.edit(self._require_course(entry), idnumber=idnumber)

    def hide(self, entry, *, is_hidden=True):
        self.moodle.courses.edit(self._require_course(entry), is_hidden=is_hidden)

    def delete(self, entry):
        self.moodle.plugin.delete_course(self._require_course(entry))

    def stop_tracking(self, course):
        self.moodle.courses.edit(self._require_course(course), tracks_completion=False)

    def break_site(self, fault, course):
        if fault in TASK_FAULTS:
            self.moodle.plugin.break_task(fault)
        elif fault == "period-missing":
            self.moodle.plugin.set_months(self._find_course(course), None)
        else:
            self.moodle.courses.edit(self._find_course(course), **COURSE_FAULTS[fault])

    def add_competency(self, idnumber):
        self.moodle.competencies.add(self.framework, idnumber)

    def run_cron(self):
        self.moodle.plugin.run_nightly_task()

    def run_moodle_cron(self):
        self.moodle.courses.run_cron()
        self.moodle.courses.run_cron()
        self.moodle.plugin.check_completions()

    def record(self, idnumber, course):
        pair = self._find_course(course), self._find_user(idnumber)
        if not self._select("select 1 from enrolment where course = ? and user = ?", *pair):
            return None
        completed = self._read_completion(*pair)
        query = "select max(expires) from plugin_record where course = ? and user = ? and completed = ?"
        ((expires,),) = self._select(query, *pair, completed)
        return SiteRecord("certified" if completed else "assigned", to_day(completed), to_day(expires), None)

    def completions(self, idnumber, course):
        pair = self._find_course(course), self._find_user(idnumber)
        query = "select completed from plugin_record where course = ? and user = ? and state in ('history', 'reset')"
        times = [self._read_completion(*pair), *(row["completed"] for row in self._select(query, *pair))]
        return {to_day(completed) for completed in times if completed}

    def is_proficient(self, idnumber, competency):
        with database.transaction(self._state) as db:
            row = find_competency(db, self.framework, competency)
        grade = row and self.moodle.competencies.rating(self._find_user(idnumber), row["id"])
        return bool(grade) and grade in list_proficient_grades(row)

    def evidence(self, idnumber):
        rows = self._select("select * from plugin_evidence where user = ?", self._find_user(idnumber))
        return sorted(SiteEvidence(row["name"], to_day(row["completed"])) for row in rows)

    def back_up(self):
        name = f"moodle-backup-{next(self._backup_numbers)}.sqlite"
        self.moodle.back_up(self._state.with_name(name))
        return name

    def restore(self, backup):
        self.moodle.restore(self._state.with_name(backup))

    def _add_course(self, idnumber, months, name):
        self.moodle.plugin.set_months(self.moodle.courses.add(idnumber, shortname=name), months)

    def _add_assessed_course(self, idnumber, quizzes):
        self.moodle.courses.add(idnumber, 0, quizzes=quizzes, shortname=f"{idnumber} training")

    def _attempt(self, idnumber, course, name, at, is_pass):
        self.moodle.courses.attempt(*self._require_pair(idnumber, course), name, at=at, is_pass=is_pass)

    def _add_accounts(self, users):
        ids = []
        with database.transaction(self._state) as db:
            for user in users:
                ids.append(save_user(db, None, {k: v for k, v in user.items() if k not in ("fields", "totarasync")}))
                values = [{"type": name, "value": value} for name, value in user["fields"].items()]
                fields.save_values(db, ids[-1], values, LONDON)
        return ids

    def _edit_account(self, idnumber, values):
        self.moodle.change(self._require_user(idnumber), **values)

    def _complete(self, idnumber, course, at, resets):
        pair = self._require_pair(idnumber, course)
        self.moodle.courses.enrol(*pair)
        if resets and self._read_completion(*pair):
            self.moodle.plugin.reset_by_recompletion(*pair)
        self.moodle.courses.complete_activity(*pair, at=at)

    def _select(self, query: str, *values: object) -> list[sqlite3.Row]:
        with database.transaction(self._state) as db:
            return db.execute(query, values).fetchall()

    def _read_completion(self, course: int, user: int) -> int | None:
        return self._select("select max(completed) from completion where course = ? and user = ?", course, user)[0][0]

    def _find_course(self, idnumber: str) -> int:
        query = "select min(id) from course where iif(idnumber = '', shortname, idnumber) = ?"
        return self._select(query, idnumber)[0][0] or 0

    def _require_course(self, idnumber: str) -> int:
        course = self._find_course(idnumber)
        assert course, f"the site has no course {idnumber}"
        return course

    def _find_user(self, idnumber: Person) -> int:
        account = self.account(idnumber)
        return account.id if account else 0

    def _require_user(self, idnumber: Person) -> int:
        user = self._find_user(idnumber)
        assert user, f"the site has no account {idnumber}"
        return user

    def _require_pair(self, idnumber: Person, course: str) -> tuple[int, int]:
        return self._require_course(course), self._require_user(idnumber)


@contextmanager
def open_simulated_site(folder: Path, clock: Clock | None = None) -> Iterator[SimulatedSite]:
    site_clock, state = clock or SystemClock(), folder / "moodle.sqlite"
    moodle = SandboxMoodle(state, clock=lambda: site_clock.now().timestamp())
    with serve_app(create_app(moodle)) as url:
        yield SimulatedSite(moodle, state, url)
