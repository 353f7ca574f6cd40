"""A real Totara site on this machine, with PostgreSQL or MariaDB, set up as ``docs/connecting/totara.md`` describes.

Use a site that exists only for tests, and one test process: its database is dropped and restored after each test.
Actions go through Totara's own PHP functions (``totara_admin.php``).
"""

import hashlib
import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from shared.common.clock import SystemClock
from tests.acceptance.real_databases import run_command
from tests.acceptance.real_product import RealProduct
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

PREFIX = "ESRBRIDGE_TEST_TOTARA_"

VARIABLES = {
    "URL": "the site's URL",
    "CLIENT_ID": "the API client's id",
    "SECRET_FILE": "the file with the API client's secret",
    "DATABASE_URL": "the site's database, with a superuser's login",
    "SERVER": "the site's folder 'server'",
}

ADMIN_SCRIPT = Path(__file__).with_name("totara_admin.php")

MAIL_VARIABLE = f"{PREFIX}MAIL_FOLDER"
"""Only for tests that read e-mails: the folder where PHP's ``sendmail_path`` stores each message as a file."""

CLOCK_VARIABLE = f"{PREFIX}CLOCK_FILE"
"""Only for stories that last months: the web server's ``FAKETIME_TIMESTAMP_FILE``."""

CHECKED_TABLES = (
    "user", "user_info_data", "job_assignment", "prog_assignment", "prog_user_assignment", "prog_completion",
    "certif_completion", "certif_completion_history", "course_completions", "totara_evidence_item",
)  # fmt: skip

_IS_PERSON = "(u.idnumber = :'idnumber' OR CONCAT('#', u.id) = :'idnumber') AND u.deleted = 0"
_OF_PERSON = f"JOIN {{user}} u ON u.id = c.userid AND {_IS_PERSON}"
_IN_CERTIFICATION = (
    "JOIN {prog} p ON p.certifid = c.certifid AND COALESCE(NULLIF(p.idnumber, ''), p.fullname) = :'certification'"
)


