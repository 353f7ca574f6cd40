"""Decides how a stored record has to be corrected, given what its lines say under the present profile. No I/O."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

import msgspec

from services.ingest.esr.corrections import CorrectionLine
from services.ingest.rereading.model import Coverage, FactChange, RecordCorrection, RecordPair, RecordState
from shared.esr.date_slices import DETAIL_ENTITY, MINIMISED, OMITTED_ON, is_dropped
from shared.esr.translation.vocabulary import (
    DETAILS,
    FAILED_LINES,
    ID_WITHOUT_NAME,
    MISREAD_DAY,
    MISREAD_NAME,
    MISREAD_OWNER,
    MISREAD_SLICES,
    PERSON_DETAIL,
)
from shared.facts import Fact, newest

ELEMENT_ENTITY: Final = "competency_element"


def correct_record(pair: RecordPair, coverage: Coverage) -> RecordCorrection | None:
    """Return the correction of a record, or None if it is right or cannot be checked."""
    correction = _compare(pair, coverage)
    dead_letters = coverage.list_dead_letters(pair.entity, pair.key) if correction else []
    if correction and dead_letters:  # they hold their lines as the earlier profile read them, so they are closed
        correction.lines[-1].fields[FAILED_LINES] = msgspec.json.encode(dead_letters).decode()
    return correction


def _compare(pair: RecordPair, coverage: Coverage) -> RecordCorrection | None:
    known = [*pair.stored.facts, *filter(None, [pair.stored.deletion])]
    # What a failed line once said may be right, because the profile may now be wrong.
    if any(coverage.has_failed(fact.version) for fact in known):
        return None
    if _is_newest_line_unread(known, pair.read, coverage) or _is_still_omitted(known, pair.read):
        return None
    if pair.read.facts or pair.entity == DETAIL_ENTITY:
        return _correct_slices(pair, coverage)
    if pair.read.deletion:
        return _apply_missed_deletion(pair, pair.read.deletion)
    return _remove_misread(pair, coverage)


def _is_newest_line_unread(known: Sequence[Fact], read: RecordState, coverage: Coverage) -> bool:
    unread = [fact.version.order for fact in known if coverage.has_earlier_layout(fact.version)]
    if not unread:
        return False
    lines = [fact.version.order for fact in (*read.facts, *filter(None, [read.deletion]))]
    return bool(lines) and max(unread) > max(lines)


def _is_still_omitted(known: Sequence[Fact], read: RecordState) -> bool:
    """Whether a full file has ended the record by omitting it, and no later line has turned out to have it."""
    last = max(known, key=lambda fact: fact.version.order, default=None)
    is_omitted = last is not None and (OMITTED_ON in last.data or not (last.data or last.version.line))
    return is_omitted and newest(read.facts).order <= newest(known).order


def _correct_slices(pair: RecordPair, coverage: Coverage) -> RecordCorrection | None:
    """Restate all of a record's slices if any differs. Restating some would change which of them ESR has dropped."""
    read_slices = {fact.slice for fact in pair.read.facts}
    if pair.read.deletion:
        checked = pair.stored.facts
    else:
        checked = [fact for fact in pair.stored.facts if fact.slice in read_slices or _is_covered(fact, coverage)]
    before = _index_effective(checked, pair.stored.facts)
    after = _index_effective(pair.read.facts, pair.read.facts)
    if before.keys() == after.keys() and not any(_list_changes(before[name], after[name]) for name in after):
        return None
    restated = sorted(after.values(), key=lambda fact: fact.version.order)
    misread = sorted({fact.slice for fact in checked} - after.keys())
    if pair.entity == DETAIL_ENTITY:
        return _correct_details(pair, before, restated, misread)
    marks = {MISREAD_SLICES: msgspec.json.encode(misread).decode()} if misread else {}
    if pair.entity == ELEMENT_ENTITY and before:
        marks |= _mark_misread_training(before[""], after[""].data)
    if pair.entity == "competence" and before:
        marks |= _mark_misread_definition(before[""], after[""])
    misread_id = coverage.find_misread_id(restated[-1].version) if pair.entity == "person" and not before else ""
    if misread_id:
        marks[MISREAD_OWNER] = misread_id
    lines = [CorrectionLine(f"{pair.entity}.upsert", fact.data | marks) for fact in restated]
    if misread_id:
        new_id = FactChange("person_id", misread_id, pair.key)
        return RecordCorrection(pair.entity, "changed", restated[-1].version, lines, [new_id])
    return _describe(pair.entity, before, restated, lines)


