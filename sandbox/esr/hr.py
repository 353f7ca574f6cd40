"""Simulates the changes that a trust's recruitment, workforce and learning teams make in ESR.

Each action takes its effective day and leaves the records as ESR would send them: a change of state ends the current
date slice and starts another; a hire keeps the person id and the assignment id.
"""

from collections.abc import Mapping
from datetime import date, datetime, time, timedelta
from random import Random
from types import MappingProxyType
from typing import Final

from sandbox.catalogue import COMPETENCES, Competence
from sandbox.esr.format import END_OF_TIME, add_months, format_day, format_timestamp, parse_day
from sandbox.esr.ledger import NEXT_FILE, Ledger, RecordValues
from sandbox.fake_people import Identity, ascii_slug, random_identity, random_last_name

#: Maps an application's user status to Oracle's system status.
APPLICANT_STATUSES: Final = {
    "Interview": "ACTIVE_APL",
    "Offered Post Conditional": "OFFER",
    "Offered Post Unconditional": "OFFER",
    "Offer Accepted": "ACCEPTED",
}
_NEXT_STATUS: Final = {
    "Interview": "Offered Post Conditional",
    "Offered Post Conditional": "Offered Post Unconditional",
    "Offered Post Unconditional": "Offer Accepted",
}
PAUSED_STATUSES: Final = ("Maternity", "Career Break")
_IAT_STATUSES: Final = ("NONE", "REQUESTED", "RECEIVED", "REFUSED")
_IN_A_LATER_SLICE: Final = {"projected_hire_date": "", "vacancy_id": ""}
_NO_COLUMNS: Final[Mapping[str, str]] = MappingProxyType({})


