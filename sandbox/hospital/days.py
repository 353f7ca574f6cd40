"""Simulates the hospital's days: transfers of training, first days, renewals, a leaver and a change of name."""

from collections import Counter
from datetime import date
from typing import Final

from sandbox.esr.format import format_day, parse_day
from sandbox.esr.hr import HumanResources
from sandbox.esr.ledger import Ledger
from sandbox.fake_people import seeded_random
from sandbox.hospital.histories import TrainingHistories
from sandbox.hospital.structure import POSTS, Post

_TRAINED_SHARE: Final = 0.02
"""The share of the employees who attend a course on a day."""


class HospitalDay:
    """One simulated day. Its changes go into the next changes file."""

    def __init__(self, ledger: Ledger, vpd: str, seed: int, today: date) -> None:
        self._ledger = ledger
        self._rng = seeded_random(seed, vpd, "hospital day", today)
        self._hr = HumanResources(ledger, vpd, self._rng)
        self._today = today

    def simulate(self) -> None:
        """Simulate the day."""
        employees = self._ledger.list_people("employee")
        self._transfer_training()
        self._hire()
        for person_id in self._rng.sample(employees, round(len(employees) * _TRAINED_SHARE)):
            self._attend_course(person_id)
        if len(others := employees[len(employees) // 2 :]) > 10:  # the managers come first, and stay
            leaver, renamed = self._rng.sample(others, 2)
            self._hr.terminate(leaver, self._today)
            self._hr.rename(renamed, self._today)

    def _transfer_training(self) -> None:
        """Meet the requests for training. In each intake, every fourth one's fire safety is too old to accept."""
        people = (self._ledger.get_latest("PRA", key) or {} for key in self._ledger.list_people("applicant"))
        histories, transferred = TrainingHistories(self._hr, self._today), Counter[date]()
        for person in [person for person in people if person.get("iat_status") == "REQUESTED"]:
            key = person["person_id"]
            starts_on = self._start(key) or self._today
            self._ledger.put("PRA", person | {"iat_status": "RECEIVED", "last_update": format_day(self._today)})
            old_fire = transferred[starts_on] % 4 == 0
            histories.add_transfer(key, self._post(key).required, starts_on, self._today, old_fire=old_fire)
            transferred[starts_on] += 1

    def _hire(self) -> None:
        """Hire those who start today. Every sixth is sent on a course although their training is valid."""
        starters = [key for key in self._ledger.list_people("applicant") if self._start(key) == self._today]
        for index, person_id in enumerate(starters):
            self._hr.hire(person_id, self._today)
            if index % 6 == 0:
                expiries = self._latest_expiries(person_id)
                longest = max(self._post(person_id).required, key=lambda item: expiries.get(item.competence_id, ""))
                self._hr.record_training(person_id, longest, self._today)

    def _attend_course(self, person_id: str) -> None:
        """Record one course that the person lacks, if there is any."""
        expiries, today = self._latest_expiries(person_id), format_day(self._today)
        lacking = [item for item in self._post(person_id).required if expiries.get(item.competence_id, "") < today]
        if lacking:
            self._hr.record_training(person_id, lacking[-1], self._today)

    def _latest_expiries(self, person_id: str) -> dict[str, str]:
        records = sorted(self._ledger.list_for_person("CMA", person_id), key=lambda record: record.get("date_to", ""))
        return {record["competence_id"]: record.get("date_to", "") for record in records}

    def _post(self, person_id: str) -> Post:
        return POSTS[self._ledger.list_for_person("ASA", person_id)[0]["position_id"]]

    def _start(self, person_id: str) -> date | None:
        return parse_day(self._ledger.list_for_person("ASA", person_id)[-1].get("projected_hire_date", ""))
