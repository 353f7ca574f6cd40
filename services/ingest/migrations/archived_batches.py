"""Writes arrival records for the HTTP batches that release 0.1 archived without any.

The archive is on a volume, which ``admin migrate`` may not have, so this runs before each comparison of the archive
with the database. A batch's name can be derived from its checksum.
"""

import filecmp
import hashlib
import json
from collections.abc import Set
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from shared.common.atomic_files import write_atomically

_COMPLETIONS: Final = b"reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method"
_NON_STAFF: Final = (
    b"reference,action,kind,first_name,middle_names,last_name,email,birth_date,start,end,organisation_id,position_name"
)
_ORIGINS: Final = {
    _COMPLETIONS + b"\r\n": "lms",
    _COMPLETIONS + b",withdrawn\r\n": "lms",
    _NON_STAFF + b"\r\n": "trust",
    _NON_STAFF + b",employer_vpd,employee_number\r\n": "trust",
}
"""By a batch's header line."""


def write_missing_records(folder: Path, inboxes: Path, vpd: str, stored_checksums: Set[str]) -> None:
    """Describe the batches that neither a record nor the database does. Raises OSError or StorageUnavailableError."""
    described = {path.name.partition(".")[0] for path in folder.glob("arrivals/*.json")} | stored_checksums
    for path in folder.glob("*.dat"):
        if path.stem not in described:
            with suppress(FileNotFoundError):  # purged meanwhile
                _write_record(path, inboxes, vpd)


def _write_record(path: Path, inboxes: Path, vpd: str) -> None:
    with path.open("rb") as file:
        origin = _ORIGINS.get(file.readline(max(map(len, _ORIGINS))))
    if origin is None or _is_in_inbox(path, inboxes / f"from-{origin}"):
        return
    sha256, stat = path.stem, path.stat()
    name = f"api-{sha256[:32]}.csv"
    record = {
        "arrival": {"vpd": vpd, "name": name, "sha256": sha256, "origin": origin, "size": stat.st_size, "mtime_ns": 0},
        "received_at": datetime.fromtimestamp(stat.st_mtime, UTC).isoformat(),
    }
    record_name = f"{sha256}.{hashlib.sha256(name.encode()).hexdigest()[:16]}.json"
    write_atomically(path.parent / "arrivals" / record_name, json.dumps(record).encode())


def _is_in_inbox(archived: Path, inbox: Path) -> bool:
    """An inbox file can look like an HTTP batch, but the scanner must ingest it under its real name."""
    for path in inbox.glob("*"):
        with suppress(OSError):
            if filecmp.cmp(path, archived, shallow=False):
                return True
    return False