class HumanResources:
    """HR actions for one trust, within one ledger transaction.

    The columns in an ``assignment`` or ``details`` argument replace the random ones of the assignment or the person.
    """

    def __init__(self, ledger: Ledger, vpd: str, rng: Random) -> None:
        self.ledger = ledger
        self.vpd = vpd
        self.dice = rng
        self._positions = ledger.list_records("POA")
        self._names = {competence.competence_id: competence.name.format(vpd=vpd) for competence in COMPETENCES}

    def add_applicant(
        self,
        start: date,
        status: str,
        pending: int = NEXT_FILE,
        *,
        assignment: Mapping[str, str] = _NO_COLUMNS,
        details: Mapping[str, str] = _NO_COLUMNS,
    ) -> str:
        """Register an applicant and return their person ID."""
        identity_details, person_id = self._new_identity()
        self.ledger.put(
            "PRA",
            {
                **self._person_columns(identity_details, person_id, start),
                "applicant_number": f"A{self.ledger.next_number('applicant')}",
                "contact_email": f"{identity_details.slug}@mail.example",
                "iat_status": self.dice.choice(_IAT_STATUSES),
                "system_person_type": "APL",
                "user_person_type": "Applicant",
                **details,
            },
            pending,
        )
        self.ledger.put(
            "ASA",
            {
                **self._assignment_columns(person_id, start),
                "assignment_type": "A",
                "system_assignment_status": APPLICANT_STATUSES[status],
                "user_assignment_status": status,
                "projected_hire_date": format_day(start + timedelta(days=self.dice.randrange(10, 60))),
                "vacancy_id": str(self.ledger.next_number("vacancy")),
                **assignment,
            },
            pending,
        )
        self.ledger.set_person_state(person_id, "interviewed" if status == "Interview" else "applicant")
        return person_id

    def add_employee(
        self, start: date, assignment: Mapping[str, str] = _NO_COLUMNS, details: Mapping[str, str] = _NO_COLUMNS
    ) -> str:
        """Register an existing employee who started on ``start``; returns the person id."""
        identity_details, person_id = self._new_identity()
        number = str(self.ledger.next_number("employee"))
        self.ledger.put(
            "PRA",
            {
                **self._person_columns(identity_details, person_id, start),
                **self._employee_columns(number, identity_details.slug, start),
                "preferred_name": identity_details.first_name,
                "user_person_type": "Employee",
                **details,
            },
        )
        self.ledger.put(
            "ASA", {**self._assignment_columns(person_id, start), **_employment_columns(number, start), **assignment}
        )
        self.ledger.set_person_state(person_id, "employee")
        return person_id

    def add_bank_assignment(self, person_id: str, start: date, assignment: Mapping[str, str] = _NO_COLUMNS) -> None:
        """Add a non-primary assignment, numbered with the employee number plus a suffix."""
        number = self._person(person_id)["employee_number"]
        columns = self._assignment_columns(person_id, start)
        self.ledger.put(
            "ASA",
            {
                **columns,
                **_employment_columns(f"{number}-2", start),
                "primary_assignment": "N",
                "fte": "0",
                **assignment,
            },
        )

    def advance_application(self, person_id: str, today: date) -> None:
        """Move an application to its next status, as far as Offer Accepted."""
        application = self._assignments(person_id)[-1]
        status = _NEXT_STATUS.get(application["user_assignment_status"])
        if status is None:
            return
        changes = {"user_assignment_status": status, "system_assignment_status": APPLICANT_STATUSES[status]}
        self.ledger.new_slice("ASA", application, today, {**changes, "last_update": self._random_office_time(today)})
        self.ledger.set_person_state(person_id, "applicant")

    def has_accepted(self, person_id: str) -> bool:
        """Return whether an applicant has accepted the offer."""
        return self._assignments(person_id)[-1]["user_assignment_status"] == "Offer Accepted"

    def hire(self, person_id: str, today: date) -> None:
        """Hire an applicant as of ``today``, adding new slices under the same person and assignment IDs."""
        number = str(self.ledger.next_number("employee"))
        person, application = self._person(person_id), self._assignments(person_id)[-1]
        slug = person.get("contact_email", person_id).partition("@")[0]
        changes = {
            **self._employee_columns(number, slug, today),
            "iat_status": "RECEIVED" if person["iat_status"] == "REQUESTED" else person["iat_status"],
            "user_person_type": "Employee.Ex-Applicant",
            "last_update": format_day(today),
        }
        self.ledger.new_slice("PRA", person, today, changes)
        employed = {
            **_employment_columns(number, today),
            **_IN_A_LATER_SLICE,
            **({"job_name": application["job_name"]} if "job_name" in application else {}),
            "last_update": self._random_office_time(today),
        }
        self.ledger.new_slice("ASA", application, today, employed)
        self.ledger.set_person_state(person_id, "employee")

    def withdraw_application(self, person_id: str) -> None:
        """Withdraw an application: delete its assignment but keep the person."""
        for key in sorted({assignment["assignment_id"] for assignment in self._assignments(person_id)}):
            self.ledger.remove("ASA", key)
        self.ledger.set_person_state(person_id, "withdrawn")

    def terminate(self, person_id: str, last_day: date) -> None:
        """End an employment. Every assignment is terminated from the day after ``last_day``."""
        after, last = last_day + timedelta(days=1), format_day(last_day)
        changes = {
            "actual_termination_date": last,
            "employee_status_flag": "",
            "system_person_type": "EX_EMP",
            "user_person_type": "Ex-employee",
            "office_email": "",
            "last_update": last,
        }
        self.ledger.new_slice("PRA", self._person(person_id), after, changes)
        ended = {
            "system_assignment_status": "TERM_ASSIGN",
            "user_assignment_status": "Terminated",
            "fte": "",
            "last_working_day": last,
            "assignment_end_date": last,
            "last_update": self._random_office_time(last_day),
        }
        for assignment in self._open_assignments(person_id):
            self.ledger.new_slice("ASA", assignment, after, ended)
        self.ledger.set_person_state(person_id, "left")

    def rehire(self, person_id: str, today: date) -> None:
        """Rehire a leaver with the same person id and employee number, a new hire date and a new assignment."""
        person = self._person(person_id)
        number = person["employee_number"]
        slug = f"{ascii_slug(person['first_name'], person['last_name'])}.{person_id}"
        changes = {
            **self._employee_columns(number, slug, today),
            "nhs_start_date": person.get("nhs_start_date", ""),
            "actual_termination_date": "",
            "user_person_type": "Employee",
            "last_update": format_day(today),
        }
        self.ledger.new_slice("PRA", person, today, changes)
        assignment_count = len({assignment["assignment_id"] for assignment in self._assignments(person_id)})
        columns = self._assignment_columns(person_id, today)
        self.ledger.put("ASA", {**columns, **_employment_columns(f"{number}-{assignment_count + 1}", today)})
        self.ledger.set_person_state(person_id, "employee")

    def rename(self, person_id: str, today: date) -> None:
        """Change a person's last name from today."""
        person = self._person(person_id)
        name = random_last_name(self.dice)
        while name == person["last_name"]:
            name = random_last_name(self.dice)
        changes = {"last_name": name, "previous_last_name": person["last_name"], "last_update": format_day(today)}
        self.ledger.new_slice("PRA", person, today, changes)

    def toggle_leave(self, person_id: str, today: date) -> None:
        """Put a working employee on leave, or return one from leave."""
        current = self._open_assignments(person_id)[0]
        returning = current["user_assignment_status"] in PAUSED_STATUSES
        changes = {
            "user_assignment_status": "Active Assignment" if returning else self.dice.choice(PAUSED_STATUSES),
            "system_assignment_status": "ACTIVE_ASSIGN" if returning else "SUSP_ASSIGN",
            "last_update": self._random_office_time(today),
        }
        self.ledger.new_slice("ASA", current, today, changes)

    def record_training(
        self, person_id: str, competence: Competence, achieved_on: date, entered: date | None = None
    ) -> str:
        """Record a competence with the expiry that its period gives; returns the element id."""
        values = {
            "competency_name": self._names[competence.competence_id],
            "date_from": format_day(achieved_on),
            "date_to": format_day(add_months(achieved_on, competence.months)),
            "competence_id": competence.competence_id,
            "last_update": self._random_office_time(entered or achieved_on),
        }
        return add_achievement(self.ledger, self.vpd, person_id, values)

    def _new_identity(self) -> tuple[Identity, str]:
        number = self.ledger.next_number("person")
        return random_identity(self.dice, number), str(number)

    def _person(self, person_id: str) -> RecordValues:
        person = self.ledger.get_latest("PRA", person_id)
        if person is None:
            raise ValueError(f"person {person_id} is not in this trust")
        return person

    def _assignments(self, person_id: str) -> list[RecordValues]:
        return self.ledger.list_for_person("ASA", person_id)

    def _open_assignments(self, person_id: str) -> list[RecordValues]:
        latest = {assignment["assignment_id"]: assignment for assignment in self._assignments(person_id)}
        return [assignment for assignment in latest.values() if assignment["system_assignment_status"] != "TERM_ASSIGN"]

    def _random_office_time(self, today: date) -> str:
        """Return a random timestamp within a day's office hours."""
        return format_timestamp(datetime.combine(today, time(9)) + timedelta(seconds=self.dice.randrange(8 * 3600)))

    def _person_columns(self, identity_details: Identity, person_id: str, start: date) -> RecordValues:
        return {
            "person_id": person_id,
            "effective_start": format_day(start),
            "effective_end": END_OF_TIME,
            "title": identity_details.title,
            "last_name": identity_details.last_name,
            "first_name": identity_details.first_name,
            "date_of_birth": format_day(identity_details.date_of_birth),
            "ni_number": identity_details.ni_number,
            "last_update": format_day(start),
        }

    def _employee_columns(self, number: str, slug: str, hired: date) -> RecordValues:
        return {
            "employee_number": number,
            "hire_date": format_day(hired),
            "employee_status_flag": "E",
            "system_person_type": "EMP",
            "office_email": f"{slug}@trust{self.vpd}.example",
            "nhs_start_date": format_day(hired - timedelta(days=self.dice.randrange(10 * 365))),
        }

    def _assignment_columns(self, person_id: str, start: date) -> RecordValues:
        position = self.dice.choice(self._positions)
        return {
            "person_id": person_id,
            "assignment_id": str(self.ledger.next_number("assignment")),
            "effective_start": format_day(start),
            "effective_end": END_OF_TIME,
            "organisation_id": position["organisation_id"],
            "position_id": position["position_id"],
            "position_name": position["position_name"],
            "last_update": self._random_office_time(start),
        }


def _employment_columns(number: str, start: date) -> RecordValues:
    return {
        "earliest_assignment_start": format_day(start),
        "assignment_type": "E",
        "assignment_number": number,
        "system_assignment_status": "ACTIVE_ASSIGN",
        "user_assignment_status": "Active Assignment",
        "primary_assignment": "Y",
        "fte": "1",
        "job_name": "Nursing and Midwifery Registered|Staff Nurse",
    }


def add_achievement(ledger: Ledger, vpd: str, person_id: str, values: Mapping[str, str]) -> str:
    """Store an achieved competence and return its new element ID.

    ``values`` contains the competence's name, ID and dates.
    """
    element_id = str(ledger.next_number("element"))
    fixed = {"competency_type": "PERSONAL", "competency_status": "ACHIEVED", "vpd_code": vpd}
    ledger.put("CMA", {**values, **fixed, "person_id": person_id, "competency_element_id": element_id})
    return element_id


def achievement_date(achievement: Mapping[str, str]) -> date:
    """Return the day a stored competence was achieved."""
    achieved_on = parse_day(achievement["date_from"])
    if achieved_on is None:
        raise ValueError(f"element {achievement['competency_element_id']} has an invalid date")
    return achieved_on
