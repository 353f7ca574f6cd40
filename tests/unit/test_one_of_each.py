"""Mechanisms that exist once. A failure here means: use the module that already does this."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
SOURCES = [path for package in ("esrbridge", "services", "shared") for path in (ROOT / package).rglob("*.py")]


@pytest.mark.parametrize(
    ("pattern", "module"),
    [
        (r"2(\.0)? \*\* min\(", "shared/common/backoff.py"),
        (r"pg_(try_)?advisory", "shared/db/locks.py"),
        (r"(import|from) xlsxwriter", "shared/formats/spreadsheets.py"),
        (r'"=", "\+", "-", "@"', "shared/formats/spreadsheets.py"),
    ],
)
def test_only_one_module_implements_it(pattern: str, module: str) -> None:
    matches = [path for path in SOURCES if re.search(pattern, path.read_text(encoding="utf-8"))]
    assert [path.relative_to(ROOT).as_posix() for path in matches] == [module]
