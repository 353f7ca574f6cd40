"""A trust with ESR, an LMS and a one-shot bridge between them, which is run only through its commands."""

import csv
import json
import socket
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import date, datetime, time, timedelta
from pathlib import Path

import yaml

from sandbox.esr.format import LAYOUTS, parse_day
from sandbox.own_feeds import write_own_feeds
from shared.common.clock import LONDON, FixedClock
from tests.acceptance.esr import ScriptedEsr
from tests.acceptance.sites import Site, open_simulated_site, open_site, wants_real_site
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database
from tests.support.serving import UNTHROTTLED
from tests.support.trust_settings import format_settings

VPD = "901"
CURRENT_VPD = ContextVar("vpd", default=VPD)
"""The running story's trust. Of stories that share a bridge, only the first has ``VPD``."""
FIRE, SAFEGUARDING, RESUSCITATION, LOCAL = "3100001", "3100002", "3100003", "3190001"
CERTIFICATIONS = {FIRE: ("FIRE", 2), SAFEGUARDING: ("SGA", 3), RESUSCITATION: ("RESUS", 1)}
"""Each competence's certification and its period in years, which is the same in ESR."""

BY_TITLE = {"Fire": FIRE, "Safeguarding": SAFEGUARDING, "Resuscitation": RESUSCITATION}

WHOLE_FOLDER_COMMANDS = ("once", "check")

STORY_DAYS = 15
"""A real site's clock cannot be set, so a story starts this many days ago and must end by today."""


