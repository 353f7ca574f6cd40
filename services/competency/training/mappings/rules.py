"""Divides mappings into the rules that are edited, says which people a change concerns, and words each rule. No I/O."""

from collections import Counter
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from services.competency.training.translation.catalogue import Catalogue, competence_names
from services.competency.training.translation.definitions import list_references
from services.competency.versioning.edits import Layout, RuleKey
from shared.common.clock import format_day
from shared.common.json_types import Json
from shared.config.mappings import MappingRow, MappingSet, mappings_from_json, mappings_to_json
from shared.formats.cstf import format_competence_name

_DIRECTIONS: Final = {"both": "both ways", "to-lms": "to the LMS", "to-esr": "to ESR"}
_EXPIRIES: Final = {"lms": "", "esr": "by ESR's period", "local": "valid for {period}", "never": "never expiring"}
_FLAGS: Final = {"confirmed": "confirmed", "combined": "as part of a combined course", "settled": "settling a change"}
_LISTS: Final = {
    "for_esr": "{competence} is sent to ESR, although it is local",
    "not_for_esr": "{name} is not for ESR",
    "not_for_lms": "{competence} does not count in the LMS",
}


def _tidy(document: Json, _: Iterable[Json]) -> Json:
    return mappings_to_json(mappings_from_json(document))


LAYOUT: Final = Layout(
    lists={
        "mappings": lambda row: (row.get("competence_id") or row["competence"], row["certification"]),
        **dict.fromkeys(_LISTS, lambda name: (name,)),
        **dict.fromkeys(("renewals", "basis.courses"), lambda item: (item["certification"],)),
    },
    tidy=_tidy,
    sections=("dates", "basis"),
)


class Concerned(NamedTuple):
    """The training whose holders must be derived again: competences by ID or name, and certifications."""

    competences: list[str]
    certifications: list[str]


def changed_rows(first: MappingSet, second: MappingSet) -> list[MappingRow]:
    """Return the mappings that differ between two sets, or all of them if their shared rules differ."""
    old, new = set(first.mappings), set(second.mappings)
    return list(old ^ new if first.rules == second.rules else old | new)


def find_concerned(before: MappingSet, after: Catalogue) -> Concerned:
    """Return the training that a change of the mappings may decide differently."""
    rows = changed_rows(before, after.mapping_set)
    names = competence_names(rows, after)
    if before.dates != after.mapping_set.dates:  # these also date the evidence of competences that are not mapped
        names += list_references(after.definitions.values())
    return Concerned(names, sorted({row.certification for row in rows}))


def name_alike(edited: Catalogue, earlier: MappingSet) -> MappingSet:
    """Return the mappings with each new one naming its competence as the others do, because an ID would hide a name.

    A name that several competences share is left alone, since an ID then says more.
    """
    rows = list(edited.mapping_set.mappings)
    kept = edited.with_mappings(MappingSet(mappings=tuple(row for row in rows if row in earlier.mappings)))
    holders = Counter(name for definition in edited.definitions.values() for name in set(definition.all_names))
    for index, row in enumerate(rows):
        definition = edited.definition_for(row)
        if row in earlier.mappings or definition is None or holders[definition.competence_name] > 1:
            continue
        others = kept.rows_for(definition)
        if others and bool(others[0].competence_id) != bool(row.competence_id):
            rows[index] = row.model_copy(update=others[0].model_dump(include={"competence", "competence_id"}))
    return edited.mapping_set.model_copy(update={"mappings": tuple(rows)})


def describe_rule(catalogue: Catalogue, key: RuleKey, value: Any) -> str:  # noqa: ANN401 - a part of a JSON document
    """Return a rule in words."""
    path = key[0]
    if path == "mappings":
        return "; ".join(_describe_row(MappingRow.model_validate(row), catalogue) for row in value)
    if path in _LISTS:
        return _LISTS[path].format(name=key[1], competence=_name_competence(key[1], catalogue))
    return f"{path}: {_describe_value(value)}"


def _describe_row(row: MappingRow, catalogue: Catalogue) -> str:
    parts = [
        f"{_name_competence(row.competence_reference, catalogue)} and {row.certification}",
        _DIRECTIONS[row.direction],
    ]
    parts += [f"{word} {format_day(day)}" for word, day in (("from", row.starts), ("until", row.until)) if day]
    parts.append(_EXPIRIES[row.expiry].format(period=row.period))
    if row.accept:
        parts.append(f"accepting {_describe_value(row.accept.model_dump(exclude_defaults=True)) or 'everything'}")
    parts += [words for flag, words in _FLAGS.items() if getattr(row, flag)]
    if row.replaces:
        parts.append(f"in place of {' and '.join(row.replaces)}")
    return ", ".join(filter(None, parts))


def _name_competence(reference: str, catalogue: Catalogue) -> str:
    definition = catalogue.definitions.get(reference)
    return (
        f"{format_competence_name(definition.competence_name)} [{reference}]"
        if definition
        else format_competence_name(reference)
    )


def _describe_value(value: object) -> str:
    if isinstance(value, dict):
        return ", ".join(f"{name} {_describe_value(item)}" for name, item in value.items())
    if isinstance(value, list | tuple):
        return " / ".join(map(_describe_value, value)) or "nothing"
    return str(value)
