"""Compare the first night, the first reconciliation and a quiet night with an earlier release, in one run.

Each release runs its own ``bench.reconcile`` on its own simulator. A quiet night is a later reconciliation.
"""

import argparse
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any, Final

from bench.reconcile import MAX_GROWTH, MAX_MEMORY_MIB
from bench.release import REPO_ROOT, prepare_release

BASELINE: Final = "e028b645"
PEOPLE: Final = 18_000
PHASES: Final = {"load": "first night", "first_check": "reconciliation", "later_check": "quiet night"}

_MEASURE: Final = """
import dataclasses, json, pathlib, sys, tempfile
from bench.reconcile import measure, start_servers
with tempfile.TemporaryDirectory() as folder:
    pathlib.Path(folder).chmod(0o755)
    with start_servers(pathlib.Path(folder)) as servers:
        print(json.dumps(dataclasses.asdict(measure(servers, int(sys.argv[1])))))
"""


def measure(tree: Path, python: Path | str, people: int) -> dict[str, Any]:
    """Return the costs of one release's phases."""
    environment = os.environ | {"PYTHONPATH": str(tree)}
    output = subprocess.check_output([python, "-c", _MEASURE, str(people)], cwd=tree, env=environment, text=True)
    return json.loads(output.splitlines()[-1])


def count_cpu_seconds(cost: dict[str, float]) -> float:
    return cost["cpu_seconds"] + cost["database_cpu_seconds"]


def main() -> None:
    """Print each goal with its figure. The exit code is 1 if one is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    parser.add_argument("--baseline", default=BASELINE)
    options = parser.parse_args()
    tree = prepare_release(options.baseline)
    earlier = measure(tree, tree / ".venv" / "bin" / "python", options.people)
    whole, tenth = (measure(REPO_ROOT, sys.executable, people) for people in (options.people, options.people // 10))
    goals = []
    for phase, name in PHASES.items():
        cost, before = whole[phase], earlier[phase]
        print(f"{name}: {json.dumps(cost)}\n  {options.baseline}: {json.dumps(before)}")
        goals += [
            (f"{name}: LMS calls, ratio", cost["calls"] / before["calls"], 1),
            (f"{name}: CPU with the database, ratio", count_cpu_seconds(cost) / count_cpu_seconds(before), 1),
            (f"{name}: peak MiB of a process", cost["peak_mib"], MAX_MEMORY_MIB),
            (f"{name}: CPU against a tenth", count_cpu_seconds(cost) / count_cpu_seconds(tenth[phase]), MAX_GROWTH),
        ]
    for name, value, limit in goals:
        print(f"{name:48}{value:9.2f}  goal: at most {limit:g}  {'met' if value <= limit else 'MISSED'}")
    raise SystemExit(0 if all(value <= limit for _, value, limit in goals) else 1)


if __name__ == "__main__":
    main()
