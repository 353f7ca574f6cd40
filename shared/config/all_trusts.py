"""Reads and checks ``all_trusts``, the section of ``bridge.yaml`` with the settings that trusts have in common."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final

from pydantic import ValidationError

from shared.common.config_types.connections import Connection
from shared.config.bridge import BridgeConfig, TrustConfig
from shared.config.console import ConsoleSettings
from shared.config.keys import Key, find_section, flatten, without_value
from shared.config.validation_errors import SettingsError, list_problems
from shared.formats.parsing.yaml_reader import KeyPath, LineMap

ALL_TRUSTS: Final = "all_trusts"

_IDENTITY: Final = "it identifies one trust"
_LOGIN: Final = "one login would give each trust access to the others' data"
_FOLDER: Final = "trusts would read and write each other's files"
_SITE: Final = "it belongs to one LMS site, and trusts would write to each other's"
_DIRECTORY: Final = "it names one trust's directory"
_PEOPLE: Final = "it lists one trust's people"

_OWN_SETTINGS: Final = {
    "vpd": _IDENTITY,
    "name": _IDENTITY,
    "format": "it says how one trust's settings are written",
    "mode": "each trust goes live by its own decision",
    "agreements": "each trust makes its own agreements",
    "senders": "a sender's token gives access to one trust",
    "notify": "the recipients would hear of every trust. For the hosting team, use 'console.notify'",
    "completions.first_sequence": "it continues the numbers of one trust's files",
    "compliance.loaded_framework": "it is not a setting",
    "people.include.assignment_numbers": _PEOPLE,
    "people.exclude.assignment_numbers": _PEOPLE,
    "accounts.directory.url": _DIRECTORY,
    "accounts.directory.base": _DIRECTORY,
    "accounts.directory.bind": _LOGIN,
    "accounts.directory.password_file": _LOGIN,
    "lms.url": _SITE,
    "lms.token_file": _LOGIN,
    "lms.graphql.client_id": _LOGIN,
    "lms.graphql.client_secret_file": _LOGIN,
    "lms.moodle.known_user": _SITE,
    "lms.moodle.completions.report": _SITE,
}
_OWN_IN_CONNECTIONS: Final = {
    **dict.fromkeys(("user", "password_file", "key_file", "key_passphrase_file"), _LOGIN),
    **dict.fromkeys(("path", "collect_from", "deliver_to"), _FOLDER),
}


@dataclass(frozen=True, slots=True)
class AllTrusts:
    """The settings for all trusts, as they are written."""

    file: Path = Path()
    lines: LineMap = field(default_factory=LineMap)
    section: Mapping[str, Any] = field(default_factory=dict)
    faults: tuple[SettingsError, ...] = ()
    """While there are any, no trust's settings are known."""

    @property
    def values(self) -> dict[Key, Any]:
        """The values by key."""
        return flatten(TrustConfig, self.section)

    def describe_problem(self, key: KeyPath, text: str, remedy: str) -> SettingsError:
        """Return an error or warning with the file and line of a key in this section."""
        path = (ALL_TRUSTS, *key)
        return SettingsError(str(self.file), self.lines.line_of(path), ".".join(map(str, path)), text, remedy)


def explain_own_setting(key: Key) -> str:
    """Return why a setting cannot be given for all trusts, or an empty string if it can."""
    if find_section(TrustConfig, key[:-1]) is Connection:
        return _OWN_IN_CONNECTIONS.get(key[-1], "")
    return _OWN_SETTINGS.get(".".join(map(str, key)), "")


def read_all_trusts(file: Path, top_level: Mapping[str, Any], lines: LineMap) -> AllTrusts:
    """Return the section with its errors. Whether it makes each trust's settings valid is checked for that trust."""
    section = top_level.get(ALL_TRUSTS)
    faults = [_describe_stray(file, lines, place) for place in _find_strays(top_level)]
    if isinstance(section, dict):
        faults += _list_faults(AllTrusts(file, lines, section))
    elif section is not None:
        remedy = "List its settings below it, as 'key: value'."
        faults.append(AllTrusts(file, lines).describe_problem((), "must be a section with keys", remedy))
    return AllTrusts(file, lines, section if isinstance(section, dict) else {}, tuple(faults))


def _list_faults(shared: AllTrusts) -> Iterator[SettingsError]:
    allowed = shared.section
    for key in shared.values:
        if reason := explain_own_setting(key):
            yield shared.describe_problem(key, f"cannot be set for all trusts: {reason}", "Give each trust its own.")
            allowed = without_value(allowed, key)
    if not allowed:
        return
    try:
        TrustConfig.model_validate({**allowed, "vpd": "000"})
    except ValidationError as error:
        # A rule about several keys of a section may be met by those that each trust adds.
        broken_rules = [detail["loc"] for detail in error.errors() if detail["type"] == "value_error"]
        for problem in list_problems(error, TrustConfig):
            if not (problem.key in broken_rules and find_section(TrustConfig, problem.key)):
                yield shared.describe_problem(*problem)


def _find_strays(top_level: Mapping[str, Any]) -> Iterator[KeyPath]:
    """Yield what may be the section or a part of it, misspelt or wrongly indented. Every trust would lose that."""
    for name in top_level:
        meant = get_close_matches(str(name), BridgeConfig.model_fields, 1)
        is_misspelt = meant == [ALL_TRUSTS] and name != ALL_TRUSTS
        is_outdented = not meant and ALL_TRUSTS in top_level
        if is_misspelt or is_outdented:
            yield (name,)
    console, trusts = top_level.get("console"), top_level.get("trusts")
    for name in console if isinstance(console, dict) else ():
        if name == ALL_TRUSTS or name in TrustConfig.model_fields.keys() - ConsoleSettings.model_fields.keys():
            yield ("console", name)
    for number, trust in enumerate(trusts if isinstance(trusts, list) else ()):
        if isinstance(trust, dict) and ALL_TRUSTS in trust:
            yield ("trusts", number, ALL_TRUSTS)


def _describe_stray(file: Path, lines: LineMap, place: KeyPath) -> SettingsError:
    text = "may be meant for all trusts, so no trust's settings can be read"
    remedy = f'Write "{ALL_TRUSTS}:" at the start of a line, and indent its settings below it.'
    return SettingsError(str(file), lines.line_of(place), ".".join(map(str, place)), text, remedy)
