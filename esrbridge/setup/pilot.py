"""Reads the trusts of a pilot's folder, so that a host can take them over. The pilot is not changed."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from esrbridge.folder import CONFIG, STATE, select_trusts
from esrbridge.setup.trust_copy import TrustDraft
from esrbridge.setup.yaml_text import cut_section
from shared.config import TrustConfig, load_config
from shared.config.frameworks import FRAMEWORK
from shared.config.inheritance import FRAMEWORK_KEY
from shared.config.keys import Origin, without_value
from shared.config.loading import read_settings
from shared.config.trust_section import TrustSection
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
    is_extended = any(trust.origins.get(FRAMEWORK_KEY) is Origin.BOTH for trust in trusts)
    settings = read_settings(folder / CONFIG)
    sections = [section for section in settings.sections if vpd in ("", section.vpd)]
    shared_framework = settings.shared.section.get(FRAMEWORK)
    left_out = [step for trust in trusts for step in _list_shared_folders(trust)]
    if keys := sorted(settings.console.model_fields_set if settings.console else ()):
        left_out.append(f"The pilot's console settings were not copied: {', '.join(keys)}. Add any to {CONFIG}")
    return Pilot(
        folder=folder,
        trusts=tuple(_read_trust(section, folder, shares_framework=is_extended) for section in sections),
        framework=folder / shared_framework if shared_framework and is_extended else None,
        has_data=(folder / STATE).exists(),
        left_out=tuple(left_out),
    )


def _read_trust(section: TrustSection, folder: Path, *, shares_framework: bool) -> TrustDraft:
    """What the trust had from the pilot's settings for all trusts becomes its own."""
    text = read_text(section.file)
    data = read_yaml(text).data
    for name in section.place:
        data = data[name]
    origins = section.inherited.origins
    if origins or section.inherited.overridden:
        data = section.inherited.section
    if shares_framework and origins.get(FRAMEWORK_KEY) is Origin.ALL_TRUSTS:
        data = without_value(data, FRAMEWORK_KEY)
    return TrustDraft(data, cut_section(text, section.place), folder, settings=section.trust)


def _list_shared_folders(trust: TrustConfig) -> Iterator[str]:
    connections = {"esr": trust.esr, "posts.connection": trust.posts.connection}
    connections |= {f"lms.{key}": connection for key, connection in trust.lms.list_connections().items()}
    for key, connection in connections.items():
        if connection.path:
            yield f"Trust {trust.vpd}'s {key}.path is a folder on the pilot's machine. Mount it, or change the setting"
