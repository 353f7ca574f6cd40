"""The mappings that a trust would have if it answered every open question with "yes, and earlier training counts".

Training that these would carry, and the real ones do not, is missing. Nothing is ever published from them.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import date
from functools import cached_property

from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.unsettled import COMPETENCE_PREFIX, UnsettledEntry
from shared.config.mappings import PERIOD, MappingRow
from shared.events import ListedCertification
from shared.formats.cstf import CoreSkill
from shared.formats.framework.meanings import UNKNOWN_LEVEL, Framework


class Presumption:
    """A trust's open questions on a day, and the catalogues that presume their answers."""

    def __init__(self, catalogue: Catalogue, day: date) -> None:
        self.catalogue = catalogue
        self.day = day
        unsettled = [entry for entry in catalogue.unsettled if is_open(entry, catalogue, day)]
        self.entries = {entry.key: entry for entry in unsettled if entry.competence_ids}
        self.deleted = {entry.key for entry in unsettled if not entry.competence_ids}
        # Totara lists such a certification's passes again under its new key. Moodle does not.
        self.unnumbered = {entry.mapped_as for entry in unsettled if entry.unmappable_kind == "course"}
        self._catalogues: dict[frozenset[str], Catalogue] = {}

    @cached_property
    def versions(self) -> dict[str, list[MappingRow]]:
        """The rows for each unmapped competence that is a version, or a higher level, of a mapped one. By its ID."""
        catalogue = self.catalogue
        mapped = [(row, catalogue.definition_for(row)) for row in catalogue.mapping_set.mappings]
        mapped = [(row, found) for row, found in mapped if row not in catalogue.unconfirmed]
        current = [(row, found.skill) for row, found in mapped if found and row.to_lms and row.is_open_on(self.day)]
        versions = {}
        for definition in catalogue.definitions.values():
            skill = definition.skill
            if skill is None or catalogue.rows_for(definition) or catalogue.is_declined(definition):
                continue
            same = [row for row, taught in current if taught and taught.kind == skill.kind]
            lower = [row for row, taught in current if taught and _includes(skill, taught, catalogue.framework)]
            lower = [row for row in lower if not row.combined]  # there, another level would be a further condition
            rows = {row.certification: _move_to_competence(row, definition, catalogue) for row in same or lower}
            if rows:
                versions[definition.competence_id] = list(rows.values())
        return versions

    def presume(self, keys: Iterable[str]) -> Catalogue:
        """Return the catalogue with these entries and competences mapped."""
        chosen = frozenset(keys)
        if chosen not in self._catalogues:
            self._catalogues[chosen] = self._build_catalogue(sorted(chosen))
        return self._catalogues[chosen]

    def _build_catalogue(self, keys: Sequence[str]) -> Catalogue:
        catalogue = self.catalogue
        rows: list[MappingRow] = []
        for key in keys:
            if key in self.entries:
                rows += build_successor_rows(self.entries[key], catalogue, self.day)
            else:
                rows += self.versions[key.removeprefix(COMPETENCE_PREFIX)]
        reopened = {key for key in keys if key in self.entries and self.entries[key].is_one_way}
        kept = [row for row in catalogue.mapping_set.mappings if row.certification not in reopened]
        rows = [*kept, *(row.model_copy(update={"confirmed": True}) for row in rows)]
        mappings = catalogue.mapping_set.model_copy(update={"mappings": tuple(rows)})
        listed = self._list_certifications(keys)
        return Catalogue(catalogue.definitions, mappings, listed, catalogue.framework, last_names=catalogue.last_names)

    def _list_certifications(self, keys: Iterable[str]) -> dict[str, ListedCertification] | None:
        """An entry that cannot be mapped is presumed to be listed too. Otherwise it would count as deleted."""
        if self.catalogue.listed is None:
            return None
        listed = dict(self.catalogue.listed)
        for entry in filter(None, map(self.entries.get, keys)):
            if entry.unmappable_kind:
                listed[entry.key] = ListedCertification(entry.key, entry.name, "", "", "", is_hidden=entry.is_hidden)
        return listed


