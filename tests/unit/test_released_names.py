"""Python names that a release offered can still be imported: see docs/compatibility.md."""

import json
from importlib import import_module
from pathlib import Path

import pytest

RELEASED = json.loads(Path(__file__).with_name("released_names.json").read_text("utf-8"))
"""The names that each module has offered in any release; empty where only the module itself is promised."""


@pytest.mark.parametrize("module", sorted(RELEASED))
def test_public_module_still_exports_its_released_names(module: str) -> None:
    imported = import_module(module)
    assert [name for name in RELEASED[module] if not hasattr(imported, name)] == []
