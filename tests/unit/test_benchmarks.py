"""Benchmarks are run by hand, so only this test notices when a name they import has moved."""

import importlib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
MODULES = sorted(
    ".".join(path.relative_to(ROOT).with_suffix("").parts)
    for path in (ROOT / "bench").rglob("*.py")
    if path.parent.name != "peers"  # they need libraries of their own
)


@pytest.mark.parametrize("module", MODULES)
def test_a_benchmark_can_be_started(module):
    importlib.import_module(module)
