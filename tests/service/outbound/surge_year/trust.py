"""An invented trust's staff and training, day by day. Every rate is an assumption (docs/reference/approvals.md)."""

import random
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import count

from msgspec.structs import replace

from shared import events
from tests.service.outbound.bench import VPD, make_person
from tests.service.outbound.to_esr.bench import LMS

YEARS_VALID = {
    "IG": 1, "RESUS": 1, "INFECTION": 1, "FIRE": 2, "HANDLING": 2,
    "EQUALITY": 3, "SAFETY": 3, "CONFLICT": 3, "ADULTS": 3, "CHILDREN": 3, "PREVENT": 3,
}  # fmt: skip
SPECIALIST_COURSE, SPECIALISTS = "BLOOD", 150
CLASSROOM_COURSES = ("RESUS", "HANDLING")
ONLINE_WEEK = (1, 1, 1, 1, 1, 0.15, 0.15)
CLASSROOM_WEEK = (0, 1, 0, 1, 0, 0, 0)
DAILY_SPREAD = 0.3
WARD_SIZE = 20
TURNOVER, MOVES, NEW_SURNAMES = 0.12, 0.15, 0.02
"""Shares of the staff in a year."""


@dataclass(frozen=True)
class Rotation:
    replaced: float
    moved: float


ROTATIONS = {date(2026, 8, 5): Rotation(0.05, 0.03), date(2027, 2, 3): Rotation(0.015, 0.03)}


def get_effort(course, day):
    """There is a drive on every course in October, and on one before its deadline in June. Last year had neither."""
    if date(2026, 10, 5) <= day < date(2026, 11, 2):
        return 3
    return 6 if course == "IG" and date(2026, 6, 24) <= day <= date(2026, 6, 30) else 1


class InventedTrust:
    def __init__(self, size, seed):
        self.size = size
        self.random = random.Random(seed)
        self.numbers = count(1)
        self.managers = [str(9_000_000 + number) for number in range(size // WARD_SIZE)]
        self.staff = {}
        self.news, self.completions = {}, []
        for number in range(size):
            self._hire(str(9_000_000 + number), date(2020, 1, 6))

    def live(self, day):
        self.train(day)
        self._replace_staff(self._draw(self.size * TURNOVER / 365), 0, day)
        if day.weekday() == 0 and day.isocalendar().week % 2:
            self._replace_staff(0, self._draw(self.size * TURNOVER / 26), day)
        if day.day == 1:
            self._move(self._draw(self.size * MOVES / 12))
        for person in self.choose(self._draw(self.size * NEW_SURNAMES / 365)):
            self.change(person, last_name=f"Married{next(self.numbers)}")
        if rotation := ROTATIONS.get(day):
            doctors = int(self.size * rotation.replaced)
            self._replace_staff(doctors, doctors, day)
            self._move(int(self.size * rotation.moved))

    def train(self, day):
        yearly = {course: self.size / years for course, years in YEARS_VALID.items()} | {SPECIALIST_COURSE: SPECIALISTS}
        mood = self.random.lognormvariate(0, DAILY_SPREAD)
        for course, number in yearly.items():
            week = CLASSROOM_WEEK if course in CLASSROOM_COURSES else ONLINE_WEEK
            expected = number / 52 * week[day.weekday()] / sum(week) * mood * get_effort(course, day)
            for person in self.choose(self._draw(expected)):
                self.complete(person, course, day)

    def choose(self, number):
        return self.random.sample(list(self.staff.values()), number)

    def change(self, person, **details):
        changed = replace(person, revision=next(self.numbers), **details)
        self.staff[person.person_id] = self.news[person.person_id] = changed

    def complete(self, person, course, day):
        number = next(self.numbers)
        event = events.CertificationCompleted(
            vpd=VPD, cause=LMS, person_id=person.person_id, key=str(number), revision=number, certification=course,
            competence_id=str(5000 + [*YEARS_VALID, SPECIALIST_COURSE].index(course)), competence_name=course,
            achieved_on=day.isoformat(),
        )  # fmt: skip
        self.completions.append(event)

    def _hire(self, person_id, day):
        self.change(make_person(person_id, hire_date=day.isoformat()), **self._choose_post(person_id))

    def _choose_post(self, person_id):
        manager = self.random.choice(self.managers)
        if person_id in self.managers:
            manager = self.managers[0]  # otherwise some would manage each other, which is an error in ESR
        job = events.Job(person_id, primary=True, position_name=f"Post {manager}", manager_person_id=manager)
        return {"organisation_name": f"Ward {manager}", "jobs": (job,)}

    def _move(self, number):
        for person in self.choose(number):
            self.change(person, **self._choose_post(person.person_id))

    def _replace_staff(self, leavers, starters, day):
        for person in self.choose(leavers):
            self.change(person, state="leaver", termination_date=str(day - timedelta(days=1)), jobs=())
            del self.staff[person.person_id]
        for _ in range(starters):
            person_id = str(8_000_000 + next(self.numbers))
            self._hire(person_id, day)
            for course in YEARS_VALID:
                self.complete(self.staff[person_id], course, day)

    def _draw(self, expected):
        """Return a Poisson count."""
        number, elapsed = 0, self.random.expovariate(1)
        while elapsed < expected:
            number, elapsed = number + 1, elapsed + self.random.expovariate(1)
        return number
