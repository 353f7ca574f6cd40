"""Loads ``bridge.yaml`` and its folder of trust files into each trust's settings and errors."""

from collections import Counter
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from pydantic import ValidationError

from shared.config.bridge import BridgeConfig, TrustConfig
from shared.config.console import ConsoleSettings
from shared.config.faults import Fault, faults_of, twice
from shared.config.yaml_file import UnreadableError, read_file
from shared.errors import ConfigurationError
from shared.saved.names import is_passed_over
from shared.saved.written import Lines, Place, Repeated

TRUSTS: Final = "trusts"
TRUSTS_FROM: Final = "trusts_from"


@dataclass(frozen=True, slots=True)
class TrustSection:
    """One trust's section. ``trust`` has unresolved paths, and is None if the section is invalid."""

    file: Path
    place: Place
    lines: Lines
    vpd: str = ""
    """Empty if the section does not identify its trust."""
    trust: TrustConfig | None = None
    faults: tuple[Fault, ...] = ()

    def with_fault(self, text: str, remedy: str = "", key: str = "") -> "TrustSection":
        """Return the section with one more error, at a key such as ``lms.url``."""
        place = (*self.place, *(key.split(".") if key else ()))
        said = ".".join(map(str, place)) or "the file"
        found = Fault(str(self.file), self.lines.of(place), said, text, remedy)
        return replace(self, faults=(*self.faults, found))


@dataclass(frozen=True, slots=True)
class Reading:
    """The content of all settings files. ``faults`` are the errors that belong to no trust."""

    path: Path
    sections: tuple[TrustSection, ...] = ()
    console: ConsoleSettings | None = None
    """With unresolved paths; None if it is invalid or the file cannot be read."""
    faults: tuple[Fault, ...] = ()
    folder: Path | None = None
    """The folder of further trusts, if any."""

    @property
    def all_faults(self) -> tuple[Fault, ...]:
        """The top-level errors and those of every trust."""
        return (*self.faults, *(fault for section in self.sections for fault in section.faults))


def read_settings(path: Path) -> Reading:
    """Load all settings, validating each trust separately so that one trust's errors do not affect the others."""
    try:
        written = read_file(path)
    except UnreadableError as error:
        return Reading(path, faults=(error.fault,))
    if unclear := [twice(one, path) for one in written.repeated if not _of_a_trust(one)]:
        return Reading(path, faults=tuple(unclear))  # a duplicate key may hide a trust
    said, lines = written.said, written.lines()
    if not isinstance(said, dict):
        return Reading(path, faults=tuple(_of_the_whole(path, said, lines)))
    listed = said.get(TRUSTS)
    named = said.get(TRUSTS_FROM)
    folder = path.parent / named if isinstance(named, str) and named else None
    sections, faults = _in_folder(path, folder) if folder else ([], [])
    if isinstance(listed, list):
        found = [_section(path, (TRUSTS, number), one, lines) for number, one in enumerate(listed)]
        sections = [_with_repeated(section, written.repeated) for section in found] + sections
    # Validate the rest of the file. The list of trusts is included only if it is not a valid list.
    rest = said | ({TRUSTS: []} if isinstance(listed, list) or (listed is None and folder) else {})
    faults += _of_the_whole(path, rest, lines)
    if not sections and not faults:
        faults.append(Fault(str(path), lines.of((TRUSTS,)), TRUSTS, "there is no trust", "Add one, with its 'vpd'."))
    return Reading(path, _each_once(sections), _console(said.get("console")), tuple(faults), folder)


def load_config(path: Path) -> BridgeConfig:
    """Load ``bridge.yaml``. Raises ConfigurationError naming the file, the key and the problem."""
    reading = read_settings(path)
    if reading.all_faults:
        raise ConfigurationError(sentence_of(path, reading.all_faults))
    trusts = [section.trust.beside(path.parent) for section in reading.sections if section.trust]
    console = reading.console or ConsoleSettings()
    return BridgeConfig(trusts=tuple(trusts), console=console.beside(path.parent))


def _of_the_whole(path: Path, said: Any, lines: Lines) -> list[Fault]:  # noqa: ANN401 - any YAML
    try:
        BridgeConfig.model_validate(said)
    except ValidationError as error:
        return list(faults_of(error, BridgeConfig, path, lines))
    return []


def _console(said: Any) -> ConsoleSettings | None:  # noqa: ANN401 - any YAML
    try:
        return ConsoleSettings() if said is None else ConsoleSettings.model_validate(said)
    except ValidationError:
        return None  # validating the whole file has already reported why


def _in_folder(path: Path, folder: Path) -> tuple[list[TrustSection], list[Fault]]:
    try:
        files = sorted(one for one in folder.iterdir() if one.suffix in (".yaml", ".yml"))
    except OSError as error:
        return [], [Fault(str(path), 0, TRUSTS_FROM, f"{folder} cannot be read: {error.strerror}")]
    return [_of_file(file) for file in files if not is_passed_over(file.name)], []


def _of_file(file: Path) -> TrustSection:
    try:
        written = read_file(file)
    except UnreadableError as error:
        return TrustSection(file, (), Lines(), faults=(error.fault,))
    return _with_repeated(_section(file, (), written.said, written.lines()), written.repeated)


def _section(file: Path, place: Place, said: Any, lines: Lines) -> TrustSection:  # noqa: ANN401 - the same
    found = said.get("vpd") if isinstance(said, dict) else None
    vpd = found if isinstance(found, str) else ""
    try:
        return TrustSection(file, place, lines, vpd, TrustConfig.model_validate(said))
    except ValidationError as error:
        return TrustSection(file, place, lines, vpd, faults=faults_of(error, TrustConfig, file, lines, place))


def _of_a_trust(repeated: Repeated) -> bool:
    """Whether a duplicate key in ``bridge.yaml`` is inside one trust's section."""
    return repeated.place[0] == TRUSTS and len(repeated.place) > 2


def _with_repeated(section: TrustSection, repeated: tuple[Repeated, ...]) -> TrustSection:
    """Return a section with an error for each of its duplicate keys."""
    depth = len(section.place)
    mine = [one for one in repeated if one.place[:depth] == section.place]
    if any(len(one.place) == depth + 1 for one in mine):
        section = replace(section, vpd="", trust=None)  # a missing dash may have merged two trusts
    return replace(section, faults=(*section.faults, *(twice(one, section.file) for one in mine)))


def _each_once(sections: list[TrustSection]) -> tuple[TrustSection, ...]:
    times = Counter(section.vpd for section in sections if section.vpd)
    return tuple(
        section.with_fault(f"trust {section.vpd} stands more than once", "Keep one of them.", "vpd")
        if times[section.vpd] > 1
        else section
        for section in sections
    )


def sentence_of(path: Path, faults: tuple[Fault, ...]) -> str:
    """Return all errors as one message that starts with the file name."""
    if len(faults) == 1 and faults[0].place == "the file" and faults[0].text.startswith(("cannot", "is not")):
        return f"{faults[0].file} {faults[0].text}"
    told = [f"{'' if one.file == str(path) else f'{one.file}: '}{one.place}: {one.text}" for one in faults]
    return f"{path}: {'; '.join(dict.fromkeys(told))}"
