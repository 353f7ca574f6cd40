"""Runs the plugins' PHPUnit tests. The other files here test the simulators against the same tables."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.plugins.cases import TABLES, read_table
from tests.support.prerequisites import require_program


@pytest.mark.parametrize("plugin", ["moodle", "totara"])
def test_plugin(plugin):
    command = [require_program("phpunit", "phpunit"), "-c", Path(__file__).parent, "--testsuite", plugin]
    run = subprocess.run(command, env=os.environ | {"PLUGIN": plugin}, capture_output=True, text=True, check=False)
    # A die() in a plugin's file would end PHPUnit with the exit code 0.
    if run.returncode or "\nOK (" not in run.stdout:
        pytest.fail(run.stdout + run.stderr, pytrace=False)


@pytest.mark.parametrize(("files", "reader"), [("*_test.php", "cases::load"), ("test_*.py", "for_each_case")])
def test_every_section_of_the_tables_is_read(files, reader):
    source = "".join(path.read_text(encoding="utf-8") for path in TABLES.parent.rglob(files))
    sections = {(path.stem, name) for path in TABLES.iterdir() for name in read_table(path.stem) if name != "defaults"}
    assert set(re.findall(rf"{reader}\(.(\w+)., .(\w+).\)", source)) == sections
