"""A trust's catalogue: its ESR competence definitions, LMS certifications and mappings. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Final

import msgspec

from services.competency.renewal.esr import Counting, DayRule, Expiry, by_esr, by_lms, by_local_period
from services.competency.renewal.periods import MonthRule, Period
from services.competency.renewal.totara import Renewal
from shared import config
from shared.config.mappings import Acceptance, MappingSet, Row, of_config
from shared.cstf import CoreSkill, subject_of
from shared.errors import ConfigurationError
from shared.events import ListedCertification

_ANYTHING: Final = Acceptance()


class Definition(msgspec.Struct, frozen=True, kw_only=True):
    """The columns of a competence definition (ESR ``CD`` record) that this service needs."""

    competence_id: str
    competence_name: str
    date_from: date
    date_to: date | None = None
    renewal_period_frequency: str = ""
    renewal_period_units: str = ""

    @property
    def skill(self) -> CoreSkill | None:
        """The subject and level, if this is a CSTF competence."""
        return subject_of(self.competence_name)

    def runs(self, day: date) -> bool:
        """Whether ESR has not ended it before ``day``."""
        return self.date_to is None or day <= self.date_to

    def covers(self, day: date) -> bool:
        """Whether ESR accepts achievements dated ``day`` for this competence."""
        return self.date_from <= day and self.runs(day)


class Catalogue:
    """A trust's competence definitions and mappings."""

    def __init__(
        self,
        definitions: Mapping[str, Definition],
        mappings: MappingSet | Sequence[config.Mapping] = (),
        listed: Mapping[str, ListedCertification] | None = None,
    ) -> None:
        """Index definitions by name. If several share a name, the latest wins unless a date is given.

        ``listed`` holds the LMS's certifications by ID number, or None if it has not reported them.
        """
        self.definitions = definitions
        self.listed = listed
        self.said = mappings if isinstance(mappings, MappingSet) else of_config(mappings)
        ordered = sorted(definitions.values(), key=lambda one: (one.date_from, one.competence_id))
        self._by_name: dict[str, list[Definition]] = {}
        for one in ordered:
            self._by_name.setdefault(one.competence_name, []).append(one)
        self._for_esr = frozenset(self.said.for_esr)
        self._renewals = {one.certification: one for one in self.said.renewals}
        self._rows: dict[str, list[Row]] = {}
        self.counting = Counting(MonthRule(self.said.dates.months), DayRule(self.said.dates.day))

    def find(self, competence_id: str, name: str, day: date | None = None) -> Definition | None:
        """Return a definition by ID, or by exact name because ESR may leave the ID blank.

        If several share the name, ``day`` selects the one valid on that date.
        """
        if competence_id:
            return self.definitions.get(competence_id)
        named = self._by_name.get(name, [])
        of_the_day = [one for one in named if day is not None and one.covers(day)]
        return next(reversed(of_the_day or named), None)

    def defined(self, row: Row, day: date | None = None) -> Definition | None:
        """Return a mapping's definition, as of ``day`` if given."""
        return self.find(row.competence_id, row.competence, day)

    def rows_of(self, definition: Definition) -> list[Row]:
        """Return a competence's mappings in order. Mappings by ID take precedence over those by name."""
        known = self._rows.get(definition.competence_id)
        if known is None:
            known = self._rows[definition.competence_id] = self._find_rows(definition)
        return known

    def _find_rows(self, definition: Definition) -> list[Row]:
        by_id = [row for row in self.said.mappings if row.competence_id == definition.competence_id]
        return by_id or [
            row for row in self.said.mappings if not row.competence_id and row.competence == definition.competence_name
        ]

    def certifications(self, definition: Definition, day: date) -> list[Row]:
        """Return one mapping for each certification that an achievement on ``day`` maps to."""
        found: dict[str, Row] = {}
        for row in self.rows_of(definition):
            if row.to_lms and row.covers(day):
                found.setdefault(row.certification, row)
        return list(found.values())

    def acceptance(self, row: Row, definition: Definition) -> Acceptance:
        """Return the mapping's own acceptance rule, or else the trust's first matching rule."""
        if row.accept is not None:
            return row.accept
        skill = definition.skill if self.said.accept else None
        for rule in self.said.accept:
            if not rule.subject or (
                skill is not None and rule.subject == skill.subject and rule.level in ("", skill.level)
            ):
                return rule
        return _ANYTHING

    def esr_expiry(self, definition: Definition, achieved: date) -> Expiry:
        """Return the expiry that ESR calculates for an achievement without one."""
        every = definition.renewal_period_frequency
        return by_esr(
            achieved,
            int(every) if every.isdecimal() else None,
            definition.renewal_period_units,
            definition.competence_id,
            self.counting,
        )

    def expiry(self, row: Row, definition: Definition, achieved: date, shown: date | None) -> Expiry:
        """Return the expiry to send to ESR for a completion.

        A missing ``lms_expiry``, as for all Moodle courses, does not mean that the training never expires.
        """
        if row.expiry == "local":
            return by_local_period(achieved, Period.parse(row.period), row.certification, self.counting)
        if row.expiry == "lms" and shown is not None:
            return by_lms(shown, row.certification, self.counting.day)
        return self.esr_expiry(definition, achieved)

    def renewal(self, certification: str) -> Renewal | None:
        """Return a certification's renewal rules, from the trust's mappings or else from the LMS."""
        said = self._renewals.get(certification)
        if said is not None:
            return Renewal.parse(said.method, said.active, said.window, said.minimum)
        return self.listed_renewal(certification)

    def listed_renewal(self, certification: str) -> Renewal | None:
        """Return the renewal rules reported by the LMS, or None if they are missing or invalid."""
        said = (self.listed or {}).get(certification)
        if said is None:
            return None
        try:
            return Renewal.parse(said.renewal, said.active_period, said.window_period, said.minimum_active_period)
        except ConfigurationError:
            return None

    def competences(self, certification: str, day: date) -> list[tuple[Row, Definition | None]]:
        """Return the mapping and definition (if known) of each ESR competence for a completion on ``day``.

        Two mappings to the same definition, by ID and by name, count once. A version not valid on that day is omitted
        if another version of the same subject and level is valid, because ESR would reject it.
        """
        found: dict[str, tuple[Row, Definition | None]] = {}
        for row in self.said.mappings:
            definition = self.defined(row, day)
            if row.certification == certification and row.to_esr and row.covers(day) and self.for_esr(row, definition):
                found.setdefault(definition.competence_id if definition else row.said, (row, definition))
        running = {kind_of(one) for _, one in found.values() if one is not None and one.covers(day)}
        return [
            (row, one) for row, one in found.values() if one is None or one.covers(day) or kind_of(one) not in running
        ]

    def knows(self, certification: str, day: date) -> bool:
        """Whether any mapping covers a certification on ``day``, in either direction."""
        return any(row.certification == certification and row.covers(day) for row in self.said.mappings)

    def for_esr(self, row: Row, definition: Definition | None) -> bool:
        """Whether the competence is sent to ESR: it is CSTF or on the trust's list. An unknown one is parked."""
        names = {row.said} | ({definition.competence_id, definition.competence_name} if definition else set())
        name = definition.competence_name if definition else row.competence
        return bool(names & self._for_esr) or not name or subject_of(name) is not None


def kind_of(definition: Definition) -> tuple[str, ...]:
    """Return the key shared by all versions of a competence. Non-CSTF competences have only one version."""
    skill = definition.skill
    return skill.kind if skill else (definition.competence_id,)


def names_of(rows: Iterable[Row], catalogue: Catalogue) -> list[str]:
    """Return every ID and name by which achievements may refer to these mappings' competences."""
    names: set[str] = set()
    for row in rows:
        names.add(row.said)
        definition = catalogue.defined(row)
        names |= {definition.competence_id, definition.competence_name} if definition else set()
    return sorted(names - {""})
