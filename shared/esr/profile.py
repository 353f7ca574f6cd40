"""Profiles: the details of one ESR file specification, loaded from YAML.

A profile states the syntax of the files, the meaning of their lines and ESR's abilities (docs/reference/profiles.md).
The built-in profiles are this project's reconstruction from public material, not the official interface specification.
"""

from collections.abc import Mapping
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, field, replace
from datetime import date
from functools import lru_cache
from importlib import resources
from importlib.resources.abc import Traversable
from pathlib import Path
from typing import cast, get_args

from shared.errors import ConfigurationError, FileRefusedError
from shared.esr.abilities import Abilities
from shared.esr.faults import FileCode
from shared.esr.rows import RowFormat
from shared.esr.specification.control import ConfirmDetail, Control, TrailerCount, read_control
from shared.esr.specification.defaults import DEFAULTS
from shared.esr.specification.extension import EXTENDS, merge_settings, require_complete
from shared.esr.specification.feed_digest import FEED_ABILITIES, describe_layout, digest, digest_feed_settings
from shared.esr.specification.file_names import FileNames, read_file_names
from shared.esr.specification.kinds import read_kinds
from shared.esr.specification.layout import Column, FileName, Kind, RecordLayout, Role, ValueList
from shared.esr.specification.name_templates import NameTemplate
from shared.esr.specification.parts import read_lists, read_records
from shared.esr.specification.record_edits import extend_profile
from shared.esr.specification.syntax import Syntax, read_syntax
from shared.esr.specification.yaml_source import Section, parse_yaml
from shared.esr.translation.dialect import Dialect, read_dialect
from shared.esr.translation.needs import Gap, find_gaps
from shared.formats.file_snapshot import read_snapshot_or_file
from shared.formats.parsing.text import NotTextError
from shared.formats.parsing.yaml_reader import read_built_in_yaml

__all__ = ["Column", "FileName", "Kind", "Profile", "RecordLayout", "ValueList", "list_profiles", "load_profile"]

