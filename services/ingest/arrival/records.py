"""Arrival records: each archived file's name, origin and time, stored beside the file.

They make the archive self-contained. It names files by checksum, so without these records a restored database could not
ingest them again.
"""

import hashlib
from datetime import datetime
from pathlib import Path
from typing import Final

import msgspec

from services.ingest.store import Arrival
from shared.common.atomic_files import write_atomically

FOLDER: Final = "arrivals"


class ArrivalRecord(msgspec.Struct, frozen=True):
    """The content of one record file."""

    arrival: Arrival
    received_at: datetime


def name_record(sha256: str, name: str) -> str:
    """Return the file name for an arrival record.

    It includes a hash of ``name``, because identical content can arrive under several names and names can contain
    unsafe characters.
    """
    return f"{sha256}.{hashlib.sha256(name.encode()).hexdigest()[:16]}.json"


def write_record(archived_file: Path, arrival: Arrival, received_at: datetime) -> None:
    """Write the arrival record for an archived file. Raises StorageUnavailableError."""
    path = archived_file.parent / FOLDER / name_record(arrival.sha256, arrival.name)
    write_atomically(path, msgspec.json.encode(ArrivalRecord(arrival, received_at)))


def read_record(path: Path) -> ArrivalRecord:
    """Read an arrival record. Raises OSError if it is unreadable, or ValueError if it is corrupt."""
    return msgspec.json.decode(path.read_bytes(), type=ArrivalRecord)


def prune_records(trust_folder: Path) -> None:
    """Delete the records of files no longer in the archive, since file names may contain personal data."""
    for path in (trust_folder / FOLDER).glob("*.json"):
        if not (trust_folder / f"{path.name.partition('.')[0]}.dat").exists():
            path.unlink(missing_ok=True)
