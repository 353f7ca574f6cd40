"""Steps that the rows of several topics share."""

import asyncio
import os
from datetime import datetime, time, timedelta

import asyncpg

from shared.common.clock import LONDON
from tests.advice.case import WHY
from tests.support.personal_data import connect_to_folder

EXPORT_HEADER = "reference,employee_number,certification_idnumber,completed_at"
HOLD_EVERY_COMPLETION = {"max_completions_always": 0, "max_completions_factor": 0}


def get_folder(trust, name):
    path = trust.folder / trust.vpd / name
    path.mkdir(exist_ok=True)
    return path


def put_file(path, content):
    """Write a file that looks newer than the one that it replaces, however fast the story runs."""
    modified = path.stat().st_mtime + 60 if path.exists() else None
    path.write_bytes(content)
    if modified:
        os.utime(path, (modified, modified))
    return path


def put_export(trust, rows, name=""):
    """Deliver the LMS's completions by employee number, under a new name each day."""
    text = "".join(f"{line}\r\n" for line in (EXPORT_HEADER, *rows))
    return put_file(get_folder(trust, "from-lms") / (name or f"export-{trust.clock.today()}.csv"), text.encode())


def get_number(trust, person):
    return trust.esr.details(person)["employee_number"]


def save_profile(trust, text):
    """Save a profile of the trust's own, and return the name by which the settings refer to it."""
    name = f"profile-{trust.vpd}.yaml"
    put_file(trust.folder / name, text.encode())
    return name


def write_tomorrows_file(trust):
    """Let ESR write its next file before the night, and return its path. That night needs ``esr_runs=False``."""
    now = trust.clock.now()
    trust.clock.set(datetime.combine(trust.clock.today() + timedelta(days=1), time(6), LONDON))
    trust.run_esr()
    (path,) = get_folder(trust, "from-esr").glob(f"*_CS[CF]_{trust.clock.today():%Y%m%d}_*")
    trust.clock.set(now)
    return path


def execute(trust, statement):
    """Change the bridge's tables, for a state that no input can cause."""

    async def run(url):
        connection = await asyncpg.connect(url)
        await connection.execute(statement)
        await connection.close()

    with connect_to_folder(trust.folder) as url:
        asyncio.run(run(url))


def go_live_with_staff_list(case, trust, **settings):
    """Return all the staff of a trust whose job roles come from a list."""
    trust.settings["profile"] = save_profile(
        trust, "extends: esr-cstf\nrecords: {ASA: {change: [job_name X(240) I]}}\n"
    )
    trust.settings |= {"posts": {"source": "staff-list"} | settings, "accounts": {"jobs": True}}
    staff = [*case.go_live(2), case.bystander]
    put_staff_list(trust, staff)
    trust.run("people staff-list columns", "--save", *WHY, "--json")
    return staff


def put_staff_list(trust, staff, role="Staff Nurse"):
    rows = [f"{get_number(trust, person)},Ward A,Nurse,{role},Active Assignment\r\n" for person in staff]
    text = "".join(["Assignment Number,Organisation Name,Position Title,Job Role,Assignment Status\r\n", *rows])
    put_file(get_folder(trust, "from-posts") / "staff.csv", text.encode())


def pass_training(case, trust):
    """Go live, and return someone who has then passed fire safety in the LMS, five days before the story began."""
    (person,) = case.go_live()
    assign_everyone(trust)
    trust.lms.complete(trust.account(person), "FIRE", trust.ago(5))
    return person


def decide(trust, verdict, hold_id, *options):
    """Decide a hold, and return the changes that it showed."""
    hold = trust.run("approvals show", hold_id, "--json")
    trust.run(f"approvals {verdict}", hold_id, "--checksum", hold["checksum"], *WHY, *options, "--json")
    return hold["changes"]


def set_aside(case, kind=None):
    case.trust.run("tasks set-aside", kind or case.kind, *WHY, "--json")


def skip_days(trust, days):
    trust.clock.set(trust.clock.now() + timedelta(days=days))


def is_suspended(trust, person):
    return trust.lms.account(trust.account(person)).suspended


def assign_everyone(trust, certification="FIRE"):
    """Once anyone is assigned, as a pass does, a person without any training is a miss."""
    trust.lms.assign_group(certification)
    trust.lms.run_cron()