def _correct_details(
    pair: RecordPair, before: Mapping[str, Fact], restated: Sequence[Fact], misread: Sequence[str]
) -> RecordCorrection | None:
    """A detail has no deletion. It is taken back by one that leaves the same facts blank."""
    omitted = {(fact.slice, fact.version.order) for fact in before.values() if OMITTED_ON in fact.data}
    lines = [CorrectionLine(PERSON_DETAIL, {"person_id": pair.key, DETAILS: names}) for names in misread]
    current = [fact for fact in restated if (fact.slice, fact.version.order) not in omitted]
    lines += [CorrectionLine(PERSON_DETAIL, fact.data) for fact in current]
    return _describe(pair.entity, before, current, lines) if lines else None


def _describe(
    entity: str, before: Mapping[str, Fact], restated: Sequence[Fact], lines: list[CorrectionLine]
) -> RecordCorrection:
    if not before:
        return RecordCorrection(entity, "added", restated[0].version, lines)
    if not restated:
        return RecordCorrection(entity, "removed", next(iter(before.values())).version, lines)
    by_line = {fact.version: fact for fact in before.values()}
    last = max(before.values(), key=lambda fact: fact.version.order)
    for fact in reversed(restated):
        earlier = by_line.get(fact.version) or before.get(fact.slice) or last
        if changes := _list_changes(earlier, fact):
            return RecordCorrection(entity, "changed", fact.version, lines, changes)
    return RecordCorrection(entity, "changed", restated[-1].version, lines)


def _apply_missed_deletion(pair: RecordPair, deletion: Fact) -> RecordCorrection | None:
    may_have_other_name = ID_WITHOUT_NAME in deletion.data and pair.stored.deletion is None
    if not (pair.stored.facts or may_have_other_name):
        return None
    line = CorrectionLine(f"{pair.entity}.delete", deletion.data | {f"{pair.entity}_id": pair.key})
    return RecordCorrection(pair.entity, "removed", deletion.version, [line])


def _remove_misread(pair: RecordPair, coverage: Coverage) -> RecordCorrection | None:
    """Remove a record that the files do not have. One from a file that has left the archive usually stays."""
    facts = pair.stored.facts
    if not facts:
        return None
    is_element = pair.entity == ELEMENT_ENTITY
    if not all(_is_covered(fact, coverage) or (is_element and coverage.outranks_full_file(fact)) for fact in facts):
        return None
    fields = {f"{pair.entity}_id": pair.key}
    if is_element:
        fields |= _mark_misread_training(facts[0], {})
    line = CorrectionLine(f"{pair.entity}.delete", fields)
    return RecordCorrection(pair.entity, "removed", facts[0].version, [line])


def _mark_misread_training(stored: Fact, corrected: Mapping[str, Any]) -> dict[str, str]:
    """Return the fields that say who did not do the training on which day, so that its copy leaves the LMS."""
    owner, day = stored.data.get("person_id", ""), stored.data.get("date_from", "")
    is_same = (owner, day) == (corrected.get("person_id"), corrected.get("date_from"))
    return {MISREAD_OWNER: owner, MISREAD_DAY: day} if owner and day and not is_same else {}


def _mark_misread_definition(stored: Fact, corrected: Fact) -> dict[str, str]:
    """Return the field that tells a correction from a change in ESR, after which the old meaning and period remain."""
    names = ("competence_name", "renewal_period_frequency", "renewal_period_units")
    is_same = all(stored.data.get(name) == corrected.data.get(name) for name in names)
    return {} if is_same else {MISREAD_NAME: stored.data["competence_name"]}


def _is_covered(fact: Fact, coverage: Coverage) -> bool:
    return fact.version.file in coverage.files and not coverage.has_earlier_layout(fact.version)


def _index_effective(facts: Sequence[Fact], all_slices: Sequence[Fact]) -> dict[str, Fact]:
    """Return those of the facts that have any effect, by slice."""
    if facts and facts[0].entity == DETAIL_ENTITY:
        return {fact.slice: fact for fact in facts if fact.data.keys() - {"person_id", DETAILS, MINIMISED}}
    return {fact.slice: fact for fact in facts if len(all_slices) == 1 or not is_dropped(fact, all_slices)}


def _list_changes(stored: Fact, read: Fact) -> list[FactChange]:
    """Return the facts that differ. Of someone out of scope, only a few are stored."""
    if stored.data == read.data:
        return []
    names = (stored.data.keys() | read.data.keys()) - {OMITTED_ON}
    if MINIMISED in stored.data:
        names = {name for name, value in stored.data.items() if value and name != MINIMISED}
    changed = [name for name in names if stored.data.get(name, "") != read.data.get(name, "")]
    return [FactChange(name, stored.data.get(name, ""), read.data.get(name, "")) for name in sorted(changed)]