class RealSite(RealProduct, Site):
    is_real = True
    _days_ahead = 0

    def __init__(self, variables: Mapping[str, str]) -> None:
        self.lms_settings = build_lms_settings(variables["URL"], variables["CLIENT_ID"], variables["SECRET_FILE"])
        self._server = variables["SERVER"]
        RealProduct.__init__(self, variables["DATABASE_URL"], MAIL_VARIABLE)
        self.act("set_last_cron", days_ago=0)  # a test site has no cron, because stories run its tasks
        Site.__init__(self)

    def act(self, action: str, *, days_ahead: int = 0, **values: Any) -> str:
        """Run an action of the PHP script and return its output."""
        days_ahead += self._days_ahead
        clock = ["faketime", "-f", f"{days_ahead:+d}d"] if days_ahead else []
        return run_command([*clock, "php", str(ADMIN_SCRIPT), self._server, action], json.dumps(values))

    def copy_certification(self, certification, idnumber, name):
        self.act("copy_certification", certification=certification, idnumber=idnumber, name=name)

    def add_learning(self, kind, name, idnumber=""):
        self.act("add_learning", kind=kind, name=name, idnumber=idnumber)

    def rename(self, entry, name):
        self.act("edit_entry", entry=entry, values={"fullname": name})

    def change_idnumber(self, entry, idnumber):
        self.act("edit_entry", entry=entry, values={"idnumber": idnumber})

    def hide(self, entry, how="flag", *, is_hidden=True):
        self.act("hide", entry=entry, how=how, is_hidden=is_hidden)

    def delete(self, entry):
        self.act("delete", entry=entry)

    def name_released_course(self):
        used = "SELECT courseid FROM {prog_courseset_course}"
        (course,) = self.select(f"SELECT idnumber FROM {{course}} WHERE idnumber LIKE 'Part%' AND id NOT IN ({used})")
        return course["idnumber"]

    def unassign_groups(self, certification):
        self.act("unassign_groups", certification=certification)

    def enrol(self, idnumber, learning):
        self.act("enrol", user=idnumber, entry=learning)

    def pass_learning(self, idnumber, learning, day):
        self.act("pass_learning", user=idnumber, entry=learning, time=to_timestamp(day))

    def list_current_learning(self, idnumber) -> list[str]:
        """Return the names in a learner's Current Learning block."""
        return json.loads(self.act("list_current_learning", user=idnumber))

    def accounts(self):
        return [to_account(user) for user in self.select("SELECT * FROM {user} WHERE deleted = 0 ORDER BY id")]

    def account(self, idnumber):
        users = self.select(f"SELECT * FROM {{user}} u WHERE {_IS_PERSON}", idnumber=idnumber)
        return to_account(users[0]) if users else None

    def book_seminar(self, idnumber, seminar, day):
        self.act("book_seminar", user=idnumber, name=seminar, time=to_timestamp(day))

    def define_field(self, name, kind="text"):
        self.act("define_field", name=name, kind=kind)

    def fields(self, idnumber):
        rows = self.select(
            f"SELECT f.shortname, f.datatype, c.data FROM {{user_info_data}} c {_OF_PERSON} "
            "JOIN {user_info_field} f ON f.id = c.fieldid WHERE c.data <> '' AND (f.datatype, c.data) <> ('date', '0')",
            idnumber=idnumber,
        )
        return {row["shortname"]: to_field_value(row["data"], row["datatype"]) for row in rows}

    def add_job(self, idnumber, job):
        values = {"idnumber": job.idnumber, "fullname": job.name, "totarasync": int(job.is_imported)}
        values["startdate"] = job.start and to_timestamp(job.start)
        self.act("add_job", user=idnumber, values=values, manager=job.manager)

    def remove_job(self, idnumber, job_idnumber):
        self.act("remove_job", user=idnumber, job=job_idnumber)

    def place_job(self, idnumber, job_idnumber, organisation, position):
        values = {}
        for column, table, item in (("organisationid", "org", organisation), ("positionid", "pos", position)):
            rows = self.select(f"SELECT id FROM {{{table}}} WHERE idnumber = :'item'", item=item)
            values[column] = rows[0]["id"] if item else None
        self._edit_job(idnumber, job_idnumber, values)

    def add_hierarchy_item(self, kind, idnumber):
        self.act("add_hierarchy_item", kind=kind, idnumber=idnumber)

    def jobs(self, idnumber):
        rows = self.select(
            f"SELECT c.*, m.userid AS manager FROM {{job_assignment}} c {_OF_PERSON} "
            "LEFT JOIN {job_assignment} m ON m.id = c.managerjaid ORDER BY c.sortorder",
            idnumber=idnumber,
        )
        return [
            SiteJob(row["idnumber"], row["fullname"], to_day(row["startdate"]), row["manager"], bool(row["totarasync"]))
            for row in rows
        ]

    def import_files(self, folder, *, all_records=False, erases=False):
        return json.loads(
            self.act("import_files", folder=str(folder), all_records=all_records, erases=erases).splitlines()[-1]
        )

    def emails(self) -> list[SiteEmail]:
        self.act("send_messages")
        return super().emails()

    def checksum(self):
        conditions = {"user": "WHERE id NOT IN (SELECT user_id FROM {totara_api_client} WHERE user_id IS NOT NULL)"}
        digests = {}
        for name in CHECKED_TABLES:
            rows = self.select(f"SELECT * FROM {{{name}}} {conditions.get(name, '')} ORDER BY id")
            digests[name] = hashlib.sha256(repr(rows).encode()).hexdigest()
        return digests

    def delete_account(self, idnumber, days_ago=0):
        self.act("delete_account", user=idnumber, seconds=days_ago * 86_400)

    def study(self, idnumber, certification, day, route):
        self.act("study", user=idnumber, certification=certification, time=to_timestamp(day), route=route)

    def complete_course(self, idnumber, certification, day, route):
        self.act("complete_course", user=idnumber, certification=certification, time=to_timestamp(day), route=route)

    def edit_course(self, idnumber, certification, *, is_rpl):
        self.act("edit_course", user=idnumber, certification=certification, is_rpl=is_rpl)

    def redate(self, idnumber, certification, old_day, new_day, rows="all"):
        new_time = to_timestamp(new_day)
        self.act("redate", user=idnumber, certification=certification, day=str(old_day), time=new_time, rows=rows)

    def remove(self, idnumber, certification, day, rows="all"):
        self.act("remove", user=idnumber, certification=certification, day=str(day), rows=rows)

    def edit_expiry(self, idnumber, certification, day):
        self.act("edit_expiry", user=idnumber, certification=certification, time=to_timestamp(day))

    def edit_evidence_expiry(self, idnumber, reference, day):
        (item,) = [item for item in self._select_evidence(idnumber) if item["idnumber"] == f"ESR-{reference}"]
        self.act("edit_evidence", id=item["id"], shortname=replace_expiry(item["shortname"], day))

    def remove_evidence(self, idnumber, reference):
        for item in self._select_evidence(idnumber):
            if item["idnumber"] == f"ESR-{reference}":
                self.act("remove_evidence", id=item["id"])

    def assign(self, idnumber, certification):
        self.act("assign", user=idnumber, certification=certification)

    def unassign(self, idnumber, certification):
        self.act("unassign", user=idnumber, certification=certification)

    def assign_group(self, certification, kind="staff", name="", due=None):
        self.act("assign_group", certification=certification, kind=kind, name=name, due=due and to_timestamp(due))

    def set_audience(self, name, members):
        self.act("set_audience", name=name, members=[self.account(member).id for member in members])

    def share_course(self, certification, other):
        self.act("share_course", certifications=[certification, other])

    def dismiss_exception(self, idnumber, certification):
        self.act("dismiss_exception", user=idnumber, certification=certification)

    def count_certified(self):
        return tuple(json.loads(self.act("count_certified")))

    def set_due_date(self, idnumber, certification, day):
        self.act("set_due_date", user=idnumber, certification=certification, time=to_timestamp(day))

    def import_as_plugin_2(self, idnumber, certification, day):
        self.act("import_as_plugin_2", user=idnumber, certification=certification, day=day.isoformat())

    def start_course(self, idnumber, certification):
        self.act("start_course", user=idnumber, certification=certification)

    def requirements(self):
        rows = self.select(
            "SELECT userid, idnumber FROM {prog_user_assignment} JOIN {prog} p ON p.id = programid "
            "WHERE exceptionstatus NOT IN (1, 2)"  # raised or dismissed
        )
        required = {}
        for row in rows:
            required.setdefault(row["userid"], set()).add(row["idnumber"])
        return required

    def purge(self, idnumber, certification=""):
        self.act("purge", user=idnumber, certification=certification or None)

    def extend(self, idnumber, certification, day):
        self.act("extend", user=idnumber, certification=certification, time=to_timestamp(day))

    def grant(self, capabilities):
        self.act("grant", capabilities=list(capabilities))

    def forget_origins(self):
        self.act("forget_origins")

    def stop_cron(self):
        self.act("set_last_cron", days_ago=2)

    def disable_task(self, class_name):
        self.act("disable_task", name=class_name)

    def set_window(self, certification, period):
        self.act("set_window", certification=certification, period=period)

    def follow_clock(self, today):
        if CLOCK_VARIABLE not in os.environ:
            raise RuntimeError(f"To move a real site's clock, set {CLOCK_VARIABLE} (see docs/development/tests.md).")
        self._days_ahead = max(0, (today - SystemClock().today()).days)
        Path(os.environ[CLOCK_VARIABLE]).write_text(f"+{self._days_ahead}d\n", encoding="utf-8")
        self.act("set_last_cron", days_ago=0)

    def close(self):
        if self._days_ahead:
            self.follow_clock(SystemClock().today())
        super().close()

    def run_cron(self, days_ahead: int = 0) -> None:
        self.act("run_cron", days_ahead=days_ahead)

    def run_whole_cron(self):
        output = self.act("run_whole_cron")
        assert "update_certification_task" in output, output
        failures = [line for line in output.splitlines() if "task failed" in line]
        assert not failures, failures

    def check_completions(self):
        return json.loads(self.act("check_completions"))

    def record(self, idnumber, certification):
        account = self.account(idnumber)
        return account and self.records(certification).get(account.id)

    def records(self, certification):
        rows = self.select(
            f"SELECT c.*, pc.timedue FROM {{certif_completion}} c {_IN_CERTIFICATION} "
            "JOIN {prog_completion} pc ON pc.programid = p.id AND pc.userid = c.userid AND pc.coursesetid = 0",
            certification=certification,
        )
        return {row["userid"]: _to_record(row) for row in rows}

    def unassigned_record(self, idnumber, certification):
        query = f"SELECT c.* FROM {{certif_completion_history}} c {_OF_PERSON} {_IN_CERTIFICATION} WHERE unassigned = 1"
        for row in self.select(query + " ORDER BY timeexpires DESC", idnumber=idnumber, certification=certification):
            return SiteRecord("unassigned", to_day(row["timecompleted"]), to_day(row["timeexpires"]), None)
        return None

    def completions(self, idnumber, certification):
        query = " UNION ".join(
            f"SELECT c.timecompleted FROM {{{table}}} c {_OF_PERSON} {_IN_CERTIFICATION} WHERE c.timecompleted > 0"
            for table in ("certif_completion", "certif_completion_history")
        )
        return {
            to_day(row["timecompleted"]) for row in self.select(query, idnumber=idnumber, certification=certification)
        }

    def evidence(self, idnumber):
        items = self._select_evidence(idnumber)
        return sorted(SiteEvidence(item["name"], to_day(int(item["completed"] or 0))) for item in items)

    def _add_certification(self, idnumber, years, renewal, name):
        self.act("add_certification", idnumber=idnumber, years=years, renewal=renewal, name=name)

    def _add_accounts(self, users):
        return json.loads(self.act("add_accounts", users=users))

    def _edit_account(self, idnumber, values):
        self.act("edit_account", user=idnumber, values=values)

    def _edit_job(self, idnumber, job_idnumber, values):
        self.act("edit_job", user=idnumber, job=job_idnumber, values=values)

    def _complete(self, idnumber, certification, at):
        self.act("complete", user=idnumber, certification=certification, time=at)

    def _select_evidence(self, idnumber: str) -> list[dict[str, Any]]:
        value = (
            "(SELECT d.data FROM {totara_evidence_type_info_data} d JOIN {totara_evidence_type_info_field} f "
            "ON f.id = d.fieldid WHERE d.evidenceid = i.id AND f.shortname = '%s')"
        )
        return self.select(
            f"SELECT i.id, i.name, {value % 'completiondate'} AS completed, "
            f"{value % 'certificationshortname'} AS shortname, "
            f"{value % 'certificationidnumber'} AS idnumber "
            f"FROM {{totara_evidence_item}} i JOIN {{user}} u ON u.id = i.user_id AND {_IS_PERSON}",
            idnumber=idnumber,
        )


def _to_record(row: Mapping[str, Any]) -> SiteRecord:
    not_due = "certified" if row["timecompleted"] else "assigned"
    state = (not_due, "window open", "expired")[row["renewalstatus"]]
    return SiteRecord(state, *(to_day(row[name]) for name in ("timecompleted", "timeexpires", "timedue")))


def wants_real_site() -> bool:
    return any(os.environ.get(PREFIX + name) for name in VARIABLES)


@contextmanager
def open_real_site() -> Iterator[RealSite]:
    variables = {name: os.environ.get(PREFIX + name, "") for name in VARIABLES}
    if missing := [f"{PREFIX}{name} ({VARIABLES[name]})" for name, value in variables.items() if not value]:
        raise RuntimeError(f"To test on a real Totara site, also set {', '.join(missing)}.")
    site = RealSite(variables)
    try:
        yield site
    finally:
        site.close()
