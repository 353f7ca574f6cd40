"""How an administrator keeps the sandbox Totara's catalogue: certifications, programmes and plain courses.

An entry is named by its ID number or, if it has none, by its name.
"""

import sqlite3
from typing import Final, Literal

from sandbox import database
from sandbox.totara import state
from sandbox.totara.certifications import courses
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.editor import TotaraCompletionEditor

LearningKind = Literal["programme", "course"]

_CERTIFICATION_TABLES: Final = (
    "certif_assignment", "certif_group", "certif_by_group", "certif_exception", "certif_completion", "prog_completion",
    "certif_history", "course_work",
)  # fmt: skip


class TotaraCatalogue(TotaraCompletionEditor):
    """A site whose catalogue changes."""

    def copy_certification(self, certification: str, idnumber: str, name: str) -> None:
        """Add a certification with another's periods and no learners. Totara has no command for this."""
        with database.transaction(self._path) as db:
            original = certs.find_certification(db, certification)
            terms = {column: original[column] for column in ("method", "active", "minimum", "window")}
            state.insert(db, "certif", terms | {"idnumber": idnumber, "shortname": name, "created": self._now()})

    def add_learning(self, kind: LearningKind, name: str, idnumber: str = "") -> None:
        """Add a programme, or a course that is in no certification or programme."""
        with database.transaction(self._path) as db:
            state.insert(db, "learning", {"kind": kind, "shortname": name, "idnumber": idnumber})

    def rename(self, entry: str, name: str) -> None:
        """Change an entry's name."""
        self._edit_entry(entry, shortname=name)

    def change_idnumber(self, entry: str, idnumber: str) -> None:
        """Change or clear an entry's ID number. Unlike Totara's form, this allows a duplicate."""
        self._edit_entry(entry, idnumber=idnumber)

    def hide(self, entry: str, *, is_hidden: bool = True) -> None:
        """Hide an entry from learners, or show it again. Its assignments and records stay."""
        self._edit_entry(entry, is_hidden=int(is_hidden))

    def delete(self, entry: str) -> None:
        """Delete an entry with its assignments and records. A certification's course stays, if it was used."""
        with database.transaction(self._path) as db:
            table, entry_id = _find_entry(db, entry)
            if table == "certif" and state.find(db, "course_work", certifid=entry_id):
                _release_course(db, entry_id)
            db.execute(f"delete from {table} where id = ?", (entry_id,))  # noqa: S608
            if table == "learning":
                db.execute("delete from learning_work where learningid = ?", (entry_id,))
                return
            for name in _CERTIFICATION_TABLES:
                db.execute(f"delete from {name} where certifid = ?", (entry_id,))  # noqa: S608
            db.execute("delete from certif_shared_course where ? in (certifid, otherid)", (entry_id,))

    def unassign_groups(self, certification: str) -> None:
        """Remove a certification's groups. Their people are unassigned when cron next runs."""
        with database.transaction(self._path) as db:
            certifid = certs.find_certification(db, certification)["id"]
            db.execute("delete from certif_group where certifid = ?", (certifid,))

    def enrol(self, username: str, learning: str) -> None:
        """Assign a user to a programme, or enrol them in a plain course."""
        with database.transaction(self._path) as db:
            key = _find_work_key(db, username, learning)
            db.execute("insert or ignore into learning_work values (?, ?, ?, 0)", (*key, self._now()))

    def learner_passes(self, username: str, learning: str, at: int) -> None:
        """Simulate a learner completing a programme or a plain course, in which they are enrolled if need be."""
        self.enrol(username, learning)
        with database.transaction(self._path) as db:
            key = _find_work_key(db, username, learning)
            db.execute("update learning_work set completed = ? where userid = ? and learningid = ?", (at, *key))

    def _edit_entry(self, entry: str, **values: str | int) -> None:
        with database.transaction(self._path) as db:
            table, entry_id = _find_entry(db, entry)
            state.update(db, table, entry_id, values)


def _release_course(db: sqlite3.Connection, certifid: int) -> None:
    course_id = courses.to_course_id(certifid)
    (certification,) = state.find(db, "certif", id=certifid)
    names = {"shortname": certification["shortname"], "idnumber": f"Part of certification {certifid}"}
    state.insert(db, "learning", {"id": course_id, "kind": "course"} | names)
    db.execute(
        "insert into learning_work select userid, ?, min(time), max(time) from course_work "
        "where certifid = ? and completes and not is_archived and route <> 'rpl' group by userid",
        (course_id, certifid),
    )


def _find_entry(db: sqlite3.Connection, entry: str) -> tuple[str, int]:
    """Return an entry's table and id."""
    for table in ("certif", "learning"):
        if rows := certs.find_named(db, table, entry):
            return table, rows[0]["id"]
    raise LookupError(f"the site has no certification, programme or course {entry}")


def _find_work_key(db: sqlite3.Connection, username: str, learning: str) -> tuple[int, int]:
    user = state.find(db, "user", username=username, deleted=0)[0]
    return user["id"], certs.find_named(db, "learning", learning)[0]["id"]
