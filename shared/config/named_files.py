"""Finds the files that a trust's settings name. It reads the plain YAML, so the settings need not be valid."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from shared.formats.parsing.yaml_reader import KeyPath

_PROFILE_KEYS: Final = (("profile",), ("posts", "source"), ("lms", "completions_profile"), ("lms", "file_profiles"))


class FileKind(StrEnum):
    """What a file holds. The value is the subfolder for such files in a host's folder of settings."""

    PROFILE = "profiles"
    FRAMEWORK = "frameworks"
    SECRET = "secrets"  # noqa: S105 - a folder's name


@dataclass(frozen=True, slots=True)
class NamedFile:
    """A setting that names a file."""

    key: KeyPath
    kind: FileKind
    path: str
    """As it is written: absolute, or relative to ``bridge.yaml``."""


def list_named_files(section: object) -> Iterator[NamedFile]:
    """Yield the profiles, framework and secrets of a trust's section."""
    for key, value in _list_values((), section):
        name = str(key[-1])
        if key == ("framework",):
            yield NamedFile(key, FileKind.FRAMEWORK, value)
        elif key[:2] in _PROFILE_KEYS:
            if "/" in value or value.endswith((".yaml", ".yml")):  # otherwise it is built in
                yield NamedFile(key, FileKind.PROFILE, value)
        elif name.endswith("_file") and not name.endswith("_per_file"):
            yield NamedFile(key, FileKind.SECRET, value)


def _list_values(key: KeyPath, value: object) -> Iterator[tuple[KeyPath, str]]:
    if isinstance(value, str) and value and key:
        yield key, value
    elif isinstance(value, dict | list):
        for name, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _list_values((*key, name), child)
