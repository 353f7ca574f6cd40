"""Finds new versions of competences in ESR's definitions and proposes mappings for them. No I/O."""

from collections.abc import Iterator
from datetime import date, timedelta

from services.competency.meaning.catalogue import Catalogue, Definition, kind_of
from shared.config.mappings import MappingSet, Row

Succession = tuple[int, Row, Definition, Definition]
"""The mapping's 1-based number, the mapping, its ended definition, and the successor."""


def successions(catalogue: Catalogue) -> Iterator[Succession]:
    """Return the mappings whose competence ESR has ended and whose successor is not mapped.

    A successor has the same subject and level, starts later and ends later. The newest one wins.
    """
    for number, row in enumerate(catalogue.said.mappings, start=1):
        old = catalogue.defined(row)
        if old is None or old.date_to is None or old.skill is None:
            continue
        later = [one for one in catalogue.definitions.values() if _follows(one, old, old.date_to)]
        new = max(later, key=lambda one: (one.date_from, one.competence_id), default=None)
        if new and all(one.certification != row.certification for one in catalogue.rows_of(new)):
            yield number, row, old, new


def propose(catalogue: Catalogue) -> tuple[MappingSet, str]:
    """Return mappings that cover all successors, and the reason, which is empty if nothing changes.

    Achievements of the old version count in the LMS until they expire. Completions are sent to ESR as the old version
    until the new one starts, and as the new version from then on.
    """
    found = {number: (old, new) for number, _, old, new in successions(catalogue)}
    rows: list[Row] = []
    for number, row in enumerate(catalogue.said.mappings, start=1):
        rows += _succeeded(row, found[number][1]) if number in found else [row]
    said = catalogue.said.model_copy(update={"mappings": tuple(rows), "for_esr": _listed(catalogue, found)})
    pairs = sorted({(old.competence_id, new.competence_id) for old, new in found.values()})
    why = "; ".join(f"ESR ended {old} and started {new}" for old, new in pairs)
    return said, why


def _follows(one: Definition, old: Definition, ended: date) -> bool:
    if one.competence_id == old.competence_id or kind_of(one) != kind_of(old):
        return False
    return one.date_from > old.date_from and (one.date_to is None or one.date_to > ended)


def _succeeded(row: Row, new: Definition) -> list[Row]:
    rows: list[Row] = []
    last = new.date_from - timedelta(days=1)
    if row.to_lms:
        rows.append(row.model_copy(update={"direction": "to-lms"}))
    if row.to_esr and (row.starts is None or row.starts <= last):
        until = min(row.until, last) if row.until else last
        rows.append(row.model_copy(update={"direction": "to-esr", "until": until}))
    by_id = {"competence_id": new.competence_id if row.competence_id else "", "competence": new.competence_name}
    rows.append(row.model_copy(update=by_id | {"starts": new.date_from, "until": None}))
    return rows


def _listed(catalogue: Catalogue, found: dict[int, tuple[Definition, Definition]]) -> tuple[str, ...]:
    """Add a successor to the trust's ``for_esr`` list if its predecessor is on it."""
    listed = list(catalogue.said.for_esr)
    for old, new in found.values():
        if {old.competence_id, old.competence_name} & set(listed) and new.competence_id not in listed:
            listed.append(new.competence_id)
    return tuple(listed)
