"""Runs the fuzzer. An input must be read or get a named refusal. Anything else is a finding, and is saved."""

import argparse
import random
import resource
import signal
import sys
import tempfile
import time
import traceback
from collections import Counter
from pathlib import Path
from typing import Final

from bench.fuzz.targets import TARGETS, Target

MAX_CPU_SECONDS: Final = 60
"""For one input, which may have 24 MiB and is read several times."""
MAX_MESSAGE_CHARACTERS: Final = 100_000


class TooSlow(BaseException):
    """Not an Exception, so that no parser can turn it into a refusal."""


def _time_out(*_: object) -> None:
    raise TooSlow


def try_input(target: Target, path: Path) -> str:
    """Return "read", "refused" or a description of the finding."""
    signal.setitimer(signal.ITIMER_PROF, MAX_CPU_SECONDS)
    try:
        return "refused" if target.read(path) is False else "read"
    except target.refusals as refusal:
        return "refused" if len(str(refusal)) <= MAX_MESSAGE_CHARACTERS else "a refusal that repeats its input"
    except (Exception, TooSlow) as error:  # noqa: BLE001 - every other exception is a finding
        frames = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename != __file__]
        return f"{type(error).__name__} at {Path(frames[-1].filename).name}:{frames[-1].lineno}"
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)


def main() -> int:
    """Return 1 if there are findings."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--inputs", type=int, default=1000, help="for each parser")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--only", nargs="+", choices=TARGETS, default=list(TARGETS))
    parser.add_argument("--memory-mib", type=int, default=384, help="the limit of the process's data")
    parser.add_argument("--findings", type=Path, default=Path(tempfile.gettempdir()) / "esrbridge-fuzz")
    arguments = parser.parse_args()
    arguments.findings.mkdir(parents=True, exist_ok=True)
    resource.setrlimit(resource.RLIMIT_DATA, (arguments.memory_mib << 20,) * 2)
    signal.signal(signal.SIGPROF, _time_out)
    has_findings = False
    for name in arguments.only:
        target, outcomes, started = TARGETS[name], Counter[str](), time.process_time()
        for number in range(arguments.inputs):
            label = f"{name}-{arguments.seed}-{number}"
            path = arguments.findings / target.file_name
            path.unlink(missing_ok=True)
            path.write_bytes(target.generate(random.Random(label)))
            outcome = try_input(target, path)
            outcomes[outcome] += 1
            if outcome not in ("read", "refused") and outcomes[outcome] == 1:
                has_findings = True
                print(f"{outcome}: {path.rename(path.with_name(label))}", flush=True)
        print(f"{name}: {dict(outcomes)} in {time.process_time() - started:.0f} s", flush=True)
    print(f"peak {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10} MiB")
    return 1 if has_findings else 0


if __name__ == "__main__":
    sys.exit(main())