_SETTINGS = (
    "profile", "profile_version", "standing", "borrowed_from", "physical", "file_name", "kinds", "control", "records",
    "kinds_records", "lists", "routing", "meaning", "abilities", "messages", EXTENDS,
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Profile:
    """One parsed specification, created by ``load_profile``. Safe to share.

    ``standing`` and ``borrowed_from`` describe its provenance. ``routing`` has the routing key of each layout that is
    forwarded as it stands; ``dialect`` also covers those that are translated. A kind of file may have its own
    ``syntax``, ``names``, ``control`` and ``rows``, which ``for_kind`` gives.
    """

    name: str
    version: str
    standing: str
    borrowed_from: Mapping[str, str]
    syntax: Syntax
    names: FileNames | NameTemplate
    control: Control
    kinds: Mapping[str, Kind]
    records: Mapping[str, RecordLayout]
    rows: Mapping[str, RowFormat]
    ignored_types: frozenset[str]
    lists: Mapping[str, ValueList]
    routing: Mapping[str, str]
    dialect: Dialect = field(default_factory=Dialect)
    gaps: tuple[Gap, ...] = ()
    """What the bridge needs and this profile lacks."""
    feed_digest: str = field(default="", compare=False)
    """It changes with every edit that may make the full and changes files say something else."""
    _by_kind: dict[str, "Profile"] = field(default_factory=dict, repr=False, compare=False)

    @property
    def is_usable(self) -> bool:
        """Whether any file can be read or written with it."""
        return bool(self.kinds)

    @property
    def abilities(self) -> Abilities:
        """What this ESR can do."""
        return self.dialect.abilities

    @property
    def completion_kind(self) -> Kind | None:
        """The kind of file that takes completions to ESR, or None if there is none that can be written."""
        return self.find_usable_kind("completions")

    @property
    def completion_facts(self) -> frozenset[str]:
        """The facts that ESR is sent about a completion."""
        return self.dialect.list_sent_facts("completion.upsert")

    def find_usable_kind(self, role: Role) -> Kind | None:
        """Return the kind of file with a role, or None if there is none or it lacks something."""
        if any(gap.role == role for gap in self.gaps):
            return None
        return next((kind for kind in self.kinds.values() if kind.role == role), None)

    def may_contain(self, file_name: str, record: str) -> bool:
        """Return whether a file from ESR can have a record. One that this profile cannot name may have any."""
        try:
            kind = self.kinds[self.parse_file_name(file_name).kind]
        except FileRefusedError:
            return True
        return record in self.dialect.list_records(self.kinds[kind.seed or kind.code])

    def for_kind(self, code: str) -> "Profile":
        """Return the profile with the name and syntax of one kind of file."""
        return self._by_kind.get(code, self)

    def count_lines(self, kind: Kind, records: int, counted: TrailerCount | None = None) -> int:
        """Return the count that the trailer or header of a file with this many records should have.

        ``counted`` replaces the profile's own way of counting.
        """
        header, trailer = int(bool(kind.header)), int(bool(kind.trailer))
        extra = {"all_lines": header + trailer, "all_but_trailer": header}
        return records + extra.get(counted or self.for_kind(kind.code).trailer_count, 0)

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
        conventions = [self.for_kind(code).names for code in self.kinds]
        for names in conventions:
            with suppress(FileRefusedError):
                return names.parse(name)
        forms = " or ".join(dict.fromkeys(names.form for names in conventions))
        raise FileRefusedError(FileCode.F001, f"The file's name does not follow {forms}.")

    def file_name(self, vpd: str, kind: str, day: date, seq: int, parts: Mapping[str, str] | None = None) -> str:
        """Format a file name. ``day`` may have a time. Raises ValueError if the profile has none for these parts."""
        return self.for_kind(kind).names.spell(vpd, kind, day, seq, parts)

    def build_sample_name(self, vpd: str, kind: str, day: date, seq: int) -> str:
        """Format a file name, with invented values for any further parts."""
        parts = dict.fromkeys(self.for_kind(kind).names.part_names - {"time"}, "1")
        return self.file_name(vpd, kind, day, seq, parts | {"confirmed_date": day.isoformat()[:10]})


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


@lru_cache(maxsize=512)
def _parse_profile(text: str, location: str, *, is_built_in: bool = False) -> Profile:
    """Parse a profile, caching the result because several components of each service load the same one.

    The cache is keyed by content, so an edited file is parsed again.
    """
    source = Section(location, read_built_in_yaml(text)) if is_built_in else parse_yaml(text, location)
    written = {EXTENDS: source.text("profile")} if is_built_in else deepcopy(source.to_dict())
    if EXTENDS in source:
        source = extend_profile(source, {name: _read_built_in(name) for name in list_profiles()})
    require_complete(source, "profile")
    profile = _build_profile(source)
    parts = (digest_feed_settings(written, profile.kinds), *_digest_reading(profile))
    return replace(profile, feed_digest=" ".join(parts))


def _digest_reading(profile: Profile) -> list[str]:
    """Return the digest of what is taken from the feed's lines, and then the places of each layout's columns."""
    values: dict[str, object] = {"abilities": [getattr(profile.abilities, name) for name in FEED_ABILITIES]}
    places = {}
    for code, kind in profile.kinds.items():
        for name in kind.records if kind.is_feed else ():
            rules = [rule for rule in profile.dialect.incoming.get(name, ()) if rule.record or rule.conditions]
            if rules:
                used = frozenset[str]().union(*(rule.inputs for rule in rules))
                layout, syntax = profile.records[name], profile.for_kind(code).syntax
                values[f"{code} {name}"], places[name] = describe_layout(layout, used, syntax, rules)
    return [digest(values), *(places[name] for name in sorted(places))]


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
    source = Section(source.place, merge_settings(DEFAULTS, source))
    syntax = read_syntax(source.section("physical"))
    lists, routing = read_lists(source.section("lists")), _read_routing(source)
    records = read_records(source.section("records"), routing, lists)
    kinds, ignored = read_kinds(source.section("kinds"), source.section("kinds_records"), routing, records)
    control = _read_control(source, kinds)
    names = _read_names(source, kinds, records, control)
    name_parts = {code: names[code].part_names for code in kinds}
    dialect = read_dialect(source, kinds, records, name_parts, control.confirm_detail)
    origins = source.optional_section("borrowed_from")
    by_kind: dict[str, Profile] = {}
    profile = Profile(
        name=source.text("profile"),
        version=source.text("profile_version"),
        standing=source.text("standing"),
        borrowed_from={name: origins.text(name) for name in origins},
        syntax=syntax,
        names=next(iter(names.values())),
        control=control,
        kinds=kinds,
        records=records,
        rows={name: RowFormat(layout, syntax) for name, layout in records.items()},
        ignored_types=ignored,
        lists=lists,
        routing={name: layout.routing for name, layout in records.items() if layout.routing},
        dialect=dialect,
        gaps=tuple(find_gaps(dialect, kinds, records, name_parts)),
        _by_kind=by_kind,
    )
    variants = {code: _apply_own_syntax(replace(profile, names=names[code]), source, code) for code in kinds}
    if any(variant != profile for variant in variants.values()):
        by_kind.update(variants)
    return profile


def _read_routing(source: Section) -> Section:
    """Return the layouts' routing keys. A layout with a meaning has none, because its lines are translated."""
    routing, meaning = source.section("routing"), source.optional_section("meaning")
    for name in meaning:
        if name not in source.section("records"):
            raise ConfigurationError(f"{meaning.place}: {name} is not a record in this profile.")
    return Section(routing.place, routing.to_dict() | dict.fromkeys(meaning, "none"))


def _read_control(source: Section, kinds: Mapping[str, Kind]) -> Control:
    control = read_control(source.section("control"), kinds)
    details = {}
    for code, detail in control.confirm_detail.items():
        stated = source.section("kinds").section(code).one_of("detail", get_args(ConfirmDetail), detail)
        details[code] = cast("ConfirmDetail", stated)
    return replace(control, confirm_detail=details)


def _read_names(
    source: Section, kinds: Mapping[str, Kind], records: Mapping[str, RecordLayout], control: Control
) -> dict[str, FileNames | NameTemplate]:
    """Return each kind's naming convention: its own ``name``, or else the profile's ``file_name``."""
    if not kinds:
        raise ConfigurationError(f"{source.place}: kinds must list at least one kind of file.")
    names: dict[str, FileNames | NameTemplate] = {}
    unnamed: dict[str, int] = {}
    for code, kind in kinds.items():
        entry = source.section("kinds").section(code)
        lowest = 1 if kind.mode == "request" else control.sequence.start  # requests all have the same number
        if "name" in entry or "file_name" not in source:
            names[code] = NameTemplate(
                entry.place, entry.text("name"), code, lowest if kind.is_feed else min(lowest, 1)
            )
        else:
            unnamed[code] = lowest
    if unnamed:
        digits = [column.length for layout in records.values() for column in layout.columns if column.name == "vpd"]
        names |= dict.fromkeys(
            unnamed, read_file_names(source.section("file_name"), unnamed, digits[0] if digits else 3)
        )
    return names


def _apply_own_syntax(profile: Profile, source: Section, code: str) -> Profile:
    entry = source.section("kinds").section(code)
    count = cast("TrailerCount", entry.one_of("trailer_count", get_args(TrailerCount), profile.trailer_count))
    profile = replace(profile, control=replace(profile.control, trailer_count=count))
    if "physical" not in entry:
        return profile
    own = entry.section("physical")
    syntax = read_syntax(Section(own.place, merge_settings(source.section("physical").to_dict(), own)))
    rows = {name: RowFormat(layout, syntax) for name, layout in profile.records.items()}
    return replace(profile, syntax=syntax, rows=rows)
