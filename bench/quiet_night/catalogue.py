"""Fills the typical trust's Totara with local learning, and with the training that ESR already has."""

import sqlite3
from collections.abc import Iterator
from datetime import date, datetime, time
from itertools import islice, product
from random import Random
from typing import Final

from sandbox import database
from sandbox.catalogue import NATIONAL
from sandbox.esr.format import parse_day
from sandbox.esr.inspector import EsrInspector
from sandbox.totara.certifications import assignments, courses
from sandbox.totara.certifications import state as certs
from sandbox.totara.site import SandboxTotara
from shared.common.clock import LONDON

CERTIFICATION_SHARE: Final = 0.3
"""Of the local entries. A tenth of the others are programmes, and the rest plain courses."""
CERTIFICATIONS_PER_PERSON: Final = 2
COURSES_PER_PERSON: Final = 5
PASSED_SHARE: Final = 0.7
"""Of local work, and of ESR's training, which was then taken in this LMS."""
PEOPLE_PER_DAILY_PASS: Final = 100

_DAY_SECONDS: Final = 86_400
_TOPICS: Final = (
    "Appraisal", "Blood Transfusion", "Cannulation", "Catheter Care", "Chaperoning", "Coaching", "Dementia",
    "Discharge Planning", "End of Life Care", "Falls", "Fire Alarm Panels", "Food Hygiene", "Insulin", "Leadership",
    "Medical Gases", "Medicines", "Nutrition", "Pressure Ulcers", "Rostering", "Sepsis", "Spreadsheets",
    "Syringe Drivers", "Tracheostomy", "Venepuncture", "Wound Care",
)  # fmt: skip
_FORMS: Final = ("Awareness", "for Managers", "Refresher", "Workshop")


def add_local_entries(totara: SandboxTotara, size: int) -> None:
    """Add entries until the catalogue has that size."""
    count = size - sum(bool(competence.certification) for competence in NATIONAL)
    for number, name in enumerate(islice(_iter_names(), count)):
        if number < count * CERTIFICATION_SHARE:
            totara.add_certification(f"LOCAL-{number}", active="2 year", shortname=name)
        else:
            totara.add_learning("course" if number % 10 else "programme", name)


def add_local_work(totara: SandboxTotara, now: int) -> None:
    """Assign everybody some local entries, most of which they have passed within a year."""
    dice = Random(1)
    with database.transaction(totara.path) as db:
        local = _select_ids(db, "certif where idnumber like 'LOCAL-%'")
        learning = _select_ids(db, "learning")
        for user in _select_ids(db, "user where idnumber <> ''"):
            for certification in dice.sample(local, CERTIFICATIONS_PER_PERSON):
                assignments.add_individual(db, user, certification, now)
                if passed_at := _draw_pass(dice, now):
                    courses.certify(db, user, certification, passed_at, totara.settings.zone)
            for entry in dice.sample(learning, COURSES_PER_PERSON):
                db.execute("insert into learning_work values (?, ?, ?, ?)", (user, entry, now, _draw_pass(dice, now)))


def add_national_passes(totara: SandboxTotara, esr: EsrInspector, today: date) -> None:
    """Give the LMS most of ESR's newest training, as if somebody had kept ESR up to date by hand."""
    dice = Random(2)
    numbers = {person["person_id"]: person.get("employee_number") for person in esr.records_on("PRA", today)}
    names = {competence.competence_id: competence.certification for competence in NATIONAL}
    achievements = [row for row in esr.records_on("CMA", today) if "person_id" in row]
    newest = {
        (numbers[row["person_id"]], names.get(row["competence_id"])): parse_day(row["date_from"])
        for row in sorted(achievements, key=lambda row: row["date_from"])
    }
    with database.transaction(totara.path) as db:
        users = dict(db.execute("select idnumber, id from user"))
        certifications = dict(db.execute("select idnumber, id from certif"))
        for (number, name), day in newest.items():
            if day and number in users and name in certifications and dice.random() < PASSED_SHARE:
                key = (users[number], certifications[name])
                if not certs.get_record(db, *key).missing:
                    passed_at = int(datetime.combine(day, time(12), LONDON).timestamp())
                    courses.certify(db, *key, passed_at, totara.settings.zone)


def pass_local_courses(totara: SandboxTotara, people: int, now: int) -> None:
    """Complete a day's share of the open work in plain courses."""
    with database.transaction(totara.path) as db:
        db.execute(
            "update learning_work set completed = ? where rowid in "
            "(select rowid from learning_work where not completed order by learningid limit ?)",
            (now, people // PEOPLE_PER_DAILY_PASS),
        )


def _iter_names() -> Iterator[str]:
    for year, form, topic in product(range(2026, 1900, -1), _FORMS, _TOPICS):
        yield f"{topic} {form} {year}"


def _draw_pass(dice: Random, now: int) -> int:
    """Return the time of a pass, or 0 for work that is still open."""
    return now - dice.randrange(1, 360) * _DAY_SECONDS if dice.random() < PASSED_SHARE else 0


def _select_ids(db: sqlite3.Connection, source: str) -> list[int]:
    return [row[0] for row in db.execute(f"select id from {source}")]