class Trust:
    def __init__(
        self,
        folder: Path,
        site: Site,
        clock: FixedClock,
        vpd: str = VPD,
        beside: "Trust | None" = None,
        bridge_folder: Path | None = None,
    ):
        self.folder, self.lms, self.clock, self.vpd = bridge_folder or folder / "bridge", site, clock, vpd
        state = folder / (f"esr-{vpd}.sqlite" if beside else "esr.sqlite")
        self.esr = ScriptedEsr(state, vpd, clock, beside=beside and beside.esr)
        self.first_day = beside.first_day if beside else clock.today()
        self._trusts = beside._trusts if beside else []
        self.settings = {
            "mappings": [{"competence_id": key, "certification": name} for key, (name, _) in CERTIFICATIONS.items()],
            "compliance": {"esr_requirements": "ignored", "rules": [{"competence_id": key} for key in CERTIFICATIONS]},
        }
        """The trust's section of ``bridge.yaml``, as of the next night."""
        self.console_settings = beside.console_settings if beside else {}
        """The console's section, which all the trusts of a bridge share."""
        self.report = {}
        self._from_esr, self._to_esr = self.folder / vpd / "from-esr", self.folder / vpd / "to-esr"
        if all(trust.lms is not site for trust in self._trusts):
            for name, years in CERTIFICATIONS.values():
                site.add_certification(name, years)
        for path in (self._from_esr, self._to_esr):
            path.mkdir(parents=True, exist_ok=True)
        self._trusts.append(self)

    def add_trust(self, vpd: str, site: Site | None = None) -> "Trust":
        """Add a trust to this bridge, on this trust's site unless it is given one (the fixture ``another_site``)."""
        return Trust(self.folder.parent, site or self.lms, self.clock, vpd, beside=self)

    def serve_esr_from(self, outgoing: Path, incoming: Path) -> None:
        """Let ESR use a server's folders instead of the bridge's."""
        self._from_esr, self._to_esr = outgoing, incoming

    def move_to(self, folder: Path) -> None:
        """Give another bridge the settings, and point ESR and the commands at it."""
        folder.mkdir(exist_ok=True)
        self.folder = folder
        self._from_esr, self._to_esr = folder / self.vpd / "from-esr", folder / self.vpd / "to-esr"
        self.write_settings()

    def agree(self, other: "Trust", purpose: str, role: str = "", other_role: str = "") -> None:
        """Add both halves of an agreement to the two trusts' settings."""
        for trust, partner, own_role in ((self, other, role), (other, self, other_role)):
            half = {"trust": partner.vpd, "purpose": purpose} | ({"role": own_role} if own_role else {})
            trust.settings.setdefault("agreements", []).append(half)

    def account(self, person: str) -> str:
        """Return the idnumber that this trust gives a person's account."""
        return f"{self.vpd}-{person}"

    def write_register(self, rows: list[dict[str, object]]) -> None:
        """Save the trust's list of non-staff. A row's person ID is ``N-`` and its ``reference``."""
        path = self.folder / self.vpd / "from-trust" / "register.csv"
        path.parent.mkdir(exist_ok=True)
        with path.open("w", encoding="utf-8", newline="") as file:
            writer = csv.DictWriter(file, list(dict.fromkeys(column for row in rows for column in row)))
            writer.writeheader()
            writer.writerows(rows)

    def ago(self, days: int) -> date:
        """Return a day before the story began."""
        return self.first_day - timedelta(days=days)

    def employ(self) -> str:
        """Add an employee of ten years' standing to ESR, and return the person ID."""
        return self.esr.add_employee(self.ago(3650))

    def employ_team(self) -> tuple[str, str]:
        """Return a new employee and their manager, and have jobs written."""
        self.settings.setdefault("accounts", {})["jobs"] = True
        member, manager = self.employ(), self.employ()
        self.esr.edit_assignment(member, supervisor_person_id=manager, supervisor_assignment_id="")
        self.esr.edit_assignment(manager, supervisor_person_id="", supervisor_assignment_id="")
        return member, manager

    def run_nights(self, count: int = 1, *, esr_runs: bool = True, lms_is_up: bool = True) -> None:
        """Let each trust's ESR load what it was sent and write its file, and then run the bridge, once a night."""
        for _ in range(count):
            self.clock.set(datetime.combine(self.clock.today() + timedelta(days=1), time(6), LONDON))
            for trust in self._trusts if esr_runs else ():
                trust.run_esr()
            with socket.socket() as closed:
                closed.bind(("127.0.0.1", 0))
                outage = {} if lms_is_up else {"url": f"http://127.0.0.1:{closed.getsockname()[1]}"}
                self.write_settings(outage)
                report = self._run_bridge()
            for trust in self._trusts:
                trust.report = report

    def write_settings(self, lms_changes: dict[str, str] | None = None) -> None:
        """Write every trust's settings to ``bridge.yaml`` now. A trust's own ``lms`` section is used as it is."""
        sections = [
            {"vpd": trust.vpd, "lms": UNTHROTTLED | trust.lms.lms_settings | (lms_changes or {})} | trust.settings
            for trust in self._trusts
        ]
        self._save_settings(sections)

    def run(self, command: str, *options: object, code: int | None = 0):
        """Run a command on the bridge's folder at the story's time, and return the JSON that it prints."""
        if len(self._trusts) > 1 and command not in WHOLE_FOLDER_COMMANDS:
            options = (*options, "--trust", self.vpd)
        return run_command(self.folder, self.clock.now(), command, *options, code=code)

    def run_for_text(self, command: str, *options: object, code: int = 0) -> str:
        """Run a command for a story's only trust, and return its sentences, including those of a refusal."""
        environment = _build_environment(self.clock.now())
        return run_cli(*command.split(), self.folder, *options, code=code, env=environment).output

    def apply_mappings(self, *options: str, **content: object) -> None:
        """Apply a version of the mappings. By default it has those of ``bridge.yaml``."""
        draft = self.folder.parent / "mappings.yaml"
        draft.write_text(yaml.safe_dump({"mappings": self.settings["mappings"]} | content), encoding="utf-8")
        self.run("mappings import", draft, "--why", "agreed")
        self.run("mappings apply", "--why", "agreed", *options)

    def valid_until(self, person: str, competence_id: str) -> date | None:
        """Return the last day on which the compliance report counts a person as trained, unless it has passed."""
        return self.compliance().get((person, competence_id))

    def compliance(self) -> dict[tuple[str, str], date]:
        rows = self.run("reports compliance", "--list", "valid", "--format", "json")["rows"]
        return {
            (row["person_id"], BY_TITLE[row["requirement"].split()[0].strip(",")]): date.fromisoformat(
                row["expires_on"]
            )
            for row in rows
        }

    def people_needing_attention(self) -> set[str]:
        return {entry["person_id"] for entry in self.run("reconciliation list")}

    def received_by_esr(self) -> list[tuple[str, date | None]]:
        """Return the change reason and day of each record in the files for ESR. A withdrawal has no day."""
        received = []
        for path in sorted(self._to_esr.glob("*_CMP_*"), key=lambda file: file.name[-12:]):
            for fields in (line.split("~") for line in path.read_text("iso-8859-1").splitlines()):
                if fields[0] == "TCD":
                    received.append(("WITHDRAWAL", None))
                elif fields[0] == "TCA":
                    record = dict(zip(LAYOUTS["TCA"], fields[1:], strict=True))
                    received.append((record["change_reason"], parse_day(record["date_from"])))
        return received

    def run_esr(self) -> None:
        now = self.clock.now()
        self.esr.confirm_completions(self._to_esr, self._from_esr, now - timedelta(hours=8))
        if self.esr.write_requested(self._from_esr, now):
            return
        if self.esr.has_written_file():
            self.esr.write_changes(self._from_esr, now.date(), with_faults=False)
        else:
            self.esr.write_full(self._from_esr, now.date())

    def run_own_feeds(self, *, users: bool = False, day: date | None = None) -> list[str]:
        """Run the trust's own HR Import on a day's jobs in ESR, and with ``users`` its employees. Return the errors."""
        with tempfile.TemporaryDirectory() as folder:
            write_own_feeds(self.esr.inspect(), Path(folder), day or self.clock.today(), users=users)
            return self.lms.import_files(Path(folder), all_records=True)

    def _save_settings(self, sections: list[dict[str, object]]) -> None:
        settings = {"trusts": sections} | ({"console": self.console_settings} if self.console_settings else {})
        (self.folder / "bridge.yaml").write_text(format_settings(settings), encoding="utf-8")

    def _run_bridge(self):
        return self.run("once", "--json", code=None)


