"""Finds the newest file of each kind sent to ESR, from the trust's folder rather than the database.

A database restored from a backup has lost what was sent since. ESR has not: it rejects a number it knows, and its
confirmations would be matched to the wrong file. So file numbering checks here before each new file.
"""

from dataclasses import dataclass
from datetime import datetime, time
from pathlib import Path
from typing import Final

import msgspec

from shared.common.atomic_files import write_atomically
from shared.errors import FileRefusedError, StorageUnavailableError
from shared.esr.profile import FileName, Profile
from shared.esr.structure import check_structure
from shared.network.transport.local import translate_storage_errors

OUTBOX: Final = "to-esr"
"""The trust subfolder where files for ESR wait to be collected."""

MARKER_FOLDER: Final = "sent-to-esr"
"""The folder of markers for the last file of each kind, since ESR removes the files themselves."""


@dataclass(frozen=True, slots=True)
class SentFileMarker:
    """A sent file. ``current_run`` is UK local time: the next file's window begins there."""

    name: str
    number: int
    current_run: datetime


def build_sent_marker(name: FileName, current_run: datetime | None) -> SentFileMarker:
    """Describe a sent file. If the end of its window is unknown, its date is used."""
    return SentFileMarker(name.name, name.seq, current_run or datetime.combine(name.date, time()))


def record_sent_file(trust: Path, kind: str, file: SentFileMarker) -> None:
    """Write the marker for a file in a trust's outbox. Raises StorageUnavailableError."""
    path = trust / MARKER_FOLDER / f"{kind}.json"
    marker = _read_marker(path)
    if marker is None or marker.number < file.number:  # an older file may be delivered again
        write_atomically(path, msgspec.json.encode(file))


def find_last_sent_file(trust: Path, profile: Profile, kind: str) -> SentFileMarker | None:
    """Return the highest-numbered sent file of a kind, or None. Raises StorageUnavailableError."""
    marker = _read_marker(trust / MARKER_FOLDER / f"{kind}.json")
    pending = max(_list_outbox(trust / OUTBOX, profile, kind), key=lambda name: name.seq, default=None)
    if pending is None or (marker is not None and pending.seq <= marker.number):
        return marker
    with translate_storage_errors():
        header = check_structure(trust / OUTBOX / pending.name, profile, name=pending.name, max_faults=1).header
    return build_sent_marker(pending, header.current_run if header else None)


def _read_marker(path: Path) -> SentFileMarker | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=SentFileMarker)
    except FileNotFoundError:
        return None
    except msgspec.MsgspecError:
        raise StorageUnavailableError(f"{path} is damaged. Remove it") from None
    except OSError as error:
        raise StorageUnavailableError(f"{path} cannot be read ({error.strerror})") from error


def _list_outbox(folder: Path, profile: Profile, kind: str) -> list[FileName]:
    file_names: list[FileName] = []
    with translate_storage_errors():
        names = [path.name for path in folder.iterdir()] if folder.is_dir() else []
    for name in names:
        try:
            parts = profile.parse_file_name(name)
        except FileRefusedError:
            continue
        if parts.kind == kind:
            file_names.append(parts)
    return file_names
