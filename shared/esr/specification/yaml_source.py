"""Reads YAML strictly: repeated keys, unknown keys and values of the wrong type are configuration errors."""

import re
from collections.abc import Collection, Iterator
from typing import Any, Final, cast

from shared.errors import ConfigurationError
from shared.formats.parsing.yaml_reader import InvalidYamlError, read_yaml

_FLAGS: Final = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
_NUMBER: Final = re.compile(r"[-+]?[0-9]+(?:_[0-9]+)*", re.ASCII)


class Section:
    """One mapping of a YAML document, with its location for error messages.

    Every method raises ConfigurationError naming the location and what is expected there.
    """

    def __init__(self, place: str, value: object) -> None:
        if not isinstance(value, dict):
            raise ConfigurationError(f"{place} must be a mapping of names to values.")
        for key in value:
            if not isinstance(key, str):
                raise ConfigurationError(f"{place}: key {key!r} must be text. Put it in quotes.")
        self.place = place
        self._values = cast("dict[str, object]", value)

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __contains__(self, key: str) -> bool:
        return key in self._values

    def to_dict(self) -> dict[str, Any]:
        """Return the mapping itself, not a copy."""
        return self._values

    def only(self, allowed: Collection[str]) -> None:
        """Reject unknown keys, which are usually typos."""
        for key in self._values:
            if key not in allowed:
                raise ConfigurationError(
                    f"{self.place}: unknown setting {key}. The valid settings are {_join_sorted(allowed)}."
                )

    def raw(self, key: str) -> object:
        """Return the unconverted value of a required key."""
        if key not in self._values:
            raise ConfigurationError(f"{self.place}: {key} is missing.")
        return self._values[key]

    def section(self, key: str) -> "Section":
        """Return the nested mapping under ``key``."""
        return Section(f"{self.place}, {key}", self.raw(key))

    def optional_section(self, key: str) -> "Section":
        """Return the nested mapping under ``key``, or an empty one."""
        return Section(f"{self.place}, {key}", self._values.get(key, {}))

    def word(self, key: str) -> str:
        """Return a string that may be empty."""
        return "" if self.raw(key) == "" else self.text(key)

    def words(self, key: str) -> tuple[str, ...]:
        """Return a list of strings, which may be written as a single one."""
        return (self.word(key),) if isinstance(self.raw(key), str) else self.texts(key)

    def text(self, key: str, default: str | None = None) -> str:
        """Return a non-empty string."""
        value = self._values.get(key, default)
        if value is None and key not in self._values:
            raise ConfigurationError(f"{self.place}: {key} is missing.")
        if not isinstance(value, str) or not value:
            raise ConfigurationError(f"{self.place}: {key} must be text. Put it in quotes.")
        return value

    def one_of(self, key: str, allowed: Collection[str], default: str | None = None) -> str:
        """Return a string from a fixed set."""
        value = self.text(key, default)
        if value not in allowed:
            raise ConfigurationError(
                f"{self.place}: {key} cannot be {value!r}. The supported values are {_join_sorted(allowed)}."
            )
        return value

    def texts(self, key: str, default: tuple[str, ...] | None = None) -> tuple[str, ...]:
        """Return a list of strings, which may be empty strings."""
        if default is not None and key not in self._values:
            return default
        value = self.raw(key)
        if not isinstance(value, list) or not all(isinstance(item, str) for item in value):
            raise ConfigurationError(f"{self.place}: {key} must be a list of text values.")
        return tuple(value)

    def flag(self, key: str, *, default: bool) -> bool:
        """True or false."""
        if key not in self._values:
            return default
        value = self._values[key]
        parsed = _FLAGS.get(value.casefold()) if isinstance(value, str) else None
        if parsed is None:
            raise ConfigurationError(f"{self.place}: {key} must be true or false.")
        return parsed

    def number(self, key: str, lowest: int, highest: int) -> int:
        """Return an integer from ``lowest`` to ``highest`` inclusive."""
        value = self.raw(key)
        number = int(value) if isinstance(value, str) and _NUMBER.fullmatch(value) else lowest - 1
        if not lowest <= number <= highest:
            raise ConfigurationError(f"{self.place}: {key} must be a whole number from {lowest} to {highest}.")
        return number


def parse_yaml(text: str, place: str) -> Section:
    """Parse a YAML document into a Section."""
    try:
        document = read_yaml(text)
    except InvalidYamlError as error:
        raise ConfigurationError(f"{place} is not valid YAML: {error.text}.") from error
    for duplicate in document.duplicates:
        raise ConfigurationError(f"{place}: {duplicate.place[-1]} {duplicate.text}. {duplicate.remedy}")
    if document.data is None:
        raise ConfigurationError(f'{place} is empty. It must be a mapping of settings, such as "extends: esr-cstf".')
    return Section(place, document.data)


def _join_sorted(values: Collection[str]) -> str:
    return ", ".join(sorted(values))
