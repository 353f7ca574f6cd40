"""A simulated Moodle 4.3 site with its REST web service, including the pitfalls of the real one.

All state is in one SQLite file, and each call is one transaction; ``faults`` is in memory only. The behaviour was
observed on a real site with debugging off. Set up content through ``competencies``, ``courses``, ``reports`` and
``plugin``.
"""

import json
import sqlite3
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final, Literal

from sandbox import database
from sandbox.moodle import accounts, courses, fields, lookups, params, ratings, reports, schema
from sandbox.moodle.access import Caller, authenticate, require_function, require_login, resolve_timezone
from sandbox.moodle.competencies import Competencies
from sandbox.moodle.courses import Courses
from sandbox.moodle.errors import MoodleError, database_unavailable, maintenance, refused
from sandbox.moodle.params import Tree
from sandbox.moodle.plugin import api, ask
from sandbox.moodle.plugin.administration import Plugin, delete_user_data
from sandbox.moodle.reports import Reports
from sandbox.moodle.schema import SERVICE_ACCOUNT, TOKEN
from shared.common.json_types import Json

__all__ = ["SERVICE_ACCOUNT", "TOKEN", "InjectedFaults", "SandboxMoodle"]

State = Literal["", "sitemaintenance", "maintenance-page", "services-off", "dbconnectionfailed", "busy"]


@dataclass
class InjectedFaults:
    """Fault injection switches. Each counter decreases by one with every write call that it affects."""

    state: State = ""
    """A site-wide outage: maintenance with HTTP 200 or 503, services off (403), no database, or 429."""
    login_error: str = ""
    """What the service account has yet to do, as Moodle's code: ``sitepolicynotagreed`` or ``usernotfullysetup``."""
    lose_replies: int = 0
    """Write calls whose response is cut off after the call has completed."""
    proxy_pages: int = 0
    """Write calls whose response is replaced by a proxy's timeout page (504)."""
    invalid_responses: int = 0
    """Write calls whose response fails the site's own validation after the call has completed."""
    busy_locks: int = 0
    """Calls of the plugin that give up waiting for its lock, whether they read or write."""
    late_commit: float = 0.0
    """Seconds that each write call takes to complete, whether or not the client is still waiting."""
    rivals: list[dict[str, str]] = field(default_factory=list)
    """Accounts that a concurrent call creates between our checks and our insert, one per creation.

    Omitted fields equal ours, so the same username makes us lose the race, and a different one creates a duplicate
    person.
    """


