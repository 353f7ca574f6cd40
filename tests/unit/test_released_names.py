"""Python names that a release offered can still be imported: see docs/reference/compatibility.md."""

import json
from importlib import import_module
from pathlib import Path

import pytest

from tests.released.interface import list_offered_names

RELEASED = json.loads(Path(__file__).with_name("released_names.json").read_text("utf-8"))
"""The names that each module has offered in any release; empty where only the module itself is promised."""


@pytest.mark.parametrize("module", sorted(RELEASED))
def test_public_module_still_exports_its_released_names(module: str) -> None:
    imported = import_module(module)
    assert [name for name in RELEASED[module] if not hasattr(imported, name)] == []


def test_a_release_records_public_names_that_its_all_leaves_out(tmp_path, monkeypatch):
    (tmp_path / "offered.py").write_text("from os import sep, name\n__all__ = ['sep']\nLIMIT: int = 1\n_OWN = 2\n")
    monkeypatch.syspath_prepend(tmp_path)
    assert list_offered_names("offered") == ["sep", "LIMIT"]
