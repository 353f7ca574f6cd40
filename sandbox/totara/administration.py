"""The data of a simulated Totara site, and its administrator's manual actions."""

import csv
import io
import sqlite3
import time
from collections.abc import Callable
from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Any, Final
from zoneinfo import ZoneInfo

from sandbox import database, passwords
from sandbox.totara import state
from sandbox.totara.state import FieldType, TotaraSettings
from shared.common.atomic_files import write_atomically
from shared.common.json_types import Json

# The site's built-in accounts.
BUILT_IN_USERS: Final = ("guest", "admin", "apiservice")

_LEVELS: Final = {"info": "Info", "warn": "Warning", "error": "Error"}


class TotaraSite:
    """One site, stored in the SQLite file ``path``. ``clock`` returns epoch seconds."""

    def __init__(
        self, path: Path, settings: TotaraSettings | None = None, *, clock: Callable[[], float] = time.time
    ) -> None:
        self.settings = settings or TotaraSettings()
        self._path = path
        self._clock = clock
        database.create_database(path, passwords.SCHEMA + state.SCHEMA, {"product": "Totara 17.3"})
        with database.transaction(path) as db:
            for number, username in enumerate(BUILT_IN_USERS, start=1):
                db.execute(
                    "insert or ignore into user (id, username, firstname, lastname) values (?, ?, ?, ?)",
                    (number, username, username.capitalize(), "Account"),
                )

    @property
    def path(self) -> Path:
        """The site's SQLite file."""
        return self._path

    def define_field(self, name: str, kind: FieldType, options: tuple[str, ...] = (), *, unique: bool = False) -> None:
        """Add or redefine a profile field."""
        with database.transaction(self._path) as db:
            state.define_field(db, name, kind, options, unique=unique)

    def add_framework(self, kind: str, idnumber: str) -> None:
        """Add a framework for organisations (``organisation``) or positions (``position``)."""
        with database.transaction(self._path) as db:
            db.execute("insert or ignore into framework values (?, ?)", (kind, idnumber))

    def add_item(self, kind: str, idnumber: str, framework: str = "") -> None:
        """Add an organisation or position, as an administrator would."""
        with database.transaction(self._path) as db:
            item = {"kind": kind, "idnumber": idnumber, "fullname": idnumber, "framework": framework}
            state.insert(db, "item", item | {"timemodified": self._now()})

    def add_user(self, **values: Any) -> int:  # noqa: ANN401
        """Add a user manually, so that HR Import does not manage it. Return the id."""
        with database.transaction(self._path) as db:
            return state.insert(db, "user", {"timemodified": self._now()} | values)

    def edit_user(self, username: str, /, **values: Any) -> None:  # noqa: ANN401
        """Edit a user as an administrator would, updating ``timemodified`` unless a value is given for it."""
        with database.transaction(self._path) as db:
            row = state.find(db, "user", username=username)[0]
            state.update(db, "user", row["id"], {"timemodified": self._now()} | values)

    def put_field(self, username: str, shortname: str, data: str) -> None:
        """Set the raw value of a profile field."""
        with database.transaction(self._path) as db:
            state.put_field(db, state.find(db, "user", username=username)[0]["id"], shortname, data)

    def users(self) -> list[Json]:
        """Return all users except the built-in ones, with their profile fields under ``fields``."""
        with database.transaction(self._path) as db:
            rows = [row for row in state.find(db, "user") if row["id"] > len(BUILT_IN_USERS)]
            return [dict(row) | {"fields": state.get_profile_fields(db, row["id"])} for row in rows]

    def user(self, idnumber: str) -> Json | None:
        """Return the user with this idnumber, or None if there is no match."""
        return next((user for user in self.users() if user["idnumber"] == idnumber and not user["deleted"]), None)

    def jobs(self, idnumber: str | None = None) -> list[Json]:
        """Return job assignments with idnumbers instead of internal IDs, optionally filtered by user."""
        jobs = self._rows(
            "select job.*, user.idnumber as account, o.idnumber as organisation_key, p.idnumber as position_key, "
            "m.idnumber as manager_job, mu.idnumber as manager from job join user on user.id = job.userid "
            "left join item o on o.id = job.organisation left join item p on p.id = job.position "
            "left join job m on m.id = job.managerjaid left join user mu on mu.id = m.userid order by job.id"
        )
        return [job for job in jobs if idnumber in (None, job["account"])]

    def items(self, kind: str) -> list[Json]:
        """Return organisations or positions."""
        return [item for item in self._rows("select * from item order by id") if item["kind"] == kind]

    def write_log_report(self, path: Path) -> None:
        """Write the HR Import log in the format of a Report Builder file export."""
        text = io.StringIO(newline="")
        writer = csv.writer(text)
        writer.writerow(["ID", "Time", "Element", "Log type", "Action", "Info", "Run ID"])
        for line in self.log():
            logged_at = datetime.fromtimestamp(line["time"], ZoneInfo(self.settings.zone))
            shown = line | {"logtype": _LEVELS[line["logtype"]]}
            writer.writerow([line["id"], logged_at.strftime("%d %b %Y %H:%M:%S"), *list(shown.values())[2:]])
        write_atomically(path, text.getvalue().encode())

    def back_up(self, backup: Path) -> None:
        """Copy the site's database, which includes the plugin's tables, to a file."""
        _copy_database(self._path, backup)

    def restore(self, backup: Path) -> None:
        """Replace the site's database with a backup. The site may be running."""
        if not backup.is_file():
            raise FileNotFoundError(backup)
        _copy_database(backup, self._path)

    def _rows(self, query: str) -> list[Json]:
        with database.transaction(self._path) as db:
            return [dict(row) for row in db.execute(query)]

    def log(self) -> list[Json]:
        """Return the HR Import log."""
        return self._rows("select * from log order by id")

    def _now(self) -> int:
        return int(self._clock())


def _copy_database(source: Path, target: Path) -> None:
    with (
        closing(sqlite3.connect(source, timeout=database.BUSY_SECONDS)) as reader,
        closing(sqlite3.connect(target, timeout=database.BUSY_SECONDS)) as writer,
    ):
        reader.backup(writer)
