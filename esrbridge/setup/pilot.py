"""Reads the trusts of a pilot's folder, so that a host can take them over. The pilot is not changed."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from esrbridge.folder import CONFIG, STATE, select_trusts
from esrbridge.setup.trust_copy import TrustDraft
from esrbridge.setup.yaml_text import cut_section
from shared.config import TrustConfig, load_config
from shared.config.frameworks import FRAMEWORK
from shared.config.loading import EXTRA_HOLIDAYS, TrustSection, read_settings
from shared.formats.parsing.text import read_text
from shared.formats.parsing.yaml_reader import read_yaml


@dataclass(frozen=True, slots=True)
class Pilot:
    """What a host takes from a pilot's folder."""

    folder: Path
    trusts: tuple[TrustDraft, ...]
    framework: Path | None
    """Its framework for all trusts, if a trust extends that. Otherwise that has become each trust's own."""
    has_data: bool
    """Whether it has been run. Its trusts must then not start empty on the host."""
    left_out: tuple[str, ...]
    """What cannot be copied, and what to do about it."""


def read_pilot(folder: Path, vpd: str) -> Pilot:
    """Read one trust, or all of them. Raises ConfigurationError if the settings are invalid."""
    config = load_config(folder / CONFIG)
    trusts = select_trusts(config, vpd)
    top_level = read_yaml(read_text(folder / CONFIG)).data
    shared_framework = top_level.get(FRAMEWORK)
    is_extended = any(trust.framework for trust in trusts)
    settings = read_settings(folder / CONFIG)
    sections = [section for section in settings.sections if vpd in ("", section.vpd)]
    added = {FRAMEWORK: shared_framework} if shared_framework and not is_extended else {}
    left_out = [step for trust in trusts for step in _list_shared_folders(trust)]
    if keys := sorted(settings.console.model_fields_set if settings.console else ()):
        left_out.append(f"The pilot's console settings were not copied: {', '.join(keys)}. Add any to {CONFIG}")
    return Pilot(
        folder=folder,
        trusts=tuple(_read_trust(section, folder, added) for section in sections),
        framework=folder / shared_framework if shared_framework and is_extended else None,
        has_data=(folder / STATE).exists(),
        left_out=tuple(left_out),
    )


def _read_trust(section: TrustSection, folder: Path, added: dict[str, Any]) -> TrustDraft:
    text = read_text(section.file)
    data = read_yaml(text).data
    for name in section.place:
        data = data[name]
    if section.trust and section.trust.calendar.extra_holidays:  # they include those of the pilot's top level
        holidays = [day.isoformat() for day in section.trust.calendar.extra_holidays]
        data["calendar"] = (data.get("calendar") or {}) | {EXTRA_HOLIDAYS: holidays}
    return TrustDraft(data | added, cut_section(text, section.place), folder)


def _list_shared_folders(trust: TrustConfig) -> Iterator[str]:
    connections = {"esr": trust.esr, "posts.connection": trust.posts.connection}
    connections |= {f"lms.{key}": connection for key, connection in trust.lms.list_connections().items()}
    for key, connection in connections.items():
        if connection.path:
            yield f"Trust {trust.vpd}'s {key}.path is a folder on the pilot's machine. Mount it, or change the setting"
