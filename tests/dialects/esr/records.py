"""ESR's people, competences and training, which are the same in every dialect."""

from dataclasses import dataclass, field
from datetime import date
from itertools import count


@dataclass(frozen=True)
class Competence:
    competence_id: str
    name: str
    years: int

    def calculate_expiry(self, day):
        return day.replace(year=day.year + self.years)

    @property
    def facts(self):
        return {
            "competence_id": self.competence_id,
            "competence_name": self.name,
            "renewal_period_frequency": self.years,
            "renewal_period_units": "Year",
            "months": self.years * 12,
            "period": f"{self.years} Years",
        }


@dataclass
class Person:
    number: int
    first_name: str
    last_name: str
    types: dict[date, str]
    """The person type from each day on."""
    left: date | None = None
    domain: str = "trust.example"
    is_locked: bool = False
    """ESR rejects this person's completions."""

    @property
    def facts(self):
        hired = min((day for day, person_type in self.types.items() if person_type == "EMP"), default=None)
        return {
            "person_id": str(9000000 + self.number),
            "person_office": "77",
            "person_serial": str(self.number),
            "employee_number": str(29900000 + self.number) if hired else None,
            "applicant_number": f"A880{self.number}" if "APL" in self.types.values() else None,
            "first_name": self.first_name,
            "last_name": self.last_name,
            "date_of_birth": date(1990, 1, self.number),
            "ni_number": f"QQ{self.number:06d}A",
            "office_email": f"person{self.number}@{self.domain}",
            "hire_date": hired,
            "actual_termination_date": self.left,
        }


@dataclass
class Training:
    record_id: str
    person: Person
    competence: Competence
    date_from: date
    date_to: date
    reference: str | None = None


@dataclass
class Records:
    competences: list[Competence] = field(default_factory=list)
    people: dict[str, Person] = field(default_factory=dict)
    """By first name."""
    training: list[Training] = field(default_factory=list)
    _ids: count = field(default_factory=lambda: count(12000001))

    def add_training(self, person, competence, day):
        training = Training(str(next(self._ids)), person, competence, day, competence.calculate_expiry(day))
        self.training.append(training)
        return training

    def find_training(self, **values):
        """Return the records that have all those values that are not None."""
        given = {name: value for name, value in values.items() if value is not None}
        return [held for held in self.training if all(getattr(held, name) == value for name, value in given.items())]
