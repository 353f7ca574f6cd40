"""Moves the files ``memory.json`` of release 0.1 into the drivers' stored state.

They are on the volume, which ``admin migrate`` may not have, so this runs before a driver is created. A file counts
only while nothing is stored. It is left in place, because ``doctor`` creates drivers with a storage that keeps nothing.
"""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from shared.errors import ConfigurationError
from shared.lms.driver_state import DriverStateStorage

Entries = dict[str, Any]


async def migrate_hr_import(folder: Path, storage: DriverStateStorage) -> None:
    """Store the state of the HR Import driver. Raises ConfigurationError if its file is needed and is invalid."""
    await _migrate(folder, storage, _convert_hr_import, "HR Import")


async def migrate_completion_upload(folder: Path, storage: DriverStateStorage) -> None:
    """Store the state of the upload driver. Raises ConfigurationError if its file is needed and is invalid."""
    await _migrate(folder, storage, _convert_completion_upload, "completion upload")


async def _migrate(
    folder: Path, storage: DriverStateStorage, convert: Callable[[Entries], Entries], driver: str
) -> None:
    path = folder / "memory.json"
    if not path.exists() or await storage.load():
        return
    try:
        entries = convert(json.loads(path.read_text(encoding="utf-8")))
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        raise ConfigurationError(f"{path} is not a valid state file for the {driver} driver. Remove it") from None
    await storage.save(entries)


def _convert_hr_import(stored: Entries) -> Entries:
    heard = [[entry["element"], entry["key"], entry["status"], entry["code"]] for entry in stored.get("heard", [])]
    entries: Entries = {
        "log/last": int(stored["last_log_id"]),
        "log/time": int(stored["last_time"]),
        "log/heard": heard,
    }
    for element, files in stored["shipments"].items():
        entries[f"sent/{element}"] = [[[row["key"], row["quiet"]] for row in file] for file in files]
    pending_users = {key for file in entries.get("sent/user", []) for key, _ in file}
    for name, (digest, seconds) in stored["rows"].items():
        element, _, key = name.partition(":")
        entries[f"{element}/{key}"] = [str(digest), int(seconds)]
        # The file does not say which users exist, but a rejected user's row was dropped.
        if element == "user" and key not in pending_users:
            entries[f"user-there/{key}"] = True
    for name, exists in stored["items"].items():
        element, _, key = name.partition(":")
        entries[f"{element}-there/{key}"] = bool(exists)
    return entries


def _convert_completion_upload(stored: Entries) -> Entries:
    files = stored.get("files", [])
    if stored.get("pending"):  # the oldest form had a single pending file and no groups
        files = [{"name": stored["name"], "rows": stored["pending"], "groups": []}]
    entries: Entries = {"last/number": int(stored["number"])}
    evidence = list(stored["evidence"])
    for file in files:
        entries[f"file/{file['name']}"] = [[*map(str, file["rows"])], [*map(str, file["groups"])]]
        if "-evidence-" in file["name"]:  # evidence was recorded only after its delivery
            evidence += file["rows"]
    return entries | {f"evidence/{digest}": True for digest in evidence}
