"""The story's fourth trust, which takes its managers from a staff list."""

from datetime import timedelta
from types import SimpleNamespace

import yaml

from tests.acceptance.trust import FIRE

WHY = ("--why", "checked with workforce")
LISTED_COLUMNS = ("supervisor_person_id", "supervisor_assignment_id", "supervisor_assignment_number")
READ_COMMANDS = (
    "people staff-list status FOLDER --json", "tasks list FOLDER --json", "reports outcomes FOLDER --json",
    "accounts upcoming FOLDER --json",
)  # fmt: skip


def set_up(trust):
    """Add the settings and people, before the first night."""
    _write_profile(trust)
    trust.settings |= {
        "name": "Example Ambulance Trust",
        "profile": "no-managers.yaml",
        "posts": {"source": "staff-list"},
        "accounts": {"jobs": True},
    }
    people = SimpleNamespace(**{name: trust.employ() for name in ("manager", "member", "leaver", "no_address")})
    trust.esr.add(people.member, FIRE, trust.ago(40))
    trust.esr.edit_person(people.no_address, office_email="")
    trust.esr.terminate(people.leaver, trust.first_day + timedelta(days=18))
    return people


def send_staff_list(trust, people):
    """Upload a list in which one row is nobody's, and choose its columns."""
    numbers = [trust.esr.details(person)["employee_number"] for person in vars(people).values()]
    manager, *team = numbers
    rows = [f"{manager},Station 1,", *(f"{number},Station 1,{manager}" for number in (*team, "29999999"))]
    staff_list = trust.folder.parent / "staff.csv"
    heading = "Employee Number,Organisation,Supervisor Employee Number"
    staff_list.write_text("\n".join([heading, *rows, ""]), encoding="utf-8")
    trust.run("people staff-list columns", staff_list, "--save", "--json", *WHY, code=None)


def leave_work_open(trust):
    """Set a task aside, and change the profile so that its correction waits."""
    tasks = trust.run("tasks list", "--json", code=None)["tasks"]
    [unmatched] = (task for task in tasks if task["what"] == "posts-unmatched")
    trust.run("tasks set-aside", unmatched["key"], "--json", *WHY)
    _write_profile(trust, "position_name X(240) I")
    trust.run("files reread", "--json", *WHY, code=None)


def _write_profile(trust, *further_changes):
    changes = [*(f"{column} X(30) I" for column in LISTED_COLUMNS), *further_changes]
    profile = {"extends": "esr-cstf", "records": {"ASA": {"change": changes}}}
    (trust.folder / "no-managers.yaml").write_text(yaml.safe_dump(profile), encoding="utf-8")
