"""Benchmark CLI start-up: help against importing typer alone, and ``status`` against an idle run.

Measures the CPU time of whole processes. The commands alternate, so that machine load affects them equally.
"""

import os
import shutil
import statistics
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

ROUNDS = 9
PROGRAM = shutil.which("esrbridge", path=str(Path(sys.executable).parent)) or "esrbridge"

LIBRARY = "import typer alone"


def measure_cpu_seconds(*command: str) -> float:
    """Return the CPU seconds used by a command and the child processes it waited for."""
    before = os.times()
    subprocess.run(command, check=False, capture_output=True)
    after = os.times()
    return (after.children_user - before.children_user) + (after.children_system - before.children_system)


def main() -> None:
    with TemporaryDirectory() as temp_dir:
        folder = str(Path(temp_dir) / "demo")
        subprocess.run([PROGRAM, "demo", folder, "--people", "200"], check=True, capture_output=True)
        commands = {
            LIBRARY: (sys.executable, "-c", "import typer"),
            "esrbridge --help": (PROGRAM, "--help"),
            "esrbridge files list --help": (PROGRAM, "files", "list", "--help"),
            "esrbridge status FOLDER": (PROGRAM, "status", folder),
            "esrbridge once FOLDER, nothing to do": (PROGRAM, "once", folder, "--json"),
        }
        costs: dict[str, list[float]] = {name: [] for name in commands}
        for _ in range(ROUNDS):
            for name, command in commands.items():
                costs[name].append(measure_cpu_seconds(*command))
    library = statistics.median(costs[LIBRARY])
    print(f"CPU seconds: median of {ROUNDS} rounds (minimum), and ratio to importing typer")
    for name, samples in costs.items():
        median = statistics.median(samples)
        print(f"  {name:40} {median:6.2f} ({min(samples):.2f})  {median / library:5.1f}x")


if __name__ == "__main__":
    main()
