"""Runs the plugins' PHPUnit tests. The other files here test the simulators against the same tables."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.support.prerequisites import require_program


@pytest.mark.parametrize("plugin", ["moodle", "totara"])
def test_plugin(plugin):
    command = [require_program("phpunit", "phpunit"), "-c", Path(__file__).parent, "--testsuite", plugin]
    run = subprocess.run(command, env=os.environ | {"PLUGIN": plugin}, capture_output=True, text=True, check=False)
    # A die() in a plugin's file would end PHPUnit with the exit code 0.
    if run.returncode or "\nOK (" not in run.stdout:
        pytest.fail(run.stdout + run.stderr, pytrace=False)
