"""Running ``esrbridge`` commands, without the ESRBRIDGE_ settings of the developer's shell."""

import os
import subprocess
import sys

from typer.testing import CliRunner

from esrbridge.cli import app


def run_cli(*arguments, code=0, env=None):
    """Run a command in this process and check its exit code, unless ``code`` is None. Returns typer's ``Result``."""
    result = CliRunner().invoke(app, list(map(str, arguments)), env=_build_overrides(env), catch_exceptions=False)
    assert code in (None, result.exit_code), f"exit code {result.exit_code}, not {code}:\n{result.output}"
    assert "Traceback" not in result.stderr
    return result


def run_cli_process(*arguments, code=0, env=None):
    """The same in a new process. Its imports cost about a second: use it only where the process is the subject."""
    environment = {name: value for name, value in (os.environ | _build_overrides(env)).items() if value is not None}
    command = [sys.executable, "-m", "esrbridge.cli", *map(str, arguments)]
    result = subprocess.run(command, capture_output=True, encoding="utf-8", env=environment, check=False)
    assert code in (None, result.returncode), result.stdout + result.stderr
    assert "Traceback" not in result.stderr
    return result


def _build_overrides(env):
    unset = {name: None for name in os.environ if name.startswith("ESRBRIDGE_")}
    return unset | {"COLUMNS": "200", "ESRBRIDGE_SECRETS_DIR": "/nonexistent"} | (env or {})
