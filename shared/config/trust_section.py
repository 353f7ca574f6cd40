"""Turns one trust's section and the settings for all trusts into its settings, or into errors at the right line."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

from pydantic import ValidationError

from shared.config.all_trusts import ALL_TRUSTS, AllTrusts
from shared.config.bridge import TrustConfig
from shared.config.frameworks import FRAMEWORK, add_framework
from shared.config.inheritance import FRAMEWORK_KEY, Inherited, inherit
from shared.config.keys import Origin
from shared.config.migrations.format_2 import convert_trust
from shared.config.unsupported import find_unsupported_settings
from shared.config.validation_errors import SettingsError, list_problems
from shared.errors import ConfigurationError
from shared.formats.parsing.yaml_reader import KeyPath, LineMap

MAX_DAYS: Final = 100_000
MAX_NUMBER: Final = 999_999_999


@dataclass(frozen=True, slots=True)
class TrustSection:
    """One trust's section. ``trust`` has unresolved paths, and is None if the section is invalid."""

    file: Path
    place: KeyPath
    lines: LineMap
    vpd: str = ""
    """Empty if the section does not identify its trust."""
    trust: TrustConfig | None = None
    faults: tuple[SettingsError, ...] = ()
    warnings: tuple[SettingsError, ...] = ()
    shared: AllTrusts = field(default_factory=AllTrusts)
    inherited: Inherited = field(default_factory=Inherited)

    @property
    def framework_files(self) -> tuple[Path, ...]:
        """The file for all trusts and the trust's own, where they apply."""
        section = self.inherited.section
        names = [section.get(FRAMEWORK)] if isinstance(section, dict) else []
        if self.inherited.origins.get(FRAMEWORK_KEY) is Origin.BOTH:
            names.insert(0, self.shared.section[FRAMEWORK])
        return tuple(self.shared.file.parent / name for name in names if isinstance(name, str) and name)

    def with_error(self, text: str, remedy: str = "", key: str = "") -> "TrustSection":
        """Return the section with one more error, at a key such as ``lms.url``."""
        error = self.describe_problem(tuple(key.split(".")) if key else (), text, remedy)
        return replace(self, faults=(*self.faults, error))

    def with_unexpected_error(self, error: Exception) -> "TrustSection":
        """Return the section with an error that no check foresaw. Its message is left out, as it may quote a secret."""
        return self.with_error(f"the settings cannot be used ({type(error).__name__})", "Undo the last change.")

    def describe_problem(self, key: KeyPath, text: str, remedy: str) -> SettingsError:
        """Return an error or warning with the file and line at which a key of this trust is written."""
        taken = [inherited for inherited, origin in self.inherited.origins.items() if origin is Origin.ALL_TRUSTS]
        if any(key[: len(inherited)] == inherited for inherited in taken):
            return self.shared.describe_problem(key, f"for trust {self.vpd}, {text}", remedy)
        if names := [".".join(inherited) for inherited in taken if key and inherited[: len(key)] == key]:
            remedy = f"{remedy} It has {', '.join(names)} from {ALL_TRUSTS}.".lstrip()
        path = (*self.place, *key)
        dotted_path = ".".join(map(str, path)) or "the file"
        return SettingsError(str(self.file), self.lines.line_of(path), dotted_path, text, remedy)


def parse_section(file: Path, place: KeyPath, data: object, lines: LineMap, shared: AllTrusts) -> TrustSection:
    """Validate a trust. It is invalid while ``shared`` is, because leaving that out would change its settings."""
    raw_vpd = data.get("vpd") if isinstance(data, dict) else None
    section = TrustSection(file, place, lines, raw_vpd if isinstance(raw_vpd, str) else "", shared=shared)
    if shared.faults:
        return replace(section, faults=shared.faults)
    try:
        return _parse(section, data)
    except Exception as error:  # noqa: BLE001 - no fault in one trust's settings may stop the others
        return section.with_unexpected_error(error)


def _parse(section: TrustSection, data: object) -> TrustSection:
    try:
        converted = convert_trust(data, lambda written: _validate(_inherit(section, written)))
    except ConfigurationError as error:
        return _inherit(section, data).with_error(error.sentence, key=FRAMEWORK)
    section = _inherit(section, converted.section)
    try:
        trust = _validate(section)
    except ConfigurationError as error:
        return section.with_error(error.sentence, key=FRAMEWORK)
    except ValidationError as error:
        problems = list_problems(error, TrustConfig)
        return replace(section, faults=tuple(section.describe_problem(*problem) for problem in problems))
    for key, text, remedy in find_unsupported_settings(trust):
        section = section.with_error(text, remedy, key)
    for place, highest in _find_huge_numbers((), trust.model_dump(by_alias=True, exclude_unset=True)):
        section = section.with_error(f"must be no more than {highest:,}", key=".".join(place))
    warnings = [
        section.describe_problem(tuple(key.split(".")), text, remedy) for key, text, remedy in converted.ignored
    ]
    return replace(section, trust=trust, warnings=tuple(warnings))


def _find_huge_numbers(place: tuple[str, ...], value: object) -> Iterator[tuple[tuple[str, ...], int]]:
    """Yield the numbers that would overflow a date or a column. The schema accepts them, so that stored ones open."""
    if isinstance(value, dict):
        for key, child in value.items():
            yield from _find_huge_numbers((*place, str(key)), child)
    elif isinstance(value, int | float):
        highest = MAX_DAYS if place[-1].endswith("_days") else MAX_NUMBER
        if value > highest:
            yield place, highest


def _inherit(section: TrustSection, written: object) -> TrustSection:
    return replace(section, inherited=inherit(section.shared.values, written))


def _validate(section: TrustSection) -> TrustConfig:
    """Raises ValidationError, or ConfigurationError for a framework."""
    complete = add_framework(section.inherited.section, section.framework_files)
    return TrustConfig.model_validate(complete).with_origins(section.inherited.origins)
