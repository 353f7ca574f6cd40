"""Turns the answer about an entry of the catalogue into mappings. No I/O."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

from msgspec.structs import replace

from services.competency.training.coverage.presumption import Presumption, build_successor_rows
from services.competency.training.mappings.catalogue_changes.names import list_subjects
from services.competency.training.mappings.catalogue_changes.predecessors import was_replaced
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.unsettled import COMPETENCE_PREFIX, UnsettledEntry, is_entry_key
from shared.config.mappings import MappingRow, MappingSet
from shared.contracts.training.catalogue import EntryAnswer
from shared.errors import DecisionError
from shared.formats.cstf import format_competence_name


@dataclass(frozen=True, slots=True)
class Settlement:
    """An answer. ``replaced`` and ``competence`` correct what the bridge supposed."""

    answer: EntryAnswer
    replaced: Sequence[str] = ()
    competence: str = ""


def list_unsettled(catalogue: Catalogue, day: date) -> list[UnsettledEntry]:
    """Return everything that can be answered: the LMS's entries, and the versions of mapped competences."""
    presumption = Presumption(catalogue, day)
    entries = [entry for entry in catalogue.unsettled if entry.key in {*presumption.entries, *presumption.deleted}]
    for competence_id, rows in presumption.versions.items():
        name = format_competence_name(catalogue.definitions[competence_id].competence_name)
        certifications = tuple(row.certification for row in rows)
        entries.append(UnsettledEntry(COMPETENCE_PREFIX + competence_id, name, (competence_id,), certifications))
    return entries


def find_entry(typed: str, catalogue: Catalogue, day: date, reported: Collection[str] = ()) -> UnsettledEntry:
    """Return what a key names. Raises DecisionError.

    It may also be something that was declined, or that the bridge took for local. ``reported`` has the ID numbers in
    the LMS's records.
    """
    known = {key: UnsettledEntry(key, "") for key in (*reported, *catalogue.mapping_set.not_for_esr)}
    for key in filter(is_entry_key, known):
        known[key] = UnsettledEntry(key, "", unmappable_kind=key.partition(":")[0])
    for key, listed in (catalogue.listed or {}).items():
        known[key] = UnsettledEntry(key, listed.name, is_hidden=listed.is_hidden)
    unsettled = {entry.key: entry for entry in list_unsettled(_without_declined_competences(catalogue), day)}
    known |= unsettled
    matches = [typed] if typed in known else [key for key in known if key.casefold() == typed.casefold()]
    if len(matches) != 1:
        raise DecisionError(f"the LMS has not reported '{typed}'. 'esrbridge mappings show' lists the open changes")
    key = matches[0]
    if key not in unsettled and any(row.is_open_on(day) for row in catalogue.list_rows(key)):
        raise DecisionError(f"'{key}' is mapped already. Edit or remove its mappings instead")
    return known[key]


def _without_declined_competences(catalogue: Catalogue) -> Catalogue:
    mappings = catalogue.mapping_set.model_copy(update={"not_for_lms": ()})
    return catalogue.with_mappings(mappings)


def list_answers(entry: UnsettledEntry) -> list[EntryAnswer]:
    """Return the answers that fit an entry."""
    if entry.key.startswith(COMPETENCE_PREFIX):
        return [EntryAnswer.COUNTS, EntryAnswer.DOES_NOT_COUNT]
    if entry.is_deleted and not entry.competence_ids:
        return [EntryAnswer.ENDED]
    if entry.unmappable_kind:
        return [EntryAnswer.NOT_FOR_ESR]
    if entry.is_one_way:
        return [EntryAnswer.REPLACES, EntryAnswer.REPLACES_RETRAIN]
    if entry.is_deleted:
        return [EntryAnswer.NEW, EntryAnswer.NOT_FOR_ESR]
    return [EntryAnswer.REPLACES, EntryAnswer.REPLACES_RETRAIN, EntryAnswer.NEW, EntryAnswer.NOT_FOR_ESR]


