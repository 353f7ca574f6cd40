"""Finds the newest file of each kind sent to ESR, from the trust's folder rather than the database.

A database restored from a backup has lost what was sent since. ESR has not: it rejects a number it knows, and its
confirmations would be matched to the wrong file. So file numbering checks here before each new file.
"""

from dataclasses import dataclass
from datetime import datetime, time
from pathlib import Path
from typing import Final

import msgspec

from shared.errors import FileRefusedError, StorageUnavailableError
from shared.esr.profile import FileName, Profile
from shared.esr.structure import check_structure
from shared.files import put_file
from shared.transport.local import storage_explained

OUTBOX: Final = "to-esr"
"""The folder of a trust that ESR's files lie in until they are collected."""

NOTES: Final = "sent-to-esr"
"""The folder of markers for the last file of each kind, since ESR removes the files themselves."""


@dataclass(frozen=True, slots=True)
class Departed:
    """A sent file. ``current_run`` is UK local time: the next file's window begins there."""

    name: str
    number: int
    current_run: datetime


def departed(name: FileName, current_run: datetime | None) -> Departed:
    """Describe a sent file. If the end of its window is unknown, its date is used."""
    return Departed(name.name, name.seq, current_run or datetime.combine(name.date, time()))


def note_departure(trust: Path, kind: str, file: Departed) -> None:
    """Write the marker for a file in a trust's outbox. Raises StorageUnavailableError."""
    path = trust / NOTES / f"{kind}.json"
    noted = _noted(path)
    if noted is None or noted.number < file.number:  # an older one may be put there again
        put_file(path, msgspec.json.encode(file))


def last_departure(trust: Path, profile: Profile, kind: str) -> Departed | None:
    """Return the file of a kind that left with the highest number. Raises StorageUnavailableError."""
    noted = _noted(trust / NOTES / f"{kind}.json")
    lying = max(_lying(trust / OUTBOX, profile, kind), key=lambda name: name.seq, default=None)
    if lying is None or (noted is not None and lying.seq <= noted.number):
        return noted
    with storage_explained():
        header = check_structure(trust / OUTBOX / lying.name, profile, name=lying.name, max_faults=1).header
    return departed(lying, header.current_run if header else None)


def _noted(path: Path) -> Departed | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=Departed)
    except FileNotFoundError:
        return None
    except msgspec.MsgspecError:
        raise StorageUnavailableError(f"{path} is not as it was written; remove it") from None
    except OSError as error:
        raise StorageUnavailableError(f"{path} cannot be read ({error.strerror})") from error


def _lying(folder: Path, profile: Profile, kind: str) -> list[FileName]:
    found: list[FileName] = []
    with storage_explained():
        names = [path.name for path in folder.iterdir()] if folder.is_dir() else []
    for name in names:
        try:
            parts = profile.parse_file_name(name)
        except FileRefusedError:
            continue
        if parts.kind == kind:
            found.append(parts)
    return found
