"""What ESR and the LMS should hold once nothing waits, worked out from what people did."""

from dataclasses import dataclass, field
from typing import NamedTuple

from tests.service.outbound.nights.world import EVIDENCE, OWN, VALUES, VPD, Esr, Fact, to_key

PARTNERS = {"1": "2", "2": "1", "3": "4", "4": "3"}
"""The records that may be merged."""


class Merge(NamedTuple):
    """The bridge may keep either account, and follow either record."""

    holder: str
    current: str


@dataclass
class Truth:
    esr: Esr
    completions: dict[str, str] = field(default_factory=dict)
    """The day on which each person trained in the LMS."""
    mistyped: set[str] = field(default_factory=set)
    merges: dict[str, Merge] = field(default_factory=dict)
    recalls: dict[int, set[Fact]] = field(default_factory=dict)
    """The copies that each approved recall takes away."""

    def list_facts(self, today):
        facts = {}
        for person in self.esr.people:
            facts |= self._list_account(person, today)
        for topic, achievement in self.esr.training.items():
            facts[Fact(*topic, achievement.day)] = achievement.expires_on if topic.name == EVIDENCE else ""
        for person, day in self.completions.items():
            facts[Fact(person, OWN, day)] = ""
            facts[Fact(person, "sent", day)] = "mistyped" if person in self.mistyped else ""
        return {fact: value for fact, value in facts.items() if not self.is_recalled(fact)}

    def is_recalled(self, fact):
        return any(fact in copies for copies in self.recalls.values())

    def is_recalled_for_human(self, fact):
        return any(self.is_recalled(fact._replace(person=person)) for person in self.list_records(fact.person))

    def get_merge(self, person):
        return self.merges.get(person, Merge(person, person))

    def list_records(self, person):
        return [person, PARTNERS[person]] if person in self.merges else [person]

    def get_record(self, person):
        return self.esr.people[self.get_merge(person).current]

    def has_left(self, person, today):
        last_day = self.get_record(person).last_day
        return last_day is not None and last_day < today

    def _list_account(self, person, today):
        """A closed account's details are left unspecified."""
        facts = {Fact(person, "idnumber"): to_key(person)}
        if self.get_merge(person).holder != person or self.has_left(person, today):
            return facts | {Fact(person, "account"): "suspended"}
        record = self.get_record(person)
        facts[Fact(person, "account")] = "open"
        facts |= {Fact(person, name): getattr(record, name) for name in VALUES}
        manager = self.get_merge(record.manager).holder
        if manager == person or (manager and self.has_left(manager, today)):
            manager = ""
        job = {"title": record.title, "end": "", "manager": manager}
        return facts | {Fact(person, name, f"{VPD}-{record.assignment}"): value for name, value in job.items()}
