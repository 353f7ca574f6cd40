"""Measure tracing overhead: run the embedded loop on a full file, sampling 0 % and 1 % alternately.

The CPU time of the services' process is compared. Spans go to a collector in a separate process.
"""

import asyncio
import os
import statistics
import subprocess
import sys
import tempfile
import time
from datetime import date, datetime
from pathlib import Path

from esrbridge.embedded import open_bridge
from esrbridge.simulation import write_simulation
from shared.common.clock import FixedClock
from shared.config import load_config
from shared.messaging.tracing.tracer import TRACER

PEOPLE, ROUNDS, SHARE = 1_000, 5, 0.01

COLLECTOR = """
from http.server import BaseHTTPRequestHandler, HTTPServer
class Door(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.end_headers()
    def log_message(self, *_):
        pass
server = HTTPServer(("127.0.0.1", 0), Door)
print(server.server_port, flush=True)
server.serve_forever()
"""


async def measure_cpu_seconds(folder: Path, sample_rate: float) -> float:
    """Return the processor time of one run."""
    write_simulation(folder, trusts=1, people=PEOPLE, days=0, seed=1, start=date(2026, 3, 2))
    clock = FixedClock(datetime.fromisoformat("2026-03-02T06:00"))
    async with open_bridge(load_config(folder / "bridge.yaml"), folder, clock) as bridge:
        TRACER.start("bench", sample_rate)
        started = time.process_time()
        await bridge.until_idle()
        cpu_seconds = time.process_time() - started
        TRACER.stop()
    return cpu_seconds


def main() -> None:
    collector = subprocess.Popen([sys.executable, "-c", COLLECTOR], stdout=subprocess.PIPE, text=True)
    os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"] = f"http://127.0.0.1:{collector.stdout.readline().strip()}"
    ratios = []
    try:
        for number in range(ROUNDS + 1):
            cpu_seconds = {}
            for sample_rate in (0.0, SHARE) if number % 2 else (SHARE, 0.0):
                with tempfile.TemporaryDirectory() as folder:
                    cpu_seconds[sample_rate] = asyncio.run(measure_cpu_seconds(Path(folder), sample_rate))
            if number:  # the first round warms up
                ratios.append(cpu_seconds[SHARE] / cpu_seconds[0.0])
    finally:
        collector.kill()
        collector.wait()
    print(
        f"{SHARE:.0%} of traces kept: {statistics.median(ratios):.3f} times the processor time of none "
        f"({min(ratios):.3f} to {max(ratios):.3f} in {ROUNDS} rounds)"
    )


if __name__ == "__main__":
    main()
