"""A trust's catalogue: its ESR competence definitions, LMS certifications and mappings. No I/O."""

import dataclasses
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Final

import msgspec

from services.competency.training.renewal.esr_expiry import (
    DayRule,
    Expiry,
    ExpiryRules,
    expiry_from_esr,
    expiry_from_lms,
    expiry_from_local_period,
)
from services.competency.training.renewal.periods import MonthRule, Period
from services.competency.training.renewal.totara_expiry import RenewalMethod, RenewalRules
from shared.config.mappings import Acceptance, MappingRow, MappingSet, mappings_from_config
from shared.errors import ConfigurationError
from shared.esr.translation.vocabulary import DEFINITION, FROM_ESR
from shared.events import ListedCertification
from shared.formats.cstf import CoreSkill, parse_core_skill

_ACCEPT_ALL: Final = Acceptance()
_UNITS: Final = FROM_ESR[DEFINITION].facts["renewal_period_units"].words


class Definition(msgspec.Struct, frozen=True, kw_only=True):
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

    @property
    def names(self) -> tuple[str, ...]:
        """Its current name and its earlier ones."""
        return (self.competence_name, *self.earlier_names)

    def calculate_expiry(self, achieved: date, rules: ExpiryRules | None = None) -> Expiry:
        """Return the expiry that ESR calculates for an achievement without one."""
        frequency = self.renewal_period_frequency.strip()
        count = int(frequency) if frequency.isdecimal() else frequency
        units = _UNITS.get(self.renewal_period_units.lower(), self.renewal_period_units)
        return expiry_from_esr(achieved, count, units, self.competence_id, rules)

    @property
    def skill(self) -> CoreSkill | None:
        """The subject and level, if this is a CSTF competence."""
        return parse_core_skill(self.competence_name)

    def is_current_on(self, day: date) -> bool:
        """Return whether the competence had not ended before ``day``."""
        return self.date_to is None or day <= self.date_to

    def covers(self, day: date) -> bool:
        """Whether ESR accepts achievements dated ``day`` for this competence."""
        return self.date_from <= day and self.is_current_on(day)

    def rank_as_version(self, day: date) -> tuple[bool, date, str]:
        """Return a key that is greatest for the newest version of a competence that is valid on ``day``."""
        return (self.covers(day), self.date_from, self.competence_id)


