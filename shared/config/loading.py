"""Loads ``bridge.yaml`` and its folder of trust files into each trust's settings and errors."""

from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from pydantic import ValidationError

from shared.config.all_trusts import ALL_TRUSTS, AllTrusts, read_all_trusts
from shared.config.bridge import BridgeConfig
from shared.config.console import ConsoleSettings
from shared.config.migrations.all_trusts import convert_top_level
from shared.config.migrations.format_2 import convert_console
from shared.config.named_files import list_named_files
from shared.config.trust_section import TrustSection, parse_section
from shared.config.validation_errors import SettingsError, convert_validation_error, describe_duplicate_key
from shared.errors import ConfigurationError
from shared.formats.parsing.names import is_ignored_name
from shared.formats.parsing.text import NotTextError, read_text
from shared.formats.parsing.yaml_reader import DuplicateKey, InvalidYamlError, LineMap, YamlDocument, read_yaml

CONSOLE: Final = "console"
TRUSTS: Final = "trusts"
TRUSTS_FROM: Final = "trusts_from"

READINESS_SETTINGS: Final = "readiness.yaml"
"""Marks the folder of a readiness report, which has no ``bridge.yaml``."""

CANNOT_GO_LIVE: Final = (
    "this folder has a readiness report, which cannot go live because spreadsheets lack ESR's IDs. Repeat it with "
    "'esrbridge go-live readiness'. For the trust itself, run 'esrbridge init' with a new folder, and take the "
    "mappings there with 'esrbridge mappings export' and 'import'"
)

_OTHER_FILES_KEYS: Final = frozenset({"extends", "kinds", "records", "columns", "subjects"})
"""Top-level keys of profiles and frameworks, which no trust has."""


class UnreadableSettingsError(Exception):
    """A file is missing or is not YAML."""

    def __init__(self, fault: SettingsError) -> None:
        super().__init__(fault.text)
        self.fault = fault


def _read_yaml_file(path: Path) -> YamlDocument:
    """Parse a YAML file. Raises UnreadableSettingsError without quoting the content, which may be secret."""
    try:
        return read_yaml(read_text(path))
    except OSError as error:
        is_report = isinstance(error, FileNotFoundError) and path.with_name(READINESS_SETTINGS).exists()
        raise _create_error(path, f"cannot be read: {CANNOT_GO_LIVE if is_report else error.strerror}") from None
    except NotTextError:
        raise _create_error(path, "is not a text file", "Save it as UTF-8.") from None
    except InvalidYamlError as error:
        raise _create_error(path, f"is not valid YAML: {error.text}", line=error.line) from None


def _create_error(path: Path, text: str, remedy: str = "", line: int = 0) -> UnreadableSettingsError:
    return UnreadableSettingsError(SettingsError(str(path), line, "the file", text, remedy))


@dataclass(frozen=True, slots=True)
class LoadedSettings:
    """The content of all settings files. ``faults`` are the errors that belong to no trust."""

    path: Path
    sections: tuple[TrustSection, ...] = ()
    console: ConsoleSettings | None = None
    """With unresolved paths; None if it is invalid or the file cannot be read."""
    faults: tuple[SettingsError, ...] = ()
    folder: Path | None = None
    """The folder of further trusts, if any."""
    warnings: tuple[SettingsError, ...] = ()
    shared: AllTrusts = field(default_factory=AllTrusts)

    @property
    def all_errors(self) -> tuple[SettingsError, ...]:
        """The top-level errors and those of every trust."""
        return (*self.faults, *(error for section in self.sections for error in section.faults))

    @property
    def all_warnings(self) -> tuple[SettingsError, ...]:
        """The settings that are ignored, at the top level and in every trust."""
        return (*self.warnings, *(warning for section in self.sections for warning in section.warnings))


def read_settings(path: Path) -> LoadedSettings:
    """Load all settings, validating each trust separately so that one trust's errors do not affect the others."""
    try:
        document = _read_yaml_file(path)
    except UnreadableSettingsError as error:
        return LoadedSettings(path, faults=(error.fault,))
    if duplicates := [
        describe_duplicate_key(duplicate, path) for duplicate in document.duplicates if not _is_within_trust(duplicate)
    ]:
        return LoadedSettings(path, faults=tuple(duplicates))  # a duplicate key may hide a trust
    data, lines = document.data, document.lines()
    if not isinstance(data, dict):
        return LoadedSettings(path, faults=tuple(_validate_top_level(path, data, lines)))
    data, lines = convert_top_level(data, lines)
    shared = read_all_trusts(path, data, lines)
    console = convert_console(data.get(CONSOLE))
    if CONSOLE in data:
        data = data | {CONSOLE: console.section}
    warnings = tuple(
        SettingsError(str(path), lines.line_of((CONSOLE, key)), f"{CONSOLE}.{key}", text, remedy)
        for key, text, remedy in console.ignored
    )
    trust_list = data.get(TRUSTS)
    folder_name = data.get(TRUSTS_FROM)
    folder = path.parent / folder_name if isinstance(folder_name, str) and folder_name else None
    sections, errors = _load_folder(path, folder, shared, data) if folder else ([], [])
    if isinstance(trust_list, list):
        inline = [
            parse_section(path, (TRUSTS, number), entry, lines, shared) for number, entry in enumerate(trust_list)
        ]
        sections = [_add_duplicate_errors(section, document.duplicates) for section in inline] + sections
    # Validate the rest of the file. The list of trusts is included only if it is not a valid list.
    has_valid_list = isinstance(trust_list, list) or (trust_list is None and folder)
    rest = {**data, TRUSTS: []} if has_valid_list else data
    errors += [*shared.faults, *_validate_top_level(path, rest | {ALL_TRUSTS: None}, lines)]
    if not sections and not errors:
        errors.append(
            SettingsError(str(path), lines.line_of((TRUSTS,)), TRUSTS, "there is no trust", "Add one, with its 'vpd'.")
        )
    trusts = _reject_duplicate_trusts(sections)
    return LoadedSettings(path, trusts, _parse_console(console.section), tuple(errors), folder, warnings, shared)


