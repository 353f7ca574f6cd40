"""The short part of the fuzz run. docs/development/tests.md has the long one."""

import subprocess
import sys
from pathlib import Path

from bench.fuzz.targets import TARGETS


def test_every_parser_reads_or_refuses_damaged_inputs(tmp_path):
    command = [sys.executable, "-m", "bench.fuzz", "--inputs", "60", "--seed", "1", "--findings", tmp_path]
    run = subprocess.run(command, capture_output=True, text=True, check=False, cwd=Path(__file__).parents[2])
    assert run.returncode == 0, run.stdout + run.stderr
    assert run.stdout.count("'read'") == len(TARGETS)  # otherwise a sample is no longer valid, and tests little