class Catalogue:
    """A trust's competence definitions and mappings."""

    def __init__(
        self,
        definitions: Mapping[str, Definition],
        mappings: MappingSet | Sequence[MappingRow] = (),
        listed: Mapping[str, ListedCertification] | None = None,
    ) -> None:
        """Index definitions by name. If several share a name, the latest wins unless a date is given.

        ``listed`` holds the LMS's certifications by ID number, or None if it has not reported them.
        """
        self.definitions = definitions
        self.listed = listed
        if not isinstance(mappings, MappingSet):
            mappings = mappings_from_config(MappingSet(mappings=tuple(mappings)))
        self.mapping_set = mappings
        ordered = sorted(definitions.values(), key=lambda candidate: (candidate.date_from, candidate.competence_id))
        self._by_name: dict[str, list[Definition]] = {}
        for candidate in ordered:
            for name in candidate.names:
                self._by_name.setdefault(name, []).append(candidate)
        self._for_esr = frozenset(self.mapping_set.for_esr)
        self._renewals = {rule.certification: rule for rule in self.mapping_set.renewals}
        self._spellings: dict[str, set[str]] = {}
        for row in self.mapping_set.mappings:
            self._spellings.setdefault(row.certification.lower(), set()).add(row.certification)
        self._rows: dict[str, list[MappingRow]] = {}
        self.counting = ExpiryRules(MonthRule(self.mapping_set.dates.months), DayRule(self.mapping_set.dates.day))

    def find(self, competence_id: str, name: str, day: date | None = None) -> Definition | None:
        """Return a definition by ID, or by exact name because ESR may leave the ID blank.

        If several share the name, ``day`` selects the one valid on that date.
        """
        if competence_id:
            return self.definitions.get(competence_id)
        named = self._by_name.get(name, [])
        valid_on_day = [candidate for candidate in named if day is not None and candidate.covers(day)]
        return next(reversed(valid_on_day or named), None)

    def definition_for(self, row: MappingRow, day: date | None = None) -> Definition | None:
        """Return a mapping's definition, as of ``day`` if given."""
        return self.find(row.competence_id, row.competence, day)

    def rows_for(self, definition: Definition) -> list[MappingRow]:
        """Return a competence's mappings in order. Mappings by ID take precedence over those by name."""
        cached = self._rows.get(definition.competence_id)
        if cached is None:
            cached = self._rows[definition.competence_id] = self._find_rows(definition)
        return cached

    def _find_rows(self, definition: Definition) -> list[MappingRow]:
        by_id = [row for row in self.mapping_set.mappings if row.competence_id == definition.competence_id]
        return by_id or [
            row for row in self.mapping_set.mappings if not row.competence_id and row.competence in definition.names
        ]

    def certifications_for(self, definition: Definition, day: date) -> list[MappingRow]:
        """Return one mapping for each certification that an achievement on ``day`` maps to."""
        matches: dict[str, MappingRow] = {}
        for row in self.rows_for(definition):
            if row.to_lms and row.covers(day):
                matches.setdefault(row.certification, row)
        return list(matches.values())

    def acceptance_for(self, row: MappingRow, definition: Definition) -> Acceptance:
        """Return the mapping's own acceptance rule, or else the trust's first matching rule."""
        if row.accept is not None:
            return row.accept
        for rule in self.mapping_set.accept:
            if not rule.subject:
                return rule
            skill = definition.skill
            if skill and rule.subject == skill.subject and rule.level in ("", skill.level):
                return rule
        return _ACCEPT_ALL

    def esr_expiry(self, definition: Definition, achieved: date) -> Expiry:
        """Return the expiry that ESR calculates for an achievement without one."""
        return definition.calculate_expiry(achieved, self.counting)

    def expiry(self, row: MappingRow, definition: Definition, achieved: date, lms_expiry: date | None) -> Expiry:
        """Return the expiry to send to ESR for a completion.

        A missing ``lms_expiry``, as for all Moodle courses, does not mean that the training never expires.
        """
        if row.expiry == "local":
            return expiry_from_local_period(achieved, Period.parse(row.period), row.certification, self.counting)
        if row.expiry == "lms" and lms_expiry is not None:
            return expiry_from_lms(lms_expiry, row.certification, self.counting.day)
        return self.esr_expiry(definition, achieved)

    def renewal_for(self, certification: str) -> RenewalRules | None:
        """Return a certification's renewal rules, from the trust's mappings or else from the LMS."""
        configured = self._renewals.get(certification)
        if configured is None:
            rules = self.listed_renewal(certification)
        else:
            rules = RenewalRules.parse(configured.method, configured.active, configured.window, configured.minimum)
        reported = (self.listed or {}).get(certification)
        if rules and rules.method is RenewalMethod.EXPIRY and reported and reported.counts_early_renewals:
            return dataclasses.replace(rules, counts_early_renewals=True)
        return rules

    def listed_renewal(self, certification: str) -> RenewalRules | None:
        """Return the renewal rules reported by the LMS, or None if they are missing or invalid."""
        reported = (self.listed or {}).get(certification)
        if reported is None:
            return None
        try:
            return RenewalRules.parse(
                reported.renewal, reported.active_period, reported.window_period, reported.minimum_active_period
            )
        except ConfigurationError:
            return None

    def competences_for(self, certification: str, day: date) -> list[tuple[MappingRow, Definition | None]]:
        """Return the mapping and definition (if known) of each ESR competence for a completion on ``day``.

        Two mappings to the same definition, by ID and by name, count once. Of several versions of one subject and
        level, only the newest that is valid on that day counts; ESR would reject one that is not valid.
        """
        matches: dict[str, tuple[MappingRow, Definition | None]] = {}
        for row in self.mapping_set.mappings:
            if row.certification != certification or not row.to_esr or not row.covers(day):
                continue
            definition = self.definition_for(row, day)
            if self.is_sent_to_esr(row, definition):
                key = definition.competence_id if definition else row.competence_reference
                matches.setdefault(key, (row, definition))
        if len(matches) < 2:
            return list(matches.values())
        known = [definition for _, definition in matches.values() if definition is not None]
        known.sort(key=lambda definition: definition.rank_as_version(day))
        chosen = {version_family(definition): definition for definition in known}
        return [
            (row, definition)
            for row, definition in matches.values()
            if definition is None or chosen[version_family(definition)] is definition
        ]

    def is_mapped(self, certification: str, day: date) -> bool:
        """Whether any mapping covers a certification on ``day``, in either direction."""
        return any(row.certification == certification and row.covers(day) for row in self.mapping_set.mappings)

    def find_other_spellings(self, certification: str) -> list[str]:
        """Return the mapped certifications that differ only in capitals from one that no mapping or LMS list has."""
        names = self._spellings.get(certification.lower(), ())
        if certification in names or certification in (self.listed or ()):
            return []
        return sorted(names)

    def is_sent_to_esr(self, row: MappingRow, definition: Definition | None) -> bool:
        """Whether the competence is sent to ESR: it is CSTF or on the trust's list. An unknown one is parked."""
        names = {row.competence_reference}
        name = row.competence
        if definition:
            names |= {definition.competence_id, *definition.names}
            name = definition.competence_name
        return bool(names & self._for_esr) or not name or parse_core_skill(name) is not None


def version_family(definition: Definition) -> tuple[str, ...]:
    """Return the key shared by all versions of a competence. Non-CSTF competences have only one version."""
    skill = definition.skill
    return skill.kind if skill else (definition.competence_id,)


def competence_names(rows: Iterable[MappingRow], catalogue: Catalogue) -> list[str]:
    """Return every ID and name by which achievements may refer to these mappings' competences."""
    names: set[str] = set()
    for row in rows:
        names.add(row.competence_reference)
        definition = catalogue.definition_for(row)
        if definition:
            names |= {definition.competence_id, *definition.names}
    return sorted(names - {""})
