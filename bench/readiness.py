"""``python -m bench.readiness``: a readiness report, beside the plan of the same people from a full file.

Each side is one command on a new folder. The plan reads the Totara simulator, which runs in this process. The report
reads the same accounts and completions from exports, or from that simulator. Memory is the command's peak resident
size, without its PostgreSQL.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, datetime
from pathlib import Path
from typing import Final

from bench.national import files
from bench.national.servers.deployment import TOKEN
from bench.national.servers.monitoring import monitor_processes
from bench.plan import NEW_ONE_IN, PEOPLE, create_site, invent_names
from bench.reconcile import VPD
from bench.release import prepare_release
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from shared.common.clock import LONDON
from shared.esr import load_profile, read_records
from shared.formats.spreadsheets import Sheet, write_csv, write_xlsx
from tests.support.serving import serve_app

MAX_RATIO: Final = 1.5
MAX_MIB: Final = 300
SIDES: Final = ("plan", "csv", "xlsx", "connection")
IN_LMS_ONE_IN: Final = 3
"""The LMS has one in this many of ESR's achievements too."""

_HEADINGS: Final = {
    "staff": ("Employee Number", "Last Name", "First Name", "Date of Birth", "NI Number", "Email", "Ward", "Position"),
    "competences": ("Employee Number", "Competence Name", "Date Achieved", "Expiry Date"),
    "lms-users": ("Username", "ID number", "First name", "Last name", "Email address"),
    "lms-completions": ("Username", "Certification ID Number", "Certification Name", "Completion Date", "Expiry Date"),
}
_PERSON_COLUMNS: Final = ("employee_number", "last_name", "first_name", "date_of_birth", "ni_number", "office_email")


@dataclass(frozen=True, slots=True)
class Run:
    """The figures and the output of one command."""

    seconds: float
    cpu_seconds: float
    peak_mib: float
    output: str


def write_spreadsheets(folder: Path, full_file: Path, site: SandboxTotara) -> None:
    """Give the site some of the full file's training, and write what both hold as CSV files and workbooks."""
    tables: dict[str, list[Sequence[object]]] = {option: [] for option in _HEADINGS}
    subjects = {subject.competence_id: subject for subject in files.SUBJECTS}
    indexes: dict[str, int] = {}
    for line, record in enumerate(read_records(full_file, load_profile("esr-cstf"))):
        if record.code not in ("PRA", "CMA"):
            continue
        fields = record.fields
        index = indexes.setdefault(fields["person_id"], len(indexes))
        number, username = files.make_employee_number(index), f"u{index}"
        if record.code == "PRA":
            ward = f"Invented Ward {index % files.ORGANISATIONS}"
            tables["staff"].append([*map(fields.get, _PERSON_COLUMNS), ward, "Staff Nurse"])
            if index % NEW_ONE_IN:
                names = (fields.get("first_name"), fields["last_name"])
                tables["lms-users"].append((username, number, *names, f"{username}@trust.example"))
            continue
        subject = subjects[fields["competence_id"]]
        achieved = date.fromisoformat(fields["date_from"])
        expires = achieved.replace(year=achieved.year + subject.months // 12)
        tables["competences"].append((number, subject.name, achieved, expires))
        if subject.certification and index % NEW_ONE_IN and line % IN_LMS_ONE_IN == 0:
            tables["lms-completions"].append((username, subject.certification, subject.title, achieved, expires))
            noon = datetime.fromisoformat(f"{achieved}T12:00").replace(tzinfo=LONDON)
            site.learner_completes(username, subject.certification, int(noon.timestamp()))
    for option, rows in tables.items():
        (folder / f"{option}.csv").write_bytes(write_csv([_HEADINGS[option], *rows]))
        (folder / f"{option}.xlsx").write_bytes(write_xlsx([Sheet(option, _HEADINGS[option], rows)]))


def prepare_side(folder: Path, side: str, url: str, client_id: str) -> list[str]:
    """Give a side's folder the mappings that all sides use, and return its command's arguments."""
    graphql = {"client_id": client_id, "client_secret_file": "../secret"}
    lms = {"driver": "totara-plugin", "url": url, "graphql": graphql, "calls_per_minute": 10**6, "timeout_seconds": 300}
    accounts = {"link": {"by": "auto"}, "owners": {"idnumber": "lms"}}
    trust = files.build_trust_section(VPD, lms) | {"mode": "plan", "accounts": accounts}
    if side == "plan":
        (folder / side / "bridge.yaml").write_text(json.dumps({"trusts": [trust]}))
        return ["go-live", "plan", side, "--xlsx=plan.xlsx", "--reveal"]
    (folder / side).mkdir()
    (folder / side / "mappings.yaml").write_text(json.dumps({"mappings": trust["mappings"]}))
    if side != "connection":
        return ["go-live", "readiness", side, *(f"--{option}={option}.{side}" for option in _HEADINGS)]
    connection = ["--lms=totara", f"--lms-url={url}", f"--client-id={client_id}", "--lms-secret-file=secret"]
    return ["go-live", "readiness", side, "--staff=staff.csv", "--competences=competences.csv", *connection]


def measure(folder: Path, arguments: Sequence[str], python: str = sys.executable) -> Run:
    """Run a command to its end."""
    command = [python, "-m", "esrbridge.cli", *arguments]
    environment = os.environ | {"ESRBRIDGE_NOW": files.NOW}
    started, before = time.perf_counter(), os.times()
    with (
        subprocess.Popen(command, cwd=folder, env=environment, stdout=subprocess.PIPE, text=True) as process,
        monitor_processes({"command": process.pid}) as usage,
    ):
        output, _ = process.communicate()
    if process.returncode:
        raise SystemExit(f"{arguments[1]} failed:\n{output}")
    cpu_seconds = os.times().children_user - before.children_user
    return Run(time.perf_counter() - started, cpu_seconds, usage.peaks()["command"], output)


def read_counts(run: Run) -> list[str]:
    """Return the numbers of links, new accounts and certifications, on which all sides must agree."""
    labels = ("Links to existing|People matched", "New accounts|People without an", "Certifications|Valid training")
    return [re.findall(rf"([\d,]+)  (?:{label})", run.output)[0] for label in labels]


def measure_sides(people: int, sides: Sequence[str], python: str = sys.executable) -> dict[str, Run]:
    """Invent a trust and its site, and run each side on them."""
    names = invent_names(people)
    runs = {}
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)  # PostgreSQL may run as another user
        (folder / "secret").write_text(TOKEN)
        site = create_site(folder / "totara.sqlite", names)
        write_spreadsheets(folder, files.write_full(folder / "plan", VPD, people, names=names).path, site)
        with serve_app(create_app(site)) as url:
            for side in sorted(sides, key=lambda side: side == "plan"):  # it leaves its links in the site
                runs[side] = measure(folder, prepare_side(folder, side, url, site.settings.client_id), python)
    return runs


