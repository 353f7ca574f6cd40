"""Trusts as stored format 2 left them, with the mistakes that it made.

Each was recorded by running that release: ``python -m tests.acceptance.earlier_release ITS_ESRBRIDGE STORY``.
"""

import json
import subprocess
import sys
import tempfile
from datetime import datetime, timedelta
from pathlib import Path

import asyncpg
import yaml

from tests.acceptance.trust import FIRE, LOCAL, SAFEGUARDING, Trust, account, open_trust
from tests.released.recordings import dump_database, dump_simulator, load_simulator, read_recording, write_recording
from tests.support.embedded import keep_database_running

SIMULATORS = ("esr.sqlite", "totara.sqlite")

ECHOED, ECHOED_UNREAD, DELETED, ORDINARY, CORRECTED = (f"900000{number}" for number in range(1, 6))
FIRST_AGE, CORRECTED_AGE, OWN_AGE = 40, 405, 60

APPLICANT, LEAVER, HIRED_APPLICANT, RETURNER, HIRED_VOLUNTEER = (f"900000{number}" for number in range(1, 6))
VOLUNTEER = "N-V1"
MERGED = ((APPLICANT, HIRED_APPLICANT), (LEAVER, RETURNER), (VOLUNTEER, HIRED_VOLUNTEER))
"""Each person's earlier and current record."""


def run_corrections(trust: Trust) -> None:
    elements = {trust.employ(): "" for _ in range(5)}
    for person in elements:
        elements[person] = trust.esr.add(person, FIRE, trust.ago(FIRST_AGE))
    trust.esr.add(ORDINARY, LOCAL, trust.ago(FIRST_AGE))
    trust.run_nights()
    trust.lms.complete(account(ORDINARY), "RESUS", trust.ago(OWN_AGE))
    trust.esr.edit(elements[ECHOED_UNREAD], date_from=trust.ago(CORRECTED_AGE))
    trust.run_nights(2)
    for person in (ECHOED, CORRECTED):
        trust.esr.edit(elements[person], date_from=trust.ago(CORRECTED_AGE))
    trust.esr.delete(elements[DELETED])
    trust.run_nights()
    trust.esr.add(ECHOED, LOCAL, trust.ago(FIRST_AGE))  # any later change to the person set off the echo
    trust.run_nights(2)


def run_merges(trust: Trust) -> None:
    trust.esr.accept_earlier_training()
    trust.esr.add_applicant(trust.clock.today() + timedelta(days=3))
    trust.employ()
    trust.write_register(
        [{"reference": "V1", "kind": "volunteer", "first_name": "Sam", "last_name": "Maiden", "start": "2020-01-01"}]
    )
    for person in (APPLICANT, LEAVER):
        trust.esr.add(person, SAFEGUARDING, trust.ago(FIRST_AGE))
    trust.run_nights()
    for earlier, _ in MERGED:
        trust.lms.complete(account(earlier), "FIRE", trust.ago(OWN_AGE))
    trust.run_nights()
    trust.esr.terminate(LEAVER, trust.clock.today())
    for earlier in (APPLICANT, LEAVER, ""):
        trust.esr.add_employee(trust.clock.today(), same_person_as=earlier)
    trust.esr.add(RETURNER, SAFEGUARDING, trust.ago(FIRST_AGE))  # entered again by hand
    trust.run_nights()
    for pair in MERGED:
        trust.run("people same", *pair, "--why", "checked with recruitment")
    for _, current in MERGED:
        trust.lms.complete(account(current), "RESUS", trust.clock.today())
    trust.run_nights(2)


def run_leaver(trust: Trust) -> None:
    for _ in range(3):
        trust.employ()
    trust.run_nights()
    trust.esr.terminate(LEAVER, trust.clock.today())
    trust.run_nights(3)


STORIES = {"corrections": run_corrections, "merges": run_merges, "leaver": run_leaver}


async def load_bridge(folder: Path, story: str) -> None:
    """Fill the empty database of the bridge in ``folder``."""
    with keep_database_running(folder) as server:
        connection = await asyncpg.connect(server.url)
        await connection.execute(_read_recording(story)["bridge"])
        await connection.close()


def load_simulators(trust: Trust, story: str) -> None:
    """Put ESR, Totara and the clock where the recording ended."""
    recording = _read_recording(story)
    trust.clock.set(datetime.fromisoformat(recording["now"]))
    for name in SIMULATORS:
        load_simulator(trust.folder.parent / name, recording[name])


def _read_recording(story: str):
    return json.loads(read_recording("format-2", f"{story}.json"))


def _dump_simulator(path: Path):
    tables = dump_simulator(path)
    for name in ("plugin_day", "plugin_status"):  # that release's plugin did not note what it wrote
        for row in tables.get(name, ()):
            row["origin"] = ""
    return tables


def _remove_defaults(path: Path) -> None:
    """That release refuses the key."""
    settings = yaml.safe_load(path.read_text("utf-8"))
    for trust in settings["trusts"]:
        trust.pop("defaults", None)
    path.write_text(yaml.safe_dump(settings), encoding="utf-8")


def _record(program: str, story: str) -> None:
    with tempfile.TemporaryDirectory() as place:
        folder = Path(place)
        folder.chmod(0o755)
        with open_trust(folder, simulated=True) as trust, keep_database_running(trust.folder) as server:

            def run_earlier_release(command, *options, **_):
                _remove_defaults(trust.folder / "bridge.yaml")
                now = f"{trust.clock.today()}T06:00"
                subprocess.run([program, *command.split(), trust.folder, *options, "--now", now], check=False)

            trust.run = run_earlier_release
            STORIES[story](trust)
            recording = {name: _dump_simulator(folder / name) for name in SIMULATORS}
            recording |= {"bridge": dump_database(trust.folder, server.url), "now": trust.clock.now().isoformat()}
    write_recording("format-2", f"{story}.json", json.dumps(recording))


if __name__ == "__main__":
    _record(*sys.argv[1:])
