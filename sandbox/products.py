"""Commands that run the Moodle and Totara simulators: ``python -m sandbox moodle|totara``."""

import argparse
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import uvicorn

from sandbox.catalogue import NATIONAL
from sandbox.esr.inspector import EsrInspector
from sandbox.established import run_own_import
from sandbox.moodle import http as moodle_http
from sandbox.moodle.site import TOKEN, SandboxMoodle
from sandbox.own_feeds import ORGANISATION_FRAMEWORK, POSITION_FRAMEWORK
from sandbox.totara import http as totara_http
from sandbox.totara.site import SandboxTotara
from sandbox.totara.state import TotaraSettings
from shared.common.clock import SystemClock
from shared.errors import ConfigurationError

KNOWN_USER_IDNUMBER: Final = "known-account"
"""Idnumber of an account that always exists, for ``lms.moodle.known_user``."""

CRON_SECONDS: Final = 60

ACCOUNT_TYPES: Final = ("TEMP", "PERM")


def add_commands(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    """Add the Moodle and Totara commands."""
    moodle = commands.add_parser("moodle", help="serve a Moodle site over HTTP", description=f"Its token is {TOKEN}.")
    moodle.set_defaults(run=_serve_moodle)
    moodle.add_argument("--plugin", action="store_true", help="set up the ESR Bridge plugin and the CSTF courses")
    client = TotaraSettings()
    totara = commands.add_parser(
        "totara",
        help="serve a Totara site's GraphQL API over HTTP",
        description=f"Its API client is {client.client_id}, with the secret {client.client_secret}.",
    )
    totara.set_defaults(run=_serve_totara)
    totara.add_argument("--jobs-from", type=Path, help="state file of the ESR whose jobs HR Import reads every minute")
    importing = commands.add_parser("hr-import", help="import the files in csv/ready into a Totara site")
    importing.set_defaults(run=_run_hr_import)
    importing.add_argument("--files", type=Path, required=True, help="folder containing csv/ready")
    importing.add_argument("--log", type=Path, required=True, help="log report to write")
    for command in (moodle, totara, importing):
        command.add_argument("--state", type=Path, required=True, help="SQLite state file")
    for command in (moodle, totara):
        command.add_argument("--port", type=int, required=True)
        command.add_argument("--host", default="127.0.0.1")


def create_moodle_site(state: Path) -> SandboxMoodle:
    """Create a Moodle site with a known account and the profile fields ``accounttype``, ``dob`` and ``nino``."""
    moodle = SandboxMoodle(state)
    if not any(account["idnumber"] == KNOWN_USER_IDNUMBER for account in moodle.accounts()):
        moodle.add_account(
            username="known",
            firstname="Known",
            lastname="Account",
            email="known@lms.example",
            idnumber=KNOWN_USER_IDNUMBER,
        )
        moodle.add_field("accounttype", "menu", options=ACCOUNT_TYPES)
        moodle.add_field("dob", "datetime")
        moodle.add_field("nino")
    return moodle


def create_totara_site(state: Path) -> SandboxTotara:
    """Create a Totara site with the standard profile fields and the frameworks ``ORGS`` and ``POSTS``."""
    is_new = not state.exists()
    totara = SandboxTotara(state, clock=time.time)
    if is_new:
        totara.define_field("accounttype", "menu", ACCOUNT_TYPES)
        totara.define_field("dob", "date")
        totara.define_field("nino", "text")
        totara.add_framework("organisation", ORGANISATION_FRAMEWORK)
        totara.add_framework("position", POSITION_FRAMEWORK)
    return totara


def _serve_moodle(args: argparse.Namespace) -> list[str]:
    moodle = create_moodle_site(args.state)
    if args.plugin and not moodle.plugin.is_installed():
        moodle.plugin.set_up()
        for competence in NATIONAL:
            if competence.certification:
                course = moodle.courses.add(competence.certification, shortname=competence.title)
                moodle.plugin.set_months(course, competence.months)
    uvicorn.run(moodle_http.create_app(moodle), host=args.host, port=args.port, log_level="warning")
    return []


def _serve_totara(args: argparse.Namespace) -> list[str]:
    if args.jobs_from and not args.jobs_from.is_file():
        raise ConfigurationError(f"{args.jobs_from} does not exist. Give --jobs-from a simulated ESR's state file.")
    totara = create_totara_site(args.state)
    threading.Thread(target=_run_scheduled_tasks, args=(totara, args.jobs_from), daemon=True).start()
    uvicorn.run(totara_http.create_app(totara), host=args.host, port=args.port, log_level="warning")
    return []


def _run_scheduled_tasks(totara: SandboxTotara, esr_state: Path | None) -> None:
    while True:
        time.sleep(CRON_SECONDS)
        if esr_state:
            run_own_import(totara, EsrInspector(esr_state), SystemClock().today(), users=False)
        totara.update_assignments()


def _run_hr_import(args: argparse.Namespace) -> Iterator[str]:
    totara = create_totara_site(args.state)
    totara.run_hr_import(args.files)
    totara.write_log_report(args.log)
    yield f"{len(totara.users())} accounts"
