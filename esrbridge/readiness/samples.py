"""Spreadsheets of an invented trust, with one of each thing that a readiness report finds."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from pathlib import Path
from typing import Final

from sandbox.catalogue import NATIONAL
from sandbox.fake_people import Identity, random_identity, seeded_random
from shared.errors import ConfigurationError
from shared.formats.spreadsheets import write_csv

_PEOPLE: Final = 100
_LEAVERS: Final = 6
_WARDS: Final = ("Ward 7", "Theatres", "Outpatients", "Pharmacy")
_TITLE: Final = "INVENTED SAMPLE: these people do not exist and real reports have other headings"
_HEADINGS: Final = {
    "staff": ("Employee Number", "Last Name", "First Name", "Date of Birth", "Email Address", "Organisation"),
    "competences": ("Employee Number", "Competence Name", "Date Achieved", "Expiry Date"),
    "lms-users": ("Username", "ID number", "Last name", "First name", "Email address", "Suspended"),
    "lms-completions": ("Username", "Certification ID Number", "Certification Name", "Completion Date", "Expiry Date"),
}

Tables = dict[str, list[Sequence[object]]]


def write_samples(folder: Path, today: date) -> dict[str, Path]:
    """Write the files, and return them by option. Raises ConfigurationError rather than replace one."""
    paths = {option: folder / f"invented-{option}.csv" for option in _HEADINGS}
    for path in paths.values():
        if path.exists():
            raise ConfigurationError(f"{path} already exists. Delete it, or choose another folder")
    folder.mkdir(parents=True, exist_ok=True)
    for option, rows in _invent_tables(today).items():
        paths[option].write_bytes(write_csv([[_TITLE], [], _HEADINGS[option], *rows]))
    return paths


def _invent_tables(today: date) -> Tables:
    tables: Tables = {option: [] for option in _HEADINGS}
    people = [random_identity(seeded_random("readiness", index), index) for index in range(_PEOPLE + _LEAVERS)]
    people[10] = replace(people[0], slug=f"{people[0].slug}.bank")  # a second record in ESR
    for index, person in enumerate(people):
        number = 20_000_001 + index
        username = f"user{index}" if index % 10 else ""
        if username:
            _add_account(tables, username, number, person)
        if index < _PEOPLE:
            details = (person.last_name, person.first_name, f"{person.date_of_birth:%d/%m/%Y}")
            tables["staff"].append((number, *details, f"{person.slug}@trust.example", _WARDS[index % len(_WARDS)]))
            _add_training(tables, username, number, today)
    _add_account(tables, "second-account", "", people[1])
    tables["competences"].append((29_999_999, NATIONAL[0].name, today, today))
    tables["competences"].append((20_000_003, NATIONAL[0].name, "see paper file", ""))
    return tables


def _add_account(tables: Tables, username: str, number: int | str, person: Identity) -> None:
    email = f"{person.slug}@trust.example"
    tables["lms-users"].append((username, number, person.last_name, person.first_name, email, "No"))


def _add_training(tables: Tables, username: str, number: int, today: date) -> None:
    chance = seeded_random("readiness training", number)
    for competence in NATIONAL:
        if chance.random() > competence.held_by:
            continue
        valid_days = competence.months // 12 * 365
        achieved = today - timedelta(days=chance.randrange(1, valid_days + 60))
        dates = (f"{achieved:%d/%m/%Y}", f"{achieved + timedelta(days=valid_days):%d/%m/%Y}")
        [holder] = chance.choices(("both", "esr", "lms"), weights=(7, 2, 1))
        if holder != "lms":
            tables["competences"].append((number, competence.name, *dates))
        if holder != "esr" and username and competence.certification:
            tables["lms-completions"].append((username, competence.certification, competence.title, *dates))
