"""Finds the training that a replaced mapping covered and the active mappings do not. No I/O."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date
from typing import NamedTuple

from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from shared.config.mappings import MappingRow


class MappingKey(NamedTuple):
    """The two things that a mapping joins."""

    competence_id: str
    certification: str


@dataclass(frozen=True, slots=True)
class CopiedTraining:
    """The number of records of one day that were copied from ``source``, which is ``esr`` or ``lms``."""

    source: str
    competence_id: str
    certification: str
    day: date
    records: int


@dataclass(frozen=True, slots=True)
class ReplacedMapping:
    """The rows that used to join one competence, by ID, to one certification."""

    rows: tuple[MappingRow, ...]

    @property
    def key(self) -> MappingKey:
        """Its competence and certification."""
        return MappingKey(self.rows[0].competence_id, self.rows[0].certification)

    def list_left_behind(self, copied: Iterable[CopiedTraining], active: Catalogue) -> list[CopiedTraining]:
        """Return the training that was copied under it, and would not be copied now."""
        key = self.key
        own = [training for training in copied if (training.competence_id, training.certification) == key]
        return [training for training in own if self.is_left_behind(training.source, training.day, active)]

    def is_left_behind(self, source: str, day: date, active: Catalogue) -> bool:
        """Whether it covered such training, and no active mapping of any version of its competence does."""
        if not any(_carries(row, source, day) for row in self.rows):
            return False
        competence_id, certification = self.key
        if source == "esr" and active.lacks(certification):  # the copies have gone with it
            return False
        replaced = active.definitions.get(competence_id)
        for row in active.mapping_set.mappings:
            if row.certification != certification or not _carries(row, source, day):
                continue
            definition = active.definition_for(row, day)
            if source == "lms" and not active.is_sent_to_esr(row, definition):
                continue
            if row.competence_id == competence_id or _are_versions(definition, replaced):
                return False
        return True


def list_replaced(before: Catalogue, after: Catalogue) -> list[ReplacedMapping]:
    """Return the mappings that have changed or gone."""
    old, new = _group_rows(before), _group_rows(after)
    return [ReplacedMapping(tuple(old[key])) for key in sorted(old) if old[key] != new.get(key)]


def _group_rows(catalogue: Catalogue) -> dict[MappingKey, list[MappingRow]]:
    """Return the rows as they work: one for each competence that they name, without a direction that sends nothing."""
    grouped: dict[MappingKey, list[MappingRow]] = defaultdict(list)
    for row in catalogue.mapping_set.mappings:
        for definition in catalogue.definitions.values():
            if row.competence_reference not in (definition.competence_id, *definition.names):
                continue
            resolved = {"competence_id": definition.competence_id, "competence": ""}
            if not catalogue.is_sent_to_esr(row, definition):
                if not row.to_lms:
                    continue
                resolved["direction"] = "to-lms"
            grouped[MappingKey(definition.competence_id, row.certification)].append(row.model_copy(update=resolved))
    return grouped


def _carries(row: MappingRow, source: str, day: date) -> bool:
    has_direction = row.to_esr if source == "lms" else row.to_lms
    return has_direction and row.covers(day)


def _are_versions(first: Definition | None, second: Definition | None) -> bool:
    return first is not None and second is not None and version_family(first) == version_family(second)