def is_open(entry: UnsettledEntry, catalogue: Catalogue, day: date) -> bool:
    """Whether the mappings still leave the question open. They may have changed since it was found."""
    if not entry.competence_ids:
        return catalogue.needs_listing(entry.key, day)
    if entry.is_one_way:
        return catalogue.is_one_way(entry.key, day)
    is_mapped = any(row.is_open_on(day) or row.settled for row in catalogue.list_rows(entry.key))
    return not is_mapped and entry.key not in catalogue.mapping_set.not_for_esr


def build_successor_rows(entry: UnsettledEntry, catalogue: Catalogue, day: date) -> list[MappingRow]:
    """Return the rows for each subject that an entry seems to teach, which are its predecessors' if they have any."""
    replaced = tuple(name for name in catalogue.list_lineage(entry.predecessors) if name != entry.key)
    if entry.is_one_way:
        return _open_both_ways(catalogue.list_rows(entry.key), replaced)
    taught = list(filter(None, map(catalogue.definitions.get, entry.competence_ids)))
    subjects = set(map(version_family, taught))
    by_subject: dict[tuple[str, ...], dict[str, list[MappingRow]]] = defaultdict(lambda: defaultdict(list))
    for name in entry.predecessors:
        for row in catalogue.list_rows(name):
            definition = catalogue.definition_for(row)
            if definition and version_family(definition) in subjects:
                by_subject[version_family(definition)][name].append(row)
    rows: list[MappingRow] = []
    for by_predecessor in by_subject.values():
        in_use = [
            own
            for own in by_predecessor.values()
            if any(row.is_open_on(day) and not row.is_winding_down for row in own)
        ]
        rows += map(_reopen, (in_use or list(by_predecessor.values()))[0])
    for definition in taught:
        if version_family(definition) not in by_subject:
            by_subject[version_family(definition)] = {}
            rows.append(catalogue.build_row(definition, entry.key))
    changes = {"certification": entry.key, "settled": True, "confirmed": False, "replaces": replaced}
    if len(by_subject) == 1:
        changes["combined"] = False
    elif len(entry.predecessors) != 1:  # a merger
        changes["combined"] = True
    return [row.model_copy(update=changes) for row in rows]


def _open_both_ways(rows: Sequence[MappingRow], replaced: tuple[str, ...]) -> list[MappingRow]:
    if not any(row.to_lms for row in rows):
        changes = {"direction": "both", "combined": len(rows) > 1}
        rows = [row.model_copy(update=changes) for row in rows]
    return [_reopen(row).model_copy(update={"replaces": replaced}) for row in rows]


def _reopen(row: MappingRow) -> MappingRow:
    """The end that an answer gave a course is its own, and not its successor's."""
    return row.model_copy(update={"until": None}) if row.settled and row.direction == "to-lms" else row


def _move_to_competence(row: MappingRow, definition: Definition, catalogue: Catalogue) -> MappingRow:
    """A version with another period counts for the course's or, if the LMS does not say, the mapped competence's."""
    names = {"competence_id": definition.competence_id, "competence": ""}
    mapped = catalogue.definition_for(row)
    if mapped and mapped.period != definition.period and not row.has_own_period:
        renewal = catalogue.renewal_for(row.certification) if row.expiry == "lms" else None
        period = str(renewal.active if renewal else mapped.period)
        if re.match(PERIOD, period):
            names |= {"expiry": "local", "period": period}
    return row.model_copy(update=names | {"direction": "to-lms", "settled": True, "confirmed": False})


def _includes(held: CoreSkill, taught: CoreSkill, framework: Framework) -> bool:
    """Whether a level includes another of its subject, for the same patients."""
    if held.subject != taught.subject or UNKNOWN_LEVEL in (held.level, taught.level):
        return False
    higher = framework.parse_range(held.subject, held.level)
    lower = framework.parse_range(taught.subject, taught.level)
    if higher is None or lower is None:
        return False
    if higher[1] > lower[1]:
        return not taught.topic or framework.find_patients(held.topic) == framework.find_patients(taught.topic)
    return higher[0] <= lower[0] and lower[1] <= higher[1] and held.topic.casefold() == taught.topic.casefold()
