"""Decides which changes a process's configuration files may make to the stored configuration. No I/O.

Replicas can see different files, for example when a mounted folder lags or a replica starts from an old image. Each
process holds a lease on every stored value that matches its files, and an outdated value never replaces a leased one.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any, Final

from shared.settings.parts import CONSOLE, Parts

FILES: Final = "files"
"""The key for errors that do not belong to any trust."""

UNNAMED: Final = (
    "this trust is not in any readable file. It stays active until all files can be read, and is removed if it is "
    "still missing"
)

Value = Mapping[str, Any] | None
"""The configuration of a trust or the console, or None for an absent trust."""


@dataclass(frozen=True, slots=True)
class StoredPart:
    """The newest stored revision of a trust or of the console."""

    revision: int
    value: Value
    leased: bool
    """Whether this revision matches the files of a running process."""


def list_values(parts: Parts, stored: Collection[str]) -> dict[str, Value]:
    """Return each part's value according to the files. Parts with errors are omitted, so they stay unchanged."""
    values: dict[str, Value] = {part.name: part.said for part in parts.parts if part.said is not None}
    if parts.whole:
        named = {part.name for part in parts.parts}
        values |= {name: None for name in stored if name not in named}
    return values


def find_differences(values: Mapping[str, Value], stored: Mapping[str, StoredPart]) -> dict[str, Value]:
    """Return the values that differ from the stored ones."""
    return {name: value for name, value in values.items() if name not in stored or stored[name].value != value}


def may_replace(stored: StoredPart | None, *, edited: bool, stored_before: bool, trusts_leases: bool) -> bool:
    """Return whether a process may overwrite the stored value with a different one.

    ``edited`` is true if the process saw the value change in its files. ``stored_before`` is true if the value matches
    an earlier revision or represents the trust's absence. ``trusts_leases`` is false just after an outage, during which
    no process could renew its leases.
    """
    if stored is None or edited or not stored_before:
        return True
    return trusts_leases and not stored.leased


def attribute_faults(parts: Parts, stored: Mapping[str, StoredPart]) -> dict[str, list[str]]:
    """Group validation errors by trust. Other errors go under ``files`` or under their file's name.

    A file that cannot be parsed does not identify its trust, so it is attributed to a served trust that appears in no
    readable file.
    """
    faults = {part.name: [str(fault) for fault in part.faults] for part in parts.parts if part.faults}
    if parts.faults:
        faults[FILES] = [str(fault) for fault in parts.faults]
    named = {part.name for part in parts.parts} | {CONSOLE}
    missing = [name for name, part in stored.items() if part.value is not None and name not in named]
    if parts.whole:
        return faults
    anonymous = [part for part in parts.parts if not part.known]
    for vpd in missing:
        candidates = [part for part in anonymous if part.likely_vpd == vpd]
        candidates = candidates or [part for part in anonymous if part.likely_vpd not in missing]
        faults[vpd] = [fault for part in candidates for fault in faults[part.name]] or faults.get(FILES, [UNNAMED])
    for part in anonymous:
        if part.likely_vpd and part.likely_vpd not in {*named, *missing}:  # a new trust
            faults[part.likely_vpd] = faults[part.name]
    return faults
