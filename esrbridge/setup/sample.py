"""``esrbridge init --sample``: an invented trust, and a simulated Totara that it has been using for years."""

import shlex
import sys
from collections.abc import Mapping, Sequence
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Final

from esrbridge.setup.answers import Answers
from esrbridge.setup.new_folder import write_folder
from sandbox.catalogue import NATIONAL
from sandbox.esr.system import SandboxEsr
from sandbox.products import create_totara_site
from sandbox.simulate import default_mappings
from sandbox.totara.site import SandboxTotara
from sandbox.totara.state import TotaraSettings
from shared.common.clock import LONDON

PEOPLE: Final = 100
TOTARA_STATE: Final = "sample-totara.sqlite"
REQUIRED_OF_ALL: Final = ("FIRE-2Y", "IG-1Y", "HSW-3Y")
COMPLETED: Final = ("FIRE-2Y", "IG-1Y", "RESUS-L1-1Y", "FIRE-2Y", "HSW-3Y")
"""The certifications that learners have just completed in Totara, one learner each."""


def fill_sample_answers(answers: Answers, port: int) -> None:
    """Answer for the invented trust, where no option did."""
    settings = TotaraSettings()
    answers.vpd, answers.name = answers.vpd or "999", answers.name or "Example Hospital"
    answers.lms, answers.lms_url, answers.esr = "totara", f"http://127.0.0.1:{port}", "folder"
    answers.client_id, answers.lms_secret = settings.client_id, settings.client_secret


def write_sample(folder: Path, answers: Answers, today: date) -> None:
    """Write the folder with a full file from ESR, and the state of a Totara in which most staff have an account."""
    write_folder(folder, answers, default_mappings())
    esr = SandboxEsr(folder / "sample-esr.sqlite", answers.vpd)
    esr.populate(PEOPLE, today)
    esr.write_full(folder / answers.vpd / "from-esr", today)
    totara, records = create_totara_site(folder / TOTARA_STATE), esr.inspect()
    for competence in NATIONAL:
        if competence.certification:
            period = f"{competence.months} month"
            totara.add_certification(competence.certification, active=period, shortname=competence.title)
    staff = [records.person(person_id) for person_id in records.people("employee")]
    accounts = [_build_account(f"user{number}", person) for number, person in enumerate(staff) if number % 4]
    # Three match questions: only the names agree, a mistyped ID number is someone else's, and two accounts fit.
    accounts[0] |= {"idnumber": "", "email": "learner@home.example"}
    accounts[1] |= {"firstname": "Morgan", "lastname": "Mockford", "email": "morgan.mockford@trust.example"}
    accounts.append(accounts[2] | {"username": "second-account", "idnumber": ""})
    userids = [totara.add_user(**account) for account in accounts]
    _assign_audiences(totara, userids)
    # Recent training that ESR does not have yet.
    for days_ago, (account, certification) in enumerate(zip(accounts[3:], COMPLETED, strict=False), start=1):
        completed_at = datetime.combine(today - timedelta(days=days_ago), time(12), LONDON)
        totara.learner_completes(account["username"], certification, int(completed_at.timestamp()))


def _assign_audiences(totara: SandboxTotara, userids: Sequence[int]) -> None:
    for certification in REQUIRED_OF_ALL:
        totara.assign_group(certification)
    totara.set_audience("Clinical staff", userids[1::2])
    totara.assign_group("RESUS-L1-1Y", "audience", "Clinical staff")
    totara.update_assignments()


def _build_account(username: str, person: Mapping[str, str]) -> dict[str, str]:
    return {
        "username": username,
        "idnumber": person["employee_number"],
        "firstname": person["first_name"],
        "lastname": person["last_name"],
        "email": person["office_email"] or f"{username}@trust.example",
    }


def list_sample_steps(folder: Path, port: int) -> list[str]:
    """Return the commands that lead to a plan."""
    python, state, address = (shlex.quote(str(path)) for path in (sys.executable, folder / TOTARA_STATE, folder))
    totara = f"{python} -m sandbox totara --state {state} --port {port} &"
    return [totara, f"esrbridge doctor {address}", f"esrbridge plan {address}"]
