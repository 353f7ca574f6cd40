"""Splits the configuration into independent parts: each trust with its profiles, and the console."""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from shared.config import BridgeConfig, TrustConfig
from shared.config.console import ConsoleSettings
from shared.config.faults import Fault
from shared.config.reading import Reading, TrustSection
from shared.errors import ConfigurationError
from shared.esr.contract import check_vpd
from shared.esr.profile import load_profile
from shared.json_types import Json
from shared.kept_text import KeptText, text_at
from shared.lms.files.profile import completions_profile
from shared.saved.text import NotTextError

CONSOLE: Final = "console"


@dataclass(frozen=True, slots=True)
class Part:
    """One part. ``said`` is None when it cannot be used; then ``faults`` say why."""

    name: str
    """A trust's VPD or ``console``; for an unidentified trust, its file and location."""
    said: Json | None
    faults: tuple[Fault, ...] = ()
    known: bool = True
    """Whether it is known which trust it is about."""
    likely_vpd: str = ""
    """Where it is not known: the trust that the file's name suggests."""


@dataclass(frozen=True, slots=True)
class Parts:
    """All parts. ``whole`` means that every configured trust was identified, so a missing one was removed."""

    parts: tuple[Part, ...]
    faults: tuple[Fault, ...]
    """What is wrong with the files beyond the parts."""
    whole: bool
    files: frozenset[Path]
    """What was read, a folder of trusts included."""


class InForce(BridgeConfig):
    """The active configuration, plus the last one of each removed trust, whose records may still be in flight."""

    former: tuple[TrustConfig, ...] = ()

    @property
    def known(self) -> tuple[TrustConfig, ...]:
        """The active trusts, and the removed ones with their last configuration."""
        return (*self.trusts, *self.former)


def parts_of(reading: Reading) -> Parts:
    """Split the configuration into parts and validate them, including the files that they reference."""
    files = {reading.path, *(section.file for section in reading.sections), *filter(None, (reading.folder,))}
    parts = [_trust(section, reading.path.parent, files) for section in reading.sections]
    if reading.console is not None:
        parts.append(Part(CONSOLE, reading.console.model_dump(mode="json", exclude_unset=True)))
    whole = not reading.faults and all(part.known for part in parts)
    return Parts(tuple(parts), reading.faults, whole, frozenset(files))


def config_of(held: Mapping[str, Json], left: Mapping[str, Json], folder: Path) -> InForce:
    """Build the configuration from stored parts. ``folder`` contains ``bridge.yaml``.

    During an upgrade a newer release may have stored them, with keys that this one does not know.
    """
    console = ConsoleSettings.model_validate(held.get(CONSOLE, {}), extra="ignore").beside(folder)
    trusts = [_revived(said, folder) for name, said in sorted(held.items()) if name != CONSOLE]
    return InForce(
        trusts=tuple(trusts), console=console, former=tuple(_revived(said, folder) for said in left.values())
    )


def _trust(section: TrustSection, folder: Path, files: set[Path]) -> Part:
    place = ".".join(map(str, section.place))
    name = section.vpd if section.trust or section.vpd.isdecimal() else f"{section.file.name} {place}".strip()
    if section.trust is None:
        return Part(name, None, section.faults, known=section.vpd.isdecimal(), likely_vpd=_guess_vpd(section.file))
    kept: dict[str, str] = {}
    beside = section.trust.beside(folder)
    for key, said, path, check in _profiles(section.trust, beside):
        if not path.endswith((".yaml", ".yml")):
            text = ""
        else:
            files.add(Path(path))
            try:
                text = kept[said] = text_at(path)
            except (OSError, NotTextError) as error:
                section = section.with_fault(f"{path} cannot be read ({type(error).__name__})", key=key)
                continue
        try:
            check(KeptText(path, text) if text else path)
        except ConfigurationError as error:
            section = section.with_fault(error.sentence, key=key)
    if section.faults:
        return Part(name, None, section.faults)
    assert section.trust is not None  # noqa: S101 - nothing above takes it away
    return Part(
        name, {"trust": section.trust.model_dump(mode="json", by_alias=True, exclude_unset=True), "files": kept}
    )


def _guess_vpd(file: Path) -> str:
    match = re.search(r"(?<![0-9])[0-9]{3,4}(?![0-9])", file.stem)
    return match.group() if match else ""


Check = Callable[[str], object]


def _profiles(trust: TrustConfig, beside: TrustConfig) -> Iterator[tuple[str, str, str, Check]]:
    """Yield each profile's key, configured value, resolved path and validation function."""

    def of_esr(path: str) -> None:
        check_vpd(load_profile(path), trust.vpd)

    yield "profile", trust.profile, beside.profile, of_esr
    yield "lms", trust.lms.completions_profile, beside.lms.completions_profile, completions_profile
    for pattern, said in trust.lms.file_profiles.items():
        yield "lms", said, beside.lms.file_profiles[pattern], completions_profile


def _revived(said: Json, folder: Path) -> TrustConfig:
    """Restore a trust's stored configuration, including its profiles."""
    trust = TrustConfig.model_validate(said["trust"], extra="ignore")
    beside, kept = trust.beside(folder), said["files"]

    def revive(name: str, path: str) -> str:
        return KeptText(path, kept[name]) if name in kept else path

    lms = beside.lms.model_copy(
        update={
            "completions_profile": revive(trust.lms.completions_profile, beside.lms.completions_profile),
            "file_profiles": {
                pattern: revive(name, beside.lms.file_profiles[pattern])
                for pattern, name in trust.lms.file_profiles.items()
            },
        }
    )
    return beside.model_copy(update={"lms": lms, "profile": revive(trust.profile, beside.profile)})
