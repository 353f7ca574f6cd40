"""Compare an almost unchanged full file with the first one: the cost of a trust's monthly full file."""

import time
from typing import Any, Final

from bench.national import files
from bench.national.files import Written
from bench.national.servers.database import execute
from bench.national.servers.watching import until, watching
from bench.national.servers.world import AWAY, Servers, World, world
from bench.national.stages.whole import PATIENCE, VPD, desired, hand_in
from shared.accounting import Fate

_FATES: Final = "SELECT fates FROM ingest.files WHERE vpd = $1 AND name = $2 AND status = 'complete'"


def run(servers: Servers, records: int) -> dict[str, Any]:
    """Process a full file, then a second in which one record in a hundred differs."""
    people = files.people_for(records)
    with world(servers, {VPD: AWAY}) as bridge:
        bridge.start()
        written = [files.write_full(bridge.folder / "written", VPD, people, number) for number in (1, 2)]
        pids = {name: process.pid for name, process in bridge.processes.items()} | servers.pids()
        seconds, cpu = [], []
        for one in written:
            with watching(pids) as watch:
                start = time.perf_counter()
                hand_in(bridge, one)
                until("every line accounted for", PATIENCE, lambda one=one: bool(_fates(bridge, one)))
                seconds.append(until("everything desired", PATIENCE, lambda: desired(bridge, written[:1])) - start)
            cpu.append(watch.cpu)
            # PostgreSQL vacuums after this many new rows. In production it has weeks between full files.
            execute(servers.url(bridge.name), "VACUUM ANALYZE")
        fates = _fates(bridge, written[1])
        new = -(-people // files.SAME) * files.PER_PERSON
        if (fates[Fate.APPLIED], fates[Fate.UNCHANGED]) != (new, written[1].records - new):
            raise SystemExit(f"{new} records should be new, the others unchanged: {fates}")
    return {
        "records": written[1].records,
        "seconds": [round(one, 3) for one in seconds],
        "times as fast": round(seconds[0] / seconds[1], 2),
        "cpu seconds": cpu,
        "times less cpu": round(sum(cpu[0].values()) / sum(cpu[1].values()), 2),
    }


def _fates(bridge: World, one: Written) -> dict[int, int]:
    """Return the number of lines with each outcome; empty until the file is complete."""
    rows = bridge.ask(f"SELECT key, value FROM ({_FATES}) f, jsonb_each_text(f.fates)", one.vpd, one.path.name)
    return {int(key): int(value) for key, value in rows}
