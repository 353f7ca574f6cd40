"""Valid settings that one service cannot use, such as a token whose file is gone. No I/O.

Only that service can tell, so it stores them beside the errors in the files, under ``PART/SERVICE``. They are then
reported in the same ways, and expire with its lease.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from shared.config.console import EVERY_TRUST
from shared.settings.parts import CONSOLE


@dataclass(frozen=True, slots=True)
class ServiceFault:
    """A setting that a service runs without."""

    trust: str
    """The VPD of the trust that is affected, or ``*``. Its operators see the text."""
    text: str


def group_for_storing(service: str, faults: Iterable[ServiceFault], served: Collection[str]) -> dict[str, list[str]]:
    """Return a service's faults by the key under which they are stored."""
    grouped: dict[str, set[str]] = {}
    for fault in faults:
        affected = [vpd for vpd in served if fault.trust in (vpd, EVERY_TRUST)]
        for part in affected or [CONSOLE]:
            grouped.setdefault(f"{part}/{service}", set()).add(fault.text)
    return {key: sorted(texts) for key, texts in grouped.items()}


def group_by_part(stored: Mapping[str, Sequence[str]]) -> dict[str, list[str]]:
    """Return each part's errors in the files, followed by the services' faults."""
    grouped: dict[str, list[str]] = {}
    for key, texts in sorted(stored.items()):
        grouped.setdefault(key.partition("/")[0], []).extend(texts)
    return grouped