def load_config(path: Path) -> BridgeConfig:
    """Load ``bridge.yaml``. Raises ConfigurationError naming the file, the key and the problem."""
    reading = read_settings(path)
    if reading.all_errors:
        raise ConfigurationError(format_errors(path, reading.all_errors))
    trusts = [section.trust.beside(path.parent) for section in reading.sections if section.trust]
    console = reading.console or ConsoleSettings()
    return BridgeConfig(trusts=tuple(trusts), console=console.resolve_paths(path.parent))


def _validate_top_level(path: Path, data: Any, lines: LineMap) -> list[SettingsError]:  # noqa: ANN401 - any YAML
    try:
        BridgeConfig.model_validate(data)
    except ValidationError as error:
        return list(convert_validation_error(error, BridgeConfig, path, lines))
    return []


def _parse_console(data: Any) -> ConsoleSettings | None:  # noqa: ANN401 - any YAML
    try:
        return ConsoleSettings() if data is None else ConsoleSettings.model_validate(data)
    except ValidationError:
        return None  # validating the whole file has already reported why


def _load_folder(
    path: Path, folder: Path, shared: AllTrusts, top_level: dict[str, Any]
) -> tuple[list[TrustSection], list[SettingsError]]:
    try:
        files = sorted(entry for entry in folder.iterdir() if entry.suffix in (".yaml", ".yml"))
    except OSError as error:
        return [], [SettingsError(str(path), 0, TRUSTS_FROM, f"{folder} cannot be read: {error.strerror}")]
    documents = {file: _try_reading(file) for file in files if not is_ignored_name(file.name)}
    contents = {file: document.data for file, document in documents.items() if isinstance(document, YamlDocument)}
    others = {file for file, data in contents.items() if isinstance(data, dict) and "vpd" not in data}
    if others:
        inline = top_level[TRUSTS] if isinstance(top_level.get(TRUSTS), list) else []
        sections = (shared.section, *inline, *contents.values())
        others &= {path.parent / file.path for section in sections for file in list_named_files(section)}
    return [_parse_file(file, document, shared) for file, document in documents.items() if file not in others], []


def _try_reading(file: Path) -> YamlDocument | SettingsError:
    try:
        return _read_yaml_file(file)
    except UnreadableSettingsError as error:
        return error.fault


def _parse_file(file: Path, document: YamlDocument | SettingsError, shared: AllTrusts) -> TrustSection:
    if isinstance(document, SettingsError):
        return TrustSection(file, (), LineMap(), faults=(document,))
    keys = document.data if isinstance(document.data, dict) else {}
    if "vpd" not in keys and not _OTHER_FILES_KEYS.isdisjoint(keys):
        text = "looks like a profile or a framework, but no trust names it"
        remedy = "Move it to the folder profiles or frameworks, and name it in the trust's settings."
        return TrustSection(file, (), LineMap(), faults=(SettingsError(str(file), 0, "the file", text, remedy),))
    section = parse_section(file, (), document.data, document.lines(), shared)
    return _add_duplicate_errors(section, document.duplicates)


def _is_within_trust(repeated: DuplicateKey) -> bool:
    """Whether a duplicate key in ``bridge.yaml`` is inside one trust's section."""
    return repeated.place[0] == TRUSTS and len(repeated.place) > 2


def _add_duplicate_errors(section: TrustSection, repeated: tuple[DuplicateKey, ...]) -> TrustSection:
    """Return a section with an error for each of its duplicate keys."""
    depth = len(section.place)
    own = [duplicate for duplicate in repeated if duplicate.place[:depth] == section.place]
    if any(len(duplicate.place) == depth + 1 for duplicate in own):
        section = replace(section, vpd="", trust=None)  # a missing dash may have merged two trusts
    return replace(
        section, faults=(*section.faults, *(describe_duplicate_key(duplicate, section.file) for duplicate in own))
    )


def _reject_duplicate_trusts(sections: list[TrustSection]) -> tuple[TrustSection, ...]:
    times = Counter(section.vpd for section in sections if section.vpd)
    return tuple(
        section.with_error(f"trust {section.vpd} is listed more than once", "Remove all but one.", "vpd")
        if times[section.vpd] > 1
        else section
        for section in sections
    )


def format_errors(path: Path, errors: tuple[SettingsError, ...]) -> str:
    """Return all errors as one message that starts with the file name."""
    if len(errors) == 1 and errors[0].place == "the file" and errors[0].text.startswith(("cannot", "is not")):
        return f"{errors[0].file} {errors[0].text}"
    details = [f"{'' if error.file == str(path) else f'{error.file}: '}{error.place}: {error.text}" for error in errors]
    return f"{path}: {'; '.join(dict.fromkeys(details))}"
