"""The simulated Totara, served on loopback."""

import hashlib
import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import count
from pathlib import Path

from sandbox import database
from sandbox.own_feeds import ORGANISATION_FRAMEWORK, POSITION_FRAMEWORK
from sandbox.totara import bookings, state
from sandbox.totara.certifications.state import get_record
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from shared.common.clock import Clock, SystemClock
from tests.acceptance.site_interface import (
    Site,
    SiteEmail,
    SiteEvidence,
    SiteJob,
    SiteRecord,
    build_lms_settings,
    replace_expiry,
    to_account,
    to_day,
    to_field_value,
    to_timestamp,
)
from tests.support.serving import serve_app

CHECKED_TABLES = (
    "user", "user_field", "job", "certif_assignment", "certif_completion", "prog_completion", "certif_history",
    "cert_evidence",
)  # fmt: skip

SUBJECTS = {
    "program_assigned": "You have been enrolled on a certification",
    "program_unassigned": "You have been removed from a certification",
    "failure_to_recertify": "Your certification has expired",
}


class SimulatedSite(Site):
    is_real = False

    def __init__(self, totara: SandboxTotara, url: str, folder: Path, clock: Clock) -> None:
        self.totara = totara
        self._folder = folder
        self._clock = clock
        self._backup_numbers = count(1)
        secret_file = folder / "totara-secret"
        secret_file.write_text(totara.settings.client_secret, encoding="utf-8")
        secret_file.chmod(0o600)
        self.lms_settings = build_lms_settings(url, totara.settings.client_id, str(secret_file))
        super().__init__()

    def copy_certification(self, certification, idnumber, name):
        self.totara.copy_certification(certification, idnumber, name)

    def add_learning(self, kind, name, idnumber=""):
        self.totara.add_learning(kind, name, idnumber)

    def rename(self, entry, name):
        self.totara.rename(entry, name)

    def change_idnumber(self, entry, idnumber):
        self.totara.change_idnumber(entry, idnumber)

    def hide(self, entry, how="flag", *, is_hidden=True):
        self.totara.hide(entry, is_hidden=is_hidden)

    def delete(self, entry):
        self.totara.delete(entry)

    def name_released_course(self):
        with self._transaction() as db:
            ((idnumber,),) = db.execute("select idnumber from learning where idnumber like 'Part%'")
        return idnumber

    def unassign_groups(self, certification):
        self.totara.unassign_groups(certification)

    def enrol(self, idnumber, learning):
        self.totara.enrol(self._username(idnumber), learning)

    def pass_learning(self, idnumber, learning, day):
        self.totara.learner_passes(self._username(idnumber), learning, to_timestamp(day))

    def accounts(self):
        return [to_account(user) for user in self._find("user", deleted=0)]

    def account(self, idnumber):
        users = self._find("user", deleted=0, **{"id" if isinstance(idnumber, int) else "idnumber": idnumber})
        return to_account(users[0]) if users else None

    def book_seminar(self, idnumber, seminar, day):
        userid = self.account(idnumber).id
        with self._transaction() as db:
            bookings.book(db, userid, seminar, to_timestamp(day))

    def define_field(self, name, kind="text"):
        self.totara.define_field(name, kind)

    def fields(self, idnumber):
        userid = self.account(idnumber).id
        with self._transaction() as db:
            kinds, values = state.get_field_definitions(db), state.get_profile_fields(db, userid)
        return {name: to_field_value(data, kinds[name]["datatype"]) for name, data in values.items() if data}

    def add_job(self, idnumber, job):
        values = {"userid": self.account(idnumber).id, "idnumber": job.idnumber, "fullname": job.name}
        values |= {"startdate": job.start and to_timestamp(job.start), "totarasync": int(job.is_imported)}
        values["managerjaid"] = job.manager and self._find("job", userid=job.manager)[0]["id"]
        with self._transaction() as db:
            state.insert(db, "job", values)

    def remove_job(self, idnumber, job_idnumber):
        job_id = self._find_job(idnumber, job_idnumber)
        with self._transaction() as db:
            db.execute("update job set managerjaid = null where managerjaid = ?", (job_id,))
            db.execute("delete from job where id = ?", (job_id,))

    def place_job(self, idnumber, job_idnumber, organisation, position):
        values = {}
        for kind, item in (("organisation", organisation), ("position", position)):
            values[kind] = self._find("item", kind=kind, idnumber=item)[0]["id"] if item else None
        self._edit_job(idnumber, job_idnumber, values)

    def add_hierarchy_item(self, kind, idnumber):
        self.totara.add_item(kind, idnumber)

    def jobs(self, idnumber):
        return [
            SiteJob(
                row["idnumber"],
                row["fullname"],
                to_day(row["startdate"]),
                row["managerjaid"] and self._find("job", id=row["managerjaid"])[0]["userid"],
                bool(row["totarasync"]),
            )
            for row in self._find("job", userid=self.account(idnumber).id)
        ]

    def import_files(self, folder, *, all_records=False, erases=False):
        self.totara.add_framework("organisation", ORGANISATION_FRAMEWORK)
        self.totara.add_framework("position", POSITION_FRAMEWORK)
        lines_before = len(self.totara.log())
        self.totara.run_hr_import(folder, replace(self.totara.settings, all_records=all_records, empty_erases=erases))
        errors = [line["info"] for line in self.totara.log()[lines_before:] if line["logtype"] == "error"]
        return [error for error in errors if not error.startswith("No file to import")]

    def emails(self):
        sent = [SiteEmail(row["address"], row["subject"]) for row in self._find("mail")]
        events = [event for event in self.totara.events() if event["name"] in SUBJECTS]
        sent += [
            SiteEmail(self._find("user", id=event["userid"])[0]["email"], SUBJECTS[event["name"]]) for event in events
        ]
        return [email for email in sent if not email.address.endswith(".invalid")]

    def password_known_to(self, user_id):
        return next((row["known_to"] or "" for row in self._find("password", id=user_id)), "")

    def checksum(self):
        with self._transaction() as db:
            rows = {name: [tuple(row) for row in db.execute(f"select * from {name}")] for name in CHECKED_TABLES}
        return {name: hashlib.sha256(repr(content).encode()).hexdigest() for name, content in rows.items()}

    def delete_account(self, idnumber, days_ago=0):
        username = self._username(idnumber)
        self.totara.edit_user(
            username,
            deleted=1,
            idnumber="",
            email="",
            username=f"deleted_{username}",
            timemodified=self.totara._now() - days_ago * 86_400,
        )

    def study(self, idnumber, certification, day, route):
        self.totara.learner_studies(self._username(idnumber), certification, to_timestamp(day), route)

    def complete_course(self, idnumber, certification, day, route):
        self.assign(idnumber, certification)
        self.study(idnumber, certification, day, route)

    def edit_course(self, idnumber, certification, *, is_rpl):
        self.totara.set_course_route(self._username(idnumber), certification, "rpl" if is_rpl else "manager")

    def redate(self, idnumber, certification, old_day, new_day, rows="all"):
        self.totara.redate_completion(
            self._username(idnumber), certification, old_day, to_timestamp(new_day), **_select_rows(rows)
        )

    def remove(self, idnumber, certification, day, rows="all"):
        self.totara.remove_completion(self._username(idnumber), certification, day, **_select_rows(rows))

    def edit_expiry(self, idnumber, certification, day):
        assert self.record(idnumber, certification), "Totara can edit only an assigned person's current record"
        self.totara.edit_expiry(self._username(idnumber), certification, to_timestamp(day))

    def edit_evidence_expiry(self, idnumber, reference, day):
        (item,) = self._find("cert_evidence", userid=self.account(idnumber).id, idnumber=f"ESR-{reference}")
        with self._transaction() as db:
            state.update(db, "cert_evidence", item["id"], {"shortname": replace_expiry(item["shortname"], day)})

    def remove_evidence(self, idnumber, reference):
        self.totara.remove_evidence(self._username(idnumber), f"ESR-{reference}")

    def assign(self, idnumber, certification):
        self.totara.assign(self._username(idnumber), certification)

    def unassign(self, idnumber, certification):
        self.totara.unassign(self._username(idnumber), certification)

    def assign_group(self, certification, kind="staff", name="", due=None):
        self.totara.assign_group(certification, kind, name, to_timestamp(due) if due else 0)

    def set_audience(self, name, members):
        self.totara.set_audience(name, [self.account(member).id for member in members])

    def share_course(self, certification, other):
        self.totara.share_course(certification, other)

    def dismiss_exception(self, idnumber, certification):
        rows = "userid = ? and certifid in (select id from certif where idnumber = ?)"
        key, now = (self.account(idnumber).id, certification), int(self._clock.now().timestamp())
        with self._transaction() as db:
            db.execute(f"update certif_exception set is_dismissed = 1 where {rows}", key)
            db.execute(
                f"insert into certif_end select userid, certifid, ? from certif_exception where {rows}", (now, *key)
            )

    def count_certified(self):
        query = (
            "select sum(completed > 0), count(*) from certif_completion join user u on u.id = userid and not deleted"
        )
        with self._transaction() as db:
            return tuple(db.execute(query).fetchone())

    def set_due_date(self, idnumber, certification, day):
        self._mark_assignment("certif_individual_due", idnumber, certification, day)

    def import_as_plugin_2(self, idnumber, certification, day):
        was_assigned = self.record(idnumber, certification)
        self.complete(idnumber, certification, day)
        if not was_assigned:  # the logs are not simulated, so store what the plugin would infer from them
            with self._transaction() as db:
                db.execute("insert into plugin_assignment select null, userid, max(id), 0 from certif_assignment")

    def start_course(self, idnumber, certification):
        self._mark_assignment("certif_visit", idnumber, certification, self._clock.now())

    def _mark_assignment(self, table, idnumber, certification, when):
        values = (to_timestamp(when), self.account(idnumber).id, certification)
        with self._transaction() as db:
            db.execute(
                f"replace into {table} select a.id, ? from certif_assignment a join certif c on c.id = certifid "
                "where userid = ? and idnumber = ?",
                values,
            )

    def requirements(self):
        with self._transaction() as db:
            rows = db.execute(
                "select userid, json_group_array(idnumber) from certif_assignment join certif c on c.id = certifid "
                "where (userid, certifid) not in (select userid, certifid from certif_exception) group by userid"
            )
            return {userid: set(json.loads(names)) for userid, names in rows}

    def purge(self, idnumber, certification=""):
        self.totara.purge(self._username(idnumber), certification)

    def extend(self, idnumber, certification, day):
        self.totara.extend(self._username(idnumber), certification, to_timestamp(day))

    def grant(self, capabilities):
        self.totara.settings.capabilities = frozenset(capabilities)

    def forget_origins(self):
        self.totara.plugin.reinstall()

    def stop_cron(self):
        self.totara.settings.cron_stopped = True

    def disable_task(self, class_name):
        self.totara.settings.disabled_tasks |= {class_name}

    def set_window(self, certification, period):
        with self._transaction() as db:
            db.execute("update certif set window = ? where idnumber = ?", (period, certification))

    def follow_clock(self, today):
        """The simulator reads the story's clock."""

    def run_cron(self, days_ahead=0):
        self.totara.cron(int(self._clock.now().timestamp()) + days_ahead * 86_400)

    def check_completions(self):
        with self._transaction() as db:
            records = [get_record(db, row["userid"], row["certifid"]) for row in state.find(db, "certif_completion")]
        return [repr(record) for record in records if not record.is_consistent]

    def record(self, idnumber, certification):
        account = self.account(idnumber)
        return account and self.records(certification).get(account.id)

    def records(self, certification):
        return {
            row["userid"]: SiteRecord(row["state"], *(to_day(row[name]) for name in ("completed", "expires", "due")))
            for row in self.totara.completions(certification)
        }

    def unassigned_record(self, idnumber, certification):
        account = self.account(idnumber)
        for row in self.totara.history(certification):
            if account and row["userid"] == account.id and row["unassigned"]:
                return SiteRecord("unassigned", to_day(row["completed"]), to_day(row["expires"]), None)
        return None

    def completions(self, idnumber, certification):
        rows = self.totara.completions(certification) + self.totara.history(certification)
        account = self.account(idnumber)
        return {
            to_day(row["completed"]) for row in rows if account and row["userid"] == account.id and row["completed"]
        }

    def evidence(self, idnumber):
        user = self.account(idnumber)
        rows = [row for row in self.totara.evidence() if user and row["userid"] == user.id]
        return sorted(SiteEvidence(row["name"], to_day(row["completiondate"])) for row in rows)

    def back_up(self):
        name = f"totara-backup-{next(self._backup_numbers)}.sqlite"
        self.totara.back_up(self._folder / name)
        return name

    def restore(self, backup):
        self.totara.restore(self._folder / backup)
        self.totara.revoke_tokens()

    def _add_certification(self, idnumber, years, renewal, name):
        minimum = "6 month" * (renewal == "fixed")
        self.totara.add_certification(idnumber, renewal, f"{years} year", minimum=minimum, shortname=name)

    def _add_accounts(self, users):
        ids = []
        with self._transaction() as db:
            for user in users:
                columns = {name: value for name, value in user.items() if name != "fields"}
                ids.append(state.insert(db, "user", columns | {"timemodified": int(self._clock.now().timestamp())}))
                for name, data in user["fields"].items():
                    state.put_field(db, ids[-1], name, data)
        return ids

    def _transaction(self):
        return database.transaction(self.totara.path)

    def _find(self, table, **filters):
        with self._transaction() as db:
            return state.find(db, table, **filters)

    def _edit_account(self, idnumber, values):
        self.totara.edit_user(self._username(idnumber), **values)

    def _edit_job(self, idnumber, job_idnumber, values):
        job_id = self._find_job(idnumber, job_idnumber)
        with self._transaction() as db:
            state.update(db, "job", job_id, values)

    def _find_job(self, idnumber, job_idnumber):
        (job,) = self._find("job", userid=self.account(idnumber).id, idnumber=job_idnumber)
        return job["id"]

    def _complete(self, idnumber, certification, at):
        username = self._username(idnumber)
        if not self.record(idnumber, certification):
            self.totara.assign(username, certification)
        current = self.certified_on(idnumber, certification)
        if current is None or current < to_day(at):
            self.totara.open_window(username, certification)
            self.totara.learner_completes(username, certification, at)
        elif to_day(at) not in self.completions(idnumber, certification):
            self.totara.add_completion(username, certification, at, history=True)

    def _username(self, idnumber: str | int) -> str:
        account = self.account(idnumber)
        assert account, f"the site has no account {idnumber}"
        return account.username


@contextmanager
def open_simulated_site(folder: Path, clock: Clock | None = None) -> Iterator[SimulatedSite]:
    site_clock = clock or SystemClock()
    totara = SandboxTotara(folder / "totara.sqlite", clock=lambda: site_clock.now().timestamp())
    with serve_app(create_app(totara)) as url:
        yield SimulatedSite(totara, url, folder, site_clock)


def _select_rows(rows: str) -> dict[str, bool]:
    return {"current": rows != "history", "history": rows != "current"}
