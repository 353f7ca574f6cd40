"""Evaluate a run's figures against the performance goals.

A goal for a size that was not run is reported as open, not as met.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from bench.national.sizes import FULL_SCALE_RECORDS

Results = Mapping[str, Any]
MIN_REPLAY_RATIO: Final = 0.6
"""Minimum replay rate, including planning, as a fraction of the first processing rate."""

MIN_RECORDS: Final = 99_000
"""Number of records above which start-up time is negligible."""

MAX_PROCESS_MIB: Final = 300.0
MAX_GROWTH_MIB: Final = 30.0
"""Growth from 10⁵ records to the largest run that still counts as flat: a tenth of the memory limit."""

MAX_IDLE_GROWTH_MIB: Final = 3.0
"""Growth in an idle week that counts as flat: a process would take a year to reach the memory limit."""

WEEK_DAYS: Final = 7.0
"""Days in a week."""

TRUSTS: Final = 300

SERVERS: Final = ("postgres", "rabbitmq")


@dataclass(frozen=True, slots=True)
class Goal:
    """A goal with its target and measurement. ``met`` is None if this run cannot decide it."""

    label: str
    target: str
    measured: str
    met: bool | None

    @property
    def verdict(self) -> str:
        return {True: "met", False: "**not met**", None: "open"}[self.met]


def evaluate_goals(results: Results) -> list[Goal]:
    """Evaluate every goal whose stages were run."""
    return [goal for check in _CHECKS for goal in check(results)]


def get_end_to_end_rate(results: Results) -> float:
    """Return the end-to-end rate with one process per service and no event tap, as for the peers."""
    return float(results["alone"]["per second"])


def _check_peers(results: Results) -> list[Goal]:
    goals = []
    for name, times in (("faststream", 20.0), ("celery", None)):
        if results.get("alone") and name in results.get("peers", {}):
            ratio = get_end_to_end_rate(results) / results["peers"][name]["per second"]
            target = f"at least {times:.0f} times" if times else "(no goal)"
            goals.append(
                Goal(f"the whole, against {name}", target, f"{ratio:.1f} times", ratio >= times if times else None)
            )
    return goals


def _check_against_limit(results: Results) -> list[Goal]:
    if not results.get("alone") or "limits" not in results:
        return []
    share = get_end_to_end_rate(results) / results["limits"]["publish per second"]
    hours = 25e6 / get_end_to_end_rate(results) / 3600
    return [
        Goal("the whole, against raw confirmed publishing", "at least 0.20", f"{share:.3f}", share >= 0.2),
        Goal("25 million records", "in 1 hour (the star to steer by)", f"in {hours:.1f} hours", hours <= 1),
    ]


def _check_to_broker(results: Results) -> list[Goal]:
    if "to broker" not in results:
        return []
    share = results["to broker"]["of raw"]
    return [Goal("file to broker, against single raw messages", "at least 0.60", f"{share:.2f}", share >= 0.6)]


def _check_latency(results: Results) -> list[Goal]:
    if "latency" not in results:
        return []
    figures = results["latency"]
    quiet, beside = figures["quiet"]["p99 ms"], figures["beside"]["p99 ms"]
    valid = figures["full file"] >= 0.99 * FULL_SCALE_RECORDS
    name = f"the same beside a full file of {figures['full file']:,}"
    within = beside <= 3 * quiet
    # A failure beside a smaller file is still a failure, but a pass says nothing about a million records.
    met = within if valid or not within else None
    return [
        Goal(f"changes file of {figures['records']}, p99 quiet", "under 500 ms", f"{quiet:.0f} ms", quiet < 500),
        Goal(name, "at most 3 times (a million records)", f"{beside:.0f} ms: {beside / quiet:.1f} times", met),
    ]


def _check_replay(results: Results) -> list[Goal]:
    if "dead letters" not in results:
        return []
    figures = results["dead letters"]
    share = figures["of first, with the plan"]
    met = share >= MIN_REPLAY_RATIO if figures["letters"] >= 100_000 or share < MIN_REPLAY_RATIO else None
    label = f"replay of {figures['letters']:,}, against first processing"
    measured = f"{share:.3f}; without the making of its plan {figures['of first']:.3f}"
    return [Goal(label, f"at least {MIN_REPLAY_RATIO:.2f} (100,000)", measured, met)]


def _check_memory(results: Results) -> list[Goal]:
    runs = _sort_runs_by_size(results)
    if not runs:
        return []
    peaks = {name: mib for name, mib in runs[-1]["peak MiB"].items() if name not in SERVERS}
    worst = max(peaks, key=lambda name: peaks[name])
    full_scale = runs[-1]["records"] >= 0.99 * FULL_SCALE_RECORDS
    within_limit = peaks[worst] < MAX_PROCESS_MIB
    label = f"memory of a process over {runs[-1]['records']:,} records"
    goals = [
        Goal(
            label,
            "under 300 MiB",
            f"{peaks[worst]:.0f} MiB ({worst})",
            within_limit if full_scale or not within_limit else None,
        )
    ]
    if len(runs) > 1:
        growth = {name: mib - runs[0]["peak MiB"].get(name, mib) for name, mib in peaks.items()}
        fastest_growing = max(growth, key=lambda name: growth[name])
        flat = growth[fastest_growing] <= MAX_GROWTH_MIB
        measured = f"{growth[fastest_growing]:+.0f} MiB ({fastest_growing}) from {runs[0]['records']:,}"
        goals.append(
            Goal(
                "the same, flat", f"within {MAX_GROWTH_MIB:.0f} MiB", measured, flat if full_scale or not flat else None
            )
        )
    return goals


def _check_cost(results: Results) -> list[Goal]:
    runs = _sort_runs_by_size(results)
    if len(runs) < 2:
        return []
    costs = [run["seconds"] / run["records"] for run in runs]
    worst = max(cost / costs[0] - 1 for cost in costs[1:])
    full_scale = runs[0]["records"] >= MIN_RECORDS and runs[-1]["records"] >= 0.99 * FULL_SCALE_RECORDS
    label = f"cost per record, {runs[0]['records']:,} to {runs[-1]['records']:,}"
    met = worst <= 0.15 if full_scale else None
    return [Goal(label, "within 15 % (10⁵ to 5·10⁶)", f"{100 * worst:+.0f} %", met)]


def _check_idle_memory(results: Results) -> list[Goal]:
    goals = []
    if figures := results.get("nights"):
        period = f"{figures['days']} nights of {figures['trusts']} trusts"
        goals.append(
            _evaluate_idle_growth(
                period, figures["MiB"], full_scale=figures["days"] >= WEEK_DAYS and figures["trusts"] >= TRUSTS
            )
        )
    if figures := results.get("week"):
        goals.append(
            _evaluate_idle_growth(
                f"{figures['days']:.1f} days", figures["MiB"], full_scale=figures["days"] >= WEEK_DAYS
            )
        )
    return goals


def _evaluate_idle_growth(period: str, sizes: Mapping[str, Sequence[float]], *, full_scale: bool) -> Goal:
    """Evaluate the memory growth of idle processes. ``full_scale``: the run was as large as the goal needs."""
    growth = {name: mib[-1] - mib[0] for name, mib in sizes.items()}
    fastest_growing = max(growth, key=lambda name: growth[name])
    flat = growth[fastest_growing] <= MAX_IDLE_GROWTH_MIB
    met = flat if full_scale or not flat else None
    label = f"memory of a process over {period} at rest"
    return Goal(
        label,
        f"within {MAX_IDLE_GROWTH_MIB:.0f} MiB (a week)",
        f"{growth[fastest_growing]:+.1f} MiB ({fastest_growing})",
        met,
    )


def _sort_runs_by_size(results: Results) -> list[Mapping[str, Any]]:
    """Return the end-to-end runs of 10⁵ records or more, or all runs if there are fewer than two of those."""
    runs: Sequence[Mapping[str, Any]] = sorted(results.get("whole", ()), key=lambda run: run["records"])
    large = [run for run in runs if run["records"] >= MIN_RECORDS]
    return large if len(large) > 1 else list(runs)


_CHECKS: Final[tuple[Callable[[Results], list[Goal]], ...]] = (
    _check_peers,
    _check_against_limit,
    _check_to_broker,
    _check_latency,
    _check_replay,
    _check_memory,
    _check_cost,
    _check_idle_memory,
)
