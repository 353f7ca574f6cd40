"""``python -m bench.commands``: the fixed cost of commands on a folder, beside an earlier release.

Each release has its own trust on the simulated Totara. They take turns, so that the machine's load affects both alike.
"""

import argparse
import ctypes
import json
import os
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from datetime import datetime, time, timedelta
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import yaml

from bench.release import REPO_ROOT, prepare_release
from shared.common.clock import LONDON, FixedClock
from tests.acceptance.simulated_totara import open_simulated_site
from tests.acceptance.trust import FIRE, Trust

BASELINE_RELEASE: Final = "7635822a"
PEOPLE: Final = 20
PR_SET_CHILD_SUBREAPER: Final = 36

COUNTING_PROGRAM: Final = REPO_ROOT / "bench" / "round_trips.py"
CPU_SECONDS: Final = "processor seconds"


class Side:
    """A release, with a trust whose folder only that release opens."""

    def __init__(self, tree: Path, folder: Path, stack: ExitStack) -> None:
        self._programs = tree / ".venv" / "bin"
        clock = FixedClock(datetime(2026, 3, 10, 12, tzinfo=LONDON))
        self._trust = Trust(folder, stack.enter_context(open_simulated_site(folder, clock)), clock)
        self._people = [self._trust.employ() for _ in range(PEOPLE)]
        self._trust.write_settings()
        path = self._trust.folder / "bridge.yaml"
        settings = yaml.safe_load(path.read_text())
        del settings["trusts"][0]["format"]  # a baseline refuses the key
        path.write_text(yaml.safe_dump(settings))
        for _ in range(2):
            self._start_night()
            self._run("once", counts=False)

    def measure_round(self, number: int, *, counts: bool) -> Iterator[tuple[str, dict[str, float]]]:
        """Yield each command's round trips if ``counts``, or else its CPU seconds. Counting would add to those."""
        self._trust.esr.add(self._people[number % PEOPLE], FIRE, self._trust.ago(400 - number))
        self._start_night()
        yield "`once`, a night of one change", self._run("once", counts=counts)
        self._run("once", counts=False)  # reads back what that night wrote to the LMS
        yield "`once`, nothing to do", self._run("once", counts=counts)
        yield "`status`", self._run("status", counts=counts)

    def _start_night(self) -> None:
        clock = self._trust.clock
        clock.set(datetime.combine(clock.today() + timedelta(days=1), time(6), LONDON))
        self._trust.run_esr()

    def _run(self, command: str, *, counts: bool) -> dict[str, float]:
        # -P, or the benchmarks beside that program could hide a module of the release.
        program = [self._programs / "python", "-P", COUNTING_PROGRAM] if counts else [self._programs / "esrbridge"]
        now = f"{self._trust.clock.today()}T06:00"
        before = read_busy_seconds()
        result = subprocess.run(
            [*program, command, ".", "--now", now], cwd=self._trust.folder, capture_output=True, text=True, check=False
        )
        if result.returncode:
            raise SystemExit(f"`{command}` exited with {result.returncode}:\n{result.stdout}{result.stderr}")
        busy_seconds = read_busy_seconds() - before
        return json.loads(result.stderr.splitlines()[-1]) if counts else {CPU_SECONDS: busy_seconds}


def read_busy_seconds() -> float:
    """Return the CPU time of this process's descendants, which include the folder's PostgreSQL."""
    with suppress(ChildProcessError):
        while os.wait():
            pass
    times = os.times()
    return times.children_user + times.children_system


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m bench.commands", description=__doc__)
    parser.add_argument("--release", default=BASELINE_RELEASE, help="commit or tag to compare with (%(default)s)")
    parser.add_argument("--rounds", type=int, default=5, help="timed runs of each command (%(default)s)")
    options = parser.parse_args()
    trees = {options.release: prepare_release(options.release), "now": REPO_ROOT}
    # PostgreSQL detaches from the command that starts it. As its new parent, this process is told its CPU time.
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        raise SystemExit("this benchmark needs Linux")
    samples: dict[tuple[str, str], dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with ExitStack() as stack:
        sides = {
            name: Side(tree, Path(stack.enter_context(TemporaryDirectory())), stack) for name, tree in trees.items()
        }
        for number in range(options.rounds + 1):
            counts = number == options.rounds
            for name, side in reversed(sides.items()) if number % 2 else sides.items():
                for command, values in side.measure_round(number, counts=counts):
                    for measure, value in values.items():
                        samples[command, measure][name].append(value)
            print(".", end="", file=sys.stderr, flush=True)
    print(f"\n| Command | Measure | {options.release} | now | Ratio |\n|---|---|---:|---:|---:|")
    for (command, measure), by_side in samples.items():
        old, new = (median(by_side[name]) for name in trees)
        if old:
            print(f"| {command} | {measure} | {old:.3g} | {new:.3g} | {new / old:.2f} |")


if __name__ == "__main__":
    main()
