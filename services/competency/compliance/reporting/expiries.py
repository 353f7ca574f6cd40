"""Evaluates a requirement for many people at once."""

from array import array
from collections.abc import Callable, Iterable, Sequence
from datetime import date
from functools import cache
from itertools import repeat

from services.competency.compliance.requirements import Requirement
from services.competency.compliance.staff import Individual


class ExpiryTable:
    """The latest expiry of the training that people have achieved by one day.

    A large trust has 200,000 requirements but few distinct dates, so each combination of dates is evaluated once.
    """

    def __init__(
        self, individuals: Sequence[Individual], held: Iterable[tuple[str, Sequence[str], Sequence[int]]]
    ) -> None:
        """``held`` has, for each competence, the person ID and the expiry's ``date.toordinal`` of every holding."""
        # A column has an ordinal for each person, or 0, and a spare last place for people who are not in the table.
        # Arrays are faster to fill and read than a dictionary of dates for each competence.
        self._places = {key: place for place, person in enumerate(individuals) for key in person.person_ids}
        self._columns: dict[str, array[int]] = {}
        self._evaluators: dict[Requirement, Callable[..., date | None]] = {}
        for competence, person_ids, ordinals in held:
            column = self._columns[competence] = array("i", [0]) * (len(individuals) + 1)
            for place, until in zip(map(self._places.get, person_ids, repeat(-1)), ordinals, strict=True):
                if column[place] < until:  # noqa: PLR1730 - max() is slower
                    column[place] = until

    def list_valid_until(self, needs: Iterable[Requirement], people: Iterable[Individual]) -> list[list[date | None]]:
        """Return, for each requirement, its ``valid_until`` for each of these people, who must be in the table."""
        rows = self.find_rows(people)
        return [self.evaluate(need, rows) for need in needs]

    def find_rows(self, people: Iterable[Individual]) -> list[int]:
        """Return each person's index in the table."""
        return [self._places[person.person_id] for person in people]

    def evaluate(self, need: Requirement, places: Sequence[int]) -> list[date | None]:
        """Return a requirement's ``valid_until`` for the people at these indexes."""
        competences = [competence for competence in need.competence_ids if competence in self._columns]
        if not competences:
            return [None] * len(places)

        def evaluate(*ordinals: int) -> date | None:
            held = zip(competences, ordinals, strict=True)
            return need.valid_until({key: date.fromordinal(until) for key, until in held if until})

        if need not in self._evaluators:
            self._evaluators[need] = cache(evaluate)
        columns = (self._columns[key] for key in competences)
        return list(map(self._evaluators[need], *([column[place] for place in places] for column in columns)))
