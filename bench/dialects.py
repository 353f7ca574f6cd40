"""``python -m bench.dialects``: what translating ESR's lines costs, beside the last release that had no translation.

The same people and training go through the services on RabbitMQ, as a full file of the built-in profile and of the
guide's example. The sides take turns within each round, and each ratio compares runs of one round.
"""

import argparse
import tempfile
import time
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from statistics import median
from typing import Final

from bench.national import files
from bench.national.files import GeneratedFile
from bench.national.servers.deployment import UNREACHABLE_LMS, Servers, deploy_bridge, start_servers
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.stages import whole
from bench.national.verification import verify_run
from bench.release import REPO_ROOT, prepare_release
from shared.esr import load_profile, read_records, write_records

RELEASE: Final = "2601a7f9"
BUILT_IN: Final = "esr-cstf"
EXAMPLE: Final = str(REPO_ROOT / "docs" / "examples" / "example-esr.yaml")
MIN_SPEED: Final = {"built-in": 0.95, "example": 0.85}
MAX_MIB: Final = 200


@dataclass(frozen=True, slots=True)
class Run:
    """The figures of one full file."""

    records_per_second: float
    peak_mib: float


def convert_to_example(file: GeneratedFile) -> GeneratedFile:
    """Write a full file again in the example's layout, which has no assignments or posts."""
    example, now = load_profile(EXAMPLE), datetime.fromisoformat(files.NOW)
    columns = {code: example.records[code].kept_columns for code in example.kinds["GOF"].records}
    lines = (
        (record.code, {name: value for name, value in record.fields.items() if name in columns[record.code]})
        for record in read_records(file.path, load_profile(BUILT_IN))
        if record.code in columns
    )
    path = file.path.with_name(example.file_name(file.vpd, "GOF", now, 1))
    with path.open("wb") as target:
        count = write_records(
            target, example, "GOF", vpd=file.vpd, date=now, seq=1, created=now, previous_run=None, current_run=now,
            records=lines,
        )  # fmt: skip
    return replace(file, path=path, records=count)


def measure(servers: Servers, release: Path | None, profile: str, records: int) -> Run:
    """Time a full file from its arrival to the desired state in ``outbound``, and verify that state."""
    with deploy_bridge(servers, {whole.VPD: UNREACHABLE_LMS}, {"profile": profile}) as bridge:
        bridge.release = release
        bridge.start()
        file = files.write_full(bridge.folder / "written", whole.VPD, files.count_people_for(records))
        if profile == EXAMPLE:
            file = convert_to_example(file)
        with monitor_processes({name: process.pid for name, process in bridge.processes.items()}) as usage:
            start = time.perf_counter()
            whole.deliver_file(bridge, file)
            wait_until("every line", whole.TIMEOUT_SECONDS, lambda: whole.all_have_status(bridge, [file], "complete"))
            end = wait_until("outbound", whole.TIMEOUT_SECONDS, lambda: whole.is_desired_state_complete(bridge, [file]))
        verify_run(bridge, [file], tapped=False)
    return Run(file.records / (end - start), max(usage.peaks().values()))


def main() -> None:
    """Print each profile's speed as a ratio. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--records", type=int, default=100_000)
    options = parser.parse_args()
    release = prepare_release(RELEASE)
    sides = [RELEASE, *MIN_SPEED]
    runs: dict[str, list[Run]] = {side: [] for side in sides}
    with tempfile.TemporaryDirectory() as folder, start_servers(Path(folder)) as servers:
        for _ in range(options.rounds):
            for side in sides:
                profile = EXAMPLE if side == "example" else BUILT_IN
                runs[side].append(measure(servers, release if side == RELEASE else None, profile, options.records))
                print(f"{side}: {runs[side][-1].records_per_second:,.0f} records a second", flush=True)
            sides.append(sides.pop(0))
    is_met = True
    for side, goal in MIN_SPEED.items():
        pairs = zip(runs[side], runs[RELEASE], strict=True)
        ratios = sorted(new.records_per_second / old.records_per_second for new, old in pairs)
        peak_mib = max(run.peak_mib for run in runs[side])
        print(f"{side}: {median(ratios):.2f} of {RELEASE} ({ratios[0]:.2f} to {ratios[-1]:.2f}), {peak_mib:.0f} MiB")
        is_met &= median(ratios) >= goal and peak_mib <= MAX_MIB
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
