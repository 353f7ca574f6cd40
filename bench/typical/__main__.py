"""``python -m bench.typical``: take the typical large trust live as services, and rotate its doctors.

An earlier release goes live too. The two take turns, so that a drift in the machine's speed favours neither.
"""

import argparse
import json
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from statistics import median
from typing import Final

from bench.national.sizes import RESULTS
from bench.release import BASELINE_RELEASE, prepare_release
from bench.typical.hospital import Hospital
from bench.typical.services import start_services
from bench.typical.story import CHECKS, FEW_DOCTORS, FIRST_NIGHT, POLL, START, Cost, Story
from shared.common.clock import FixedClock

PEOPLE: Final = 4_000
DOCTORS: Final = 150
MAX_RATIO: Final = 0.6
MAX_MIB: Final = 300

Costs = Mapping[str, Cost]


def measure(release: Path | None, people: int, doctors: int) -> Costs:
    """Return the costs of a release, or of the working tree. Without ``doctors``, the run ends at go-live."""
    clock = FixedClock(START)
    with tempfile.TemporaryDirectory() as place:
        folder = Path(place)
        folder.chmod(0o755)  # the servers may run as other users
        hospital = Hospital(folder, people, clock)
        with start_services(folder, hospital.totara, clock, release) as services:
            story = Story(release.name if release else "now", hospital, services)
            story.go_live()
            if doctors:
                story.rotate(doctors)
    return story.costs


def sum_seconds(costs: Costs) -> float:
    """Return the processor time of the first night."""
    return sum(costs[step].total for step in FIRST_NIGHT)


def count_calls(costs: Costs) -> int:
    """Return the first night's calls to the LMS."""
    return sum(costs[step].calls for step in FIRST_NIGHT)


def compare_first_nights(before: Sequence[Costs], now: Sequence[Costs]) -> bool:
    """Print how the first night compares with the earlier release's, and return whether it meets the goals."""
    ratios = sorted(sum_seconds(new) / sum_seconds(old) for old, new in zip(before, now, strict=True))
    old_calls, new_calls = (median(map(count_calls, runs)) for runs in (before, now))
    print(
        f"That is {median(ratios):.2f} of {BASELINE_RELEASE}'s time ({ratios[0]:.2f} to {ratios[-1]:.2f}), which makes "
        f"{old_calls:,.0f} calls. Goal: at most {MAX_RATIO}, and no more calls"
    )
    return median(ratios) <= MAX_RATIO and new_calls <= old_calls


def describe_nights(costs: Costs, doctors: int) -> str:
    """Return the parts of an ordinary night. An offer changes two people: an applicant and the doctor who leaves."""
    method = costs[POLL].total
    check = median(costs[step].total for step in CHECKS) - method
    few, many = costs["few offers"].total - method, costs["offers"].total - method
    per_person = (many - few) / (2 * (doctors - 2 * FEW_DOCTORS))
    return (
        f"A later night: {check:.1f} s for the checks, {few - 2 * FEW_DOCTORS * per_person:.1f} s for having "
        f"starters at all, and {per_person * 1000:.1f} ms for each changed person"
    )


def main() -> None:
    """Print the figures. The exit code is 1 if Totara is wrong or a goal is missed."""
    parser = argparse.ArgumentParser(prog="python -m bench.typical", description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    parser.add_argument("--doctors", type=int, default=DOCTORS, help="0 ends at go-live (%(default)s)")
    parser.add_argument("--rounds", type=int, default=1, help="0 leaves out the earlier release (%(default)s)")
    options = parser.parse_args()
    if 0 < options.doctors <= 2 * FEW_DOCTORS:
        parser.error(f"--doctors must be 0, or more than {2 * FEW_DOCTORS}")
    before: list[Costs] = []
    now = [measure(None, options.people, options.doctors)]
    for number in range(options.rounds):
        before.append(measure(prepare_release(BASELINE_RELEASE), options.people, 0))
        if number + 1 < options.rounds:
            now.append(measure(None, options.people, 0))
    RESULTS.mkdir(parents=True, exist_ok=True)
    (RESULTS / "typical.json").write_text(json.dumps({BASELINE_RELEASE: before, "now": now}, default=asdict, indent=1))
    seconds, calls = median(map(sum_seconds, now)), median(map(count_calls, now))
    print(f"First night: {seconds:.0f} s, {seconds / options.people * 1000:.1f} ms a person, {calls:,.0f} calls")
    is_fast = not before or compare_first_nights(before, now)
    if options.doctors:
        print(describe_nights(now[0], options.doctors))
    peak = max(max(cost.peak_mib.values()) for costs in now for cost in costs.values())
    print(f"Largest service: {peak} MiB. Goal: at most {MAX_MIB}")
    raise SystemExit(0 if is_fast and peak <= MAX_MIB else 1)


if __name__ == "__main__":
    main()
