"""A competence in ESR, with the names and renewal periods that it has had. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from functools import cached_property
from itertools import pairwise
from typing import Any, Final

import msgspec

from services.competency.training.renewal.esr_expiry import Expiry, ExpiryRules, expiry_from_esr
from services.competency.training.renewal.periods import Period
from shared.errors import ConfigurationError
from shared.esr.translation.vocabulary import DEFINITION, FROM_ESR
from shared.formats.cstf import CoreSkill
from shared.formats.framework.meanings import Framework, load_built_in

_UNITS: Final = FROM_ESR[DEFINITION].facts["renewal_period_units"].words
_ANY_DAY: Final = date(2001, 1, 1)


class EarlierPeriod(msgspec.Struct, frozen=True):
    """A renewal period that ESR has replaced."""

    frequency: str
    units: str
    replaced_on: date


class Definition(msgspec.Struct, frozen=True, kw_only=True, dict=True):
    """The columns of a competence definition (ESR ``CD`` record) that this service needs."""

    competence_id: str
    competence_name: str
    date_from: date
    date_to: date | None = None
    renewal_period_frequency: str = ""
    renewal_period_units: str = ""
    earlier_names: tuple[str, ...] = ()
    """Names that ESR gave it before, and that no definition has now. Achievements and mappings may still use them."""
    lost_names: tuple[str, ...] = ()
    """Its earlier names that another competence has now."""
    names_in_order: tuple[str, ...] = ()
    """Its names, oldest first, as far as their order is known."""
    earlier_periods: tuple[EarlierPeriod, ...] = ()
    """Oldest first."""
    read_by: Framework = msgspec.field(default_factory=load_built_in)

    @property
    def names(self) -> tuple[str, ...]:
        """Its current name and its earlier ones."""
        return (self.competence_name, *self.earlier_names)

    @property
    def all_names(self) -> tuple[str, ...]:
        """Every name that it has had, in the order in which they decide its meaning."""
        return (*self.names_in_order, self.competence_name, *self.earlier_names, *self.lost_names)

    @cached_property
    def skill(self) -> CoreSkill | None:
        """The subject and level, if this is a competence of the framework. A new name does not change them."""
        return self.read_by.read_competence(self.competence_id, self.competence_name, self.all_names)

    @property
    def period(self) -> Period | None:
        """Its current renewal period, if it has one that can be read."""
        units = self.renewal_period_units
        try:
            return Period.parse(f"{self.renewal_period_frequency} {_UNITS.get(units.lower(), units)}")
        except ConfigurationError:
            return None

    def calculate_expiry(self, achieved: date, rules: ExpiryRules | None = None) -> Expiry:
        """Return the expiry by its current period."""
        frequency, units = self.renewal_period_frequency, self.renewal_period_units
        return _calculate_expiry(achieved, frequency, units, self.competence_id, rules)

    def list_expiries(self, achieved: date, rules: ExpiryRules | None = None) -> list[Expiry]:
        """Return the expiry by the period of the day, and then by each later period."""
        earlier = [
            _calculate_expiry(achieved, period.frequency, period.units, self.competence_id, rules)
            for period in self.earlier_periods
            if achieved < period.replaced_on
        ]
        return [*earlier, self.calculate_expiry(achieved, rules)]

    def is_current_on(self, day: date) -> bool:
        """Return whether the competence had not ended before ``day``."""
        return self.date_to is None or day <= self.date_to

    def covers(self, day: date) -> bool:
        """Whether ESR accepts achievements dated ``day`` for this competence."""
        return self.date_from <= day and self.is_current_on(day)

    def rank_as_version(self, day: date) -> tuple[bool, date, str]:
        """Return a key that is greatest for the newest version of a competence that is valid on ``day``."""
        return (self.covers(day), self.date_from, self.competence_id)


def list_references(definitions: Iterable[Definition]) -> list[str]:
    """Return every ID and name by which achievements may refer to these competences."""
    return sorted({name for definition in definitions for name in (definition.competence_id, *definition.all_names)})


class DefinitionState(msgspec.Struct, frozen=True, array_like=True):
    """What one file said about a competence."""

    name: str
    frequency: str
    units: str
    last_update: str
    received_on: date

    @property
    def expiry(self) -> Expiry:
        """The period as the expiry of a fixed day, so that 12 months and 1 year are the same."""
        return _calculate_expiry(_ANY_DAY, self.frequency, self.units, "", None)

    def find_first_day(self, previous: "DefinitionState") -> date:
        """Return the day on which ESR saved it, or else the day on which it arrived."""
        if "" < previous.last_update < self.last_update:
            try:
                return min(date.fromisoformat(self.last_update[:10]), self.received_on)
            except ValueError:
                return self.received_on
        return self.received_on


def decode_definitions(rows: Sequence[Mapping[str, Any]], framework: Framework) -> dict[str, Definition]:
    """Return definitions by ID. A row has the current ``data``, all ``names``, and the ``states`` in order."""
    current_names = {row["data"]["competence_name"] for row in rows}
    definitions = {}
    for row in rows:
        states = msgspec.convert(row["states"], list[DefinitionState])
        history = {
            "earlier_names": sorted(set(row["names"]) - current_names),
            "lost_names": sorted(current_names.intersection(row["names"]) - {row["data"]["competence_name"]}),
            "names_in_order": list(dict.fromkeys(state.name for state in states)),
            "earlier_periods": _list_earlier_periods(states),
            "read_by": framework,
        }
        definitions[row["key"]] = msgspec.convert(row["data"] | history, Definition)
    return definitions


def _list_earlier_periods(states: Sequence[DefinitionState]) -> list[EarlierPeriod]:
    """A period that cannot be read was a mistake, so it never applied."""
    if len(states) < 2:
        return []
    readable = [state for state in states if state.expiry.known]
    return [
        EarlierPeriod(old.frequency, old.units, new.find_first_day(old))
        for old, new in pairwise(readable)
        if old.expiry.day != new.expiry.day
    ]


def _calculate_expiry(
    achieved: date, frequency: str, units: str, competence_id: str, rules: ExpiryRules | None
) -> Expiry:
    frequency = frequency.strip()
    count = int(frequency) if frequency.isdecimal() else frequency
    return expiry_from_esr(achieved, count, _UNITS.get(units.lower(), units), competence_id, rules)
