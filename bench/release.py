"""``python -m bench.release``: compare an earlier release with the working tree on the same records.

The two alternate within one run. Each runs its own ``bench.national`` with its own environment, servers and
verification, so only released code is measured. The result format is the same in every release. Ratios are compared
because the machine's speed varies from minute to minute, but little between consecutive runs.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any, Final

from bench import sizing
from bench.national.report import DOCUMENT, format_machine
from bench.national.sizes import RESULTS
from bench.sizing import Cost

REPO_ROOT: Final = Path(__file__).parents[1]
BASELINE_RELEASE: Final = "6c26fc92"
"""The latest commit with a compatibility promise. The first is efb387d."""

PYTHON: Final = Path(sys.executable).resolve()
"""Both sides run on this interpreter, because two builds of one Python version can differ by a fifth in speed."""
PACKAGES: Final = ("esrbridge", "sandbox", "services", "shared")

BEGIN: Final = "<!-- compared: written by `make bench-release`, not by hand -->"
END: Final = "<!-- end of compared -->"

Results = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Figure:
    """A figure to compare. ``extract`` reads it from the results of a run."""

    stage: str
    label: str
    extract: Callable[[Results], float]
    less_is_better: bool = False


def _cpu_per_record(results: Results, *names: str) -> float:
    """Return the CPU microseconds per record of the named processes, or of all of them."""
    run = results["alone"]
    used = run["cpu seconds"]
    return float(sum(used[name] for name in names or used) / run["records"] * 1e6)


FIGURES: Final = (
    Figure("alone", "records a second, the whole", lambda results: results["alone"]["per second"]),
    Figure("alone", "µs of processor time a record", _cpu_per_record, less_is_better=True),
    Figure("alone", "of that, RabbitMQ", lambda results: _cpu_per_record(results, "rabbitmq"), less_is_better=True),
    Figure("alone", "of that, PostgreSQL", lambda results: _cpu_per_record(results, "postgres"), less_is_better=True),
    *(
        Figure(
            "alone",
            f"of that, `{name}`",
            lambda results, name=name: _cpu_per_record(results, name),
            less_is_better=True,
        )
        for name in ("ingest", "people", "competency", "outbound", "console")
    ),
    Figure(
        "alone",
        "MiB of the largest process",
        lambda results: _largest_process_mib(results["alone"]),
        less_is_better=True,
    ),
    Figure("latency", "ms for a changes file, median", lambda results: results["latency"]["quiet"]["p50 ms"], True),
    Figure(
        "latency", "ms for a changes file, 99th percentile", lambda results: results["latency"]["quiet"]["p99 ms"], True
    ),
    Figure("latency", "ms beside a full file, median", lambda results: results["latency"]["beside"]["p50 ms"], True),
    Figure("dead", "replayed a second", lambda results: results["dead letters"]["replay per second"]),
    Figure("dead", "replay, of first processing", lambda results: results["dead letters"]["of first"]),
)


def _largest_process_mib(run: Results) -> float:
    servers = ("postgres", "rabbitmq")
    return float(max(mib for name, mib in run["peak MiB"].items() if name not in servers))


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(prog="python -m bench.release", description="Compare with a former release.")
    parser.add_argument("--release", default=BASELINE_RELEASE, help="commit or tag to compare with (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each side (%(default)s)")
    parser.add_argument("--records", type=int, default=30_000, help="records in the end-to-end run (%(default)s)")
    parser.add_argument("--only", default="alone", help="stages to run, from alone,latency,dead (%(default)s)")
    parser.add_argument("--brief", action="store_true", help="skip the stages that earlier releases do not have")
    options = parser.parse_args(arguments)
    sides = {options.release: prepare_release(options.release), "now": REPO_ROOT}
    runs: dict[str, list[Results]] = {name: [] for name in sides}
    for number in range(options.rounds):
        # Each side goes first in turn, so that a drift in the machine's speed favours neither.
        for name, tree in reversed(sides.items()) if number % 2 else sides.items():
            runs[name].append(measure(tree, options.only, options.records))
            print(".", end="", file=sys.stderr, flush=True)
    current_only = measure(REPO_ROOT, "again,idle", options.records) if not options.brief else {}
    print(file=sys.stderr)
    RESULTS.mkdir(parents=True, exist_ok=True)
    (RESULTS / "release.json").write_text(json.dumps(runs | {"by itself": current_only}, indent=1) + "\n")
    sections = [format_comparison(runs, options.release, options.only.split(","))]
    if current_only:
        cost = compute_cost([run["alone"] for run in runs["now"]], current_only["again"])
        for_manual = [
            format_machine(current_only),
            format_new_figures(current_only),
            sizing.format_capacity_table(cost),
            sizing.format_duration_table(cost),
        ]
        update_document("\n\n".join(for_manual))
        sections += for_manual
    print("\n\n".join(sections))


def prepare_release(commit: str) -> Path:
    """Return a folder with a release and its environment, creating it if necessary."""
    sha = subprocess.check_output(
        ["git", "rev-parse", "--short", f"{commit}^{{commit}}"], cwd=REPO_ROOT, text=True
    ).strip()
    tree = REPO_ROOT / ".cache" / "releases" / sha
    ready = tree / ".ready"
    if not ready.exists() or ready.read_text() != str(PYTHON):
        shutil.rmtree(tree, ignore_errors=True)
        tree.mkdir(parents=True)
        archive = subprocess.check_output(["git", "archive", sha], cwd=REPO_ROOT)
        subprocess.run(["tar", "-x", "-C", str(tree)], input=archive, check=True)
        uv = shutil.which("uv") or REPO_ROOT / ".tools" / "bin" / "uv"
        subprocess.run(
            [uv, "sync", "--locked", "--quiet", "--compile-bytecode", "--python", PYTHON], cwd=tree, check=True
        )
        subprocess.run([PYTHON, "-m", "compileall", "-q", "-j", "0", *PACKAGES], cwd=tree, check=True)
        ready.write_text(str(PYTHON))
    return tree


def measure(tree: Path, stages: str, records: int) -> Results:
    """Run benchmark stages of a release. Its own verification fails the run if a record is missing."""
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(
            [str(tree / ".venv" / "bin" / "python"), "-m", "bench.national", "--only", stages, "--results", folder],
            cwd=tree,
            env=os.environ | {"ESRBRIDGE_BENCH_ALONE_RECORDS": str(records), "PYTHONPATH": str(tree)},
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE if not os.environ.get("ESRBRIDGE_BENCH_LOUD") else None,
            check=True,
        )
        return dict(json.loads((Path(folder) / "national.json").read_text()))


def compute_cost(runs: Sequence[Results], again: Results) -> Cost:
    """Return each process's cost per record: for new records (median of the runs) and for unchanged ones."""
    names = runs[0]["cpu seconds"]
    first = {name: median(run["cpu seconds"][name] / run["records"] * 1e6 for run in runs) for name in names}
    return Cost(first, {name: used / again["records"] * 1e6 for name, used in again["cpu seconds"][1].items()})


