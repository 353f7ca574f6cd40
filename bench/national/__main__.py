"""``python -m bench.national``: run all or some stages; see ``bench/README.md``."""

import argparse
import json
import signal
import sys
import tempfile
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from pathlib import Path
from types import FrameType
from typing import Any, Final

from bench.national import report
from bench.national.peers import run as peers
from bench.national.servers.deployment import Servers, start_servers
from bench.national.servers.machine import describe_machine
from bench.national.sizes import RESULTS, Sizes
from bench.national.stages import again, backlog, dead, idle, latency, limits, nights, parts, week, whole

NAME: Final = "national.json"
PARTS: Final = ("to broker", "to state")
PEER_NOT_INSTALLED: Final = "not measured: the dependency group `bench` is not installed"

SaveResult = Callable[[str, object], None]
Stage = Callable[[Servers, Sizes, argparse.Namespace, SaveResult], None]


def _run_limits(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    save("limits", limits.run(running.broker.url, running.database.url, int(sizes.limit_records)))


def _run_parts(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    for name, figures in zip(PARTS, parts.run(running, int(sizes.part_records), int(sizes.part_rounds)), strict=True):
        save(name, figures)


def _run_whole(running: Servers, sizes: Sizes, options: argparse.Namespace, save: SaveResult) -> None:
    record_counts = options.records or sizes.records
    runs = [
        run for run in options.before.get("whole", ()) if all(abs(run["records"] - size) > 10 for size in record_counts)
    ]
    for records in record_counts:
        profiles = options.results / "profiles" if options.profile and records == max(record_counts) else None
        runs.append(whole.run(running, records, trusts=int(sizes.trusts), tapped=not options.no_tap, profiles=profiles))
        save("whole", sorted(runs, key=lambda run: run["records"]))


def _run_alone(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    save("alone", whole.run(running, int(sizes.alone_records), tapped=False))


def _run_peers(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    by_peer = {}
    for name in peers.WORKERS:
        if peers.is_installed(name):
            by_peer[name] = peers.run(running, name, int(sizes.peer_records))
            save("peers", by_peer)
        else:
            print(f"peer {name}: {PEER_NOT_INSTALLED}", file=sys.stderr)


def _run_latency(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    figures = latency.run(running, int(sizes.changes_quiet), int(sizes.changes_beside), int(sizes.full_beside))
    save("latency", figures)


def _run_dead(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    save("dead letters", dead.run(running, int(sizes.letters)))


def _run_again(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    save("again", again.run(running, int(sizes.again_records)))


def _run_idle(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    save("idle", idle.run(running, int(sizes.idle_trusts), sizes.idle_seconds))


def _run_nights(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    for partial_result in nights.run(running, int(sizes.nights_trusts), int(sizes.nights)):
        save("nights", partial_result)


def _run_week(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    for partial_result in week.run(running, sizes.week_seconds):
        save("week", partial_result)


def _run_backlog(running: Servers, sizes: Sizes, _: argparse.Namespace, save: SaveResult) -> None:
    save("backlog", backlog.run(running, int(sizes.outage_records), sizes.outage_seconds))


def _run_replicas(running: Servers, sizes: Sizes, options: argparse.Namespace, save: SaveResult) -> None:
    runs: list[Any] = []
    for number in options.replicas or sizes.replicas:
        replicas = {"people": number, "competency": number}
        runs.append(whole.run(running, int(sizes.replica_records), replicas=replicas, tapped=not options.no_tap))
        save("replicas", runs)


STAGES: Final[dict[str, Stage]] = {
    "limits": _run_limits,
    "parts": _run_parts,
    "alone": _run_alone,
    "peers": _run_peers,
    "whole": _run_whole,
    "latency": _run_latency,
    "again": _run_again,
    "idle": _run_idle,
    "nights": _run_nights,
    "week": _run_week,
    "dead": _run_dead,
    "replicas": _run_replicas,
    "backlog": _run_backlog,
}
"""Stages in run order. The outages come last because they kill the servers."""


def _parse_numbers(text: str) -> tuple[int, ...]:
    return tuple(int(float(part)) for part in text.split(","))


def _parse_options(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m bench.national", description="Run the national-scale benchmark.")
    parser.add_argument("--only", default=",".join(STAGES), help="stages to run, from: %(default)s")
    parser.add_argument("--records", type=_parse_numbers, help="records in each end-to-end run: 10000,1000000")
    parser.add_argument("--replicas", type=_parse_numbers, help="processes of people and competency: 1,2,3")
    parser.add_argument(
        "--profile", action="store_true", help="run py-spy on each process in the largest end-to-end run"
    )
    parser.add_argument("--no-tap", action="store_true", help="do not capture events: faster, but verifies less")
    parser.add_argument("--add", action="store_true", help="keep the last run's results for the other stages")
    parser.add_argument("--results", type=Path, default=RESULTS, help="folder for the results (%(default)s)")
    parser.add_argument("--document", action="store_true", help="regenerate the document without measuring")
    options = parser.parse_args(arguments)
    options.only = [stage for stage in options.only.split(",") if stage]
    if unknown := set(options.only) - set(STAGES):
        parser.error(f"no such stage: {', '.join(sorted(unknown))}")
    return options


def main(arguments: Sequence[str] | None = None) -> None:
    options = _parse_options(arguments)
    options.results.mkdir(parents=True, exist_ok=True)
    path: Path = options.results / NAME
    results = json.loads(path.read_text()) if path.exists() and (options.add or options.document) else {}
    options.before = dict(results)
    if not options.document:
        _measure(options, results, path)
    print(report.format_report(results))
    if options.results == RESULTS:
        report.update_document(results)


def _measure(options: argparse.Namespace, results: dict[str, Any], path: Path) -> None:
    """Run the stages, saving each result at once so that an interrupted run keeps what it measured."""

    def save(name: str, figures: object) -> None:
        results[name] = figures
        path.write_text(json.dumps(results, indent=1) + "\n")

    signal.signal(signal.SIGTERM, _exit_on_signal)
    with tempfile.TemporaryDirectory() as folder, start_servers(Path(folder)) as running:
        save("machine", describe_machine(running))
        for name in options.only:
            print(f"{datetime.now(UTC):%H:%M:%S} {name}", file=sys.stderr)
            STAGES[name](running, Sizes(), options, save)


def _exit_on_signal(_number: int, _frame: FrameType | None) -> None:
    """Exit through the ``with`` blocks, which stop every server and service."""
    raise SystemExit("stopped by a signal")


if __name__ == "__main__":
    main()
