"""A real Moodle site on this machine, with PostgreSQL or MariaDB, the plugin, and a clock that libfaketime sets.

Use a site that exists only for tests, and one test process: its database is dropped and restored after each test.
Actions go through Moodle's own PHP functions (``moodle_admin.php``).
"""

import hashlib
import json
import os
import re
import shlex
import subprocess
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any

from shared.common.clock import FixedClock
from tests.acceptance.moodle.site_interface import Certificate, MoodleSite, build_lms_settings, to_work_rows
from tests.acceptance.real_databases import run_command
from tests.acceptance.real_product import RealProduct
from tests.acceptance.site_interface import SiteEvidence, SiteRecord, to_account, to_day, to_timestamp

PREFIX = "ESRBRIDGE_TEST_MOODLE_"

VARIABLES = {
    "FOLDER": "the site's folder",
    "PHP": "the command that runs PHP with the site's settings and clock",
    "DATABASE_URL": "the site's database as postgresql://... or mariadb://..., with a superuser's login",
    "CLOCK_FILE": "the file that libfaketime reads for the web server and for that command",
}

ADMIN_SCRIPT = Path(__file__).with_name("moodle_admin.php")

CHECKED_TABLES = (
    "user", "user_info_data", "user_enrolments", "course_completions", "competency_usercomp", "competency_evidence",
    "local_esrbridge_evidence",
)  # fmt: skip

_IS_PERSON = "(u.idnumber = :'idnumber' OR CONCAT('#', u.id) = :'idnumber') AND u.deleted = 0"
_OF_PERSON = f"JOIN {{user}} u ON u.id = c.userid AND {_IS_PERSON}"
_COURSE = "(SELECT id FROM {course} WHERE idnumber = :'course' OR idnumber = '' AND fullname = :'course')"


class SiteClock(FixedClock):
    """A story's clock, which also sets the site's. The site's then runs on."""

    def set(self, moment: datetime) -> None:
        FixedClock.set(self, moment)
        offset = round(self.now().timestamp() - time.time())
        Path(os.environ[f"{PREFIX}CLOCK_FILE"]).write_text(f"{offset:+d}\n", encoding="ascii")