def settle_entry(
    entry: UnsettledEntry, given: Settlement, active: Catalogue, mappings: MappingSet, day: date
) -> MappingSet:
    """Return the draft with an answer, in place of any earlier one about that entry. Raises DecisionError."""
    _require_fitting(entry, given)
    if given.answer in (EntryAnswer.COUNTS, EntryAnswer.DOES_NOT_COUNT):
        return _settle_competence(entry, given, active, mappings, day)
    if given.answer is EntryAnswer.ENDED:
        return _with_rows(mappings, _wind_down(mappings.mappings, [entry.key], active, day))
    rows = _forget_answer(entry, active, mappings)
    declined = [key for key in mappings.not_for_esr if key != entry.key]
    if given.answer is EntryAnswer.NOT_FOR_ESR:
        return _with_rows(mappings, rows).model_copy(update={"not_for_esr": (*declined, entry.key)})
    mappings = mappings.model_copy(update={"not_for_esr": tuple(declined)})
    if given.answer is EntryAnswer.NEW:
        return _add_course(entry, given, active, _with_rows(mappings, rows), day)
    replaced = _choose_replaced(entry, given, active)
    inherited = _list_inherited(entry, replaced, active) or entry.competence_ids
    successor = replace(entry, predecessors=replaced, competence_ids=inherited)
    added = build_successor_rows(successor, active, day)
    added = [row for row in added if row.is_open_on(day) or row.to_esr]
    if given.answer is EntryAnswer.REPLACES_RETRAIN:
        added = [part for row in added for part in _refuse_earlier_training(row, day)]
    if entry.is_one_way:
        rows = [row for row in rows if row.certification != entry.key]
    retired = [key for key in replaced if _is_retired(key, entry, active)]
    finished = [key for key in retired if was_replaced(key, [*rows, *added], active)]  # a further part must find it
    return _with_rows(mappings, [*_wind_down(rows, finished, active, day), *added])


def _is_retired(key: str, entry: UnsettledEntry, active: Catalogue) -> bool:
    return key in entry.retired or active.is_hidden(key)


def _list_inherited(entry: UnsettledEntry, replaced: Sequence[str], active: Catalogue) -> tuple[str, ...]:
    """Return the competences of the replaced courses, but for those that go to another part of a combined one."""
    supposed = set(map(version_family, filter(None, map(active.definitions.get, entry.competence_ids))))
    inherited = []
    for key in replaced:
        subjects = list_subjects(key, active)
        if key in entry.predecessors and key in active.combined_subjects:
            kept = subjects.keys() & supposed
        else:
            kept = subjects.keys() - active.list_split_off(key) if active.is_hidden(key) else set()
        inherited += [subjects[subject].competence_id for subject in kept or subjects]
    return tuple(sorted(inherited))


def _require_fitting(entry: UnsettledEntry, given: Settlement) -> None:
    if given.competence and given.answer is not EntryAnswer.NEW:
        raise DecisionError("a competence can be given only with the answer 'new'")
    if given.replaced and given.answer not in (EntryAnswer.REPLACES, EntryAnswer.REPLACES_RETRAIN, EntryAnswer.COUNTS):
        raise DecisionError(f"the answer '{given.answer}' takes no mapped certification")
    answers = list_answers(entry)
    if given.answer in answers:
        return
    message = f"the answer for '{entry.key}' must be {' or '.join(answers)}"
    if entry.unmappable_kind:
        message += f". {describe_remedy(entry)}"
    raise DecisionError(message.rstrip("."))


def describe_remedy(entry: UnsettledEntry) -> str:
    """Return how an entry that no mapping can name becomes one that can be mapped."""
    if entry.has_passed_on_idnumber:
        return (
            "Hide it, and give its learners the new course. To send its last passes, give it another ID number, and "
            "answer 'new' when you are asked about it again."
        )
    if entry.unmappable_kind == "certification":
        return "To map it, first give it an ID number in the LMS."
    if entry.unmappable_kind == "programme":
        return "A programme cannot be mapped. To send its passes, put its courses in a mapped certification."
    if entry.needs_certification:
        return "To send its passes, put it in a mapped certification. Otherwise answer 'not-for-esr'."
    return "To map it, first give it an ID number and turn on completion tracking."


def _forget_answer(entry: UnsettledEntry, active: Catalogue, draft: MappingSet) -> list[MappingRow]:
    """Return the draft's rows without those that an earlier answer gave the entry, or took from its predecessors."""
    rows = [row for row in draft.mappings if row.certification != entry.key or row in active.mapping_set.mappings]
    if len(rows) == len(draft.mappings):
        return rows
    drafted = set(rows) - set(active.mapping_set.mappings)
    has_other_successor = any(row.settled and row.to_lms and row.until is None for row in drafted)
    for key in () if has_other_successor else entry.predecessors:
        if not active.lacks(key):
            rows = [*(row for row in rows if row.certification != key), *active.list_rows(key)]
    return rows


def _choose_replaced(entry: UnsettledEntry, given: Settlement, active: Catalogue) -> tuple[str, ...]:
    replaced = tuple(dict.fromkeys(given.replaced or entry.predecessors))
    if not (replaced or entry.is_one_way):  # one that is back takes its own place
        raise DecisionError(f"say which mapped certification '{entry.key}' replaces, or answer 'new'")
    for key in replaced:
        if key == entry.key or not list_subjects(key, active):
            mapped = sorted({row.certification for row in active.mapping_set.mappings} - {entry.key})
            raise DecisionError(f"'{key}' is not a mapped certification. Choose from: {', '.join(mapped)}")
    return replaced


