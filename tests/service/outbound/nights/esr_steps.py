"""The steps of a history in which something is entered in ESR."""

from dataclasses import replace
from datetime import timedelta

from tests.service.outbound.nights.world import Employee, Topic

MANAGERS = {"1": "3", "2": "4", "5": "1"}


class EsrSteps:
    def hire(self, people):
        for person in people:
            manager = MANAGERS.get(person, "")
            new = Employee(f"2900000{person}", "Sampleton", f"{person}@trust.example", f"80{person}", manager)
            self.esr.save(person, replace(self.esr.people.get(person, new), last_day=None))

    def leave(self, people, notice_days):
        last_day = self.clock.today() + timedelta(notice_days)
        for person in self._list_known(people):
            self.esr.save(person, replace(self.esr.people[person], last_day=last_day))

    def correct_details(self, people, name, variant):
        number = "abc".index(variant)
        for person in self._list_known(people):
            if name == "assignment" and person in self.esr.reassigned:
                continue  # going back would put an assignment and its deletion into one file, which ESR never does
            values = {
                "assignment": f"8{number}{person}",
                "email": f"{person}{variant}@trust.example",
                "manager": ("3", "4", "")[number] if person in MANAGERS else "",
                "middle_names": ("Ivy", "Rose", "")[number],
            }
            value = values.get(name, f"New{variant}")
            self.esr.save(person, replace(self.esr.people[person], **{name: value}))

    def train_in_esr(self, people, name, day, variant):
        for person in self._list_known(people):
            self.esr.train(Topic(person, name), day, f"2027-12-1{'abc'.index(variant)}")
            self.oracle.unblock(Topic(record, name) for record in self.truth.list_records(person))

    def contradict_dates(self, people, day):
        for topic in {Topic(person, "FIRE") for person in people} & self.esr.training.keys():
            self.esr.contradict(topic, day)

    def remove_in_esr(self, people, name):
        for person in people:
            if Topic(person, name) in self.esr.training:
                self.esr.delete(self.esr.training.pop(Topic(person, name)).element)
            for copies in self.truth.recalls.values():  # entering it again makes another record
                copies -= {fact for fact in copies if fact.topic == (person, name)}

    def _list_known(self, people):
        return [person for person in people if person in self.esr.people]
