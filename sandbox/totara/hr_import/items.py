"""Imports ``org.csv`` and ``pos.csv``, rejecting the whole file if any row is invalid."""

import sqlite3
from collections import Counter

from sandbox.totara import state
from sandbox.totara.hr_import.file import ImportLog, Rows, parse_timestamp
from sandbox.totara.state import TotaraSettings


def import_organisations(
    db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, rows: Rows, now: int
) -> None:
    """Import an organisations file."""
    _import_items(db, settings, journal, rows, now, "organisation", "org")


def import_positions(
    db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, rows: Rows, now: int
) -> None:
    """Import a positions file."""
    _import_items(db, settings, journal, rows, now, "position", "pos")


def _import_items(
    db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, rows: Rows, now: int, kind: str, element: str
) -> None:
    if not _passes_sanity_check(db, journal, rows, kind):
        return
    for row in rows:
        existing = state.find(db, "item", kind=kind, idnumber=row["idnumber"])
        modified = parse_timestamp(row["timemodified"], settings) or 0
        if row.get("deleted") == "1":
            _remove(db, journal, existing, kind, element)
        elif not existing:
            values = {"kind": kind, "idnumber": row["idnumber"], "fullname": row["fullname"], "timemodified": now}
            values |= {"framework": row["frameworkidnumber"], "parent": row.get("parentidnumber", "")}
            state.insert(db, "item", values)
            journal.info("syncitem", f"created {element} {row['idnumber']}")
        elif not modified or modified != existing[0]["timemodified"]:
            values = {"fullname": row["fullname"], "parent": row.get("parentidnumber", "")}
            state.update(db, "item", existing[0]["id"], values | {"timemodified": modified or now})
            journal.info("syncitem", f"updated {element} {row['idnumber']}")


def _passes_sanity_check(db: sqlite3.Connection, journal: ImportLog, rows: Rows, kind: str) -> bool:
    if any(not row["idnumber"] for row in rows):
        journal.error("populatesynctablecsv", "could not import all records. Error details: Error writing to database")
        return False
    known = {row["idnumber"] for row in state.find(db, "item", kind=kind)} | {row["idnumber"] for row in rows}
    frameworks = {row["idnumber"] for row in db.execute("select idnumber from framework where kind = ?", (kind,))}
    errors = []
    for row in rows:
        if row["frameworkidnumber"] not in frameworks:
            errors.append(f"framework {row['frameworkidnumber']} does not exist")
        if row.get("parentidnumber") and row["parentidnumber"] not in known:
            errors.append(f"parent {row['parentidnumber']} does not exist")
    for error in errors:
        journal.error("checksanity", error)
    if errors:
        journal.error("checksanity", "sanity check failed, aborting...")
        return False
    for idnumber, times in Counter(row["idnumber"] for row in rows).items():
        if times > 1:
            journal.warning("checksanity", f"Duplicate idnumber {idnumber}")
    return True


def _remove(db: sqlite3.Connection, journal: ImportLog, existing: list[sqlite3.Row], kind: str, element: str) -> None:
    for item in existing:
        db.execute(f"update job set {kind} = null where {kind} = ?", (item["id"],))  # noqa: S608 - kind is a constant
        db.execute("delete from item where id = ?", (item["id"],))
        journal.info("syncitem", f"deleted {element} {item['idnumber']}")
