"""Lets a rule name an organisation or position by any name that it has had. No I/O."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from services.competency.reporting.requirements.staff import make_trait


class UnitName(NamedTuple):
    """A name of an organisation or position, its last revision with that name, and the day on which it was new."""

    kind: str
    key: str
    name: str
    revision: int
    seen_on: date

    @property
    def unit(self) -> str:
        """The trait of the unit's ID."""
        return make_trait(self.kind, self.key)

    @property
    def traits(self) -> list[str]:
        """The traits of the name."""
        if self.kind == "organisation":
            return [make_trait("organisation_name", self.name)]
        return [make_trait("position", self.name), *list_position_parts(self.name)]


class NameHolders(NamedTuple):
    """The keys of everything that has a name now, and the new name of everything that had it before, by key."""

    current: set[str]
    renamed: dict[str, str]


def list_position_parts(name: str) -> list[str]:
    """Return the traits of the number and title. ESR's position names have the form number|title|occupation code|."""
    if "|" not in name:
        return []
    return [make_trait("position_part", part) for part in name.split("|")[:2]]


class UnitNames:
    """The units that have had the names in ``wanted``, which are the traits that a trust's rules use."""

    def __init__(self, names: Iterable[UnitName] = (), wanted: Collection[str] = (), day: date = date.max) -> None:
        self.renamed_groups: Mapping[str, Sequence[str]] = {}
        """The traits that seem to have replaced each staff group, job role or category that a rule names."""
        self._latest: dict[str, UnitName] = {}
        by_then: dict[str, set[str]] = defaultdict(set)
        self._ever: dict[str, set[str]] = defaultdict(set)
        for name in sorted(names, key=lambda name: name.revision):
            unit = name.unit
            is_known_by_then = unit not in self._latest or name.seen_on <= day
            self._latest[unit] = name
            for trait in name.traits:
                if trait in wanted:
                    self._ever[trait].add(unit)
                    if is_known_by_then:
                        by_then[trait].add(unit)
        # bridge.yaml has no history, so its rules may use a name that was given after the day. That name must not
        # add a unit to a rule which meant others then.
        self._aliases: dict[str, list[str]] = defaultdict(list)
        for trait, units in self._ever.items():
            for unit in by_then[trait] or units:
                self._aliases[unit].append(trait)

    def list_aliases(self, unit: str) -> Iterable[str]:
        """Return the traits by which rules name a unit, given the trait of its ID."""
        return self._aliases.get(unit, ())

    def has_unit(self, unit: str) -> bool:
        """Whether ESR has sent a unit, given the trait of its ID."""
        return unit in self._latest

    def list_former_names(self, trait: str) -> list[str]:
        """Return the traits by which rules name a group that seems to have been renamed to this."""
        return [old for old, new in self.renamed_groups.items() if trait in new]

    def find_holders(self, traits: Collection[str]) -> NameHolders:
        """Return the units that have or had a name with one of these traits."""
        holders = NameHolders(set(), {})
        for trait in traits:
            for unit in self._ever.get(trait, ()):
                latest = self._latest[unit]
                if set(latest.traits).isdisjoint(traits):
                    holders.renamed[latest.key] = latest.name
                else:
                    holders.current.add(latest.key)
        return holders
