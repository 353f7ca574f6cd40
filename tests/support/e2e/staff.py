"""ESR records of applicants and employees."""

from datetime import date

from tests.e2e import feed

VPD = "999"
FIRST, SECOND, THIRD = date(2026, 3, 3), date(2026, 3, 4), date(2026, 3, 5)


def applicant(person_id: int) -> list[tuple[str, dict[str, str]]]:
    person_type = {"system_person_type": "APL", "user_person_type": "Applicant", "hire_date": "", "employee_number": ""}
    offered = {
        "assignment_type": "A",
        "system_assignment_status": "OFFER",
        "user_assignment_status": "Offered Post Conditional",
        "assignment_number": "",
        "projected_hire_date": "2026-04-01",
    }
    details = {"applicant_number": "77", "contact_email": f"p{person_id}@mail.example", "last_name": "Sampleton"}
    return [
        _without_blanks(feed.person(person_id, **(person_type | details))),
        _without_blanks(feed.assignment(person_id, **offered)),
    ]


def employee(person_id: int, **details: str) -> list[tuple[str, dict[str, str]]]:
    mail = {"office_email": f"p{person_id}@trust.example", "last_name": "Sampleton"}
    return [feed.person(person_id, **(mail | details)), feed.assignment(person_id)]


def _without_blanks(record: tuple[str, dict[str, str]]) -> tuple[str, dict[str, str]]:
    return record[0], {name: value for name, value in record[1].items() if value}
