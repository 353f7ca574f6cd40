"""``python -m bench.learning_release``: the learning team's pages, beside an earlier release.

Each release runs its own ``bench.learning`` on a trust of its own. They take turns, so that the machine's load affects
both alike.
"""

import argparse
import re
import subprocess
import tempfile
from collections import defaultdict
from pathlib import Path
from statistics import median
from typing import Final

from bench.learning import GOAL_PEOPLE
from bench.release import BASELINE_RELEASE, REPO_ROOT, prepare_release

_ROW: Final = re.compile(r"^(?P<page>.{32}) *\d+ +(?P<median>\d+) +\d+ ", re.MULTILINE)
"""Every release prints a page's name, and then its first, median and 95th-percentile times."""


def time_pages(tree: Path, folder: Path, people: int, only: str) -> dict[str, float]:
    """Return the median milliseconds of each page that a release has."""
    options = [f"--folder={folder}", f"--people={people}", f"--only={only}"]
    command = [tree / ".venv" / "bin" / "python", "-m", "bench.learning", *options]
    output = subprocess.check_output(command, cwd=tree, text=True)
    return {row["page"].strip(): float(row["median"]) for row in _ROW.finditer(output)}


def main() -> None:
    """Print the pages that both releases have."""
    parser = argparse.ArgumentParser(prog="python -m bench.learning_release", description=__doc__)
    parser.add_argument("--release", default=BASELINE_RELEASE, help="commit or tag to compare with (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each side (%(default)s)")
    parser.add_argument("--people", type=int, default=GOAL_PEOPLE, help="people in the trust")
    parser.add_argument("--folder", type=Path, help="keep the seeded trusts here, and reuse those that exist")
    parser.add_argument("--only", default="", help="time only pages whose name contains this")
    options = parser.parse_args()
    trees = {options.release: prepare_release(options.release), "now": REPO_ROOT}
    samples: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory() as temporary:
        Path(temporary).chmod(0o755)  # PostgreSQL may run as another user
        parent = (options.folder or Path(temporary)).resolve()
        for number in range(options.rounds):
            for name, tree in reversed(trees.items()) if number % 2 else trees.items():
                for page, milliseconds in time_pages(tree, parent / name, options.people, options.only).items():
                    samples[page][name].append(milliseconds)
    print(f"| Page, median ms | {options.release} | now | Ratio |\n|---|---:|---:|---:|")
    for page, by_side in samples.items():
        if len(by_side) == len(trees):
            old, new = (median(by_side[name]) for name in trees)
            print(f"| {page} | {old:.0f} | {new:.0f} | {new / old:.2f} |")


if __name__ == "__main__":
    main()
