"""``esrbridge init --sample``: an invented trust, and a simulated Totara that it has been using for years."""

import shlex
import sys
from datetime import date
from pathlib import Path
from typing import Final

from esrbridge.setup.answers import Answers
from esrbridge.setup.new_folder import write_folder
from sandbox.catalogue import NATIONAL
from sandbox.esr.system import SandboxEsr
from sandbox.products import create_totara_site
from sandbox.simulate import default_mappings
from sandbox.totara.state import TotaraSettings

PEOPLE: Final = 100
TOTARA_STATE: Final = "sample-totara.sqlite"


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
    for number, person in enumerate(map(records.person, records.people("employee"))):
        if number % 4:
            totara.add_user(
                username=f"user{number}",
                idnumber=person["employee_number"],
                firstname=person["first_name"],
                lastname=person["last_name"],
                email=person["office_email"] or f"user{number}@trust.example",
            )


def list_sample_steps(folder: Path, port: int) -> list[str]:
    """Return the commands that lead to a plan."""
    python, state, address = (shlex.quote(str(path)) for path in (sys.executable, folder / TOTARA_STATE, folder))
    totara = f"{python} -m sandbox totara --state {state} --port {port} &"
    return [totara, f"esrbridge doctor {address}", f"esrbridge plan {address}"]
