"""The plugin's tables, and what its functions share during a call."""

import sqlite3
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import cached_property, lru_cache
from typing import Final, NamedTuple

from sandbox import plugin_feed, plugin_mappings, plugin_messages
from sandbox.moodle.access import Caller
from sandbox.site_calendar import SiteCalendar
from shared.common.json_types import Json

_OWN_TABLES: Final = """
create table if not exists plugin_settings (
    installed integer not null, framework integer not null, renewal_days integer not null);
create table if not exists plugin_course (course integer primary key, months integer not null);
create table if not exists plugin_period_idnumber (idnumber text primary key, course integer not null unique);
create table if not exists plugin_competency (course integer primary key, idnumber text not null);
create table if not exists plugin_managed (link integer primary key);
create table if not exists plugin_reset (
    id integer primary key autoincrement, user integer not null, course integer not null, completed integer not null,
    state text not null, created integer not null, content text not null, criteria text not null);
create index if not exists plugin_reset_user on plugin_reset (user, course);
create table if not exists plugin_notified (
    user integer not null, course integer not null, completed integer not null, primary key (user, course, completed));
create table if not exists plugin_record (
    user integer not null, course integer not null, completed integer not null, origin text not null,
    noticed integer not null, esr_expires integer not null, expires integer not null, state text not null,
    replaces text not null, completion_id integer not null, is_earned integer not null, day text not null,
    basis text not null default 'unchecked', cleared integer not null default 0,
    uncounted integer not null default 0, uncounted_basis text not null default '',
    decided integer not null default 0,
    primary key (user, course, day));
create table if not exists plugin_confirmation (
    course integer not null, user integer not null, name text not null, passed integer not null,
    primary key (course, user, name));
create index if not exists plugin_record_course on plugin_record (course, state);
create table if not exists plugin_evidence (
    user integer not null, reference text not null, name text not null, completed integer not null,
    expires integer not null, primary key (user, reference));
create table if not exists plugin_enrolment (
    user integer not null, course integer not null, created integer not null default 0, primary key (user, course));
create table if not exists recompletion_archive (
    user integer not null, course integer not null, completed integer not null, primary key (user, course, completed));
"""
SCHEMA: Final = _OWN_TABLES + plugin_messages.SCHEMA + plugin_mappings.SCHEMA + plugin_feed.SCHEMA

EXCHANGE: Final = "local/esrbridge:exchange"

_GUEST_AND_ADMINISTRATOR: Final = (1, 2)


class Course(NamedTuple):
    """A course that has an idnumber. With 0 months or none, completions earned in Moodle never expire."""

    id: int
    idnumber: str
    name: str
    tracks_completion: bool
    has_manual_enrolment: bool
    is_hidden: bool
    months: int | None


@dataclass(frozen=True)
class Context:
    """One call, page view or nightly run. ``tick`` returns the time in microseconds, never the same twice."""

    db: sqlite3.Connection
    caller: Caller
    calendar: SiteCalendar
    tick: Callable[[], int]
    max_variables: int
    installed: int
    framework: int
    renewal_days: int
    proposed_months: Mapping[int, int] = field(default_factory=dict)
    """Periods by course that the set-up has not stored yet."""

    @cached_property
    def courses(self) -> dict[int, Course]:
        """The courses that have an idnumber, by id. A period follows its idnumber to a course that has none."""
        rows = self.db.execute(
            "select id, idnumber, shortname, tracks_completion, has_manual_enrolment, is_hidden, "
            "coalesce(months, (select months "
            "from plugin_period_idnumber p join plugin_course using (course) where p.idnumber = c.idnumber)) "
            "from course c left join plugin_course on course = id where idnumber <> '' order by id"
        )
        return {row["id"]: Course._make((*row[:-1], self.proposed_months.get(row["id"], row[-1]))) for row in rows}

    @cached_property
    def courses_by_idnumber(self) -> dict[str, Course]:
        """Of several courses with the same idnumber, the oldest counts."""
        return {course.idnumber: course for course in reversed(self.courses.values())}

    def add_period(self, seconds: int, *, months: int = 0, days: int = 0) -> int:
        """Return the first second of a later day. As in PHP, a month after 31 January is in March."""
        return _add_period(self.calendar.zone, self.calendar.to_day(seconds), months, days)

    def get_user(self, user_id: int) -> sqlite3.Row | None:
        """Return a user who is not deleted, with their key."""
        query = "select * from plugin_user where id = ? and not deleted"
        user: sqlite3.Row | None = self.db.execute(query, (user_id,)).fetchone()
        return user

    def find_user(self, key: str) -> sqlite3.Row | str:
        """Return the user with a key, or the code for why there is none."""
        users = plugin_feed.find_users(self.db, key)
        return users[0] if len(users) == 1 else "idnumber-ambiguous" if users else "unknown-account"

    def is_managed(self, user: int) -> bool:
        """Whether the bridge manages a user's training, so that their courses are reset."""
        query = "select 1 from plugin_managed join plugin_link l on l.id = link where l.userid = ?"
        return self.db.execute(query, (user,)).fetchone() is not None

    def is_built_in(self, user: sqlite3.Row) -> bool:
        """Whether a user is the guest, the first administrator or the service account."""
        return user["id"] in (*_GUEST_AND_ADMINISTRATOR, self.caller.id)


@lru_cache(maxsize=20_000)
def _add_period(zone: str, day: str, months: int, days: int) -> int:
    start = date.fromisoformat(day)
    years, month = divmod(start.month - 1 + months, 12)
    end = date(start.year + years, month + 1, 1) + timedelta(days=start.day - 1 + days)
    return SiteCalendar(zone).to_midnight(end.isoformat())


def build_outcome(outcome: str) -> Json:
    """Return the outcome of a row that was not refused."""
    return {"outcome": outcome, "code": ""}


def refuse(code: str) -> Json:
    """Return the outcome of a refused row."""
    return {"outcome": "refused", "code": code}
