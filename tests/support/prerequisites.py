"""Programs that tests need. A missing one fails the test in CI; elsewhere the test is left out and reported."""

import os
import shutil
from collections import Counter

import pytest


def report_missing(name, remedy):
    __tracebackhide__ = True
    message = f"{name} not found. {remedy}"
    if os.environ.get("CI", "").lower() not in ("", "0", "false"):
        pytest.fail(message, pytrace=False)
    pytest.skip(message)


def require_program(name, package):
    """Return the path of a program. Servers are often in an sbin folder that is not on a user's PATH."""
    path = shutil.which(name, path=f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/usr/local/sbin")
    return path or report_missing(name, f"Install it (Debian, Ubuntu: apt-get install {package}).")


def pytest_terminal_summary(terminalreporter):
    files_by_reason = {}
    for report in terminalreporter.stats.get("skipped", []):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        files_by_reason.setdefault(reason, Counter())[report.nodeid.partition("::")[0]] += 1
    if files_by_reason:
        terminalreporter.section("tests left out", yellow=True, bold=True)
    for reason, files in files_by_reason.items():
        terminalreporter.line(f"{files.total()} left out: {reason}", bold=True)
        for file, count in sorted(files.items()):
            terminalreporter.line(f"{count:6}  {file}")
