"""Profiles: the details of one ESR file specification, loaded from YAML.

A trust's real specification needs only another YAML file, never different code. The built-in profiles are this
project's reconstruction from public material, not the official interface specification.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from functools import lru_cache
from importlib import resources
from importlib.resources.abc import Traversable
from pathlib import Path

from shared.errors import ConfigurationError
from shared.esr.rows import RowFormat
from shared.esr.specification.control import Control, TrailerCount, read_control
from shared.esr.specification.extension import EXTENDS, require_complete
from shared.esr.specification.file_names import FileNames, read_file_names
from shared.esr.specification.kinds import read_kinds
from shared.esr.specification.layout import Column, FileName, Kind, RecordLayout, ValueList
from shared.esr.specification.parts import read_lists, read_records
from shared.esr.specification.record_edits import extend_profile
from shared.esr.specification.syntax import Syntax, read_syntax
from shared.esr.specification.yaml_source import Section, parse_yaml
from shared.formats.file_snapshot import read_snapshot_or_file
from shared.formats.parsing.text import NotTextError
from shared.formats.parsing.yaml_reader import read_built_in_yaml

__all__ = ["Column", "FileName", "Kind", "Profile", "RecordLayout", "ValueList", "list_profiles", "load_profile"]

_SETTINGS = (
    "profile", "profile_version", "standing", "borrowed_from", "physical", "file_name", "kinds", "control", "records",
    "kinds_records", "lists", "routing", EXTENDS,
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Profile:
    """One parsed specification, created by ``load_profile``. Safe to share.

    ``standing`` and ``borrowed_from`` describe its provenance. ``routing`` maps each forwarded record type to its
    routing key; an unused record type has a layout but no routing.
    """

    name: str
    version: str
    standing: str
    borrowed_from: Mapping[str, str]
    syntax: Syntax
    names: FileNames
    control: Control
    kinds: Mapping[str, Kind]
    records: Mapping[str, RecordLayout]
    rows: Mapping[str, RowFormat]
    ignored_types: frozenset[str]
    lists: Mapping[str, ValueList]
    routing: Mapping[str, str]

    @property
    def encoding(self) -> str:
        """The encoding of the files."""
        return self.syntax.encoding

    @property
    def delimiter(self) -> str:
        """The single-character column delimiter."""
        return self.syntax.delimiter

    @property
    def trailer_count(self) -> TrailerCount:
        """Which lines are included in the trailer's record count."""
        return self.control.trailer_count

    @property
    def interface_versions(self) -> tuple[str, ...]:
        """The accepted interface versions. The first is used for writing."""
        return self.control.interface_versions

    def parse_file_name(self, name: str) -> FileName:
        """Parse a file name. Raises FileRefusedError (F001) if it does not follow the profile."""
        return self.names.parse(name)

    def file_name(self, vpd: str, kind: str, day: date, seq: int) -> str:
        """Format a file name. Raises ValueError if the profile has none for these parts."""
        return self.names.spell(vpd, kind, day, seq)


def load_profile(name_or_path: str | Path) -> Profile:
    """Load a profile by its built-in name (``esr-cstf``) or from a YAML file, which may extend a built-in one.

    A string with a slash or ending in ``.yaml`` or ``.yml`` is a path. Raises ConfigurationError naming the mistake and
    its location.
    """
    location = f"Profile {name_or_path}"
    if isinstance(name_or_path, str) and "/" not in name_or_path and not name_or_path.endswith((".yaml", ".yml")):
        return _parse_profile(_read_built_in(name_or_path), location, is_built_in=True)
    try:
        text = read_snapshot_or_file(name_or_path)
    except (OSError, NotTextError) as error:
        raise ConfigurationError(f"{location} cannot be read: {getattr(error, 'strerror', None) or error}.") from error
    return _parse_profile(text, location)


@lru_cache(maxsize=16)
def _parse_profile(text: str, location: str, *, is_built_in: bool = False) -> Profile:
    """Parse a profile, caching the result because several components of each service load the same one.

    The cache is keyed by content, so an edited file is parsed again.
    """
    source = Section(location, read_built_in_yaml(text)) if is_built_in else parse_yaml(text, location)
    if EXTENDS in source:
        source = extend_profile(source, {name: _read_built_in(name) for name in list_profiles()})
    require_complete(source, "profile")
    return _build_profile(source)


def list_profiles() -> list[str]:
    """Return the names of the built-in profiles."""
    return sorted(_list_built_in_files())


def _list_built_in_files() -> dict[str, Traversable]:
    folder = resources.files("shared.esr.profiles")
    return {entry.name.removesuffix(".yaml"): entry for entry in folder.iterdir() if entry.name.endswith(".yaml")}


@lru_cache
def _read_built_in(name: str) -> str:
    files = _list_built_in_files()
    if name not in files:
        known = ", ".join(sorted(files))
        raise ConfigurationError(f"Unknown built-in profile {name!r}. Use one of {known}, or the path of a YAML file.")
    return files[name].read_text(encoding="utf-8")


def _build_profile(source: Section) -> Profile:
    source.only(_SETTINGS)
    syntax = read_syntax(source.section("physical"))
    lists, routing = read_lists(source.section("lists")), source.section("routing")
    records = read_records(source.section("records"), routing, lists)
    kinds, ignored = read_kinds(source.section("kinds"), source.section("kinds_records"), routing, records)
    control = read_control(source.section("control"), kinds)
    # Request files have no sequence; they all use the same number.
    lowest = {code: 1 if kind.mode == "request" else control.sequence.start for code, kind in kinds.items()}
    origins = source.section("borrowed_from") if "borrowed_from" in source else Section("borrowed_from", {})
    vpd_digits = [column.length for layout in records.values() for column in layout.columns if column.name == "vpd"]
    return Profile(
        name=source.text("profile"),
        version=source.text("profile_version"),
        standing=source.text("standing"),
        borrowed_from={name: origins.text(name) for name in origins},
        syntax=syntax,
        names=read_file_names(source.section("file_name"), lowest, vpd_digits[0] if vpd_digits else 3),
        control=control,
        kinds=kinds,
        records=records,
        rows={name: RowFormat(layout, syntax) for name, layout in records.items()},
        ignored_types=ignored,
        lists=lists,
        routing={name: layout.routing for name, layout in records.items() if layout.routing},
    )