def run_command(folder: Path, now: datetime, command: str, *options: object, code: int | None = 0):
    """Run a command on a folder, and return the JSON that it prints."""
    result = run_cli(*command.split(), folder, *options, code=code, env=_build_environment(now))
    assert result.exit_code < 2, result.output
    try:
        return json.loads(result.stdout)
    except json.JSONDecodeError:
        raise AssertionError(f"`{command}` printed no JSON. Does it need --json?\n{result.output}") from None


def _build_environment(now: datetime) -> dict[str, str]:
    return {"ESRBRIDGE_NOW": now.astimezone(LONDON).strftime("%Y-%m-%dT%H:%M")}


def account(person: str) -> str:
    """Return the idnumber of a person's account."""
    return f"{CURRENT_VPD.get()}-{person}"


def add_years(day: date, years: int) -> date:
    return day.replace(year=day.year + years)


@contextmanager
def open_totara(folder: Path, *, simulated: bool = False) -> Iterator[tuple[Site, FixedClock]]:
    """Yield the real site if the environment names one, unless ``simulated``, and the story's clock."""
    is_real = wants_real_site() and not simulated
    first_day = datetime.now(LONDON).date() - timedelta(days=STORY_DAYS) if is_real else date(2026, 3, 10)
    clock = FixedClock(datetime.combine(first_day, time(12), LONDON))
    with (open_site if is_real else open_simulated_site)(folder, clock) as site:
        yield site, clock


@contextmanager
def open_trust(folder: Path, site_opener=None, *, simulated: bool = False) -> Iterator[Trust]:
    """Yield a trust with a bridge of its own, on Totara unless ``site_opener`` says otherwise."""
    with (
        site_opener(folder) if site_opener else open_totara(folder, simulated=simulated) as (site, clock),
        reuse_database(folder / "bridge"),
    ):
        yield Trust(folder, site, clock)
