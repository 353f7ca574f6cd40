"""Evaluates a requirement for many people at once."""

from collections.abc import Callable, Mapping, Sequence
from datetime import date
from functools import cache

from services.competency.compliance.requirements import Requirement


class ExpiryTable:
    """The latest expiry of the training that people have achieved by one day.

    A large trust has 200,000 requirements but few distinct dates, so each combination of dates is evaluated once.
    """

    def __init__(self, columns: Mapping[str, Mapping[str, date]]) -> None:
        """``columns`` holds the dates by competence ID, then by ``Individual.human``."""
        self._columns = columns
        self._evaluators: dict[Requirement, Callable[..., date | None]] = {}

    def list_valid_until(self, need: Requirement, humans: Sequence[str]) -> list[date | None]:
        """Return ``need.valid_until`` for each of these people."""
        competences = [competence for competence in need.competence_ids if competence in self._columns]
        if not competences:
            return [None] * len(humans)

        def evaluate(*dates: date | None) -> date | None:
            return need.valid_until({key: until for key, until in zip(competences, dates, strict=True) if until})

        if need not in self._evaluators:
            self._evaluators[need] = cache(evaluate)
        return list(map(self._evaluators[need], *(map(self._columns[key].get, humans) for key in competences)))
