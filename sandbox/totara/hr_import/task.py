"""The HR Import task: imports one file of each kind from ``csv/ready``, and reports only through its log.

An empty file ends the run silently, so the later elements are not imported.
"""

import hashlib
import sqlite3
from collections.abc import Callable
from pathlib import Path
from typing import Final

from sandbox.totara.hr_import import items, jobs, users
from sandbox.totara.hr_import.file import EmptyFileError, ImportLog, InvalidFileError, NoFileError, Rows, read
from sandbox.totara.state import TotaraSettings

Apply = Callable[[sqlite3.Connection, TotaraSettings, ImportLog, Rows, int], None]

#: Each element's file name and importer, in import order. Job assignments come last.
ELEMENTS: Final[tuple[tuple[str, Apply], ...]] = (
    ("org", items.import_organisations),
    ("pos", items.import_positions),
    ("user", users.import_users),
    ("jobassignment", jobs.import_jobs),
)

REQUIRED_COLUMNS: Final = {
    "org": ("idnumber", "fullname", "frameworkidnumber", "timemodified"),
    "pos": ("idnumber", "fullname", "frameworkidnumber", "timemodified"),
    "user": ("idnumber", "timemodified", "username", "firstname", "lastname", "email"),
    "jobassignment": ("idnumber", "useridnumber", "timemodified"),
}


def run(db: sqlite3.Connection, settings: TotaraSettings, files: Path, now: int) -> None:
    """Import every element once."""
    (latest,) = db.execute("select coalesce(max(runid), 0) from log").fetchone()
    for element, apply in ELEMENTS:
        journal = ImportLog(db, element, latest + 1, now)
        journal.info(f"{element}sync", "HR Import started")
        try:
            rows = _consume_file(settings, files, element, journal, now)
        except EmptyFileError:
            return
        except NoFileError as error:
            if element == "user":
                journal.error("unknown", str(error))
            else:
                journal.warning("populatesynctablecsv", str(error))
            continue
        except InvalidFileError as error:
            journal.error("unknown", str(error))
            continue
        if rows:
            apply(db, settings, journal, rows, now)
        journal.info(f"{element}sync", "HR Import finished")


def _consume_file(settings: TotaraSettings, files: Path, element: str, journal: ImportLog, now: int) -> Rows:
    """Read an element's file and move it out of ``csv/ready``."""
    path = files / "csv" / "ready" / f"{element}.csv"
    if not path.exists():
        raise NoFileError(f"No file to import (file path: {path.name})")
    content = path.read_bytes()
    if hashlib.sha256(path.read_bytes()).digest() != hashlib.sha256(content).digest():
        raise InvalidFileError("The file is still being written")
    store = files / "csv" / "store"
    store.mkdir(parents=True, exist_ok=True)
    path.rename(store / f"{now}.{element}.csv")
    required = REQUIRED_COLUMNS[element] + settings.import_columns.get(element, ())
    if not settings.all_records and element in ("user", "jobassignment"):
        required += ("deleted",)
    return read(content, settings, required, journal)
