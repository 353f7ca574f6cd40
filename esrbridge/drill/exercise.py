"""The drill: five incidents, a task sheet, and checks that an operator has resolved them.

Each incident has its own fictional trust, in one folder, with the business clock frozen. A seed selects the five kinds
and their numbers.
"""

import asyncio
import contextlib
import io
import json
import random
import shutil
import textwrap
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import typer
import yaml

from esrbridge.cli import app
from esrbridge.drill.accounts import Leavers, MistakenLeavers
from esrbridge.drill.completions import Refused, Silence
from esrbridge.drill.dead_letters import FailureBurst, PoisonRecord
from esrbridge.drill.files import MissingFile, TruncatedFullFile
from esrbridge.drill.incidents import Incident, Verdict
from esrbridge.drill.lms import TOKEN, TokenRejected
from esrbridge.drill.stage import LAST_NIGHT, MAIL, NOW, DrillTrust, at, read_trust_state
from esrbridge.embedded import Bridge
from esrbridge.once import CONFIG, with_bridge
from esrbridge.reports.report import collect_report
from shared.common.clock import FixedClock
from shared.errors import ConfigurationError

KINDS: Final[tuple[type[Incident], ...]] = (
    PoisonRecord,
    FailureBurst,
    MissingFile,
    TruncatedFullFile,
    Leavers,
    MistakenLeavers,
    Silence,
    Refused,
    TokenRejected,
)
INCIDENT_COUNT: Final = 5
FIRST_VPD: Final = 951
SELECTION_FILE: Final = "drill.json"
TASK_SHEET_FILE: Final = "TASKS.md"
"""Files in the drill folder: the selected incidents and the task sheet."""

IncidentVerdicts = list[tuple[Incident, Verdict]]


@dataclass(frozen=True, slots=True)
class IncidentSelection:
    """The incidents selected for a drill."""

    seed: int
    kinds: tuple[str, ...]

    @classmethod
    def of(cls, seed: int) -> "IncidentSelection":
        """Select incidents at random using the given seed."""
        rng = random.Random(seed)  # noqa: S311 - a game
        return cls(seed, tuple(kind.kind for kind in rng.sample(KINDS, INCIDENT_COUNT)))

    def incidents(self, folder: Path) -> list[Incident]:
        """Create the incidents, each in a separate trust."""
        known = {kind.kind: kind for kind in KINDS}
        return [
            known[kind](DrillTrust(folder, str(FIRST_VPD + index)), self.seed) for index, kind in enumerate(self.kinds)
        ]


def load_selection(folder: Path) -> IncidentSelection:
    """Return the incident selection stored in a folder. Raises ConfigurationError."""
    try:
        stored = json.loads((folder / SELECTION_FILE).read_text("utf-8"))
    except FileNotFoundError:
        raise ConfigurationError(f"no drill found in {folder}. Start one with: python -m esrbridge.drill") from None
    return IncidentSelection(stored["seed"], tuple(stored["kinds"]))


def begin(folder: Path, draw: IncidentSelection) -> None:
    """Recreate the folder and simulate the nights until the operator arrives."""
    if folder.exists():
        load_selection(folder)  # never delete a folder that is not a drill
        shutil.rmtree(folder)
    incidents = draw.incidents(folder)
    folder.mkdir(parents=True)
    (folder / SELECTION_FILE).write_text(json.dumps({"seed": draw.seed, "kinds": draw.kinds}), "utf-8")
    trusts = {"trusts": [item.section() for item in incidents]}
    (folder / CONFIG).write_text(yaml.safe_dump(trusts, sort_keys=False), "utf-8")
    for item in incidents:
        item.prepare()
        for name, content in item.mail():
            item.place.put(MAIL, name, content)
    clock = FixedClock(at(0, 6))

    async def simulate_nights(bridge: Bridge) -> dict[str, Any]:
        for night in range(LAST_NIGHT + 1):
            clock.set(at(night, 6, 30))
            for item in incidents:
                item.before_night(night)
                for name, content in item.night(night):
                    item.place.put("from-esr", name, content)
            await bridge.until_idle(at_once=False)
            clock.set(datetime.fromisoformat(NOW) if night == LAST_NIGHT else at(night, 18, 5))
            for item in incidents:
                item.place.open_totara(at(night, 7)).cron()
                item.afternoon(night)
            bridge.make_polls_due()
            await bridge.until_idle(at_once=False)
        return {}

    asyncio.run(with_bridge(folder, clock, simulate_nights))
    (folder / TASK_SHEET_FILE).write_text(render_task_sheet(folder, incidents), "utf-8")


