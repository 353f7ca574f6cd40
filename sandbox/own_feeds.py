"""The files that a trust extracts from ESR every night for its own HR Import. They name people by employee number."""

import csv
from collections.abc import Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Final

from sandbox.esr.inspector import EsrInspector
from sandbox.esr.ledger import RecordValues

ORGANISATION_FRAMEWORK: Final = "ORGS"
POSITION_FRAMEWORK: Final = "POSTS"


def write_own_feeds(esr: EsrInspector, folder: Path, day: date, *, users: bool) -> None:
    """Write all organisations, positions and jobs of a day into ``csv/ready``, and with ``users`` all employees."""
    employees = {row["person_id"]: row for row in esr.records_on("PRA", day) if row["system_person_type"] == "EMP"}
    organisations = [
        _build_item(row["organisation_id"], row["organisation_name"], ORGANISATION_FRAMEWORK)
        for row in esr.records_on("ORA", day)
    ]
    positions = [
        _build_item(row["position_id"], row["job_role"], POSITION_FRAMEWORK) for row in esr.records_on("POA", day)
    ]
    jobs = [
        _build_job(row, employees[row["person_id"]])
        for row in esr.records_on("ASA", day)
        if row["person_id"] in employees and _is_employment(row)
    ]
    write_feed(folder, "org", organisations)
    write_feed(folder, "pos", positions)
    write_feed(folder, "jobassignment", jobs)
    if users:
        write_feed(folder, "user", [build_user(person) for person in employees.values()])


def write_feed(folder: Path, element: str, rows: Sequence[Mapping[str, str]]) -> None:
    """Write an element's file, if it has rows. HR Import always applies a row that has no ``timemodified``."""
    if not rows:
        return
    ready = folder / "csv" / "ready"
    ready.mkdir(parents=True, exist_ok=True)
    with (ready / f"{element}.csv").open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list({**rows[0], "timemodified": ""}))
        writer.writeheader()
        writer.writerows({"timemodified": "0", **row} for row in rows)


def build_user(person: RecordValues) -> dict[str, str]:
    """Return an employee's row in the user feed."""
    number = person["employee_number"]
    return {
        "idnumber": number,
        "username": number,
        "firstname": person["first_name"],
        "lastname": person["last_name"],
        "email": person.get("office_email") or f"{number}@trust.example",
    }


def _is_employment(assignment: RecordValues) -> bool:
    return assignment["assignment_type"] == "E" and assignment["system_assignment_status"] != "TERM_ASSIGN"


def _build_item(idnumber: str, name: str, framework: str) -> dict[str, str]:
    return {"idnumber": idnumber, "fullname": name, "frameworkidnumber": framework}


def _build_job(assignment: RecordValues, person: RecordValues) -> dict[str, str]:
    return {
        "idnumber": assignment["assignment_number"],
        "useridnumber": person["employee_number"],
        "fullname": assignment["position_name"].split("|")[1],
        "orgidnumber": assignment["organisation_id"],
        "posidnumber": assignment["position_id"],
    }
