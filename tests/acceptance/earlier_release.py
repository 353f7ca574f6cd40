"""Trusts as stored format 2 left them, with the mistakes that it made.

The stories that release ran are in this file's history, at 987eba56.
"""

import json
from datetime import datetime
from pathlib import Path

import asyncpg

from tests.acceptance.trust import Trust
from tests.released.recordings import load_simulator, read_recording
from tests.support.embedded import keep_database_running

SIMULATORS = ("esr.sqlite", "totara.sqlite")

ECHOED, ECHOED_UNREAD, DELETED, ORDINARY, CORRECTED = (f"900000{number}" for number in range(1, 6))
FIRST_AGE, CORRECTED_AGE, OWN_AGE = 40, 405, 60

APPLICANT, LEAVER, HIRED_APPLICANT, RETURNER, HIRED_VOLUNTEER = (f"900000{number}" for number in range(1, 6))
VOLUNTEER = "N-V1"
MERGED = ((APPLICANT, HIRED_APPLICANT), (LEAVER, RETURNER), (VOLUNTEER, HIRED_VOLUNTEER))
"""Each person's earlier and current record."""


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
