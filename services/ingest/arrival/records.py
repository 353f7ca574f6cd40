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
    """Return a record's file name. The same bytes may arrive under several names, and a name may hold anything."""
    return f"{sha256}.{hashlib.sha256(name.encode()).hexdigest()[:16]}.json"


def write_record(archived_file: Path, arrival: Arrival, received_at: datetime) -> None:
    """Store the record of a file in the archive. Raises StorageUnavailableError."""
    path = archived_file.parent / FOLDER / name_record(arrival.sha256, arrival.name)
    write_atomically(path, msgspec.json.encode(ArrivalRecord(arrival, received_at)))


def read_record(path: Path) -> ArrivalRecord:
    """Read a record. Raises OSError, or ValueError if it is damaged."""
    return msgspec.json.decode(path.read_bytes(), type=ArrivalRecord)


def prune_records(trust_folder: Path) -> None:
    """Remove the records of files that have left the archive: a file's name may be a person's."""
    for path in (trust_folder / FOLDER).glob("*.json"):
        if not (trust_folder / f"{path.name.partition('.')[0]}.dat").exists():
            path.unlink(missing_ok=True)