def check(folder: Path) -> IncidentVerdicts:
    """Return every incident with its verdict."""
    incidents = load_selection(folder).incidents(folder)
    verdicts: IncidentVerdicts = []

    async def check_incidents(bridge: Bridge) -> dict[str, Any]:
        reports = (await collect_report(bridge))["trusts"]
        for incident in incidents:
            snapshot = await read_trust_state(bridge, incident.place, reports[incident.vpd])
            verdicts.append((incident, incident.check(snapshot)))
        return {}

    asyncio.run(with_bridge(folder, FixedClock(datetime.fromisoformat(NOW)), check_incidents))
    return verdicts


class Terminal:
    """The operator's shell, for the model solution. ``typed`` records each command."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.typed: list[str] = []

    def esrbridge(self, *arguments: str) -> Any:  # noqa: ANN401 - command output
        """Run a command and return its output.

        Raises ConfigurationError if the command cannot be run.
        """
        self.typed.append(" ".join(["esrbridge", *arguments]))
        argv = [str(self.folder) if argument == "FOLDER" else argument for argument in arguments]
        printed, errors = io.StringIO(), io.StringIO()
        with contextlib.redirect_stdout(printed), contextlib.redirect_stderr(errors):
            code = app(argv, standalone_mode=False)
        if code not in (None, 0, 1):
            raise ConfigurationError(f"esrbridge {' '.join(arguments)}: {errors.getvalue().strip()}")
        output = printed.getvalue()
        return json.loads(output) if output.startswith(("{", "[")) else output

    def copy_mail(self, vpd: str) -> None:
        """Copy the files mailed to the operator into the trust's ``from-esr`` folder."""
        self.typed.append(f"cp FOLDER/{MAIL}/{vpd}/* FOLDER/{vpd}/from-esr/")
        for path in sorted((self.folder / MAIL / vpd).iterdir()):
            shutil.copy(path, self.folder / vpd / "from-esr" / path.name)

    def renew_secret(self, vpd: str) -> None:
        """Replace the trust's token with the one sent to the operator."""
        secret_file = DrillTrust(self.folder, vpd).secret_file
        self.typed.append(f"cp FOLDER/{MAIL}/{vpd}/{TOKEN} FOLDER/{secret_file}")
        shutil.copy(self.folder / MAIL / vpd / TOKEN, self.folder / secret_file)


def solve(folder: Path) -> list[str]:
    """Resolve every incident by following the runbook; return the commands used."""
    shell = Terminal(folder)
    for item in load_selection(folder).incidents(folder):
        item.solve(shell)
    return shell.typed


def render_task_sheet(folder: Path, incidents: Sequence[Incident]) -> str:
    """Return the task sheet."""
    tasks = "\n\n".join(
        f"## {index}. Trust {item.vpd}\n\n{textwrap.fill(item.task(), 100)}" for index, item in enumerate(incidents, 1)
    )
    return f"""# The drill

The clock is fixed at 11:00 on Monday 9 March 2026. You run a bridge for {len(incidents)} trusts, and each has
an incident. Resolve them using the runbook in docs/runbook.md. Files that others have sent you are in mail/.

    export ESRBRIDGE_NOW={NOW}
    esrbridge status {folder}              or any other esrbridge command, with {folder} as the target
    python -m esrbridge.console {folder} --now {NOW}     the console, at http://127.0.0.1:8106

Give a reason for each action. To see what is left to do, run `python -m esrbridge.drill {folder} --check`.

{tasks}
"""


def print_verdicts(verdicts: IncidentVerdicts) -> None:
    """Print each incident's verdict and checks."""
    for item, verdict in verdicts:
        typer.echo(f"Trust {item.vpd}: {'resolved' if verdict.cleared else 'NOT resolved'}")
        for passed, message in verdict.points:
            typer.echo(f"  {'yes' if passed else 'NO '}  {message}")
    typer.echo(f"{sum(verdict.cleared for _, verdict in verdicts)} of {len(verdicts)} incidents resolved.")
