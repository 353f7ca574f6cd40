"""Benchmark recalling training against sending it, in each direction, with one record for each person.

Both phases last until the other side has answered. A recall also includes selecting, showing and approving it. The cost
is the CPU time of the one-shot bridge's event loop and of its PostgreSQL, without the simulated ESR and Totara. The
cost of a quiet night is subtracted for each night, because it would bring the ratio closer to 1.
"""

import argparse
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, cast

import psutil

from tests.acceptance.simulated_totara import SimulatedSite
from tests.acceptance.trust import FIRE, SAFEGUARDING, Trust, account, open_totara
from tests.support.embedded import keep_database_running

RECORDS: Final = 5_000
MAX_RATIO: Final = 2.0
WHY: Final = ("--why", "a benchmark")


class TimedTrust(Trust):
    """Adds up the CPU time of the bridge's commands."""

    cpu_seconds = 0.0

    def run(self, command: str, *options: object, code: int | None = 0) -> Any:  # noqa: ANN401 - JSON
        started = self._read_cpu_seconds()
        output = super().run(command, *options, code=code)
        seconds = self._read_cpu_seconds() - started
        self.cpu_seconds += seconds
        print(f"  {command}: {seconds:.1f} CPU s", flush=True)
        return output

    def _read_cpu_seconds(self) -> float:
        pid_file = next(self.folder.rglob("postmaster.pid"))
        server = psutil.Process(int(pid_file.read_text().split()[0]))
        time.sleep(0.5)  # the time of a closed session passes to the server once it has exited
        database = sum(sum(process.cpu_times()[:4]) for process in (server, *server.children()))
        return time.thread_time() + float(database)


def finish_phase(trust: TimedTrust, count: Callable[[], int], expected: int) -> float:
    """Run the night on which the other side answers, check what it holds, and return the phase's CPU time."""
    trust.run_nights()
    if count() != expected:
        raise SystemExit(f"the other side holds {count():,} records, not {expected:,}")
    seconds, trust.cpu_seconds = trust.cpu_seconds, 0.0
    return seconds


def approve_holds(trust: TimedTrust) -> None:
    for hold in trust.run("approvals list", "--json")["holds"]:
        shown = trust.run("approvals show", hold["id"], "--json")
        trust.run("approvals approve", hold["id"], "--checksum", shown["checksum"], "--json", *WHY)


def compare(trust: TimedTrust, name: str, train: Callable[[], None], count: Callable[[], int], records: int) -> bool:
    """Send the new training, recall it by its day of arrival, and return whether the goal was met."""
    trust.cpu_seconds = 0.0
    trust.run_nights()
    quiet_night, trust.cpu_seconds = trust.cpu_seconds, 0.0

    train()
    trust.run_nights()
    arrival = trust.clock.today()
    first_night = trust.cpu_seconds
    approve_holds(trust)  # so many completions may wait as a surge
    trust.cpu_seconds = first_night  # leaving that out is stricter on the recall
    trust.run("completions write", *WHY)
    sending = finish_phase(trust, count, records) - 2 * quiet_night

    trust.run("completions recall open", "--since", arrival, *WHY)
    approve_holds(trust)
    trust.run("completions write", *WHY)
    recalling = finish_phase(trust, count, 0) - quiet_night

    ratio = recalling / sending
    print(
        f"{records:,} records {name}: sent in {sending:.1f} CPU s, recalled in {recalling:.1f}: "
        f"ratio {ratio:.2f} (goal: at most {MAX_RATIO:g})",
        flush=True,
    )
    return ratio <= MAX_RATIO


def measure(trust: TimedTrust, records: int) -> bool:
    """Compare both directions, and return whether both met the goal."""
    people, day = [trust.employ() for _ in range(records)], trust.ago(5)
    trust.run_nights(2)

    def count_in_esr() -> int:
        return sum(len(trust.esr.days(person, FIRE)) for person in people)

    def count_in_lms() -> int:
        totara = cast("SimulatedSite", trust.lms).totara
        return sum(bool(row["completed"]) for row in totara.completions("SGA") + totara.history("SGA"))

    def train_in_lms() -> None:
        for person in people:
            trust.lms.complete(account(person), "FIRE", day)

    def train_in_esr() -> None:
        for person in people:
            trust.esr.add(person, SAFEGUARDING, day)

    is_met = compare(trust, "to the LMS", train_in_esr, count_in_lms, records)
    return compare(trust, "to ESR", train_in_lms, count_in_esr, records) and is_met


def main() -> None:
    """Print both ratios. The exit code is 1 if one misses the goal."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=RECORDS)
    records = parser.parse_args().records
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)  # PostgreSQL may run as another user
        with open_totara(folder, simulated=True) as (site, clock), keep_database_running(folder / "bridge"):
            is_met = measure(TimedTrust(folder, site, clock), records)
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
