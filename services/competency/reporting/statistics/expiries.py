"""Evaluates a requirement for many people at once."""

from array import array
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date
from functools import cache
from itertools import repeat
from typing import Final

from services.competency.reporting.requirements.requirements import Requirement
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.subjects import Parts
from services.competency.reporting.requirements.versions import Limit, limit_holdings
from services.competency.training.translation.holdings import NEVER_EXPIRES, Holding, latest_expiries

_NOT_HELD: Final = 0
"""Stands in for an ordinal, and is lower than any."""

Column = str | Limit
"""A competence's ID for its own expiries, or a limit for the expiries within that."""


class ExpiryTable:
    """The latest expiry of the training that people have achieved by one day.

    A large trust has 200,000 requirements, so each is evaluated for a whole column of people at a time.
    """

    def __init__(
        self, individuals: Sequence[Individual], held: Iterable[tuple[Column, Sequence[str], Sequence[int]]]
    ) -> None:
        """Build a column of expiries for each competence.

        ``held`` has, for each competence and limit, the person ID and the expiry's ``date.toordinal`` of every holding.
        """
        # A column has an ordinal for each person, and a spare last place for people who are not in the table.
        # Arrays are faster to fill and read than a dictionary of dates for each competence.
        self._places = {key: place for place, person in enumerate(individuals) for key in person.person_ids}
        self._columns: dict[Column, array[int]] = {}
        self._empty = array("i", [_NOT_HELD]) * (len(individuals) + 1)
        self._to_date = cache(_to_date)
        self.add(held)

    def add(self, held: Iterable[tuple[Column, Sequence[str], Sequence[int]]]) -> None:
        """Add holdings, in the form that the constructor takes."""
        for competence, person_ids, ordinals in held:
            column = self._columns.setdefault(competence, self._empty[:])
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
        limits = {limit.competence_id: limit for limit in need.limits}
        by_option = [self._evaluate_option(parts, limits, places) for parts in need.options]
        return list(map(self._to_date, _find_latest(by_option, len(places))))

    def _evaluate_option(self, parts: Parts, limits: Mapping[str, Limit], places: Sequence[int]) -> Iterable[int]:
        """Return each person's last valid day under one way to meet a requirement.

        Training in several parts lasts until the first part expires.
        """
        by_part = [self._evaluate_part([limits.get(key, key) for key in part], places) for part in parts]
        if len(by_part) == 1:
            return by_part[0]
        return map(min, zip(repeat(NEVER_EXPIRES.toordinal(), len(places)), *by_part, strict=True))

    def _evaluate_part(self, competences: Iterable[Column], places: Sequence[int]) -> Iterable[int]:
        by_competence = []
        for competence in self._columns.keys() & competences:
            column = self._columns[competence]
            by_competence.append([column[place] for place in places])
        return _find_latest(by_competence, len(places))


def list_columns(
    holdings: Mapping[str, Sequence[Holding]], limits: Collection[Limit], day: date
) -> list[tuple[Column, list[str], list[int]]]:
    """Return the training that people had achieved by a day, given by person ID, as a table takes it."""
    held: dict[Column, dict[str, int]] = defaultdict(dict)
    for person_id, own in holdings.items():
        for competence_id, until in latest_expiries(own, day).items():
            held[competence_id][person_id] = until.toordinal()
        for limit in limits:
            if limited := latest_expiries(limit_holdings(own, [limit]), day).get(limit.competence_id):
                held[limit][person_id] = limited.toordinal()
    return [(key, list(ends), list(ends.values())) for key, ends in held.items()]


def _find_latest(columns: Sequence[Iterable[int]], length: int) -> Iterable[int]:
    """Return each person's highest ordinal in these columns."""
    if not columns:
        return repeat(_NOT_HELD, length)
    latest = columns[0]
    for column in columns[1:]:
        # max() takes three times as long.
        latest = [ours if ours > theirs else theirs for ours, theirs in zip(latest, column, strict=True)]  # noqa: FURB136
    return latest


def _to_date(ordinal: int) -> date | None:
    return None if ordinal == _NOT_HELD else date.fromordinal(ordinal)
