"""The certification lifecycle in the sandbox Totara: administrator actions, learners, cron and uploads.

Totara's API has no certifications: completions arrive through the upload form and its task, and leave in a report.
"""

import json
import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final, Literal

from sandbox import database
from sandbox.totara import state
from sandbox.totara.administration import TotaraSite
from sandbox.totara.certifications import assignments, courses, report, upload
from sandbox.totara.certifications import cron as hourly_step
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications import upload_file as files
from sandbox.totara.certifications.rules import METHODS
from sandbox.totara.certifications.upload_file import UploadSettings
from shared.common.atomic_files import write_atomically
from shared.common.json_types import Json

_PERSON: Final = (
    "select t.*, u.username, u.idnumber as user_idnumber, c.idnumber as certification, c.shortname{} from {} t "
    "join user u on u.id = t.userid join certif c on c.id = t.certifid{} order by t.id"
)


class TotaraCertifications(TotaraSite):
    """A site with certifications. Timestamps are epoch seconds, 0 for none."""

    upload_settings = UploadSettings()

    def prepare_certifications(self) -> None:
        """Create any missing tables."""
        database.create_database(self._path, certs.SCHEMA, {})

    # By hand

    def add_certification(
        self,
        idnumber: str,
        method: Literal["completion", "expiry", "fixed"] = "completion",
        active: str = "1 year",
        window: str = "1 month",
        minimum: str = "",
        shortname: str = "",
    ) -> None:
        """Add a certification with the given renewal periods, which are not validated."""
        values = {"idnumber": idnumber, "shortname": shortname or idnumber, "method": METHODS[method]}
        values["created"] = self._now()
        with database.transaction(self._path) as db:
            state.insert(db, "certif", values | {"active": active, "minimum": minimum, "window": window})

    def assign(self, username: str, certification: str, due: int = 0) -> None:
        """Assign a user, restoring any earlier record."""
        with self._assigning(self._now()) as db:
            assignments.add_individual(db, *self._key(db, username, certification), self._now(), due)

    def unassign(self, username: str, certification: str) -> None:
        """Unassign a user, moving their record to the history."""
        with database.transaction(self._path) as db:
            assignments.remove_individual(db, *self._key(db, username, certification), self._now())

    def assign_group(
        self, certification: str, kind: assignments.GroupKind = "staff", name: str = "", due: int = 0
    ) -> None:
        """Assign an audience, organisation or position. Its people are assigned when cron next runs."""
        with database.transaction(self._path) as db:
            certifid = certs.find_certification(db, certification)["id"]
            state.insert(db, "certif_group", {"certifid": certifid, "kind": kind, "name": name, "due": due})

    def set_audience(self, name: str, userids: Sequence[int]) -> None:
        """Replace the members of an audience."""
        with database.transaction(self._path) as db:
            db.execute("delete from audience_member where audience = ?", (name,))
            db.executemany("insert into audience_member values (?, ?)", [(name, userid) for userid in userids])

    def share_course(self, certification: str, other: str) -> None:
        """Put one course into two certifications. Whoever has one gets an exception on being assigned the other."""
        with database.transaction(self._path) as db:
            ids = [certs.find_certification(db, idnumber)["id"] for idnumber in (certification, other)]
            db.executemany("insert into certif_shared_course values (?, ?)", [ids, ids[::-1]])

    def purge(self, username: str, certification: str = "") -> None:
        """Purge a user's certification data for data protection, in one certification or in all."""
        with database.transaction(self._path) as db:
            userid = state.find(db, "user", username=username, deleted=0)[0]["id"]
            for row in certs.find_named(db, "certif", certification) if certification else state.find(db, "certif"):
                certs.purge(db, userid, row["id"], self._now())

    def extend(self, username: str, certification: str, expires: int) -> None:
        """Extend the expiry and the programme's due date, leaving the baseline unchanged."""
        self._edit(username, certification, expires=expires, due=expires)

    def damage(self, username: str, certification: str, **values: Any) -> None:  # noqa: ANN401
        """Inject a fault by making a record inconsistent."""
        self._edit(username, certification, **values)

    def lose_record(self, username: str, certification: str) -> None:
        """Inject a fault by deleting the certification half of a record, which the hourly task recreates."""
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            db.execute("delete from certif_completion where userid = ? and certifid = ?", key)

    def _edit(self, username: str, certification: str, **values: Any) -> None:  # noqa: ANN401
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            certs.put_record(db, *key, replace(certs.get_record(db, *key), **values), self._now())

    # The learner

    def learner_completes(self, username: str, certification: str, at: int | None = None) -> bool:
        """Simulate a learner completing a certification.

        Returns False if they are already certified and the renewal window is not open. New dates are calculated from
        the expiry (including any extension) and the programme's due date.
        """
        now = self._now() if at is None else at
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            certs.assign(db, *key, now)
            return courses.certify(db, *key, now, self.settings.zone)

    def learner_studies(self, username: str, certification: str, at: int, route: str) -> None:
        """Simulate work in a certification's course, to which the learner need not be assigned."""
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            courses.record_work(db, *key, at, route)
            courses.certify_if_complete(db, *key, self.settings.zone)

    # The clock

    def cron(self, now: int | None = None) -> None:
        """Run the tasks that assign and certify people, open windows and expire certifications."""
        now = self._now() if now is None else now
        with self._assigning(now) as db:
            assignments.update_assignments(db, now)
        with database.transaction(self._path) as db:
            courses.certify_all_complete(db, self.settings.zone)
            self._run_plugin_tasks(db, now)
            hourly_step.run(db, now)

    def update_assignments(self) -> None:
        """Run only the task that assigns and unassigns the people of groups."""
        with self._assigning(self._now()) as db:
            assignments.update_assignments(db, self._now())

    @contextmanager
    def _assigning(self, now: int) -> Iterator[sqlite3.Connection]:
        """Open a transaction, and then follow up the new assignments of those who have begun the course."""
        with database.transaction(self._path) as db:
            (last_id,) = db.execute("select coalesce(max(id), 0) from certif_assignment").fetchone()
            yield db
            query = (
                "select distinct userid, certifid from certif_assignment a join course_work using (userid, certifid) "
                "where a.id > ?"
            )
            for userid, certifid in db.execute(query, (last_id,)).fetchall():
                self._follow_assignment(db, userid, certifid, now)

    def _follow_assignment(self, db: sqlite3.Connection, userid: int, certifid: int, now: int) -> None:
        """Run the observers of plugins."""

    def _run_plugin_tasks(self, db: sqlite3.Connection, now: int) -> None:
        """Run the scheduled tasks of plugins."""

    # The upload

    def upload_completions(
        self, content: bytes, kind: Literal["certification"] = "certification", settings: UploadSettings | None = None
    ) -> int:
        """Submit the upload form, which stores the rows and queues a task; return the number of rows.

        The form's settings persist until new ones are given. ``kind`` selects the upload form; this site has only the
        one for certifications. Raises RefusedFileError.
        """
        self.upload_settings = form_settings = settings or self.upload_settings
        rows = files.read(content, form_settings)
        now = self._now()
        with database.transaction(self._path) as db:
            for row in rows:
                stored, errors = files.truncate_row(row)
                state.insert(db, "cert_import", stored | {"timecreated": now, "importerrormsg": errors})
            task = {"timecreated": now, "runs_at": now, "settings": json.dumps(asdict(form_settings) | {"kind": kind})}
            state.insert(db, "cert_task", task)
        return len(rows)

    def run_adhoc(self) -> int:
        """Run the due tasks and return how many finished. One that aborts is retried after a minute."""
        now, finished = self._now(), 0
        for task in self._rows(f"select * from cert_task where done = 0 and runs_at <= {now} order by id"):  # noqa: S608
            form_settings = json.loads(task["settings"])
            del form_settings["kind"]
            with database.transaction(self._path) as db:
                done = upload.run(db, task["timecreated"], UploadSettings(**form_settings), self.settings.zone, now)
                later = {"runs_at": now + upload.RETRY_SECONDS, "done": int(done)}
                state.update(db, "cert_task", task["id"], later)
            finished += done
        return finished

    # Queries

    def imports(self) -> list[Json]:
        """Return all uploaded rows, as shown in the import report."""
        return self._rows("select * from cert_import order by id")

    def completions(self, certification: str | None = None) -> list[Json]:
        """Return current records with the programme's due date, optionally filtered by certification."""
        joined = " left join prog_completion p on p.userid = t.userid and p.certifid = t.certifid"
        records = self._rows(_PERSON.format(", p.due", "certif_completion", joined))
        return [row for row in records if certification in (None, row["certification"] or row["shortname"])]

    def history(self, certification: str | None = None) -> list[Json]:
        """Return history rows, optionally filtered by certification."""
        records = self._rows(_PERSON.format("", "certif_history", ""))
        return [row for row in records if certification in (None, row["certification"] or row["shortname"])]

    def evidence(self) -> list[Json]:
        """Return the evidence bank items created by uploads."""
        return self._rows("select * from cert_evidence order by id")

    def events(self, name: str | None = None) -> list[Json]:
        """Return events, alerts and completion log entries."""
        return [row for row in self._rows("select * from cert_event order by id") if name in (None, row["name"])]

    def certification_report(self, *, history: bool = False) -> bytes:
        """Return a CSV report of current certification records, or of past ones if ``history`` is true."""
        if history:
            return report.render_history(self.history(), self.settings.zone)
        return report.render_current(self.completions(), self.settings.zone)

    def write_certification_report(self, path: Path, *, history: bool = False) -> bool:
        """Write a report like a scheduled file export, which writes nothing if there are no rows."""
        if not (self.history() if history else self.completions()):
            return False
        write_atomically(path, self.certification_report(history=history))
        return True

    @staticmethod
    def _key(db: Any, username: str, certification: str) -> tuple[int, int]:  # noqa: ANN401
        user = state.find(db, "user", username=username, deleted=0)[0]
        return user["id"], certs.find_certification(db, certification)["id"]
