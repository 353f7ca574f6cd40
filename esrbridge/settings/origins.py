"""``esrbridge admin settings``: one trust's values, with the file and line that give each."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from shared.config.effective import EffectiveSetting, list_effective_settings
from shared.config.keys import Origin
from shared.config.loading import LoadedSettings, format_errors, read_settings
from shared.config.trust_section import TrustSection
from shared.errors import ConfigurationError

_WIDEST_VALUE: Final = 30
"""A longer value pushes only its own origin to the right."""


@dataclass(frozen=True, slots=True)
class LocatedSetting:
    """A value and where it is written. A built-in one has no file."""

    setting: EffectiveSetting
    file: str | None = None
    line: int | None = None

    def to_json(self) -> dict[str, Any]:
        """Return what ``--json`` prints."""
        setting = self.setting
        location = {"origin": setting.origin, "file": self.file, "line": self.line}
        return {"key": ".".join(setting.key), "value": setting.value} | location

    def describe_origin(self) -> str:
        """Return the origin with its file and line."""
        return f"{self.setting.origin} ({self.file}:{self.line})" if self.file else self.setting.origin


def list_origins(file: Path, vpd: str, *, with_built_in: bool) -> list[LocatedSetting]:
    """Return a trust's settings. Raises ConfigurationError if it is unknown or invalid, but not if another is."""
    section = _select(read_settings(file), vpd)
    if section.trust is None or section.faults:
        raise ConfigurationError(format_errors(file, section.faults))
    located = []
    for setting in list_effective_settings(section.trust):
        if setting.origin is not Origin.BUILT_IN:
            place = section.describe_problem(setting.key, "", "")
            located.append(LocatedSetting(setting, place.file, place.line))
        elif with_built_in:
            located.append(LocatedSetting(setting))
    return located


def format_table(settings: Sequence[LocatedSetting]) -> list[str]:
    """Return a line for each value, and none for what is neither written nor has a default."""
    shown = [entry for entry in settings if entry.file or entry.setting.has_value]
    rows = [(name, value, entry.describe_origin()) for entry in shown for name, value in entry.setting.list_rows()]
    name_width = max(len(name) for name, _, _ in rows)
    value_width = min(max(len(value) for _, value, _ in rows), _WIDEST_VALUE)
    return [f"{name:{name_width}}  {value:{value_width}}  {origin}" for name, value, origin in rows]


def _select(settings: LoadedSettings, vpd: str) -> TrustSection:
    if not vpd and len(settings.sections) == 1:
        return settings.sections[0]
    for section in settings.sections:
        if vpd and section.vpd == vpd:
            return section
    unreadable = (*settings.faults, *(fault for entry in settings.sections if not entry.vpd for fault in entry.faults))
    if unreadable:
        raise ConfigurationError(format_errors(settings.path, unreadable))
    known = ", ".join(sorted(section.vpd for section in settings.sections))
    problem = f"has no trust {vpd}" if vpd else "has several trusts"
    raise ConfigurationError(f"{settings.path} {problem}. Give --trust with one of: {known}")
