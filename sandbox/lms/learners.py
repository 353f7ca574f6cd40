"""Simulates learners' own activity in the LMS and exports their completions."""

import csv
import io
import sqlite3
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from pathlib import Path
from random import Random
from typing import Final
from zoneinfo import ZoneInfo

from sandbox.database import next_number
from sandbox.esr.format import add_months, write_atomically
from sandbox.fake_people import seeded_random
from sandbox.lms.operations import certify

LONDON: Final = ZoneInfo("Europe/London")
HEADER: Final = (
    "reference",
    "user_idnumber",
    "certification_idnumber",
    "completed_at",
    "expires_on",
    "course_idnumber",
    "method",
)

# A certification that expires within this period is due for renewal.
NEAR_EXPIRY: Final = timedelta(days=60)
_OPENS: Final = time(8, 30)
_OFFICE_SECONDS: Final = 9 * 3600
_METHOD: Final = "e-Learning"


@dataclass(frozen=True, slots=True)
class ExportFile:
    """An export file's sequence number, name and content."""

    sequence: int
    name: str
    content: bytes


def simulate_day(db: sqlite3.Connection, seed: str, day: date, share: float) -> int:
    """Simulate a day's completions, once, and return how many that day has."""
    simulated = db.execute("select completions from lived where day = ?", (day.isoformat(),)).fetchone()
    if simulated is not None:
        return int(simulated["completions"])
    rng = seeded_random(seed, "learners", day)
    rows = db.execute("select idnumber from account where suspended = 0 order by idnumber")
    active = [row["idnumber"] for row in rows]
    chosen = rng.sample(active, min(len(active), max(1, round(len(active) * share))))
    count = sum(_complete_certification(db, rng, idnumber, day) for idnumber in chosen)
    db.execute("insert into lived values (?, ?)", (day.isoformat(), count))
    return count


def _complete_certification(db: sqlite3.Connection, rng: Random, idnumber: str, day: date) -> bool:
    """Complete one certification that is expired, near expiry or missing. Return False if there is none."""
    due = db.execute(
        "select c.idnumber, c.active_months from certification c "
        "left join held h on h.certification = c.idnumber and h.idnumber = ? "
        "where h.idnumber is null or (h.expires_on <= ? and h.completed_on < ?) order by c.idnumber",
        (idnumber, (day + NEAR_EXPIRY).isoformat(), day.isoformat()),
    ).fetchall()
    if not due:
        return False
    certification, months = rng.choice(due)
    _record_completion(db, rng, idnumber, certification, months, day)
    return True


def _record_completion(
    db: sqlite3.Connection, rng: Random, idnumber: str, certification: str, months: int | None, day: date
) -> None:
    completed_at = datetime.combine(day, _OPENS, LONDON) + timedelta(seconds=rng.randrange(_OFFICE_SECONDS))
    expires = add_months(day, months).isoformat() if months else None
    certify(db, idnumber, certification, day.isoformat(), expires)
    db.execute(
        "insert into completion (number, idnumber, certification, completed_at, expires_on) values (?, ?, ?, ?, ?)",
        (next_number(db, "completion"), idnumber, certification, completed_at.isoformat(timespec="seconds"), expires),
    )


def next_export(db: sqlite3.Connection, vpd: str, now: datetime) -> ExportFile | None:
    """Return the export that a crash left unfinished, or a new one; None if there is nothing to export."""
    row = db.execute("select sequence, name from export where done = 0").fetchone()
    if row is None:
        if db.execute("select 1 from completion where export is null").fetchone() is None:
            return None
        row = _begin_export(db, vpd, now)
    rows = db.execute("select * from completion where export = ? order by number", (row["sequence"],))
    return ExportFile(row["sequence"], row["name"], _format_csv(rows.fetchall()))


def _begin_export(db: sqlite3.Connection, vpd: str, now: datetime) -> sqlite3.Row:
    sequence = next_number(db, "export")
    local = now.astimezone(LONDON) if now.tzinfo else now
    name = f"completions_{vpd}_{local:%Y%m%d}_{sequence:08d}.csv"
    db.execute("update completion set export = ? where export is null", (sequence,))
    export: sqlite3.Row = db.execute(
        "insert into export values (?, ?, 0) returning sequence, name", (sequence, name)
    ).fetchone()
    return export


def write_export(export: ExportFile, folder: Path) -> Path:
    """Write an export file atomically."""
    path = folder / export.name
    write_atomically(path, export.content)
    return path


def finish_export(db: sqlite3.Connection, export: ExportFile) -> None:
    """Mark an export file as written."""
    db.execute("update export set done = 1 where sequence = ?", (export.sequence,))


def _format_csv(completions: list[sqlite3.Row]) -> bytes:
    text = io.StringIO(newline="")
    rows = csv.writer(text)
    rows.writerow(HEADER)
    for completion in completions:
        reference, course = f"C{completion['number']:010d}", f"{completion['certification']}-EL"
        when, until = completion["completed_at"], completion["expires_on"] or ""
        rows.writerow((reference, completion["idnumber"], completion["certification"], when, until, course, _METHOD))
    return text.getvalue().encode()
