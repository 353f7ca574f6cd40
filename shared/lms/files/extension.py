"""Extends a built-in completion file profile."""

from collections.abc import Mapping
from typing import Any, Final

from shared.esr.specification.extension import EXTENDS, merge_settings, read_base
from shared.esr.specification.yaml_source import Section

_SOURCES: Final = frozenset({"header", "fixed", "derived"})


def extend_lms_profile(source: Section, built_in: Mapping[str, str]) -> Section:
    """Return the complete profile that ``source`` describes. Raises ConfigurationError.

    It keeps the built-in name unless it states one, because the previous report is stored under that name.
    """
    base = read_base(source, built_in)
    if "columns" in source:
        for name, change in source.section("columns").to_dict().items():
            if name in base["columns"] and isinstance(change, dict):
                base["columns"][name] = _drop_conflicts(base["columns"][name], change)
    return Section(source.place, merge_settings(base, source, skip=(EXTENDS,)))


def _drop_conflicts(field: dict[str, Any], change: Mapping[str, Any]) -> dict[str, Any]:
    """Drop the built-in settings of a field that its new source contradicts."""
    if _SOURCES & (change.keys() - field.keys()):
        return {}
    if "aliases" in field:
        return field | {"aliases": [alias for alias in field["aliases"] if alias != change.get("header")]}
    return field
