"""Finds new versions of competences in ESR's definitions and proposes mappings for them. No I/O."""

from collections.abc import Iterator
from datetime import date, timedelta

from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from shared.config.mappings import MappingRow, MappingSet

Succession = tuple[int, MappingRow, Definition, Definition]
"""The mapping's 1-based number, the mapping, its ended definition, and the successor."""


def find_successions(catalogue: Catalogue) -> Iterator[Succession]:
    """Return the mappings whose competence ESR has ended and whose successor is not mapped.

    A successor has the same subject and level, starts later and ends later. The newest one wins.
    """
    for number, row in enumerate(catalogue.mapping_set.mappings, start=1):
        old = catalogue.definition_for(row)
        if old is None or old.date_to is None or old.skill is None:
            continue
        later = [
            candidate for candidate in catalogue.definitions.values() if _is_successor(candidate, old, old.date_to)
        ]
        new = max(later, key=lambda candidate: (candidate.date_from, candidate.competence_id), default=None)
        if new and all(mapping.certification != row.certification for mapping in catalogue.rows_for(new)):
            yield number, row, old, new


def propose_successors(catalogue: Catalogue) -> tuple[MappingSet, str]:
    """Return mappings that cover all successors, and the reason, which is empty if nothing changes.

    Achievements of the old version count in the LMS until they expire. Completions are sent to ESR as the old version
    until the new one starts, and as the new version from then on.
    """
    replacements = {number: (old, new) for number, _, old, new in find_successions(catalogue)}
    rows: list[MappingRow] = []
    for number, row in enumerate(catalogue.mapping_set.mappings, start=1):
        rows += _split_row(row, replacements[number][1]) if number in replacements else [row]
    proposed = catalogue.mapping_set.model_copy(
        update={"mappings": tuple(rows), "for_esr": _extend_for_esr(catalogue, replacements)}
    )
    pairs = sorted({(old.competence_id, new.competence_id) for old, new in replacements.values()})
    why = "; ".join(f"ESR ended {old} and started {new}" for old, new in pairs)
    return proposed, why


def _is_successor(candidate: Definition, old: Definition, ended: date) -> bool:
    if candidate.competence_id == old.competence_id or version_family(candidate) != version_family(old):
        return False
    return candidate.date_from > old.date_from and (candidate.date_to is None or candidate.date_to > ended)


def _split_row(row: MappingRow, new: Definition) -> list[MappingRow]:
    rows: list[MappingRow] = []
    last = new.date_from - timedelta(days=1)
    if row.to_lms:
        rows.append(row.model_copy(update={"direction": "to-lms"}))
    if row.to_esr and (row.starts is None or row.starts <= last):
        until = min(row.until, last) if row.until else last
        rows.append(row.model_copy(update={"direction": "to-esr", "until": until}))
    by_id = {"competence_id": new.competence_id if row.competence_id else "", "competence": new.competence_name}
    rows.append(row.model_copy(update=by_id | {"starts": new.date_from, "until": None}))
    return rows


def _extend_for_esr(catalogue: Catalogue, replacements: dict[int, tuple[Definition, Definition]]) -> tuple[str, ...]:
    """Add a successor to the trust's ``for_esr`` list if its predecessor is on it."""
    listed = list(catalogue.mapping_set.for_esr)
    for old, new in replacements.values():
        if {old.competence_id, old.competence_name} & set(listed) and new.competence_id not in listed:
            listed.append(new.competence_id)
    return tuple(listed)
