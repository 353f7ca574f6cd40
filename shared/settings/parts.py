"""Splits the configuration into independent parts: each trust with its profiles, and the console."""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from shared.common.json_types import Json
from shared.config import BridgeConfig, TrustConfig
from shared.config.console import ConsoleSettings
from shared.config.keys import Origin
from shared.config.loading import LoadedSettings
from shared.config.trust_profiles import find_post_gaps, load_trust_profile
from shared.config.trust_section import TrustSection
from shared.config.validation_errors import SettingsError
from shared.errors import ConfigurationError
from shared.esr.translation.needs import Gap
from shared.formats.file_snapshot import FileSnapshot, read_snapshot_or_file
from shared.formats.parsing.text import NotTextError
from shared.lms.files.profile import completions_profile

CONSOLE: Final = "console"


@dataclass(frozen=True, slots=True)
class Part:
    """One part of the configuration. If it is invalid, ``said`` is None and ``faults`` lists the errors."""

    name: str
    """A trust's VPD or ``console``; for an unidentified trust, its file and location."""
    said: Json | None
    faults: tuple[SettingsError, ...] = ()
    known: bool = True
    """Whether the part's trust could be identified."""
    likely_vpd: str = ""
    """The trust suggested by the file name, if it could not be identified otherwise."""


@dataclass(frozen=True, slots=True)
class Parts:
    """All parts. ``whole`` means that every configured trust was identified, so a missing one was removed."""

    parts: tuple[Part, ...]
    faults: tuple[SettingsError, ...]
    """Errors in the files that do not belong to any part."""
    whole: bool
    files: frozenset[Path]
    """The paths that were read, including any folder of trust files."""


class ActiveConfig(BridgeConfig):
    """The active configuration, plus the last one of each removed trust, whose records may still be in flight."""

    former: tuple[TrustConfig, ...] = ()

    @property
    def known(self) -> tuple[TrustConfig, ...]:
        """The listed trusts, and the removed ones with their last configuration."""
        return (*self.listed, *self.former)


def split_config(reading: LoadedSettings) -> Parts:
    """Split the configuration into parts and validate them, including the files that they reference."""
    files = {reading.path, *(section.file for section in reading.sections), *filter(None, (reading.folder,))}
    files.update(path for section in reading.sections for path in section.framework_files)
    parts = [_build_trust_part(section, reading.path.parent, files) for section in reading.sections]
    if reading.console is not None:
        parts.append(Part(CONSOLE, reading.console.model_dump(mode="json", exclude_unset=True)))
    whole = not reading.faults and all(part.known for part in parts)
    return Parts(tuple(parts), reading.faults, whole, frozenset(files))


def build_config(stored: Mapping[str, Json], removed: Mapping[str, Json], folder: Path) -> ActiveConfig:
    """Build the configuration from stored parts. ``folder`` contains ``bridge.yaml``."""
    console = ConsoleSettings.model_validate(stored.get(CONSOLE, {})).resolve_paths(folder)
    trusts = [_restore_trust(value, folder) for name, value in sorted(stored.items()) if name != CONSOLE]
    return ActiveConfig(
        trusts=tuple(trusts), console=console, former=tuple(_restore_trust(value, folder) for value in removed.values())
    )


def _build_trust_part(section: TrustSection, folder: Path, files: set[Path]) -> Part:
    location = ".".join(map(str, section.place))
    name = section.vpd if section.trust or section.vpd.isdecimal() else f"{section.file.name} {location}".strip()
    if section.trust is None:
        return Part(name, None, section.faults, known=section.vpd.isdecimal(), likely_vpd=_guess_vpd(section.file))
    try:
        return _build_valid_part(section, section.trust, folder, files)
    except Exception as error:  # noqa: BLE001 - no fault in one trust's settings may stop the others
        return Part(name, None, section.with_unexpected_error(error).faults)


def _build_valid_part(section: TrustSection, trust: TrustConfig, folder: Path, files: set[Path]) -> Part:
    profile_texts: dict[str, str] = {}
    for key, value, path, check in _list_profiles(trust, trust.beside(folder)):
        if not path.endswith((".yaml", ".yml")):
            text = ""
        else:
            files.add(Path(path))
            try:
                text = profile_texts[value] = read_snapshot_or_file(path)
            except (OSError, NotTextError) as error:
                reason = getattr(error, "strerror", None) or error
                section = section.with_error(f"{path} cannot be read: {reason}", key=key)
                continue
        try:
            for gap in check(FileSnapshot(path, text) if text else path):
                section = section.with_error(gap.text, gap.remedy, key)
        except ConfigurationError as error:
            section = section.with_error(error.sentence, key=key)
    if section.faults:
        return Part(section.vpd, None, section.faults)
    said: Json = {"trust": trust.model_dump(mode="json", by_alias=True, exclude_unset=True), "files": profile_texts}
    if origins := section.inherited.origins:
        said["origins"] = [[list(key), origin.value] for key, origin in sorted(origins.items())]
    if len(patterns := list(trust.lms.file_profiles)) > 1:  # the first match counts, and JSONB sorts keys
        said["file_patterns"] = patterns
    _restore_trust(said, folder)  # once it is stored, every service must be able to read it
    return Part(section.vpd, said)


def _guess_vpd(file: Path) -> str:
    match = re.search(r"(?<![0-9])[0-9]{3,4}(?![0-9])", file.stem)
    return match.group() if match else ""


ProfileCheck = Callable[[str], tuple[Gap, ...]]


def _list_profiles(trust: TrustConfig, resolved: TrustConfig) -> Iterator[tuple[str, str, str, ProfileCheck]]:
    """Yield each profile's key, configured value, resolved path and validation function."""

    def check_esr_profile(path: str) -> tuple[Gap, ...]:
        profile = load_trust_profile(path, trust.vpd)
        return () if profile.is_usable else profile.gaps

    def check_lms_profile(path: str) -> tuple[Gap, ...]:
        completions_profile(path)
        return ()

    yield "profile", trust.profile, resolved.profile, check_esr_profile
    if trust.posts.source:
        yield "posts", trust.posts.source, resolved.posts.source, lambda _: find_post_gaps(resolved)
    yield "lms", trust.lms.completions_profile, resolved.lms.completions_profile, check_lms_profile
    for pattern, value in trust.lms.file_profiles.items():
        yield "lms", value, resolved.lms.file_profiles[pattern], check_lms_profile


def _restore_trust(value: Json, folder: Path) -> TrustConfig:
    """Restore a trust's stored configuration, including its profiles."""
    origins = {tuple(key): Origin(origin) for key, origin in value.get("origins", ())}
    trust = TrustConfig.model_validate(value["trust"]).with_origins(origins)
    resolved, profile_texts = trust.beside(folder), value["files"]

    def restore_profile(name: str, path: str) -> str:
        return FileSnapshot(path, profile_texts[name]) if name in profile_texts else path

    lms = resolved.lms.model_copy(
        update={
            "completions_profile": restore_profile(trust.lms.completions_profile, resolved.lms.completions_profile),
            "file_profiles": {
                pattern: restore_profile(trust.lms.file_profiles[pattern], resolved.lms.file_profiles[pattern])
                for pattern in value.get("file_patterns", trust.lms.file_profiles)
            },
        }
    )
    posts = resolved.posts.model_copy(update={"source": restore_profile(trust.posts.source, resolved.posts.source)})
    profile = restore_profile(trust.profile, resolved.profile)
    return resolved.model_copy(update={"lms": lms, "posts": posts, "profile": profile})
