"""Running a command against a bridge."""

from pathlib import Path

from tests.support.cli import run_cli


def run(*arguments: str | Path, code: int = 0, token: str = "") -> str:
    result = run_cli(*arguments, code=code, env={"ESRBRIDGE_API_TOKEN": token})
    return result.stdout if code < 2 else result.stderr
