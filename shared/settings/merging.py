"""Decides what one process's configuration files may change in the stored configuration. No I/O here.

Replicas can see different files: a mounted folder lags, or a replica starts from an old image. A process holds a lease
on each stored value that its own files agree with, and an outdated value does not replace a leased one.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any, Final

from shared.settings.parts import CONSOLE, Parts

FILES: Final = "files"
"""The key of errors that belong to no trust."""

UNNAMED: Final = (
    "this trust is not in any readable file. It stays active until all files can be read, and is removed if it is "
    "still missing"
)

Value = Mapping[str, Any] | None
"""The configuration of a trust or of the console; None for a trust that is absent."""


@dataclass(frozen=True, slots=True)
class StoredPart:
    """The newest stored revision of a trust or of the console."""

    revision: int
    value: Value
    leased: bool
    """Whether a running process's files agree with it."""


def list_values(parts: Parts, stored: Collection[str]) -> dict[str, Value]:
    """Return the value that the files give each part. A part with errors has none, and so stays as it is."""
    values: dict[str, Value] = {part.name: part.said for part in parts.parts if part.said is not None}
    if parts.whole:
        named = {part.name for part in parts.parts}
        values |= {name: None for name in stored if name not in named}
    return values


def find_differences(values: Mapping[str, Value], stored: Mapping[str, StoredPart]) -> dict[str, Value]:
    """Return the values that are not the stored ones."""
    return {name: value for name, value in values.items() if name not in stored or stored[name].value != value}


def may_replace(stored: StoredPart | None, *, edited: bool, stored_before: bool, trusts_leases: bool) -> bool:
    """Whether a process may store a value that differs.

    ``edited``: it saw that value change in its files. ``stored_before``: the value is that of an earlier revision, or
    the trust's absence. ``trusts_leases``: False just after an outage, when no process could renew its leases.
    """
    if stored is None or edited or not stored_before:
        return True
    return trusts_leases and not stored.leased


def attribute_faults(parts: Parts, stored: Mapping[str, StoredPart]) -> dict[str, list[str]]:
    """Return the errors by trust. Those of no trust are under ``files``, or under the name of their file.

    A file that cannot be parsed does not say whose it is. It is the file of a served trust that no readable file names.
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
