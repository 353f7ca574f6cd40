"""Finds the people that a rule applies to. No I/O."""

from collections import defaultdict
from collections.abc import Iterable

from services.competency.reporting.requirements.audiences import TraitExpander
from services.competency.reporting.requirements.post_gaps import find_missing_facts
from services.competency.reporting.requirements.staff import Individual


class Population:
    """The people who can have requirements today, indexed by trait."""

    def __init__(self, individuals: Iterable[Individual], expander: TraitExpander) -> None:
        self.people = [individual for individual in individuals if individual.traits]
        self.missing_facts = find_missing_facts(self.people)
        stored: dict[str, list[int]] = defaultdict(list)
        for index, individual in enumerate(self.people):
            for trait in individual.traits:
                stored[trait].append(index)
        self._by_trait: dict[str, set[int]] = defaultdict(set)
        for trait, indexes in stored.items():
            for implied in expander.expand(trait):
                self._by_trait[implied].update(indexes)

    def find(self, traits: Iterable[str]) -> set[int]:
        """Return the indexes in ``people`` of those who have any of the traits."""
        return set[int]().union(*(self._by_trait.get(trait, ()) for trait in traits))

    def list_values(self, kind: str) -> list[str]:
        """Return the values, in lower case, that people have for one kind of trait."""
        return [trait.partition(":")[2] for trait in self._by_trait if trait.startswith(f"{kind}:")]
