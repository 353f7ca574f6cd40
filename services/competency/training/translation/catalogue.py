"""A trust's catalogue: its ESR competence definitions, LMS certifications and mappings. No I/O."""

import dataclasses
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from functools import cached_property
from typing import Final

from services.competency.training.renewal.esr_expiry import (
    DayRule,
    Expiry,
    ExpiryRules,
    expiry_from_lms,
    expiry_from_local_period,
)
from services.competency.training.renewal.periods import MonthRule, Period
from services.competency.training.renewal.totara_expiry import RenewalMethod, RenewalRules
from services.competency.training.translation.definitions import Definition as Definition  # noqa: PLC0414
from services.competency.training.translation.mismatches import Mismatch, NameComparison, find_mismatch
from services.competency.training.translation.unsettled import UnsettledEntry, is_entry_key
from shared.config.mappings import Acceptance, AcceptanceRule, MappingCode, MappingRow, MappingSet, mappings_from_config
from shared.errors import ConfigurationError
from shared.events import ListedCertification
from shared.formats.cstf import CoreSkill
from shared.formats.framework.meanings import Framework, load_built_in
from shared.formats.framework.spellings import fold_text

_ACCEPT_ALL: Final = Acceptance()


class Catalogue:
    """A trust's competence definitions and mappings."""

    def __init__(
        self,
        definitions: Mapping[str, Definition],
        mappings: MappingSet | Sequence[MappingRow] = (),
        listed: Mapping[str, ListedCertification] | None = None,
        framework: Framework | None = None,
        unsettled: Sequence[UnsettledEntry] = (),
        last_names: Mapping[str, str] | None = None,
        all_keys: Mapping[int, Sequence[str]] | None = None,
    ) -> None:
        """Index definitions by name. If several share a name, the latest wins unless a date is given.

        ``listed`` holds the LMS's certifications by ID number, or None if it has not reported them. ``framework``
        defaults to that of the definitions. ``last_names`` has the names of mapped certifications, also deleted ones.
        ``all_keys`` has every key that each of the LMS's IDs has had.
        """
        self.definitions = definitions
        self.listed = listed
        self.unsettled = unsettled
        self.last_names = last_names or {}
        self.all_keys = all_keys or {}
        self.framework = framework or next((item.read_by for item in definitions.values()), load_built_in())
        if not isinstance(mappings, MappingSet):
            mappings = mappings_from_config(MappingSet(mappings=tuple(mappings)))
        self.mapping_set = mappings
        ordered = sorted(definitions.values(), key=lambda candidate: (candidate.date_from, candidate.competence_id))
        self._by_name: dict[str, list[Definition]] = {}
        for candidate in ordered:
            for name in candidate.names:
                self._by_name.setdefault(name, []).append(candidate)
        self._former_holders: dict[str, list[Definition]] = {}
        for candidate in ordered:
            for name in self.list_passed_names(candidate):
                self._former_holders.setdefault(name, []).append(candidate)
        self._for_esr = frozenset(self.mapping_set.for_esr)
        self._renewals = {rule.certification: rule for rule in self.mapping_set.renewals}
        self._spellings: dict[str, set[str]] = {}
        self._by_certification: dict[str, list[MappingRow]] = {}
        for row in self.mapping_set.mappings:
            self._by_certification.setdefault(row.certification, []).append(row)
            self._spellings.setdefault(row.certification.lower(), set()).add(row.certification)
        self._rows: dict[str, list[MappingRow]] = {}
        self._acceptances: dict[str, Acceptance] = {}
        self._rules: dict[str, RenewalRules | None] = {}
        self.counting = ExpiryRules(MonthRule(self.mapping_set.dates.months), DayRule(self.mapping_set.dates.day))

    def with_mappings(self, mappings: MappingSet) -> "Catalogue":
        """Return the same competences and certifications with other mappings."""
        return Catalogue(
            self.definitions, mappings, self.listed, self.framework, self.unsettled, self.last_names, self.all_keys
        )

    def list_former_keys(self, key: str) -> list[str]:
        """Return the other keys under which the LMS may have reported a course's passes."""
        listed = (self.listed or {}).get(key)
        kind, _, lms_id = key.partition(":")
        if listed:
            keys = self.all_keys.get(listed.id, ())
        elif is_entry_key(key) and kind == "certification":
            keys = self.all_keys.get(int(lms_id), ())
        else:  # Totara's courses have IDs of their own, and Moodle does not list an unnumbered course's passes again
            keys = ()
        return [other for other in keys if other != key]

    def compare_names(self, row: MappingRow) -> Mismatch | None:
        """Return how a mapping joins different subjects, levels or topics, whether or not that is confirmed."""
        definition, listed = self.definition_for(row), (self.listed or {}).get(row.certification)
        competence = definition.competence_name if definition else row.competence
        skill = definition.skill if definition else self.framework.read_name(competence)
        name = listed.name if listed else self.last_names.get(row.certification, "")
        return find_mismatch(NameComparison(self.framework, competence, skill, row.certification, name), row.direction)

    @cached_property
    def unconfirmed(self) -> Sequence[MappingRow]:
        """The mappings that carry nothing in either direction, because their names differ and nobody has said why."""
        return [row for row in self.mapping_set.mappings if not row.confirmed and self.compare_names(row)]

    def find(self, competence_id: str, name: str, day: date | None = None) -> Definition | None:
        """Return a definition by ID, or by exact name because ESR may leave the ID blank.

        If several share the name, ``day`` selects the one valid on that date.
        """
        if competence_id:
            return self.definitions.get(competence_id)
        named = self._by_name.get(name, [])
        valid_on_day = [candidate for candidate in named if day is not None and candidate.covers(day)]
        return next(reversed(valid_on_day or named), None)

    def find_achieved(self, competence_id: str, name: str, day: date) -> Definition | None:
        """Return an achievement's definition. A name that has passed to a later version meant the earlier one then."""
        definition = self.find(competence_id, name)
        if competence_id or definition is None or definition.date_from <= day:
            return definition
        return next(reversed(self.list_former_holders(name)), definition)

    def list_former_holders(self, name: str) -> Sequence[Definition]:
        """Return the competences whose name has passed to another version, oldest first."""
        return self._former_holders.get(name, ())

    def list_passed_names(self, definition: Definition) -> list[str]:
        """Return a competence's earlier names that another version of the same training has now."""
        return [
            name
            for name in definition.lost_names
            if any(version_family(other) == version_family(definition) for other in self._by_name.get(name, ()))
        ]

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
        names = {*definition.names, *self.list_passed_names(definition)}
        return by_id or [row for row in self.mapping_set.mappings if not row.competence_id and row.competence in names]

    def carries(self, row: MappingRow, day: date) -> bool:
        """Whether a mapping applies to training that was done on ``day``."""
        return row.covers(day) and row not in self.unconfirmed

    def list_unconfirmed(self, competence_id: str, day: date) -> list[str]:
        """Return the certifications that an achievement on ``day`` would give if their mappings were confirmed."""
        if not self.unconfirmed or competence_id not in self.definitions:
            return []
        rows = self.rows_for(self.definitions[competence_id])
        return [row.certification for row in rows if row.to_lms and row.covers(day) and row in self.unconfirmed]

    def certifications_for(self, definition: Definition, day: date) -> list[MappingRow]:
        """Return one mapping for each certification that an achievement on ``day`` maps to."""
        matches: dict[str, MappingRow] = {}
        for row in self.rows_for(definition):
            if row.to_lms and self.carries(row, day) and not self._is_replaced_and_gone(row):
                matches.setdefault(row.certification, row)
        return list(matches.values())

    def shows_other_level(self, row: MappingRow, definition: Definition) -> bool:
        """Whether a mapping's certification stands for another level of the subject, such as a lower one."""
        if row.to_esr or definition.skill is None:
            return False
        taught = [self.definition_for(other) for other in self.list_rows(row.certification) if other.to_esr]
        levels = {
            item.skill.kind for item in taught if item and item.skill and item.skill.subject == definition.skill.subject
        }
        if levels:
            return definition.skill.kind not in levels
        mismatch = self.compare_names(row.model_copy(update={"direction": "both"}))
        return mismatch is not None and mismatch.code == MappingCode.MW11

    def build_row(self, definition: Definition, certification: str) -> MappingRow:
        """Return a new mapping that names a competence as its others do. One by ID would hide those by name."""
        rows = self.rows_for(definition)
        if rows and not rows[0].competence_id:
            return MappingRow(competence=rows[0].competence, certification=certification)
        return MappingRow(competence_id=definition.competence_id, certification=certification)

    def list_rows(self, certification: str) -> Sequence[MappingRow]:
        """Return a certification's mappings in order."""
        return self._by_certification.get(certification, ())

    @cached_property
    def combined_subjects(self) -> dict[str, set[tuple[str, ...]]]:
        """The subjects that a person must have, for each certification that needs several."""
        subjects: dict[str, set[tuple[str, ...]]] = {}
        for row in self.mapping_set.mappings:
            if row.combined and row.to_lms:
                definition = self.definition_for(row)
                subject = version_family(definition) if definition else (row.competence_reference,)
                subjects.setdefault(row.certification, set()).add(subject)
        return subjects

    def lacks(self, certification: str) -> bool:
        """Whether the LMS lists its certifications, and not this one."""
        return self.listed is not None and certification not in self.listed

    def is_hidden(self, certification: str) -> bool:
        """Whether learners are known to be unable to take it."""
        return self.listed is not None and (self.lacks(certification) or self.listed[certification].is_hidden)

    def needs_listing(self, certification: str, day: date) -> bool:
        """Whether the mappings rely on it. One that has been replaced only sends late passes, and may be deleted."""
        rows = self.list_rows(certification)
        rows = [row for row in rows if row.is_open_on(day) and not row.is_winding_down]
        return not all(map(self._is_replaced_and_gone, rows))

    def is_one_way(self, certification: str, day: date) -> bool:
        """Whether an answer has left it sending its passes, and getting no new training from ESR."""
        rows = [row for row in self.list_rows(certification) if row.is_open_on(day)]
        return any(row.to_esr for row in rows) and all(row.is_winding_down for row in rows)

    def list_lineage(self, certifications: Iterable[str]) -> tuple[str, ...]:
        """Return these certifications and all that they have replaced."""
        names = set(certifications)
        earlier = {name for key in names for row in self.list_rows(key) for name in row.replaces}
        return tuple(sorted(names | earlier))

    def has_successor(self, certification: str) -> bool:
        """Whether settled changes have given all of its competences to other courses."""
        return all(map(self._is_replaced, self.list_rows(certification)))

    def list_split_off(self, certification: str) -> set[tuple[str, ...]]:
        """Return the subjects that a combined course has given to other courses, unless that is all of them."""
        subjects = self.combined_subjects.get(certification)
        if not subjects:
            return set()
        taken = set()
        for row in self.list_rows(certification):
            definition = self.definition_for(row)
            if definition and row.to_lms and self._is_replaced(row):
                taken.add(version_family(definition))
        return subjects & taken if subjects - taken else set()

    def _is_replaced(self, row: MappingRow) -> bool:
        """Whether a settled change has wound a row down, or has given its competence to another listed course."""
        successors = [other for other in self._list_successors(row) if not other.is_winding_down]
        return row.is_winding_down or not all(self.lacks(other.certification) for other in successors)

    def _is_replaced_and_gone(self, row: MappingRow) -> bool:
        """Such a course is not needed again, even if its successor is deleted too."""
        return self.lacks(row.certification) and (row.is_winding_down or bool(self._list_successors(row)))

    def _list_successors(self, row: MappingRow) -> list[MappingRow]:
        definition = self.definition_for(row)
        rows = self.rows_for(definition) if definition else []
        return [other for other in rows if row.certification in other.replaces]

    def is_declined(self, definition: Definition) -> bool:
        """Whether the trust has said that a competence counts for nothing in the LMS."""
        return definition.competence_id in self.mapping_set.not_for_lms

    def acceptance_for(self, row: MappingRow, definition: Definition) -> Acceptance:
        """Return the mapping's own acceptance rule, or else the trust's first matching rule."""
        if row.accept is not None:
            return row.accept
        if definition.competence_id not in self._acceptances:
            self._acceptances[definition.competence_id] = self._find_acceptance(definition)
        return self._acceptances[definition.competence_id]

    def _find_acceptance(self, definition: Definition) -> Acceptance:
        for rule in self.mapping_set.accept:
            if not rule.subject or any(self._fits(rule, skill) for skill in self._list_skills(definition)):
                return rule
        return _ACCEPT_ALL

    def _list_skills(self, definition: Definition) -> list[CoreSkill]:
        """Return a competence's meaning, and each level of the framework that it is a part of."""
        references = {definition.competence_id, *definition.names, *map(fold_text, definition.names)}
        skills = [definition.skill] if definition.skill else []
        for subject, entry in self.framework.list_parts():
            if references.intersection((*entry.all_of, *entry.any_of)):
                skills.append(CoreSkill(subject, entry.key))
        return skills

    @staticmethod
    def _fits(rule: AcceptanceRule, skill: CoreSkill) -> bool:
        return rule.subject == skill.subject and rule.level.casefold() in ("", skill.level)

    def esr_expiry(self, definition: Definition, achieved: date) -> Expiry:
        """Return the expiry that ESR calculates for an achievement without one."""
        return self.list_esr_expiries(definition, achieved)[0]

    def list_esr_expiries(self, definition: Definition, achieved: date) -> list[Expiry]:
        """Return the expiry by the period that counts, and then by each period that ESR has had since."""
        if self.mapping_set.dates.period == "current":
            return [definition.calculate_expiry(achieved, self.counting)]
        return definition.list_expiries(achieved, self.counting)

    def expiry(self, row: MappingRow, definition: Definition, achieved: date, lms_expiry: date | None) -> Expiry:
        """Return the expiry to send to ESR for a completion.

        A missing ``lms_expiry``, as for all Moodle courses, does not mean that the training never expires.
        """
        if row.has_own_period:
            return expiry_from_local_period(achieved, Period.parse(row.period), row.certification, self.counting)
        if row.expiry == "lms" and lms_expiry is not None:
            return expiry_from_lms(lms_expiry, row.certification, self.counting.day)
        return self.esr_expiry(definition, achieved)

    def renewal_for(self, certification: str) -> RenewalRules | None:
        """Return a certification's renewal rules, from the trust's mappings or else from the LMS."""
        if certification not in self._rules:
            self._rules[certification] = self._find_renewal(certification)
        return self._rules[certification]

    def _find_renewal(self, certification: str) -> RenewalRules | None:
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
        for row in self.list_rows(certification):
            if not row.to_esr or not self.carries(row, day):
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
        return any(row.covers(day) for row in self.list_rows(certification))

    def find_other_spellings(self, certification: str) -> list[str]:
        """Return the mapped certifications that differ only in capitals from one that no mapping or LMS list has."""
        names = self._spellings.get(certification.lower(), ())
        if certification in names or certification in (self.listed or ()):
            return []
        return sorted(names)

    def is_sent_to_esr(self, row: MappingRow, definition: Definition | None) -> bool:
        """Whether ESR is sent the competence: the framework or the trust lists it. An unknown one is parked."""
        if row.competence_reference in self._for_esr:
            return True
        if definition is None:
            return not row.competence or self.framework.read_name(row.competence) is not None
        return definition.skill is not None or not self._for_esr.isdisjoint(
            (definition.competence_id, *definition.names)
        )


def version_family(definition: Definition) -> tuple[str, ...]:
    """Return the key shared by all versions of a competence. One outside the framework has only one."""
    skill = definition.skill
    return skill.kind if skill else (definition.competence_id,)


def competence_names(rows: Iterable[MappingRow], catalogue: Catalogue) -> list[str]:
    """Return every ID and name by which achievements may refer to these mappings' competences."""
    names: set[str] = set()
    for row in rows:
        names.add(row.competence_reference)
        definition = catalogue.definition_for(row)
        if definition:
            for holder in (definition, *catalogue.list_former_holders(row.competence)):
                names |= {holder.competence_id, *holder.names}
    return sorted(names - {""})
