"""Invented people, each of whose values occurs nowhere else, so that any text can be searched for them."""

import random
import re
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import cache

from tests.e2e import feed
from tests.service.console.guarded_bridge import WARD

OTHER_WARD = "5000020"
"""The role ``manager`` has only ``WARD``."""

_CONSONANTS, _VOWELS = "bdfgklmnprstvz", "aeiou"


@dataclass(eq=False)
class MarkedPerson:
    """``part`` says what happens to them. ``handles`` are the IDs of their records in the bridge, such as a hash."""

    part: str
    person_id: str
    employee_number: str
    first_name: str
    last_name: str
    mailbox: str
    post: str
    ni_number: str
    born: date
    ward: str = WARD
    handles: set[str] = field(default_factory=set)

    @property
    def name(self):
        return f"{self.first_name} {self.last_name}"

    @property
    def reference(self):
        """What to enter for them and nobody else."""
        return f"id:{self.person_id}"

    @property
    def email(self):
        return f"{self.mailbox}@trust.example"

    @property
    def secrets(self):
        """The values that only a role with the right to reveal may see."""
        days = (f"{self.born}", f"{self.born:%Y%m%d}", f"{self.born:%d/%m/%Y}", f"{self.born.day} {self.born:%B %Y}")
        return {self.ni_number, *days}

    @property
    def values(self):
        numbers = {self.person_id, self.employee_number}
        return {*numbers, self.first_name, self.last_name, self.mailbox, self.post, *self.secrets}

    def person_record(self, **columns):
        details = {"employee_number": self.employee_number, "first_name": self.first_name, "last_name": self.last_name}
        details |= {"office_email": self.email, "ni_number": self.ni_number, "date_of_birth": f"{self.born}"}
        kind, fields = feed.person(int(self.person_id), **details | columns)
        return kind, {name: value for name, value in fields.items() if value}

    def assignment_record(self, **columns):
        post = {"assignment_number": self.employee_number, "position_name": f"1|{self.post}|001|"}
        kind, fields = feed.assignment(int(self.person_id), **post | {"organisation_id": self.ward} | columns)
        return kind, {name: value for name, value in fields.items() if value}


def draw_people(parts, seed):
    """Return someone for each part, by its name."""
    rng = random.Random(seed)
    person_ids, numbers = rng.sample(range(7_100_000, 7_900_000), len(parts)), rng.sample(range(10**6), len(parts))
    birthdays = rng.sample(range(9_000), len(parts))

    def draw_word():
        return "".join(rng.choice(_CONSONANTS) + rng.choice(_VOWELS) for _ in range(5))

    return {
        part: MarkedPerson(
            part,
            person_id=str(person_id),
            employee_number=f"31{number:06}",
            first_name=draw_word().capitalize(),
            last_name=draw_word().capitalize(),
            mailbox=draw_word(),
            post=draw_word().capitalize(),
            ni_number=f"QQ{number:06}C",
            born=date(1960, 1, 1) + timedelta(days=birthday),
        )
        for part, person_id, number, birthday in zip(parts, person_ids, numbers, birthdays, strict=True)
    }


class Marks:
    """Finds marked values, in any case, but not as a part of a longer number or word."""

    def __init__(self, people):
        self.owners = {}
        for person in people:
            for value in person.values:
                self.owners.setdefault(value.lower(), set()).add(person)
        self.secrets = {value.lower() for person in people for value in person.secrets}
        self._dates = [value for value in self.owners if not value.isalnum()]
        self.find = cache(self._find)

    def _find(self, text):
        text = text.lower()
        words = self.owners.keys() & set(re.findall(r"[a-z0-9]+", text))
        return words | {day for day in self._dates if day in text and re.search(rf"\b{day}\b", text)}
