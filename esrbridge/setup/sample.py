"""``esrbridge init --sample``: an invented trust, and a simulated Totara that it has been using for years."""

import shlex
import sys
from collections.abc import Mapping
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Final

from esrbridge.setup.answers import Answers
from esrbridge.setup.new_folder import write_folder
from sandbox.esr.inspector import EsrInspector
from sandbox.esr.system import SandboxEsr
from sandbox.established import add_certifications, run_own_import
from sandbox.products import create_totara_site
from sandbox.simulate import default_mappings
from sandbox.totara.site import SandboxTotara
from sandbox.totara.state import TotaraSettings
from shared.common.clock import LONDON

PEOPLE: Final = 100
ESR_STATE: Final = "sample-esr.sqlite"
TOTARA_STATE: Final = "sample-totara.sqlite"
REQUIRED_OF_ALL: Final = ("FIRE-2Y", "IG-1Y", "HSW-3Y")
LIFE_SUPPORT: Final = "RESUS-L1-1Y"
"""Required of clinical posts, and taught in seminars."""
COMPLETED: Final = ("FIRE-2Y", "IG-1Y", LIFE_SUPPORT, "FIRE-2Y", "HSW-3Y")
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
    esr = SandboxEsr(folder / ESR_STATE, answers.vpd)
    esr.populate(PEOPLE, today)
    esr.write_full(folder / answers.vpd / "from-esr", today)
    totara, records = create_totara_site(folder / TOTARA_STATE), esr.inspect()
    add_certifications(totara)
    staff = [records.person(person_id) for person_id in records.people("employee")]
    accounts = [_build_account(f"user{number}", person) for number, person in enumerate(staff) if number % 4]
    # Three match questions: only the names agree, a mistyped user name is someone else's, and two accounts fit.
    accounts[0] |= {"idnumber": "", "email": "learner@home.example"}
    accounts[1] |= {"firstname": "Morgan", "lastname": "Mockford", "email": "morgan.mockford@trust.example"}
    accounts[1] |= {"username": accounts[1]["idnumber"], "idnumber": ""}
    accounts.append(accounts[2] | {"username": "second-account", "idnumber": ""})
    for account in accounts:
        totara.add_user(**account)
    run_own_import(totara, records, today, users=False)
    _assign_audiences(totara, records, today)
    # Recent training that ESR does not have yet.
    for days_ago, (account, certification) in enumerate(zip(accounts[3:], COMPLETED, strict=False), start=1):
        completed_at = datetime.combine(today - timedelta(days=days_ago), time(12), LONDON)
        route = "class" if certification == LIFE_SUPPORT else "activity"
        totara.assign(account["username"], certification)
        totara.learner_studies(account["username"], certification, int(completed_at.timestamp()), route)


def _assign_audiences(totara: SandboxTotara, esr: EsrInspector, today: date) -> None:
    roles = {position["position_id"]: position["job_role"] for position in esr.records_on("POA", today)}
    for certification in REQUIRED_OF_ALL:
        totara.assign_group(certification, "post-holders", ",".join(roles))
    clinical = [position_id for position_id, role in roles.items() if role != "Administrator"]
    totara.assign_group(LIFE_SUPPORT, "post-holders", ",".join(clinical))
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
    paths = (sys.executable, folder / TOTARA_STATE, folder / ESR_STATE, folder)
    python, state, esr, address = (shlex.quote(str(path)) for path in paths)
    totara = f"{python} -m sandbox totara --state {state} --port {port} --jobs-from {esr} &"
    return [totara, f"esrbridge doctor {address}", f"esrbridge go-live plan {address}"]
