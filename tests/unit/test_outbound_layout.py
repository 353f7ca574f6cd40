"""What import-linter cannot see: where outbound's SQL is, and who admits changes."""

import re
from pathlib import Path

import services.outbound

ROOT = Path(services.outbound.__file__).parent


def find_modules(pattern):
    paths = (path for path in ROOT.rglob("*.py") if "migrations" not in path.parts)
    return {path.relative_to(ROOT).as_posix() for path in paths if re.search(pattern, path.read_text("utf-8"))}


def test_only_the_store_has_sql():
    modules = find_modules(r"from sqlalchemy import|connection\.(execute|scalars?)\(")
    assert {module.partition("/")[0] for module in modules} == {"store"}


def test_only_the_gate_makes_admitted_changes():
    assert find_modules(r"_Admission|\(Admitted\b") == {"holds/gate.py"}
