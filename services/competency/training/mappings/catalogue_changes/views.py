"""Describes the open changes of the catalogue, for the form and for the list of tasks."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import Final

from services.competency.training.mappings.catalogue_changes import store
from services.competency.training.mappings.catalogue_changes.answers import (
    describe_remedy,
    list_answers,
    list_unsettled,
)
from services.competency.training.mappings.catalogue_changes.store import AffectedPeople
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.unsettled import COMPETENCE_PREFIX, UnsettledEntry
from shared.common.counts import format_count
from shared.config.mappings import MappingSet
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.tasks import TaskCause
from shared.contracts.training.catalogue import CatalogueChange, ChangedEntry, EntryAnswer
from shared.db.engine import Connection
from shared.events import CatalogueQuestion
from shared.formats.cstf import format_competence_name

_NAMED_IN_A_TASK: Final = 3
_NOBODY: Final = AffectedPeople([], [])


class OpenChanges:
    """A trust's changes that need an answer."""

    def __init__(
        self, catalogue: Catalogue, affected: Mapping[str, AffectedPeople], names: Mapping[str, str], day: date
    ) -> None:
        self._catalogue = catalogue
        self._affected = affected
        self._names = names
        self._day = day
        entries = list_unsettled(catalogue, day)
        self._changes: dict[str, list[UnsettledEntry]] = defaultdict(list)
        for entry in sorted(entries, key=self._rank):
            if entry.is_asked or entry.key in affected:
                self._changes[entry.change].append(entry)

    def describe(self, draft: MappingSet) -> list[CatalogueChange]:
        """Return the changes, with the list of what was there from the start last."""
        return [
            CatalogueChange(
                text=self._summarise(entries), entries=[self._describe_entry(item, draft) for item in entries]
            )
            for _, entries in sorted(self._changes.items(), key=lambda item: (not item[0], item[0]))
        ]

    def describe_declined(self, draft: MappingSet) -> list[str]:
        """Return a sentence for each entry that a draft would newly leave unmapped for good."""
        names = {entry.key: entry.name for entries in self._changes.values() for entry in entries}
        sentences = []
        for key in sorted(_list_declined(draft) - _list_declined(self._catalogue.mapping_set)):
            verdict = "counts for nothing in the LMS" if key.startswith(COMPETENCE_PREFIX) else "is not for ESR"
            effects = _describe_effects(self._affected.get(key, _NOBODY))
            if effects:
                effects.append("That will stay so, and be no miss.")
            sentences.append(" ".join((f"{_quote(key, names.get(key, ''))} {verdict}.", *effects)))
        return sentences

    def list_questions(self) -> list[CatalogueQuestion]:
        """Return a question for each entry, for the LMS's own pages."""
        questions = []
        for entry in (entry for _, entries in sorted(self._changes.items()) for entry in entries):
            effects = _describe_effects(self._affected.get(entry.key, _NOBODY))
            text = " ".join((f"{self._state(entry)}.", *effects))
            questions.append(CatalogueQuestion(entry.key, text, entry.predecessors))
        return questions

    def list_tasks(self) -> list[TaskCause]:
        """Return one task for each change."""
        tasks = []
        for change, entries in self._changes.items():
            repeating = any(self._affected.get(entry.key, _NOBODY).repeating for entry in entries)
            found_on = min(date.fromisoformat(entry.since) if entry.since else self._day for entry in entries)
            remedies = [describe_remedy(entry) for entry in entries if entry.unmappable_kind]
            if not all(
                entry.has_passed_on_idnumber and entry.unmappable_kind for entry in entries
            ):  # no answer would help those
                remedies.insert(0, IssueKind.CATALOGUE_CHANGED.advice)
            task = TaskCause(
                what=IssueKind.CATALOGUE_CHANGED,
                subject=change,
                person_ids=self._list_people(entries),
                number=len(entries),
                due=found_on + timedelta(days=1) if repeating and change else None,
                meaning=self._summarise(entries),
                advice=" ".join(dict.fromkeys(remedies)),
            )
            tasks.append(task)
        return tasks

    def _rank(self, entry: UnsettledEntry) -> tuple[bool, bool, int]:
        """A successor comes before the deletion that it explains, and a deletion before the course that it left."""
        return bool(entry.former_whole), not entry.competence_ids, -len(self._list_people([entry]))

    def _list_people(self, entries: Sequence[UnsettledEntry]) -> list[str]:
        groups = [self._affected.get(entry.key, _NOBODY) for entry in entries]
        return sorted({person_id for group in groups for person_id in (*group.passed, *group.repeating)})

    def _summarise(self, entries: Sequence[UnsettledEntry]) -> str:
        named = {key for entry in entries for key in entry.predecessors}
        entries = [entry for entry in entries if entry.key not in named]
        sentences = [self._state(entry) for entry in entries[:_NAMED_IN_A_TASK]]
        if len(entries) > _NAMED_IN_A_TASK:
            others = format_count(len(entries) - _NAMED_IN_A_TASK, "other needs", "others need")
            sentences.append(f"{others} an answer too")
        return "; ".join(sentences)

    def _state(self, entry: UnsettledEntry) -> str:
        mapped = " and ".join(map(self._name_mapped, entry.predecessors))
        if entry.key.startswith(COMPETENCE_PREFIX):
            return f"ESR's '{entry.name}' is not mapped, and may count for {mapped}"
        if not entry.competence_ids:
            return f"{_quote(entry.key, entry.name)} is mapped, but is no longer in the LMS"
        label = f"'{entry.name}'" if entry.unmappable_kind else _quote(entry.key, entry.name)
        return f"{label} {_describe_lost_idnumber(entry, mapped) or self._describe_role(entry, mapped)}"

    def _describe_role(self, entry: UnsettledEntry, mapped: str) -> str:
        if entry.former_whole:
            return f"was the course of {self._name_mapped(entry.former_whole)}, and is no longer a part of anything"
        if entry.is_one_way:
            reason = f"seems to replace {mapped}" if mapped else "is in use again after its mapping was ended"
            return f"gets no training from ESR, and {reason}"
        if mapped and entry.change:
            verb = "seems to replace" if set(entry.retired) & set(entry.predecessors) else "may replace"
            return f"is not mapped, and {verb} {mapped}"
        subjects = " and ".join(self._list_competences(entry).values())
        return f"is not mapped, and {'may teach' if entry.is_doubtful else 'seems to teach'} {subjects}"

    def _name_mapped(self, key: str) -> str:
        listed = (self._catalogue.listed or {}).get(key)
        return _quote(key, listed.name if listed else self._names.get(key, ""))

    def _list_competences(self, entry: UnsettledEntry) -> dict[str, str]:
        definitions = filter(None, map(self._catalogue.definitions.get, entry.competence_ids))
        return {item.competence_id: format_competence_name(item.competence_name) for item in definitions}

    def _describe_entry(self, entry: UnsettledEntry, draft: MappingSet) -> ChangedEntry:
        affected = self._affected.get(entry.key, _NOBODY)
        answers = list_answers(entry)
        if not (entry.predecessors or entry.is_one_way):
            answers = [
                answer for answer in answers if answer not in (EntryAnswer.REPLACES, EntryAnswer.REPLACES_RETRAIN)
            ]
        effects = _describe_effects(affected)
        drafted = set(draft.mappings) - set(self._catalogue.mapping_set.mappings)
        answered = {key for row in drafted for key in (row.certification, COMPETENCE_PREFIX + row.competence_id)}
        if entry.key in answered | _list_declined(draft):
            effects.append("The draft has an answer, and waits to be applied.")
        elif entry.unmappable_kind:
            effects.append(describe_remedy(entry))
        return ChangedEntry(
            key=entry.key,
            name=entry.name or entry.key,
            text=" ".join((f"{self._state(entry)}.", *effects)),
            mapped=list(entry.predecessors),
            competence_ids=list(entry.competence_ids),
            passed=len(affected.passed),
            repeating=len(affected.repeating),
            answers=answers,
        )


