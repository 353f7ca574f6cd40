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
from esrbridge.drill.accounts import Leavers, Mistaken
from esrbridge.drill.completions import Refused, Silence
from esrbridge.drill.files import Gap, Half
from esrbridge.drill.incidents import Incident, Verdict
from esrbridge.drill.letters import Burst, Poison
from esrbridge.drill.lms import SECRETS, TOKEN, Barred
from esrbridge.drill.stage import LAST_NIGHT, MAIL, NOW, Place, at, look
from esrbridge.embedded import Bridge
from esrbridge.once import CONFIG, with_bridge
from esrbridge.reports.report import collect
from services.console.dead_letters.checking import forget_profiles
from shared.clock import FixedClock
from shared.errors import ConfigurationError

KINDS: Final[tuple[type[Incident], ...]] = (Poison, Burst, Gap, Half, Leavers, Mistaken, Silence, Refused, Barred)
DRAWN: Final = 5
FIRST_VPD: Final = 951
DRAW: Final = "drill.json"
SHEET: Final = "TASKS.md"
"""Files in the drill folder: the selected incidents and the task sheet."""

Cleared = list[tuple[Incident, Verdict]]


@dataclass(frozen=True, slots=True)
class Draw:
    """The incidents selected for a drill."""

    seed: int
    kinds: tuple[str, ...]

    @classmethod
    def of(cls, seed: int) -> "Draw":
        """Draw incidents by a seed."""
        dice = random.Random(seed)  # noqa: S311 - a game
        return cls(seed, tuple(kind.kind for kind in dice.sample(KINDS, DRAWN)))

    def incidents(self, folder: Path) -> list[Incident]:
        """Return the incidents, each in a trust of its own."""
        known = {kind.kind: kind for kind in KINDS}
        return [known[kind](Place(folder, str(FIRST_VPD + place)), self.seed) for place, kind in enumerate(self.kinds)]


def drawn_in(folder: Path) -> Draw:
    """Return the incident selection stored in a folder. Raises ConfigurationError."""
    try:
        said = json.loads((folder / DRAW).read_text("utf-8"))
    except FileNotFoundError:
        raise ConfigurationError(f"{folder} holds no drill; begin one with: python -m esrbridge.drill") from None
    return Draw(said["seed"], tuple(said["kinds"]))


def begin(folder: Path, draw: Draw) -> None:
    """Recreate the folder and simulate the nights until the operator arrives."""
    if folder.exists():
        drawn_in(folder)  # never delete a folder that is not a drill
        shutil.rmtree(folder)
    incidents = draw.incidents(folder)
    folder.mkdir(parents=True)
    (folder / DRAW).write_text(json.dumps({"seed": draw.seed, "kinds": draw.kinds}), "utf-8")
    trusts = {"trusts": [one.section() for one in incidents]}
    (folder / CONFIG).write_text(yaml.safe_dump(trusts, sort_keys=False), "utf-8")
    for one in incidents:
        one.prepare()
        for name, content in one.mail():
            one.place.put(MAIL, name, content)
    clock = FixedClock(at(0, 6))

    async def live(bridge: Bridge) -> dict[str, Any]:
        for night in range(LAST_NIGHT + 1):
            clock.set(at(night, 6, 30))
            for one in incidents:
                one.happens(night)
            _deliver(incidents, "from-esr", night)
            await bridge.until_idle(at_once=False)
            if night == LAST_NIGHT:
                clock.set(datetime.fromisoformat(NOW))
            else:
                clock.set(at(night, 18, 5))
                _deliver(incidents, "from-lms", night)
            await bridge.until_idle(at_once=False)
        return {}

    asyncio.run(with_bridge(folder, clock, live))
    (folder / SHEET).write_text(sheet(folder, incidents), "utf-8")


def _deliver(incidents: Sequence[Incident], inbox: str, night: int) -> None:
    for one in incidents:
        for name, content in one.night(night) if inbox == "from-esr" else one.afternoon(night):
            one.place.put(inbox, name, content)


