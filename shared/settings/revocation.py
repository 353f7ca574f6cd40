"""Revokes rights although the settings files have errors.

An invalid part keeps its stored value, so that a typing error stops no work. That must not keep a right which was
taken away in the same edit or a later one. Such a part therefore keeps only the tokens and grants that the files still
list, and gains none.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from pydantic import BaseModel, ValidationError

from shared.common.json_types import Json
from shared.config.console import Grant, ServiceToken
from shared.config.secret_file import Sender
from shared.formats.parsing.text import NotTextError, read_text
from shared.formats.parsing.yaml_reader import InvalidYamlError, read_yaml
from shared.settings.parts import CONSOLE

_COMMENT: Final = re.compile(r"(?<!\S)#.*")
_RIGHTS: Final = (Grant, ServiceToken, Sender)


class ListedRights:
    """The rights in the settings files, read without regard to errors elsewhere in them."""

    def __init__(self, main_file: Path, files: Iterable[Path]) -> None:
        self._main_file = main_file
        self._texts: dict[Path, str] = {}
        self._entries: dict[Path, set[BaseModel]] = {}
        """Only for the files that are YAML."""
        for path in files:
            with suppress(OSError, NotTextError, InvalidYamlError):
                text = read_text(path)
                self._texts[path] = _COMMENT.sub("", text)
                self._entries[path] = set(_find_rights(read_yaml(text).data))

    def restrict(self, stored: Mapping[str, Json], names: Collection[str]) -> dict[str, Json]:
        """Return the stored parts, the named ones with only listed rights. A file that cannot be read revokes none."""
        parts = dict(stored)
        for name in stored.keys() & names:
            if name != CONSOLE:
                parts[name] = self._restrict_trust(name, stored[name])
            elif self._main_file in self._texts:
                parts[name] = self._restrict_console(stored[name])
        return parts

    def _restrict_trust(self, vpd: str, part: Json) -> Json:
        trust = part["trust"]
        if not trust.get("senders"):
            return part
        files = [path for path, text in self._texts.items() if _has_setting(text, "vpd", vpd)]
        if not files:
            return part
        return {**part, "trust": {**trust, "senders": self._keep_listed(trust["senders"], Sender, files)}}

    def _restrict_console(self, part: Json) -> Json:
        console, text = dict(part), self._texts[self._main_file]
        for key, model in (("tokens", ServiceToken), ("grants", Grant)):
            if key in part:
                console[key] = self._keep_listed(part[key], model, [self._main_file])
        if part.get("sign_in") and not _has_values(text, part["sign_in"]["issuer"]):
            console["sign_in"] = None
        return console

    def _keep_listed(self, entries: Iterable[Json], model: type[BaseModel], files: Collection[Path]) -> list[Json]:
        return [entry for entry in entries if any(self._is_listed(entry, model, path) for path in files)]

    def _is_listed(self, entry: Json, model: type[BaseModel], path: Path) -> bool:
        if path in self._entries:
            return model.model_validate(entry) in self._entries[path]
        return _has_values(self._texts[path], entry)


def _find_rights(data: object) -> Iterator[BaseModel]:
    """Yield the valid tokens and grants at any depth, so that a mistake in a key above them revokes nothing."""
    if isinstance(data, dict):
        for model in _RIGHTS if data.keys() & {"group", "token_file"} else ():
            with suppress(ValidationError):
                yield model.model_validate(data)
        data = list(data.values())
    if isinstance(data, list):
        for item in data:
            yield from _find_rights(item)


def _has_setting(text: str, key: str, value_pattern: str) -> bool:
    return bool(re.search(rf"""\b{key}["']?\s*:\s*["']?{value_pattern}\b""", text, re.IGNORECASE))


def _has_values(text: str, data: object) -> bool:
    """Return whether each of an entry's values occurs in the text, which is all that broken YAML can tell."""
    if isinstance(data, dict):
        data = list(data.values())
    if isinstance(data, list):
        return all(_has_values(text, item) for item in data)
    return bool(re.search(rf"(?<![\w-]){re.escape(str(data))}(?![\w-])", text))