async def load_open_changes(connection: Connection, vpd: str, catalogue: Catalogue, day: date) -> OpenChanges:
    """Return the changes under a trust's active mappings."""
    affected = await store.load_affected(connection, vpd, day)
    return OpenChanges(catalogue, affected, catalogue.last_names, day)


def _describe_lost_idnumber(entry: UnsettledEntry, mapped: str) -> str:
    if entry.has_passed_on_idnumber and mapped:
        return f"is no longer mapped, because its ID number has gone to {mapped}"
    if not entry.mapped_as:
        return ""
    other_cause = " or tracks no completion" if entry.unmappable_kind == "course" else ""
    return f"is mapped as {entry.mapped_as}, but now has no ID number{other_cause}"


def _describe_effects(affected: AffectedPeople) -> list[str]:
    effects = []
    if affected.passed:
        effects.append(f"{format_count(len(affected.passed), 'person has', 'people have')} a pass that ESR lacks.")
    if affected.repeating:
        effects.append(f"{format_count(len(affected.repeating), 'person', 'people')} would repeat training.")
    return effects


def _list_declined(mappings: MappingSet) -> set[str]:
    return {*mappings.not_for_esr, *(COMPETENCE_PREFIX + key for key in mappings.not_for_lms)}


def _quote(key: str, name: str) -> str:
    return f"'{name}' ({key})" if name not in ("", key) else f"'{key}'"