class RealSite(RealProduct, MoodleSite):
    is_real = True

    def __init__(self, variables: Mapping[str, str], folder: Path) -> None:
        self._command = [*shlex.split(variables["PHP"]), str(ADMIN_SCRIPT), variables["FOLDER"]]
        RealProduct.__init__(self, variables["DATABASE_URL"], f"{PREFIX}MAIL_FOLDER")
        self._token_file = folder / "moodle-token"
        self._set_up()
        MoodleSite.__init__(self)

    def act(self, action: str, **values: Any) -> str:
        """Run an action of the PHP script and return its output."""
        return run_command([*self._command, action], json.dumps(values))

    def accounts(self):
        users = self.select("SELECT *, 0 AS totarasync FROM {user} WHERE deleted = 0 ORDER BY id")
        return [to_account(user) for user in users]

    def account(self, idnumber):
        users = self.select(f"SELECT *, 0 AS totarasync FROM {{user}} u WHERE {_IS_PERSON}", idnumber=idnumber)
        return to_account(users[0]) if users else None

    def delete_account(self, idnumber):
        self.act("delete_account", user=idnumber)

    def merge_accounts(self, closed_id, kept_id):
        self.act("merge_accounts", user=closed_id, kept=kept_id)

    def define_field(self, name, kind="text", *, is_visible=False):
        self.act("define_field", name=name, kind=kind, visible=is_visible)

    def fields(self, idnumber):
        rows = self.select(
            f"SELECT f.shortname, f.datatype, c.data FROM {{user_info_data}} c {_OF_PERSON} "
            "JOIN {user_info_field} f ON f.id = c.fieldid WHERE c.data NOT IN ('', '0')",
            idnumber=idnumber,
        )
        return {
            row["shortname"]: to_day(int(row["data"])) if row["datatype"] == "datetime" else row["data"] for row in rows
        }

    def checksum(self):
        conditions = {"user": "WHERE username <> 'local_esrbridge'"}
        digests = {}
        for name in CHECKED_TABLES:
            rows = self.select(f"SELECT * FROM {{{name}}} {conditions.get(name, '')} ORDER BY id")
            digests[name] = hashlib.sha256(json.dumps(rows).encode()).hexdigest()
        return digests

    def assign(self, idnumber, course):
        self.act("enrol", user=idnumber, course=course)

    def unassign(self, idnumber, course):
        self.act("unenrol", user=idnumber, course=course)

    def redate(self, idnumber, course, old_day, new_day):
        self.act("correct", user=idnumber, course=course, day=str(old_day), time=to_timestamp(new_day))

    def remove(self, idnumber, course, day):
        self.act("correct", user=idnumber, course=course, day=str(day), time=0)

    def edit_expiry(self, idnumber, course, day):
        self.act("edit_expiry", user=idnumber, course=course, day=str(day or ""))

    def edit_evidence_expiry(self, idnumber, reference, day):
        self.act("edit_evidence_expiry", user=idnumber, reference=reference, day=str(day or ""))

    def delete_row(self, idnumber, course):
        self.act("delete_row", user=idnumber, course=course)

    def reset(self, idnumber, course):
        self.act("reset", user=idnumber, course=course)

    def unlock(self, course):
        self.act("unlock", course=course)

    def add_course_with(self, idnumber, activities):
        self.act("add_course_with", idnumber=idnumber, activities=activities)

    def train(self, idnumber, course, name, *, is_pass=True):
        self.act("train", user=idnumber, course=course, name=name, passes=is_pass)

    def override_tick(self, idnumber, course):
        self.act("override_tick", user=idnumber, course=course)

    def mark_again(self, idnumber, course):
        self.act("mark_again", user=idnumber, course=course)

    def confirm_renewal(self, idnumber, course, day):
        self.act("confirm_renewal", user=idnumber, course=course, time=to_timestamp(day))

    def accept_renewal(self, idnumber, course):
        self.act("decide_renewal", user=idnumber, course=course, training=True)

    def dismiss_renewal(self, idnumber, course):
        self.act("decide_renewal", user=idnumber, course=course, training=False)

    def start_renewal(self, idnumber, course):
        return json.loads(self.act("start_renewal", user=idnumber, course=course))

    def begin_work(self, idnumber, course, name):
        self.act("begin_work", user=idnumber, course=course, name=name)

    def finish_work(self, idnumber, course, name):
        return int(self.act("finish_work", user=idnumber, course=course, name=name))

    def enable_recompletion(self, course):
        self.act("enable_recompletion", course=course)

    def enable_reset_message(self):
        self.act("enable_reset_message")

    def open_certificate(self, idnumber, course):
        issue = json.loads(self.act("open_certificate", user=idnumber, course=course))
        return Certificate(issue["code"], to_day(int(issue["timecreated"])))

    def mark_register(self, idnumber, course, day, *, has_attended=True):
        self.act("mark_register", user=idnumber, course=course, time=to_timestamp(day), attended=has_attended)

    def do_upkeep(self, steps):
        self.act("do_upkeep", steps=steps)

    def add_badge(self, kind, *idnumbers):
        self.act("add_badge", kind=kind, idnumbers=idnumbers)

    def award_badges(self):
        self.act("award_badges")

    def unlock_activities(self, course):
        self.act("unlock_activities", course=course)

    def set_period(self, course, months, renewal_days=0):
        self.act("set_period", course=course, months=months, days=renewal_days)

    def run_set_up(self, months, renewal_days=0, *, confirms=False):
        periods = ",".join(f"{course}:{count}" for course, count in months.items())
        options = [f"--months={periods}", f"--renewal-days={renewal_days}", *["--confirm"] * confirms]
        output = self._run_script("setup.php", *options)
        return sum(map(int, re.findall(r"completions that become due: (\d+)", output)))

    def uninstall(self):
        self.act("uninstall")

    def install(self):
        self.act("install")
        self._set_up()

    def enter_mark(self, idnumber, course):
        self.act("enter_mark", user=idnumber, course=course)

    def add_question(self, course):
        self.act("add_question", course=course)

    def list_work(self):
        return to_work_rows(json.loads(self.act("list_work")))

    def list_archived_work(self):
        return to_work_rows(json.loads(self.act("list_archived_work")))

    def approve_resets(self):
        (option,) = re.findall(r"--approve=\w+", self._run_script("resets.php"))
        assert "Resets approved" in self._run_script("resets.php", option)

    def remove_recalled(self, *options):
        return self._run_script("recall.php", *options)

    def put_work_back(self, idnumber, course):
        self.act("put_work_back", user=idnumber, course=course)

    def reset_by_hand(self, idnumber, course):
        self.act("reset_by_hand", user=idnumber, course=course)

    def reset_whole_course(self, course):
        self.act("reset_whole_course", course=course)

    def copy_certification(self, certification, idnumber, name):
        self.act("copy_course", course=certification, idnumber=idnumber, name=name)

    def rename(self, entry, name):
        self.act("edit_course", course=entry, values={"fullname": name})

    def change_idnumber(self, entry, idnumber):
        self.act("edit_course", course=entry, values={"idnumber": idnumber})

    def hide(self, entry, *, is_hidden=True):
        self.act("edit_course", course=entry, values={"visible": int(not is_hidden)})

    def delete(self, entry):
        self.act("delete_course", course=entry)

    def stop_tracking(self, course):
        self.act("edit_course", course=course, values={"enablecompletion": 0})

    def break_site(self, fault, course):
        self.act("break_site", fault=fault, course=course)

    def add_competency(self, idnumber):
        self.act("add_competency", idnumber=idnumber)

    def run_cron(self):
        self.act("run_task")

    def run_moodle_cron(self):
        self.act("run_completion_task")

    def record(self, idnumber, course):
        rows = self.select(
            f"SELECT cc.timecompleted, r.timeexpires FROM {{user_enrolments}} c {_OF_PERSON} "
            f"JOIN {{enrol}} e ON e.id = c.enrolid AND e.courseid = {_COURSE} "
            "LEFT JOIN {course_completions} cc ON (cc.userid, cc.course) = (u.id, e.courseid) "
            "LEFT JOIN {local_esrbridge_record} r "
            "ON (r.userid, r.courseid, r.timecompleted) = (u.id, e.courseid, cc.timecompleted)",
            idnumber=idnumber,
            course=course,
        )
        if not rows:
            return None
        day = to_day(rows[0]["timecompleted"])
        return SiteRecord("certified" if day else "assigned", day, to_day(rows[0]["timeexpires"]), None)

    def completions(self, idnumber, course):
        rows = self.select(
            f"SELECT c.timecompleted FROM {{course_completions}} c {_OF_PERSON} WHERE c.course = {_COURSE} UNION "
            f"SELECT c.timecompleted FROM {{local_esrbridge_record}} c {_OF_PERSON} WHERE c.courseid = {_COURSE} "
            "AND c.state IN ('history', 'reset')",
            idnumber=idnumber,
            course=course,
        )
        return {to_day(row["timecompleted"]) for row in rows} - {None}

    def is_proficient(self, idnumber, competency):
        query = (
            f"SELECT 1 FROM {{competency_usercomp}} c {_OF_PERSON} "
            "JOIN {competency} k ON k.id = c.competencyid AND k.idnumber = :'competency' WHERE c.proficiency = 1"
        )
        return bool(self.select(query, idnumber=idnumber, competency=competency))

    def evidence(self, idnumber):
        rows = self.select(f"SELECT c.* FROM {{local_esrbridge_evidence}} c {_OF_PERSON}", idnumber=idnumber)
        return sorted(SiteEvidence(row["name"], to_day(row["timecompleted"])) for row in rows)

    def _add_course(self, idnumber, months, name):
        self.act("add_course", idnumber=idnumber, months=months, name=name)

    def _set_up(self):
        set_up = json.loads(self.act("set_up"))
        self.framework = set_up["framework"]
        self._token_file.write_text(set_up["token"], encoding="ascii")
        self._token_file.chmod(0o600)
        self.lms_settings = build_lms_settings(set_up["url"], str(self._token_file))

    def _run_script(self, name, *options):
        """Run one of the plugin's commands, and return what it prints whether or not it succeeds."""
        *php, _, folder = self._command
        command = [*php, f"{folder}/local/esrbridge/cli/{name}", *options]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout

    def _add_assessed_course(self, idnumber, quizzes):
        self.act("add_assessed_course", idnumber=idnumber, quizzes=quizzes)

    def _attempt(self, idnumber, course, name, at, is_pass):
        self.act("attempt", user=idnumber, course=course, name=name, time=at, passes=is_pass)

    def _add_accounts(self, users):
        return json.loads(self.act("add_accounts", users=users))

    def _edit_account(self, idnumber, values):
        self.act("edit_account", user=idnumber, values=values)

    def _complete(self, idnumber, course, at, resets):
        self.act("complete", user=idnumber, course=course, time=at, resets=resets)


def wants_real_site() -> bool:
    return any(os.environ.get(PREFIX + name) for name in VARIABLES)


@contextmanager
def open_real_site(folder: Path) -> Iterator[RealSite]:
    variables = {name: os.environ.get(PREFIX + name, "") for name in VARIABLES}
    if missing := [f"{PREFIX}{name} ({VARIABLES[name]})" for name, value in variables.items() if not value]:
        raise RuntimeError(f"To test on a real Moodle site, also set {', '.join(missing)}.")
    site = RealSite(variables, folder)
    try:
        yield site
    finally:
        site.close()