class SandboxMoodle:
    """A site stored in the SQLite file ``state``, in the time zone ``zone``, that reads up to ``variables`` per form.

    A new site has a guest, an administrator and the service account whose token is ``TOKEN``.
    """

    def __init__(
        self, state: Path, *, zone: str = "Europe/London", variables: int = 5000, clock: Callable[[], float] = time.time
    ) -> None:
        self._state = state
        self._zone = zone
        self.variables = variables
        self.clock = clock
        self.competencies = Competencies(state)
        self.courses = Courses(state, self._read_clock)
        self.reports = Reports(state)
        self.plugin = Plugin(state, zone, self._read_clock)
        self.faults = InjectedFaults()
        self.calls: list[tuple[str, int]] = []
        """The function name and variable count of each call, recorded for tests."""
        database.create_database(state, schema.SCHEMA, {"zone": zone})
        with database.transaction(state) as db:
            schema.seed_site(db)

    def call(self, token: str, form: Tree) -> Any:  # noqa: ANN401 - any function result
        """Run the call in ``form`` (``wsfunction`` and its parameters). Raises MoodleError."""
        if self.faults.state == "dbconnectionfailed":
            raise database_unavailable()
        raced = self._simulate_race(form)
        with database.transaction(self._state) as db:
            caller = replace(authenticate(db, token, self._zone), now=int(self.clock()))
            if self.faults.state == "sitemaintenance" and not caller.admin:
                raise maintenance()
            require_login(db, caller, form.get("wsfunction"), self.faults.login_error)
            if form.get("wsfunction") in api.FUNCTIONS:
                return self._call_plugin(db, caller, form)
            result = call_function(db, caller, form, raced=raced)
        if isinstance(result, MoodleError):
            raise result
        return result

    def _read_clock(self) -> float:
        """Read ``clock`` on every call, because a test may replace it."""
        return self.clock()

    def _call_plugin(self, db: sqlite3.Connection, caller: Caller, form: Tree) -> object:
        function, args = api.check_call(db, caller, form)
        if function.takes_lock and self.faults.busy_locks:
            self.faults.busy_locks -= 1
            raise refused("locktimeout")
        return function.run(self.plugin.create_context(db, caller, self.variables), **args)

    def _simulate_race(self, form: Tree) -> bool:
        """Create an account as a concurrent call would, between our checks and our insert."""
        if form.get("wsfunction") != "core_user_create_users" or not self.faults.rivals:
            return False
        rival = self.faults.rivals.pop()
        ours = params.validate(params.CREATE, {"users": form.get("users")})["users"][0]
        self.add_account(**({name: ours[name] for name in accounts.MAX_LENGTHS if name in ours} | rival))
        return True

    # Administrator actions

    def add_account(self, **values: str | int) -> int:
        """Create an account as an administrator would, and return its id."""
        with database.transaction(self._state) as db:
            names = ", ".join(values)
            placeholders = ", ".join("?" * len(values))
            cursor = db.execute(f'insert into "user" ({names}) values ({placeholders})', tuple(values.values()))  # noqa: S608
            return int(cursor.lastrowid or 0)

    def change(self, user: int, **values: str | int) -> None:
        """Update any columns of an account, as an administrator could."""
        with database.transaction(self._state) as db:
            assigned = ", ".join(f"{name} = ?" for name in values)
            db.execute(f'update "user" set {assigned} where id = ?', (*values.values(), user))  # noqa: S608

    def delete(self, user: int, second: int = 1795317979) -> None:
        """Soft-delete an account as Moodle does, keeping its row under a different username."""
        with database.transaction(self._state) as db:
            row = db.execute('select email from "user" where id = ?', (user,)).fetchone()
            db.execute(
                'update "user" set deleted = 1, idnumber = ?, username = ?, email = ? where id = ?',
                ("", f"{row['email']}.{second}", f"{user:032x}", user),
            )
            db.execute("delete from enrolment where user = ?", (user,))
            delete_user_data(db, user)

    def add_field(
        self,
        shortname: str,
        datatype: Literal["text", "menu", "checkbox", "datetime"] = "text",
        *,
        options: Sequence[str] = (),
        years: tuple[int, int] = (1900, 2100),
        visible: bool = True,
    ) -> None:
        """Add a custom profile field.

        ``options`` lists the choices for a menu, and ``years`` is the allowed range for a date.
        """
        with database.transaction(self._state) as db:
            position = db.execute("select count(*) from field").fetchone()[0]
            row = (shortname, shortname.title(), datatype, json.dumps(list(options)), *years, visible, position)
            db.execute("insert or replace into field values (?, ?, ?, ?, ?, ?, ?, ?)", row)

    def allow(self, *capabilities: str) -> None:
        """Replace the service account's capabilities."""
        with database.transaction(self._state) as db:
            db.execute("delete from capability where user = ?", (SERVICE_ACCOUNT,))
            rows = [(SERVICE_ACCOUNT, capability) for capability in set(capabilities)]
            db.executemany("insert into capability values (?, ?)", rows)

    def offer(self, *functions: str) -> None:
        """Replace the functions that the web service exposes."""
        with database.transaction(self._state) as db:
            db.execute("delete from service")
            db.executemany("insert into service values (?)", [(function,) for function in functions])

    def expire_token(self) -> None:
        """Mark the token as expired."""
        with database.transaction(self._state) as db:
            db.execute("update token set state = 'expired'")

    def sign_in(self, user: int) -> None:
        """Open a web session for an account."""
        with database.transaction(self._state) as db:
            db.execute("insert or ignore into session values (?)", (user,))
            db.execute('update "user" set lastaccess = ? where id = ?', (int(self.clock()), user))

    def back_up(self, backup: Path) -> None:
        """Copy the database to a file."""
        _copy_database(self._state, backup)

    def restore(self, backup: Path) -> None:
        """Replace the database with a backup. E-mails that were sent since stay sent."""
        sent = self.emails()
        _copy_database(backup, self._state)
        with database.transaction(self._state) as db:
            db.execute("delete from mail")
            db.executemany("insert into mail values (?, ?)", sent)

    # Inspection, for tests

    def emails(self) -> list[tuple[str, str]]:
        """Return the address and subject of every e-mail sent, oldest first."""
        with database.transaction(self._state) as db:
            return [tuple(row) for row in db.execute("select address, subject from mail order by rowid")]

    def signed_in(self, user: int) -> bool:
        """Return whether the account has an open web session."""
        with database.transaction(self._state) as db:
            return db.execute("select 1 from session where user = ?", (user,)).fetchone() is not None

    def accounts(self) -> list[Json]:
        """Return all non-deleted accounts ordered by ID, with their raw profile values under ``fields``."""
        with database.transaction(self._state) as db:
            rows = db.execute('select * from "user" where not deleted order by id').fetchall()
            zone = resolve_timezone("99", self._zone)
            return [
                {**dict(row), "fields": {value["shortname"]: value["value"] for value in values}}
                for row in rows
                for values in [fields.list_values(db, row["id"], zone, everything=True)]
            ]


def _copy_database(source: Path, target: Path) -> None:
    with closing(sqlite3.connect(source)) as reading, closing(sqlite3.connect(target)) as writing:
        reading.backup(writing)


_LEARNING: Final = ratings.FUNCTIONS | courses.FUNCTIONS | reports.FUNCTIONS | ask.FUNCTIONS


def call_function(db: sqlite3.Connection, caller: Caller, form: Tree, *, raced: bool = False) -> Any:  # noqa: ANN401
    """Run the function that a form names. Raises MoodleError for parameters, then capabilities, then rules.

    ``raced`` makes a creation's uniqueness checks miss what a concurrent call has created.
    """
    function = require_function(db, form.get("wsfunction"))
    raw_args = params.get_arguments(form)
    match function:
        case "core_webservice_get_site_info":
            params.validate(params.NO_PARAMS, raw_args)
            return lookups.site_info(db, caller)
        case "core_user_create_users":
            users = params.validate(params.CREATE, raw_args)["users"]
            return accounts.create_users(db, caller, users, raced=raced)
        case "core_user_update_users":
            users = params.validate(params.UPDATE, raw_args)["users"]
            return accounts.update_users(db, caller, users)
        case "core_user_get_users_by_field":
            args = params.validate(params.BY_FIELD, raw_args)
            return lookups.get_users_by_field(db, caller, args["field"], args["values"])
        case "core_user_get_users":
            args = params.validate(params.SEARCH, raw_args)
            return lookups.search_users(db, caller, args["criteria"])
        case _:
            parameters, handler = _LEARNING[function]
            return handler(db, caller, params.validate(parameters, raw_args))