def check(folder: Path) -> Cleared:
    """Return every incident with its verdict."""
    incidents = drawn_in(folder).incidents(folder)
    found: Cleared = []

    async def judge(bridge: Bridge) -> dict[str, Any]:
        reports = (await collect(bridge))["trusts"]
        for incident in incidents:
            seen = await look(bridge, incident.place, reports[incident.vpd])
            found.append((incident, incident.check(seen)))
        return {}

    asyncio.run(with_bridge(folder, FixedClock(datetime.fromisoformat(NOW)), judge))
    return found


class Terminal:
    """The operator's shell, for the model solution. ``typed`` records each command."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.typed: list[str] = []

    def esrbridge(self, *arguments: str) -> Any:  # noqa: ANN401 - what the command prints
        """Run a command; return what it prints. Raises ConfigurationError when it could not run."""
        self.typed.append(" ".join(["esrbridge", *arguments]))
        forget_profiles()
        given = [str(self.folder) if one == "FOLDER" else one for one in arguments]
        printed, told = io.StringIO(), io.StringIO()
        with contextlib.redirect_stdout(printed), contextlib.redirect_stderr(told):
            code = app(given, standalone_mode=False)
        if code not in (None, 0, 1):
            raise ConfigurationError(f"esrbridge {' '.join(arguments)}: {told.getvalue().strip()}")
        said = printed.getvalue()
        return json.loads(said) if said.startswith(("{", "[")) else said

    def copy_mail(self, vpd: str) -> None:
        """Copy what was sent to the operator into the trust's ``from-esr``."""
        self.typed.append(f"cp FOLDER/{MAIL}/{vpd}/* FOLDER/{vpd}/from-esr/")
        for path in sorted((self.folder / MAIL / vpd).iterdir()):
            shutil.copy(path, self.folder / vpd / "from-esr" / path.name)

    def renew_secret(self, vpd: str) -> None:
        """Put the token that was sent to the operator where the trust's old one stands."""
        self.typed.append(f"cp FOLDER/{MAIL}/{vpd}/{TOKEN} FOLDER/{SECRETS}/lms-{vpd}")
        shutil.copy(self.folder / MAIL / vpd / TOKEN, self.folder / SECRETS / f"lms-{vpd}")


def solve(folder: Path) -> list[str]:
    """Clear every incident as the runbook says; return what was typed."""
    shell = Terminal(folder)
    for one in drawn_in(folder).incidents(folder):
        one.solve(shell)
    return shell.typed


def sheet(folder: Path, incidents: Sequence[Incident]) -> str:
    """Return the task sheet."""
    tasks = "\n\n".join(
        f"## {place}. Trust {one.vpd}\n\n{textwrap.fill(one.task(), 100)}" for place, one in enumerate(incidents, 1)
    )
    return f"""# The drill

It is Monday, 9 March 2026, 11:00, and stays so. You operate a bridge of {len(incidents)} trusts; something has
gone wrong in each. Clear it, by what docs/operating.md says ("Runbook"). What others have sent you lies in mail/.

    export ESRBRIDGE_NOW={NOW}
    esrbridge status {folder}              and every other command of esrbridge, with {folder} as its target
    python -m esrbridge.console {folder} --now {NOW}     the pages, on http://127.0.0.1:8106

The pages and a command cannot work on the folder at the same time: end the one before the other.
Are you done? `python -m esrbridge.drill {folder} --check` tells, and why not. Give reasons for what you do.

{tasks}
"""


def show(found: Cleared) -> None:
    """Print each incident's verdict and checks."""
    for one, verdict in found:
        typer.echo(f"Trust {one.vpd}: {'cleared' if verdict.cleared else 'NOT cleared'}")
        for holds, sentence in verdict.points:
            typer.echo(f"  {'yes' if holds else 'NO '}  {sentence}")
    typer.echo(f"{sum(verdict.cleared for _, verdict in found)} of {len(found)} incidents are cleared.")