def format_new_figures(results: Results) -> str:
    """Format the figures that earlier releases do not measure."""
    again, idle = results["again"], results["idle"]
    return (
        f"* A full file of {again['records']:,} records, 99 % of them known, takes 1/{again['times as fast']:.1f} of "
        f"the time of the first, and 1/{again['times less cpu']:.1f} of its processor time.\n"
        f"* {idle['trusts']} idle trusts cost all services together "
        f"{100 * idle['cores of the services']:.0f} % of a core, and the database "
        f"{idle['statements per second']:.0f} statements a second."
    )


def update_document(text: str) -> None:
    """Write the figures between the markers in the document."""
    before, begin, rest = DOCUMENT.read_text().partition(BEGIN)
    _, end, after = rest.partition(END)
    if not (begin and end):
        raise SystemExit(f"{DOCUMENT.name} has no markers for the comparison: {BEGIN} ... {END}")
    DOCUMENT.write_text(f"{before}{BEGIN}\n\n{text}\n\n{END}{after}")


def format_comparison(runs: Mapping[str, Sequence[Results]], baseline: str, stages: Sequence[str]) -> str:
    """Return a table of both sides' medians and the working tree's improvement factor per round."""
    rows = [f"| | {baseline} | now | times better | from round to round |", "|---|---:|---:|---:|---:|"]
    for figure in (candidate for candidate in FIGURES if candidate.stage in stages):
        before, now = ([figure.extract(run) for run in runs[side]] for side in (baseline, "now"))
        ratios = sorted(old / new if figure.less_is_better else new / old for old, new in zip(before, now, strict=True))
        spread = f"{ratios[0]:.2f} to {ratios[-1]:.2f}"
        rows.append(
            f"| {figure.label} | {median(before):,.4g} | {median(now):,.4g} | {median(ratios):.2f} | {spread} |"
        )
    return "\n".join(rows)


if __name__ == "__main__":
    main()
