"""Finds errors and warnings in a trust's mappings. No I/O."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from itertools import combinations
from typing import NamedTuple

from services.competency.training.mappings.findings import MappingFinding
from services.competency.training.mappings.framework_checks import check_framework
from services.competency.training.mappings.successors import find_successions
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from shared.config.mappings import MappingCode, MappingRow, MappingSet


class NumberedRow(NamedTuple):
    """A mapping with its 1-based number and its definition."""

    number: int
    row: MappingRow
    definition: Definition | None


def validate_mappings(catalogue: Catalogue, day: date) -> list[MappingFinding]:
    """Return all findings on the business ``day``, errors and differing names first."""
    rows = _number_rows(catalogue)
    findings = [
        *_check_definitions(rows, catalogue),
        *find_contradictions(catalogue),
        *_check_shared_certifications(rows, catalogue),
        *_check_hidden(rows, catalogue),
        *check_names(catalogue),
        *_check_coverage(rows, catalogue, day),
        *_check_scope(rows, catalogue),
        *_check_successors(catalogue),
        *check_framework(catalogue, day),
        *_check_basis_rules(catalogue.mapping_set),
        *_check_against_lms(rows, catalogue, day),
    ]
    return sorted(findings, key=_rank_finding)


def _rank_finding(finding: MappingFinding) -> tuple[bool, bool, str, tuple[int, ...]]:
    is_about_names = finding.code in (MappingCode.MW10, MappingCode.MW11)
    return (not finding.is_error, not is_about_names, finding.code, finding.rows)


def find_contradictions(catalogue: Catalogue) -> list[MappingFinding]:
    """Return the errors that lie in the mappings themselves, and not in what ESR or the LMS has yet to report."""
    rows = _number_rows(catalogue)
    return [
        *_check_overlaps(rows),
        *_check_cycles(rows),
        *_check_duplicate_versions(rows, catalogue),
        *_check_round_trips(rows),
    ]


def find_obstacles(edited: Catalogue, active: MappingSet) -> list[MappingFinding]:
    """Return the contradictions and unconfirmed names that an edit of ``bridge.yaml`` adds to the active mappings.

    ME04 and ME05 are only reported, and do not keep an edit from taking effect.
    """
    known = {finding.message for finding in find_contradictions(Catalogue(edited.definitions, active))}
    rows = _number_rows(edited)
    errors = [finding for finding in (*_check_overlaps(rows), *_check_cycles(rows)) if finding.message not in known]
    return errors + find_new_mismatches(edited, active)


def _number_rows(catalogue: Catalogue) -> list[NumberedRow]:
    rows = enumerate(catalogue.mapping_set.mappings, start=1)
    return [NumberedRow(number, row, catalogue.definition_for(row)) for number, row in rows]


def check_names(catalogue: Catalogue) -> Iterator[MappingFinding]:
    """Find mappings between different subjects, levels or topics."""
    for number, row in enumerate(catalogue.mapping_set.mappings, start=1):
        if mismatch := catalogue.compare_names(row):
            yield MappingFinding(mismatch.code, mismatch.message, (number,), needs_confirmation=not row.confirmed)


def find_new_mismatches(edited: Catalogue, active: MappingSet) -> list[MappingFinding]:
    """Return the unconfirmed names that an edit adds, so that an active one does not hold up an unrelated edit."""
    rows = edited.mapping_set.mappings
    unconfirmed = [finding for finding in check_names(edited) if finding.needs_confirmation]
    return [finding for finding in unconfirmed if not _is_covered(rows[finding.rows[0] - 1], active.mappings, edited)]


def confirm_names(catalogue: Catalogue, earlier: MappingSet | None = None) -> MappingSet:
    """Return the mappings with differing names confirmed: all, or those within a confirmed ``earlier`` mapping."""
    chosen = catalogue.unconfirmed
    if earlier is not None:
        confirmed = [row for row in earlier.mappings if row.confirmed]
        chosen = [row for row in chosen if _is_covered(row, confirmed, catalogue)]
    mappings = catalogue.mapping_set
    rows = [row.model_copy(update={"confirmed": True}) if row in chosen else row for row in mappings.mappings]
    return mappings.model_copy(update={"mappings": tuple(rows)})


def _is_covered(row: MappingRow, active: Sequence[MappingRow], catalogue: Catalogue) -> bool:
    """Whether the ``active`` mappings join the same names on all its days, in each direction that grants too much."""
    if mismatch := catalogue.compare_names(row):
        row = row.model_copy(update={"direction": mismatch.direction})
    subject, (first, last) = _subject(row, catalogue.definition_for(row)), _span(row)
    covering = [
        other
        for other in active
        if (other.certification, _subject(other, catalogue.definition_for(other))) == (row.certification, subject)
        and _span(other)[0] <= first
        and last <= _span(other)[1]
    ]
    to_lms, to_esr = any(other.to_lms for other in covering), any(other.to_esr for other in covering)
    return (to_lms or not row.to_lms) and (to_esr or not row.to_esr)


def _check_definitions(rows: Sequence[NumberedRow], catalogue: Catalogue) -> Iterator[MappingFinding]:
    if rows and not catalogue.definitions:
        yield MappingFinding(MappingCode.MW17, MappingCode.MW17.meaning)
        return
    for number, row, definition in rows:
        if definition is None:
            yield MappingFinding(
                MappingCode.ME01, f"no definition of '{row.competence_reference}' has been received from ESR", (number,)
            )
        elif row.competence_id and row.competence not in definition.all_names and catalogue.find("", row.competence):
            message = f"{row.competence_id} is '{definition.competence_name}', and not '{row.competence}'"
            yield MappingFinding(MappingCode.ME07, message, (number,))


def _check_overlaps(rows: Iterable[NumberedRow]) -> Iterator[MappingFinding]:
    for (number, a, first), (other_number, b, second) in combinations(rows, 2):
        same = a.competence_reference == b.competence_reference or (first is not None and first == second)
        same_direction = (a.to_lms and b.to_lms) or (a.to_esr and b.to_esr)
        if same and same_direction and a.certification == b.certification and _spans_overlap(_span(a), _span(b)):
            message = (
                f"'{a.competence_reference}' and '{a.certification}' are mapped twice in the same direction with "
                "overlapping dates"
            )
            yield MappingFinding(MappingCode.ME02, message, (number, other_number))


def _check_cycles(rows: list[NumberedRow]) -> Iterator[MappingFinding]:
    """Find cycles: ESR's A becomes X, X is sent to ESR as B, B becomes Y, and Y is sent as A.

    A successor only repeats the steps of what it replaces, and a combined course needs all that it gives.
    """
    rows = [entry for entry in rows if not (entry.row.replaces or entry.row.combined)]
    steps: dict[str, set[tuple[str, str]]] = defaultdict(set)
    for _, row, definition in rows:
        for _, back, target in rows:
            start, end = _key(row, definition), _key(back, target)
            if row.to_lms and back.to_esr and row.certification == back.certification and start != end:
                steps[start].add((row.certification, end))
    reach = {start: _reachable(start, steps) for start in steps}
    for start in sorted(steps):
        cycle = {start} | {node for node in reach[start] if start in reach.get(node, ())}
        used = {certification for node in cycle for certification, end in steps.get(node, ()) if end in cycle}
        if start == min(cycle) and len(cycle) > 1 and len(used) > 1:
            numbers = tuple(n for n, row, defined in rows if row.certification in used and _key(row, defined) in cycle)
            yield MappingFinding(MappingCode.ME03, f"{', '.join(sorted(used))} form a loop through ESR", numbers)


def _check_duplicate_versions(rows: Iterable[NumberedRow], catalogue: Catalogue) -> Iterator[MappingFinding]:
    outgoing = [
        (number, row, first)
        for number, row, first in rows
        if first and row.to_esr and catalogue.is_sent_to_esr(row, first)
    ]
    for (number, a, first), (other_number, b, second) in combinations(outgoing, 2):
        versions = first != second and version_family(first) == version_family(second)
        if versions and a.certification == b.certification and _spans_overlap(_span(a, first), _span(b, second)):
            message = (
                f"a completion of '{a.certification}' would be sent as both {first.competence_id} and "
                f"{second.competence_id}"
            )
            yield MappingFinding(MappingCode.ME04, message, (number, other_number))


def _check_round_trips(rows: list[NumberedRow]) -> Iterator[MappingFinding]:
    by_certification: dict[str, list[NumberedRow]] = defaultdict(list)
    for entry in rows:
        by_certification[entry.row.certification].append(entry)
    for certification, group in sorted(by_certification.items()):
        incoming = {_subject(row, definition) for _, row, definition in group if row.to_lms}
        outgoing = {_subject(row, definition) for _, row, definition in group if row.to_esr}
        if incoming and outgoing and not incoming & outgoing:
            message = f"'{certification}' is received from ESR as one competence and sent back as another"
            yield MappingFinding(MappingCode.ME05, message, tuple(number for number, _, _ in group))


def _check_shared_certifications(rows: Iterable[NumberedRow], catalogue: Catalogue) -> Iterator[MappingFinding]:
    by_certification: dict[str, list[NumberedRow]] = defaultdict(list)
    for entry in rows:
        is_other_level = entry.definition is not None and catalogue.shows_other_level(entry.row, entry.definition)
        if entry.row.to_lms and not (entry.row.combined or is_other_level):
            by_certification[entry.row.certification].append(entry)
    for certification, group in sorted(by_certification.items()):
        numbers: set[int] = set()
        for one, other in combinations(group, 2):
            differ = _subject(one.row, one.definition) != _subject(other.row, other.definition)
            if differ and _spans_overlap(_span(one.row), _span(other.row)):
                numbers |= {one.number, other.number}
        if numbers:
            message = f"'{certification}' is received from ESR as several subjects, and any one of them certifies"
            yield MappingFinding(MappingCode.MW08, message, tuple(sorted(numbers)))


def _check_hidden(rows: Iterable[NumberedRow], catalogue: Catalogue) -> Iterator[MappingFinding]:
    for number, row, definition in rows:
        if definition and row.to_lms and row not in catalogue.rows_for(definition):
            message = (
                f"'{row.competence}' certifies nobody in '{row.certification}', because it is also mapped by its ID"
            )
            yield MappingFinding(MappingCode.MW19, message, (number,))


def _check_coverage(rows: Iterable[NumberedRow], catalogue: Catalogue, day: date) -> Iterator[MappingFinding]:
    covering = [
        (row, defined) for _, row, defined in rows if defined is not None and (row.until is None or day <= row.until)
    ]
    in_lms = {defined.competence_id for row, defined in covering if row.to_lms}
    in_esr = {version_family(defined) for row, defined in covering if row.to_esr}
    for definition in sorted(catalogue.definitions.values(), key=lambda defined: defined.competence_name):
        if definition.skill is None or not definition.is_current_on(day):
            continue
        name = f"'{definition.competence_name}' ({definition.competence_id})"
        if not catalogue.rows_for(definition) and definition.competence_id not in in_lms:
            yield MappingFinding(MappingCode.MW01, f"{name} is not mapped to the LMS")
        if version_family(definition) not in in_esr:
            yield MappingFinding(MappingCode.MW02, f"no certification is sent to ESR as {name}")


def _check_scope(rows: Iterable[NumberedRow], catalogue: Catalogue) -> Iterator[MappingFinding]:
    for number, row, definition in rows:
        name = definition.competence_name if definition else row.competence_reference
        if row.to_esr and not catalogue.is_sent_to_esr(row, definition):
            yield MappingFinding(MappingCode.MW03, f"'{name}' is not one of the competences sent to ESR", (number,))
        elif row.to_esr and definition is not None and definition.skill is None:
            message = f"'{name}' is not in the CSTF, but completions are sent to ESR as it"
            yield MappingFinding(MappingCode.MW09, message, (number,))


def _check_basis_rules(mapping_set: MappingSet) -> Iterator[MappingFinding]:
    mapped = {row.certification for row in mapping_set.mappings}
    for course in mapping_set.basis.courses:
        if course.certification not in mapped:
            yield MappingFinding(MappingCode.MW12, f"'basis' names '{course.certification}', which is not mapped")


def _check_successors(catalogue: Catalogue) -> Iterator[MappingFinding]:
    for number, row, old, new in find_successions(catalogue):
        ended = f"ESR ended {old.competence_id} on {old.date_to} and started {new.competence_id} on {new.date_from}"
        yield MappingFinding(
            MappingCode.MW04, f"{ended}. '{row.certification}' is not mapped to the new competence yet", (number,)
        )


def _check_against_lms(rows: Iterable[NumberedRow], catalogue: Catalogue, day: date) -> Iterator[MappingFinding]:
    """Check the mappings against the LMS's list of certifications, if it provides one.

    A mapping that has ended may still name a deleted certification. An LMS without renewals lists only what can be
    rated, which is not what people complete there.
    """
    if catalogue.listed is None:
        return
    renews = any(certification.renewal for certification in catalogue.listed.values())
    numbers: dict[str, list[int]] = defaultdict(list)
    current: dict[str, list[int]] = defaultdict(list)
    for number, row, _ in rows:
        if not (row.to_lms or renews):
            continue
        numbers[row.certification].append(number)
        if row.is_open_on(day) and catalogue.needs_listing(row.certification, day):
            current[row.certification].append(number)
    for name, group in sorted(numbers.items()):
        if name not in catalogue.listed:
            code = MappingCode.ME06 if current[name] else MappingCode.MW05
            if current[name] and any(entry.key == name and entry.is_deleted for entry in catalogue.unsettled):
                code = MappingCode.MW18  # its own task must not hold up the answers to others
            yield MappingFinding(
                code, f"'{name}' is not among the certifications that the LMS lists", tuple(current[name] or group)
            )
        elif catalogue.listed[name].renewal:
            yield from _check_renewal(name, tuple(group), catalogue)


def _check_renewal(name: str, numbers: tuple[int, ...], catalogue: Catalogue) -> Iterator[MappingFinding]:
    listed = catalogue.listed_renewal(name)
    if listed is None:
        yield MappingFinding(MappingCode.MW07, f"'{name}' has no usable periods in the LMS", numbers)
    elif catalogue.renewal_for(name) != listed:
        message = f"the LMS renewal settings for '{name}' differ from those in 'renewals'"
        yield MappingFinding(MappingCode.MW06, message, numbers)


def _key(row: MappingRow, definition: Definition | None) -> str:
    return definition.competence_id if definition else row.competence_reference


def _subject(row: MappingRow, definition: Definition | None) -> tuple[str, ...]:
    return version_family(definition) if definition else (row.competence_reference,)


def _reachable(start: str, steps: dict[str, set[tuple[str, str]]]) -> set[str]:
    seen: set[str] = set()
    pending = [start]
    while pending:
        for _, end in steps.get(pending.pop(), ()):
            if end not in seen:
                seen.add(end)
                pending.append(end)
    return seen


def _span(row: MappingRow, definition: Definition | None = None) -> tuple[date, date]:
    last = row.until or date.max
    if definition and definition.date_to:
        last = min(last, definition.date_to)
    return (row.starts or date.min, last)


def _spans_overlap(first: tuple[date, date], second: tuple[date, date]) -> bool:
    return max(first[0], second[0]) <= min(first[1], second[1])