def compare_plans(run: Run, release: str, people: int) -> None:
    """Make the same plan with a release, and print this tree's figures as shares of its."""
    python = prepare_release(release) / ".venv" / "bin" / "python"
    old = measure_sides(people, ["plan"], str(python))["plan"]
    if read_counts(old) != read_counts(run):
        raise SystemExit(f"the plans disagree: {read_counts(old)} and {read_counts(run)}")
    print(f"plan of {release}: {old.seconds:.0f} s ({old.cpu_seconds:.0f} s of processor), {old.peak_mib:.0f} MiB")
    cpu_share = run.cpu_seconds / old.cpu_seconds
    memory_share = run.peak_mib / old.peak_mib
    print(f"now: {cpu_share:.2f} of its processor time, and {memory_share:.2f} of its memory")


def main() -> None:
    """Print each side's figures. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    parser.add_argument("--only", nargs="+", choices=SIDES, default=SIDES)
    parser.add_argument("--release", help="also make the plan with this commit or tag")
    options = parser.parse_args()
    if options.release and "plan" not in options.only:
        parser.error("--release needs the side plan")
    runs = measure_sides(options.people, options.only)
    if options.release:
        compare_plans(runs["plan"], options.release, options.people)
    is_met = True
    for side, run in runs.items():
        ratio = run.seconds / runs["plan"].seconds if "plan" in runs else None
        share = f", {ratio:.2f} of the plan" if ratio else ""
        print(f"{side}: {run.seconds:.0f} s ({run.cpu_seconds:.0f} s of processor), {run.peak_mib:.0f} MiB{share}")
        is_met &= (ratio or 0) <= MAX_RATIO and run.peak_mib <= MAX_MIB
    counts = {side: tuple(read_counts(run)) for side, run in runs.items()}
    if len(set(counts.values())) > 1:
        raise SystemExit(f"the sides disagree: {counts}")
    time_goal = f" and {MAX_RATIO} of the plan" if "plan" in runs else ""
    print(f"goal: at most {MAX_MIB} MiB{time_goal}: {'met' if is_met else 'MISSED'}")
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