def _refuse_earlier_training(row: MappingRow, day: date) -> list[MappingRow]:
    parts = []
    if row.to_esr:
        parts.append(row.model_copy(update={"direction": "to-esr"}))
    if row.to_lms and row.is_open_on(day):
        parts.append(row.model_copy(update={"direction": "to-lms", "starts": max(day, row.starts or day)}))
    return parts


def _wind_down(rows: Iterable[MappingRow], retired: Sequence[str], active: Catalogue, day: date) -> list[MappingRow]:
    """Stop writing training to old certifications. Their passes still go to ESR, and nothing is left behind."""
    results = []
    for row in rows:
        if row.certification not in retired or not row.is_open_on(day) or row.is_winding_down:
            results.append(row)
            continue
        if row.to_esr:
            results.append(row.model_copy(update={"direction": "to-esr", "settled": True}))
        last_day = day - timedelta(days=1) if active.lacks(row.certification) else day
        if row.to_lms and (row.starts or date.min) <= last_day:
            results.append(row.model_copy(update={"direction": "to-lms", "until": last_day, "settled": True}))
    return results


def _list_courses_that_take(definitions: Iterable[Definition], active: Catalogue, mappings: MappingSet) -> set[str]:
    """Return the certifications to which ESR's training in these subjects goes."""
    subjects = set(map(version_family, definitions))
    names = set()
    for row in mappings.mappings:
        definition = active.definition_for(row)
        if definition and row.to_lms and row.until is None and version_family(definition) in subjects:
            names.add(row.certification)
    return names


def _add_course(
    entry: UnsettledEntry, given: Settlement, active: Catalogue, mappings: MappingSet, day: date
) -> MappingSet:
    """Map a course that replaces nothing. ESR's training goes to it unless another open course takes that alone."""
    definitions = [_find_competence(name, active) for name in filter(None, [given.competence])]
    definitions = definitions or [_find_competence(key, active) for key in entry.competence_ids]
    if not definitions:
        raise DecisionError(f"say which competence '{entry.key}' teaches")
    others = _list_courses_that_take(definitions, active, mappings) - {entry.key}
    rivals = [key for key in others if not (_is_retired(key, entry, active) or key in active.combined_subjects)]
    is_only_course = not (entry.is_hidden or entry.is_deleted or rivals)
    ended_on = max((row.until or day for row in active.list_rows(entry.key)), default=None)
    values = {
        "direction": "both" if is_only_course else "to-esr",
        "starts": ended_on and ended_on + timedelta(days=1),
        "combined": is_only_course and len(definitions) > 1,
        "settled": True,
        "replaces": active.list_lineage(others) if is_only_course else (),
    }
    draft = active.with_mappings(mappings)
    rows = [draft.build_row(definition, entry.key).model_copy(update=values) for definition in definitions]
    local = [row.competence_reference for row in rows if not draft.is_sent_to_esr(row, draft.definition_for(row))]
    for_esr = tuple(dict.fromkeys((*mappings.for_esr, *local)))
    return _with_rows(mappings, [*mappings.mappings, *rows]).model_copy(update={"for_esr": for_esr})


def _find_competence(reference: str, catalogue: Catalogue) -> Definition:
    definition = catalogue.find(reference, "") or catalogue.find("", reference)
    if definition is None:
        raise DecisionError(f"ESR has no competence '{reference}'. 'esrbridge mappings definitions' lists their IDs")
    return definition


def _settle_competence(
    entry: UnsettledEntry, given: Settlement, active: Catalogue, mappings: MappingSet, day: date
) -> MappingSet:
    competence_id = entry.key.removeprefix(COMPETENCE_PREFIX)
    rows = [row for row in mappings.mappings if row.competence_id != competence_id]
    declined = [key for key in mappings.not_for_lms if key != competence_id]
    if given.answer is EntryAnswer.DOES_NOT_COUNT:
        declined.append(competence_id)
    else:
        versions = Presumption(_without_declined_competences(active), day).versions
        offered = {row.certification: row for row in versions[competence_id]}
        for key in given.replaced or offered:
            if key not in offered:
                raise DecisionError(f"competence {competence_id} can count for: {', '.join(offered)}")
            rows.append(offered[key])
    return _with_rows(mappings, rows).model_copy(update={"not_for_lms": tuple(declined)})


def _with_rows(mappings: MappingSet, rows: Iterable[MappingRow]) -> MappingSet:
    return mappings.model_copy(update={"mappings": tuple(rows)})
